# SPDX-License-Identifier: GPL-2.0
"""Where the programs of a guest come from: the host, or a cross build for arm64."""

import os
import re
import shutil
import subprocess

from .common import BUILD, SYSTEM_PATH, VmError, helper, output_of, tool


class Host:
    """An x86-64 guest runs the host's own programs."""

    build = BUILD
    root = "/"
    prefix = ""     # of the compiler and binutils

    def which(self, name: str) -> str | None:
        return shutil.which(name, path=SYSTEM_PATH)

    def libraries(self, path: str) -> dict[str, str]:
        """Map the guest's path of each shared library of a program to the file on the host."""
        done = subprocess.run([tool("ldd"), path], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, timeout=30, check=False)
        found: list[str] = []
        for line in done.stdout.decode().splitlines():
            if "not found" in line:
                raise VmError(f"{path}: missing library:{line}")
            found += [word for word in line.split() if word.startswith("/")][:1]
        # The guest has no ld.so.conf, so its loader searches only the default directories.
        return {library if library.startswith(("/lib", "/usr/lib"))
                else "/usr/lib/" + os.path.basename(library): library for library in found}

    def agent(self) -> str:
        return str(helper(self.prefix + "agent", "guest/agent.c", static=True, prefix=self.prefix))


class Arm64(Host):
    """check-arm64.sh unpacks Debian's packages into root, and builds the project."""

    build = os.path.join(BUILD, "arm64")
    root = os.path.join(build, "root")
    prefix = "aarch64-linux-gnu-"

    def _find(self, name: str, directories: list[str]) -> str | None:
        paths = (os.path.join(self.root, top, directory, name)
                 for top in ("usr", "") for directory in directories)
        return next(filter(os.path.exists, paths), None)

    def which(self, name: str) -> str | None:
        return self._find(name, ["bin", "sbin"])

    def libraries(self, path: str) -> dict[str, str]:
        """ldd cannot load a program of another architecture, so this follows its ELF headers."""
        found: dict[str, str] = {}
        todo = [path]
        while todo:
            headers = output_of([tool(self.prefix + "objdump"), "-p", todo.pop()])
            for name in re.findall(r"NEEDED +(\S+)", headers):
                library = self._find(name, ["lib/aarch64-linux-gnu"])
                if not library:
                    raise VmError(f"{path}: {self.root} lacks the library {name}")
                # libc needs the program interpreter, whose path is in /lib.
                if "/lib/" + name not in found:
                    found["/lib/" + name] = library
                    todo.append(library)
        return found
