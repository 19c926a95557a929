# SPDX-License-Identifier: GPL-2.0
"""vm boot: a root file system in an image, with an init of its own.

What the guest writes to /dev/ttyS1 is printed. The VM ends when the guest powers off or reboots.
"""
import argparse
import os
import subprocess
import tempfile

from . import hang, qemu, splat
from .common import EX_DIED, EX_SPLAT, EX_TIMEOUT, VM_DIR, VmError, say, tool
from .cpio import Archive
from .initramfs import plain_module
from .kernel import Kernel
from .run import tail

MODULES = ["virtio_pci", "virtio_blk", "ext4"]

INIT = """#!/bin/busybox sh
mount() { /bin/busybox mount "$@"; }
mount -t proc proc /proc
mount -t devtmpfs dev /dev
for module in /modules/*; do /bin/busybox insmod "$module"; done
until [ -b /dev/vda ]; do /bin/busybox sleep 0.1; done
mount -t ext4 /dev/vda /root
read -r words </proc/cmdline
for word in $words; do
	case $word in vm.init=*) init=${word#*=} ;; esac
done
mount -o move /dev /root/dev
/bin/busybox umount /proc
exec /bin/busybox switch_root /root "$init"
"""


def first_root(kernel: Kernel) -> bytes:
    """Enough to find the disk and to go there."""
    archive = Archive()
    for path in "proc", "dev", "root":
        archive.dir(path)
    archive.node("dev/console", 0o020600, 5, 1)
    archive.copy(tool("busybox"), "bin/busybox")
    archive.file("init", INIT.encode(), 0o755)
    for i, path in enumerate(kernel.closure(MODULES)):
        archive.file(f"modules/{i:02}.ko", plain_module(path))
    return archive.bytes()


def boot(opts: argparse.Namespace) -> int:
    """Return 0 if the guest has ended by itself, and its kernel did not complain."""
    if not os.path.isfile(opts.image):
        raise VmError(f"{opts.image}: no such file")
    os.makedirs(os.path.join(VM_DIR, "run"), exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=f"{os.getpid()}.",
                                     dir=os.path.join(VM_DIR, "run")) as where:
        return boot_in(where, opts)


def boot_in(where: str, opts: argparse.Namespace) -> int:
    """The same, with a directory for what is needed meanwhile."""
    kernel = Kernel(opts.kernel)
    initrd, console = os.path.join(where, "initrd"), os.path.join(where, "console")
    with open(initrd, "wb") as out:
        out.write(first_root(kernel))
    argv = qemu.command(
        kernel, initrd=initrd, console=console, accel=qemu.choose_accel(kernel), smp=opts.smp,
        mem=opts.mem, append=f"vm.init={opts.init} {opts.append}",
        extra=["-chardev", "stdio,id=port,signal=off", "-serial", "chardev:port",
               "-drive", f"file={os.path.abspath(opts.image)},if=virtio,format=raw,cache=unsafe"])
    with qemu.start(argv) as proc:
        try:
            proc.wait(opts.timeout)
        except subprocess.TimeoutExpired:
            say(f"timeout: not done after {opts.timeout:g} s")
            say(hang.examine(console, "vm"))
            show(console)
            return EX_TIMEOUT
        except SystemExit:
            say(hang.examine(console, "vm"))
            show(console)
            raise
        finally:
            proc.kill()
    complaints = splat.find_in_file(console)
    for lines in complaints:
        say("kernel complaint:\n" + "\n".join(lines))
    if complaints:
        return EX_SPLAT
    if proc.returncode:
        show(console)
        return EX_DIED
    return 0


def show(console: str) -> None:
    """The last that the kernel had to say."""
    for line in tail(console):
        say("console: " + line)
