# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash
# lib.sh: turns a guest of scripts/vm into a user's machine with the archive unpacked in the working
# directory. It deletes much of that guest.
# shellcheck source-path=SCRIPTDIR source=../tap.sh
. "$(dirname "$0")/../tap.sh"
[ -x /vm/agent ] || bail "this runs only in a guest of scripts/vm"
tap_log=/tmp/log
PATH=/usr/local/bin:$PATH

/selftests/run.sh -l >/root/tests
(cd /usr/bin && xargs rm -f load-pbft </root/built && find . -lname busybox -delete) || bail "rm"
rm -r /selftests
ln -s fd/1 /dev/stdout
{ mkdir /opt && cd /opt && tar -xf /root/kselftest.tar.gz; } || bail "the archive does not unpack"

# Move the module to /root, and load it as a user does who has built it but not installed it.
insmod_uninstalled()
{
	modprobe pbft && rmmod pbft && mv "$(modinfo -n pbft)" /root && depmod 2>/dev/null &&
		insmod /root/pbft.ko
}
