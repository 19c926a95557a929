#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The commands of Documentation/operate/containers.rst, with Kubernetes' own API server and
# controllers, and kubelet.py as the node. A client writes through the gateways all the time.
# SHOW=1 prints the commands' output.
# shellcheck disable=SC2317,SC2119 # called by name; no options

# The pods run as another user, whom the user namespace of lib.sh would lack. The test's processes
# and mounts end with its namespaces, and only then can its directory be removed.
if [ "${1-}" != --inside ]; then
	unshare -nm true 2>/dev/null || { echo "1..0 # SKIP this test needs root" && exit; }
	scratch=$(mktemp -d) && chmod 711 "$scratch" || exit
	trap 'rm -rf "$scratch"' EXIT
	trap 'exit 1' HUP INT TERM
	USER_TEST=$(cd "${0%/*}/../.." && pwd) TMPDIR=$scratch \
		unshare -nmpf --mount-proc --kill-child sh "$0" --inside
	exit
fi
# shellcheck source=selftests/user/lib.sh
. "$USER_TEST/selftests/user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/etcd/lib-kubernetes.sh
. "$USER_TEST/selftests/etcd/lib-kubernetes.sh"
# shellcheck source=selftests/user/libpage.sh
. "$USER_TEST/selftests/user/libpage.sh"
skip_without buildah bwrap dnsmasq etcd kube-controller-manager
unset https_proxy HTTPS_PROXY HTTP_PROXY
export IMAGE=registry.example/kpbft:test
archive=$bin/../image/kpbft.tar
trap - EXIT

make() { command make -s -C "$USER_TEST" B="${B:-build}" "$@"; }
kubectl() { timeout 900 kubectl --warnings-as-errors "$@" || { : >failed && false; }; }

