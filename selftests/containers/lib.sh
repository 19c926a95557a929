# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
# Runs the commands of Documentation/operate/containers.rst, with Kubernetes' own API server,
# controllers and proxy, and kubelet.py as the node. SHOW=1 prints the commands' output.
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
skip_without buildah bwrap dnsmasq docker-registry etcd kube-controller-manager kube-proxy nft skopeo
unset https_proxy HTTPS_PROXY HTTP_PROXY
trap - EXIT

# The workstation reaches neither the pods nor their name server.
pbftctl() { timeout 200 unshare -n pbftctl "$@" || { : >failed && false; }; }

kubectl()
{
	case $* in
	'exec '*) shift && in_pod "$@" ;;
	'-n kpbft exec '*) shift 3 && in_pod "$@" ;;
	*) timeout 900 kubectl --warnings-as-errors "$@" ;;
	esac || { : >failed && false; }
}

# in_pod [-i] POD -- COMMAND...: stand in for kubectl exec, whose streams kubelet.py does not serve.
# As with runc, the standard input is a pipe that belongs to the container's user.
in_pod()
(
	if [ "$1" = -i ]; then shift; else exec </dev/null; fi
	case $1 in
	deployment/*) pid=$(pid_of "$(a_pod_of "${1#*/}")") ;;
	*) pid=$(pid_of "$1") ;;
	esac || exit
	shift 2
	# shellcheck disable=SC2046 # one word a variable
	cat | { chown 65532 /dev/stdin && timeout 900 env -i $(tr '\0' ' ' <"/proc/$pid/environ") \
		nsenter -t "$pid" -m -n -p -i -r -w -S 65532 -G 65532 "$@"; }
)

a_pod_of()
{
	kubectl -n kpbft get pods -l "app=$1" --no-headers | awk '$3 == "Running" && !n++ { print $1 }'
}

show_logs() { tail -n 15 events kubelet.log proxy.log logs/* | cut -c 1-250 | sed 's/^/# /'; }
give_up() { show_logs; bail "$1"; }

# turn_to TITLE: go on with the first command after this heading
turn_to()
{
	sed -n "/^$1\$/,\$p" Documentation/operate/containers.rst | commands_in >commands
	exec 3<commands
}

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
		ip address add 10.244.0.1/24 dev pods && ip route add 10.0.0.0/24 dev pods &&
		echo 1 >/proc/sys/net/ipv4/ip_forward &&
		echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
}

start_kubernetes()
{
	start_etcd
	endpoint=$etcd
	start_apiserver
	kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
		--controllers=statefulset,deployment,replicaset,disruption,endpointslice,pvc-protection \
		--controllers=garbagecollector >controllers.log 2>&1 &
	$python "$USER_TEST/selftests/containers/kubelet.py" "$server" "$token" >events 2>kubelet.log &
	# The size of the connection table is a setting of the whole machine, so leave it alone.
	kube-proxy --kubeconfig=kubeconfig --hostname-override=node --proxy-mode=nftables \
		--conntrack-max-per-core=0 --oom-score-adj=0 >proxy.log 2>&1 &
}

start_registry()
{
	echo '127.0.0.1 localhost registry.example' >etc-hosts && mount --bind etc-hosts /etc/hosts &&
		openssl req -x509 -key sa.key -out registry.crt -subj /CN=registry \
			-addext subjectAltName=DNS:registry.example || return
	export SSL_CERT_FILE="$dir/registry.crt"
	cat >registry.yaml <<-END
		version: 0.1
		storage: {filesystem: {rootdirectory: $dir/registry}}
		http: {addr: "127.0.0.1:443", tls: {certificate: registry.crt, key: sa.key}}
	END
	docker-registry serve registry.yaml >registry.log 2>&1 &
	within 300 quiet curl -sf --cacert registry.crt https://registry.example/v2/
}

client()
{
	etcdctl --endpoints https://pbft-etcd.kpbft.svc:2379 --cacert tls/ca.crt --cert tls/app.crt \
		--key tls/app.key --command-timeout 30s "$@"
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
pid_of() { cat "$dir/pids/$1"; }
has_events() { [ "$(grep -c "^$2\$" events)" -ge "$1" ]; }
budget_is() { [ "$(kubectl get pdb pbft -o 'jsonpath={.status.currentHealthy}')" = "$1" ]; }
all_ready() { within 600 budget_is 4; }

images() { kubectl get pods -o 'jsonpath={..image}' | xargs -n 1 | sort -u; }
all_have_image() { [ "$(images)" = "$IMAGE" ]; }
members() { ctl members </dev/null | awk '/:[0-9]+$/ { print $2, $3 }' | sort; }
voters() { printf 'voter pbft-%s.kpbft.svc.cluster.local:7000\n' "$@"; }

start_writer()
{
	: >written
	write &
	writer=$!
	check "a client writes through the gateways" writes_go_on || give_up "$(tail -n 1 writer.log)"
}

stop_writer() { [ -e enough ] || { : >enough && wait "$writer"; }; }

end_test()
{
	stop_writer
	retry 300 read_all
	check_is "none of the $(wc -l <written) acknowledged writes is lost" "$(grep -vxFf stored written)" ''
	diag "$(grep -c ^Error writer.log) writes have failed"
	check_is "admin.key has reached no pod" "$(grep -rlFf cluster/admin.key pods)" ''
	[ "$tap_failed" = 0 ] || show_logs
	done_testing
}

chmod 711 .
ln -s "$USER_TEST/Documentation" .
make_network || bail "the network cannot be set up; it needs the module br_netfilter"
start_registry || bail "the registry does not start: $(tail -n 1 registry.log)"
start_kubernetes
