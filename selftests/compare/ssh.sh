#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The installed pbft-compare, with OpenSSH's client and server in a network namespace. The server
# runs as an ordinary user, and a user namespace stands in for sudo.
# shellcheck disable=SC2016 # the texts of mocks

# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/compare/lib.sh
. "$USER_TEST/selftests/compare/lib.sh"

skip_without ssh ssh-keygen
unshare -rm true || skip_all "there are no user namespaces"
root=$bin/../tools/openssh
[ ! -x /usr/sbin/sshd ] || root=''
[ -x "$root/usr/sbin/sshd" ] || skip_all "there is no sshd: run scripts/fetch-sshd"
! ldd "$root/usr/sbin/sshd" "$root"/usr/lib/openssh/* 2>&1 | grep -q 'not found' ||
	skip_all "the unpacked sshd lacks a library: install openssh-server"

make -s -C "$USER_TEST" install DESTDIR="$dir" PREFIX=/opt >make.log 2>&1 || bail "$(cat make.log)"
program=$dir/opt/bin/pbft-compare

for key in host user; do ssh-keygen -q -t ed25519 -N '' -f $key; done
echo "tester:*:1000:1000::$dir:/bin/sh" >passwd
echo "server $(cat host.pub)" >known_hosts
cat >sshd_config <<END
Port $((port + 2))
$(for i in 1 2 3 4; do echo "ListenAddress 127.0.0.$i"; done)
HostKey $dir/host
AuthorizedKeysFile $dir/user.pub
PidFile none
StrictModes no
SetEnv "PATH=$machine_path"
END
# Since version 9.8, the server consists of several programs.
for part in session auth; do
	file=$root/usr/lib/openssh/sshd-$part
	[ ! -x "$file" ] || echo "Sshd${part}Path $file" >>sshd_config
done
cat >ssh_config <<END
Port $((port + 2))
User tester
IdentityFile $dir/user
IdentityAgent none
HostKeyAlias server
UserKnownHostsFile $dir/known_hosts
$(for i in 1 2 3 4 5; do printf 'Host m%s\nHostName 127.0.0.%s\n' $i $i; done)
END
mkdir client
mock ../client/ssh "echo \$\$ >>'$dir/ssh.pids'; exec $(command -v ssh) -F '$dir/ssh_config' \"\$@\""
PATH=$dir/client:$PATH

unshare -m sh -c 'mount --bind passwd /etc/passwd && exec "$@"' sh \
	unshare --map-user=1000 --map-group=1000 "$root/usr/sbin/sshd" -De -f "$dir/sshd_config" 2>sshd.log &
pids="$pids $!"
within 120 grep -q 'listening on 127.0.0.1' sshd.log || bail "sshd does not start: $(cat sshd.log)"

mock sudo 'echo "sudo: a password is required" >&2; exit 1'
check "a login without root is refused" exits 1 'm1: .*allow sudo without a password' \
	compare m1 m2 stranger@m3 m5
check "a refused key is named" grep -q 'stranger@m3: .*Permission denied' err
check "and a machine without a server" grep -q 'm5: .*Connection refused' err

mock sudo 'shift; exec env -u SSH_CONNECTION unshare -r "$@"'
check "compares four machines that only ssh knows by name" exits 0 'clusters are removed' \
	compare m1 m2 m3 m4
check "at the addresses where ssh has reached them" grep -q '^m3  *127.0.0.3 ' out
check "nothing is left" nothing_left

begin m1 m2 m3 m4
kill -INT "$pid"
check "an interrupt ends it" ends 130 'clusters are removed'
check "and leaves nothing" nothing_left

begin m1 m2 m3 m4
kill -KILL "$(tail -n 1 ssh.pids)"
check "a lost connection ends it" ends 1 'm[1-4]: the connection is lost'
check "and that machine cleans up by itself" within 120 nothing_left

make -s -C "$USER_TEST" uninstall DESTDIR="$dir" PREFIX=/opt
check_is "make uninstall removes it" "$(find opt -name '*compare*' -o -name kpbft)" ''
done_testing
