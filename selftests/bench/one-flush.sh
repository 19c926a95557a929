#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Compare the throughput of the current module, where an operation waits for one journal flush, with
# that of the first release, where it waits for three. They alternate in one VM, ROUNDS times each,
# with 64 clients on the slow device of `make bench-journal`. WINDOW=default replaces that
# benchmark's small Window, and a round then takes minutes. OLD names a tree in which the first
# release is built; the default is to build it from git.
cd "$(dirname "$0")/../.." || exit 1
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
if [ -z "${OLD-}" ]; then
	OLD=$dir/old
	scripts/first-release "$OLD" modules build/bin/pbftctl || exit 1
fi

cat >"$dir/turns" <<'END'
# Prints operations a second. The first load warms up.
measure()
{
	sh /selftests/bench/guest.sh throughput CLUSTERS=S0 THROUGHPUT_KINDS=S0:0/0 THROUGHPUT_CLIENTS=64 \
		CLIENTS=100-163 ROUNDS=2 "$medium" \
		'BENCH_TIME=--seconds 3 --warmup 0.5' >/tmp/said || { cat /tmp/said >&2; exit 1; }
	rmmod pbft && DM_DISABLE_UDEV=1 dmsetup remove_all && losetup -D || exit 1
	sed -n 's/.*"throughput": *\([0-9]*\).*/\1/p' /tmp/said | tail -n 1
}

medium='SET=CheckpointInterval=8 Window=16'
[ "$2" != default ] || medium=DEVICE_MB=256
for round in $(seq "$1"); do
	load-pbft && new=$(measure) && insmod /old/pbft.ko && old=$(PATH=/old:$PATH measure) || exit 1
	echo "$new $old" | awk '{ printf "throughput, today over the first release: %.2f\n", $1 / $2 }'
done
END
VM_CPU=qemu64,+rdrand,+ssse3 scripts/vm/vm run --smp 2 --mem 3072 --timeout 1500 --file "$dir/turns:/turns" \
	--file "$OLD/build/bin/pbftctl:/old/pbftctl" \
	--file "$OLD/build/kmod/$(scripts/vm/kernel-version)/pbft.ko:/old/pbft.ko" \
	-- sh /turns "${ROUNDS:-3}" "${WINDOW-}"
