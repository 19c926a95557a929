#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow etcd-migration.rst in both directions, with TLS and a role. The argument is the number of
# values of 1 MB. 270 exceed the limit on a response of the gateway, and need 6 GB of disk.
# shellcheck source=selftests/recipes/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/lib.sh"

page=operate/etcd-migration.rst values=${1:-3} patience=900

# certificate NAME [OPTION...]: create NAME.crt and NAME.key
certificate()
{
	name=$1
	shift
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$name.key" \
		-out "$name.crt" -subj "/CN=$name" "$@" 2>messages || bail "$(cat messages)"
}

# shellcheck disable=SC2086,SC2153 # the page's variables
application() { etcdctl --endpoints $ETCD $TLS --dial-timeout 120s --command-timeout 600s "$@"; }

# Print a checksum of each ten keys with their values.
contents()
{
	for n in $(seq -f %02g 0 $((values / 10))); do
		application get --prefix "/registry/maps/$n" >part && cksum <part || return
	done
}
is_intact() { contents >now && cmp expected now; }

# with ASSIGNMENTS PATTERN: run the page's command that matches, with other values of its variables
with() { (eval "$1" && eval "$(commands_of $page | grep -e "$2")") 2>messages; }
is_incomplete() { [ "$(with "$1" 'echo complete')" = incomplete ]; }

try_mistakes()
{
	check "an empty etcd is incomplete" is_incomplete :
	pbft-etcd -c cluster/cluster.conf -k "$MACHINES/app1/etc/pbft/client.key" -l 2479 2>role.log &
	within 120 grep -qs listening role.log || bail "the gateway with the role does not start"
	check "it is so too if the gateway has a role" is_incomplete GATEWAY=127.0.0.1:2479
	! with GATEWAY=127.0.0.1:2479 '^revision=' && grep -q 'permission denied' messages
	ok $? "that gateway gives no revision" messages
	! with revision= bump-revision && grep -q 'revision: parameter' messages
	ok $? "nothing is restored without a revision" messages
}

before()
{
	case $line in
	*make-mirror*) try_mistakes ;;
	kill*)
		check "a copy with too low a revision is incomplete" is_incomplete "revision=\${revision}0"
		check "so is one that cannot be read" is_incomplete "TLS='--cacert missing'"
		;;
	esac
	return 0
}

# Stand in for the kubelet, which runs etcd while its manifest exists, and notices a change late.
kubelet()
{
	while :; do
		until [ ! -e "$manifest" ]; do sleep 2; done
		on app1 systemctl stop etcd
		until [ -e "$manifest" ]; do sleep 2; done
		on app1 systemctl start etcd
	done
}

# Define the page's functions for kubeadm, and fetch the client certificate as it says.
use_kubeadm()
{
	manifest=$MACHINES/app1/etc/kubernetes/manifests/etcd.yaml
	install -D /dev/null "$manifest" && on app1 mount -n --bind "$MACHINES/app1/root" /root &&
		mv etcdctl.crt "$MACHINES/app1$PKI/healthcheck-client.crt" &&
		mv etcdctl.key "$MACHINES/app1$PKI/healthcheck-client.key" && rm ca.crt || return
	kubelet >kubelet.log 2>&1 &
	line=$(sed -n '/^\*\*With kubeadm/,/^From etcd/s/^    //p' "$USER_TEST/Documentation/$page")
	typed
}

skip_without etcd etcdctl etcdutl openssl
certificate ca
certificate server -CA ca.crt -CAkey ca.key -addext subjectAltName=DNS:app1,IP:127.0.0.1
certificate etcdctl -CA ca.crt -CAkey ca.key
boot
follow $page 'What you need' 'From etcd'
on app1 mkdir -p "$PKI" && scp ca.crt server.crt server.key "app1:$PKI"
cat >"$MACHINES/app1/etc/systemd/system/etcd.service" <<END
Type=notify
ExecStart=etcd --data-dir $DATA --listen-client-urls https://0.0.0.0:2379 --advertise-client-urls $ETCD \
	--client-cert-auth --trusted-ca-file $PKI/ca.crt --cert-file $PKI/server.crt --key-file $PKI/server.key
END
on app1 systemctl start etcd || bail "etcd does not start"
for key in other $(seq -f /registry/maps/%03g "$values"); do
	head -c 1000000 /dev/urandom | application put "$key" >/dev/null || bail "etcd refuses $key"
done
{ contents >expected && application get other >outside; } || bail "etcd cannot be read"

follow $page 'From etcd' 'Back to etcd'
check "the gateway has all values, at etcd's address" is_intact
check "its role hides other keys" exits 1 'permission denied' application get other
{ application put /registry/maps/001 changed >/dev/null && contents >expected; } ||
	bail "the gateway does not write"

follow $page 'Back to etcd'
check "etcd has all values again" is_intact
application get other >now
check "it also has the key outside the role" cmp outside now

[ "$values" -lt 10 ] || done_testing
sed -n '/^Before a second attempt/,/^``/s/^    //p' "$USER_TEST/Documentation/$page" >aside
test -s aside && sh -e aside >messages 2>&1
ok $? "the first cluster is put aside" messages
before() { :; }
use_kubeadm
ok $? "the commands for kubeadm fetch its client certificate" messages
follow $page 'From etcd' 'Back to etcd'
check "a second move, with kubeadm's functions, brings all values too" is_intact
follow $page 'Back to etcd'
check "so does the way back" is_intact
done_testing
