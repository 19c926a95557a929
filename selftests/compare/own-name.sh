#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-compare on m1, which is one of the four machines. As on Debian, each machine knows its own
# name as 127.0.1.1, so that is where m1's ssh server accepts the connection.
# shellcheck disable=SC2317 # within calls the function

# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/compare/lib.sh
. "$USER_TEST/selftests/compare/lib.sh"

has_own_network() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }

ip link add name lan up type bridge || skip_all "the kernel has no bridges"
for n in 1 2 3 4; do
	printf '10.9.0.%s m%s\n' 1 1 2 2 3 3 4 4 | sed "s/10.9.0.$n/127.0.1.1/" >hosts.$n
	unshare -n sleep 1800 &
	pids="$pids $!"
	echo $! >pid.$n
	{
		within 120 has_own_network $! &&
			ip link add name m$n up master lan type veth peer name eth0 netns $! &&
			nsenter -t $! -n sh -c "ip link set lo up && ip link set eth0 up &&
				ip address add 10.9.0.$n/24 dev eth0"
	} || bail "there is no machine m$n"
done
cat >login <<END
#!/bin/sh
case \$1 in m1 | localhost) n=1 at=127.0.1.1 ;; *) n=\${1#m} at=10.9.0.\${1#m} ;; esac
export SSH_CONNECTION="10.9.0.1 40000 \$at 22" MACHINE=\$1 PATH='$machine_path'
exec nsenter -t "\$(cat pid.\$n)" -n unshare -m sh -c "mount --bind hosts.\$n /etc/hosts && exec sh"
END
chmod +x login

check "compares, from one of the machines" exits 0 'clusters are removed' \
	compare --via ./login m1 m2 m3 m4
check_is "that machine is known by its name, and the others by their addresses" \
	"$(awk '/^m[1-4] / { printf "%s ", $2 }' out)" 'm1 10.9.0.2 10.9.0.3 10.9.0.4 '
check "also with the clients on that machine" exits 0 'clusters are removed' \
	compare --via ./login m2 m3 m4 m1
for machine in localhost m1=127.0.0.1; do
	check "$machine is refused, with the remedy" exits 1 'loopback address.*MACHINE=ADDRESS' \
		compare --via ./login $machine m2 m3 m4
	check "before any change" grep -q 'no machine has been changed' err
done
check "nothing is left" nothing_left
done_testing