show_logs() { tail -n 15 events kubelet.log logs/* | cut -c 1-250 | sed 's/^/# /'; }
give_up() { show_logs; bail "$1"; }

# follow PATTERN: run the page's next commands, up to the first one that matches
follow()
{
	while IFS= read -r line <&3; do
		typed
		ok $? "$(printf %s "$line" | tr -d '\134')" messages || give_up "the page cannot go on"
		[ -z "${SHOW-}" ] || sed 's/^/# /' messages
		case $line in *"$1"*) return ;; esac
	done
	bail "the page has no further command with $1"
}

make_network()
{
	printf 'nameserver 10.244.0.1\noptions ndots:5\nsearch %s\n' \
		'kpbft.svc.cluster.local svc.cluster.local cluster.local' >resolv.conf &&
		mount --bind resolv.conf /etc/resolv.conf &&
		mkdir -p /run/netns && mount -t tmpfs none /run/netns &&
		ip link set lo up && ip link add pods address 02:00:00:00:00:01 up type bridge &&
		ip address add 10.244.0.1/24 dev pods
}

start_kubernetes()
{
	start_etcd
	endpoint=$etcd
	start_apiserver
	kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
		--controllers=statefulset,deployment,replicaset,disruption,endpointslice,pvc-protection \
		>controllers.log 2>&1 &
	$python "$USER_TEST/selftests/containers/kubelet.py" "$archive" "$server" "$token" \
		>events 2>kubelet.log &
}

# The gateways' certificate is its own authority, and also serves as the client's.
make_certificate()
{
	mkdir tls && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
		-keyout tls/tls.key -out tls/tls.crt -subj /CN=gateway \
		-addext subjectAltName=DNS:pbft-etcd.kpbft.svc 2>/dev/null && cp tls/tls.crt tls/ca.crt
}

client()
{
	etcdctl --endpoints https://pbft-etcd.kpbft.svc:2379 --cacert tls/ca.crt --cert tls/tls.crt \
		--key tls/tls.key --command-timeout 30s "$@"
}

# Write new keys until the file "enough" exists, and list the acknowledged ones in "written".
write()
{
	n=0
	until [ -e enough ]; do
		n=$((n + 1))
		! client put "key$n" "key$n" >/dev/null 2>>writer.log || echo "key$n" >>written
		sleep 0.1
	done
}

has_written() { [ "$(wc -l <written)" -ge "$1" ]; }
writes_go_on() { within 300 has_written $(($(wc -l <written) + 10)); }
read_all() { client get --prefix key --print-value-only >stored; }
addresses() { kubectl get pods -l app=pbft -o 'jsonpath={range .items[*]}{.status.podIP}{"\n"}{end}'; }
pid_of() { cat "pids/$1"; }
has_events() { [ "$(grep -c "^$2\$" events)" -ge "$1" ]; }
budget_is() { [ "$(kubectl get pdb pbft -o 'jsonpath={.status.currentHealthy}')" = "$1" ]; }
all_ready() { within 600 budget_is 4; }

# evict POD: ask whether the pod may be evicted, as kubectl drain would
evict()
{
	echo "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}" |
		kubectl create --raw "/api/v1/namespaces/kpbft/pods/$1/eviction?dryRun=All" -f -
}

# is_confined POD: succeed if its process has the image's user, no capability and a read-only root
is_confined()
{
	proc=/proc/$(pid_of "$1")
	[ "user $(stat -c %u:%g "$proc")" = "$(grep ^user events)" ] && ! grep -q '^user 0' events &&
		grep -q '^CapEff:.0*$' "$proc/status" && grep -q '^[^ ]* / [^ ]* ro,' "$proc/mounts"
}

all_programs_run()
{
	for program in rootfs/usr/bin/*; do
		chroot --userspec 65532:65532 rootfs "${program#rootfs}" --version >/dev/null || return
	done
}

# lose_volume POD: give the pod an empty volume, and wait until it has started on it
lose_volume()
{
	starts=$(grep -c "^start $1\$" events)
	quiet kubectl delete "pvc/data-$1" "pod/$1" && within 600 has_events $((starts + 1)) "start $1"
}

chmod 711 .
ln -s "$USER_TEST/Documentation" .
make_network || bail "the network cannot be set up"
make_certificate || bail "openssl fails"
commands_of operate/containers.rst >commands
exec 3<commands

follow 'make image'
size=$(stat -c %s "$archive")
check "the image has $((size / 1000)) kB, which is less than 50 MB" [ "$size" -lt 50000000 ]
start_kubernetes
follow 'status deployment'
: >written
write &
writer=$!
check "a client writes through the gateways" writes_go_on || give_up "$(tail -n 1 writer.log)"
check "each program of the image starts" all_programs_run
check "a replica is unprivileged, on a read-only root" is_confined pbft-0
check "so is a gateway" is_confined "$(cd pids && echo pbft-etcd-* | cut -d ' ' -f 1)"
check "a replica has only its own bundle" \
	cmp "/proc/$(pid_of pbft-1)/root/etc/pbft/bundle" cluster/pbft-1.*.bundle
check "the namespace refuses a pod that is not restricted" \
	fails_with 'violates PodSecurity' kubectl run other --image="$IMAGE" --dry-run=server

lose_volume pbft-1 && within 600 has_events 2 'ready pbft-1' && all_ready
ok $? "a replica that loses its volume in the first epoch returns by itself" || give_up "it is lost"
check "the budget allows an eviction while all are ready" within 600 quiet evict pbft-0

addresses >before
seen=$(wc -l <events)
follow 'status statefulset'
check_is "the rollout stops each replica cleanly, after the previous one has become ready" \
	"$(tail -n "+$((seen + 1))" events | grep -v etcd | xargs)" \
	"$(for m in 3 2 1 0; do echo exit-0 pbft-$m start pbft-$m ready pbft-$m; done | xargs)"
check_is "all replicas have new addresses" "$(addresses | grep -cvxFf before)" 4
check "the writes go on" writes_go_on

follow 'status deployment'
check "the cluster is in a new epoch" sh -c 'pbftctl members | grep -q "^epoch 2,"'
check "the old gateways end cleanly" within 300 has_events 2 'exit-0 pbft-etcd-.*'
check "the writes go on through new gateways" writes_go_on

seen=$(grep -c '^ready pbft-[0-3]$' events)
for m in 0 1 2 3; do kill -9 "$(pid_of pbft-$m)"; done
quiet kubectl delete pods -l app=pbft && within 600 has_events $((seen + 4)) 'ready pbft-[0-3]'
ok $? "all replicas return from a crash, with new addresses and their first bundles" ||
	give_up "they do not"
check "the writes go on" writes_go_on

all_ready && lose_volume pbft-2 && within 600 budget_is 3 &&
	within 600 grep -q 'replica 2 is rejected' logs/pbft-0 && writes_go_on
ok $? "the writes go on without a replica that has lost its volume in that epoch"
check "the budget refuses to evict another" fails_with 'disruption budget' evict pbft-0
follow 'pbftctl members'
check "the replica is ready again" all_ready
check_is "each deleted claim has given a new volume" "$(find claims -name r.key | wc -l)" 7
quiet kubectl delete pods -l app=pbft-etcd
check "gateways also start with the cluster file of an earlier epoch" writes_go_on

# Without replica 0, every quorum includes the two replicas that have lost their volumes.
kill -STOP "$(pid_of pbft-0)"
check "the replaced replica votes while another one hangs" writes_go_on
: >enough
wait $writer
retry 300 read_all
check_is "none of the $(wc -l <written) acknowledged writes is lost" "$(grep -vxFf stored written)" ''
check "the page has no further command" sh -c '! read -r line' <&3
[ "$tap_failed" = 0 ] || show_logs
done_testing
