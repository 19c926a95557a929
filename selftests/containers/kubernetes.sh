#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The life of a cluster, by the commands of Documentation/operate/containers.rst. A client writes
# through the gateways all the time.
# shellcheck source=selftests/containers/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/lib.sh"

make() { command make -s -C "$USER_TEST" B="${B:-build}" "$@"; }
pod_addresses() { kubectl get pods -l app=pbft -o 'jsonpath={..podIP}' | xargs -n 1; }
addresses() { for m in 0 1 2 3; do getent ahostsv4 pbft-$m | sed 1q; done; }
part_of() { sed -n "/^# Begin $1\$/,/^# End $1\$/{s/$1/NAME/g;p;}" kpbft.yaml; }
keys_of() { grep -rh '^Key = ' "pods/$(kubectl get pod "$1" -o 'jsonpath={.metadata.uid}')"; }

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
	for program in images/1/root/usr/bin/*; do
		chroot --userspec 65532:65532 images/1/root "${program#images/1/root}" --version >/dev/null || return
	done
}

# lose_volume REPLICA: give it an empty volume, and wait until it has started on it
lose_volume()
{
	starts=$(grep -c "^start $1-0\$" events)
	quiet kubectl delete "pvc/data-$1" "pod/$1-0" && quiet kubectl apply -f kpbft.yaml &&
		within 600 has_events $((starts + 1)) "start $1-0"
}

agree_elsewhere() (mkdir other && cd other && quiet pbftctl init a b c d && agree rekey)

ln -s "$bin/.." build
turn_to 'The image'
follow 'ctl members'
size=$(stat -c %s build/image/kpbft.tar)
check "the image has $((size / 1000)) kB, which is less than 50 MB" [ "$size" -lt 50000000 ]
check_is "its user owns the data directory" "$(stat -c %u images/1/root/var/lib/pbft)" 65532
start_writer
check "each program of the image starts" all_programs_run
check "a replica is unprivileged, on a read-only root" is_confined pbft-0-0
check "so is a gateway" is_confined "$(a_pod_of pbft-etcd)"
for m in 0 1 2 3; do
	check_is "the node of pbft-$m gets only that replica's key" "$(keys_of pbft-$m-0)" \
		"Key = $(head -c 44 "/proc/$(pid_of pbft-$m-0)/root/var/lib/pbft/r.key")"
done
check_is "no gateway may share a node with a replica" "$(kubectl get pod "$(a_pod_of pbft-etcd)" \
	-o 'jsonpath={.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution..app}')" pbft
for m in 1 2 3; do
	check_is "pbft-$m differs from pbft-0 only in its name" "$(part_of pbft-$m)" "$(part_of pbft-0)"
done
check "the namespace refuses a pod that is not restricted" \
	fails_with 'violates PodSecurity' kubectl run other --image="$IMAGE" --dry-run=server
check "the directory of another cluster is refused" fails_with 'another cluster' agree_elsewhere

lose_volume pbft-1 && within 600 has_events 2 'ready pbft-1-0' && all_ready
ok $? "a replica that loses its volume in the first epoch returns by itself" || give_up "it is lost"
check "it has not begun the cluster again" grep -q 'has joined before' logs/pbft-1-0
check "the budget allows an eviction while all are ready" within 600 quiet evict pbft-0-0

follow 'snapshot verify'
check "the workstation can begin a cluster with the backup" quiet pbftctl init a b c d --from backup -o rescued

pod_addresses >before
lasting=$(addresses) seen=$(wc -l <events)
follow 'status deployment'
check_is "the upgrade stops each replica cleanly, after the previous one has become ready" \
	"$(tail -n "+$((seen + 1))" events | grep ' pbft-.-0' | xargs)" \
	"$(for m in 0 1 2 3; do echo exit-0 pbft-$m-0 start pbft-$m-0 ready pbft-$m-0; done | xargs)"
check_is "all their pods have new addresses" "$(pod_addresses | grep -cvxFf before)" 4
check_is "their names have the same ones" "$(addresses | grep -cxF "$lasting")" 4
check "the old gateways end cleanly" within 300 has_events 2 'exit-0 pbft-etcd-.*'
check "all pods have the new image" within 300 all_have_image
check "the writes go on" writes_go_on

follow 'agree rekey'
check "the workstation has the file of a new epoch" grep -qx 'Epoch = 2' cluster/cluster.conf
cp cluster/cluster.conf earlier.conf

seen=$(grep -c '^ready pbft-.-0$' events)
for m in 0 1 2 3; do kill -9 "$(pid_of pbft-$m-0)"; done
# kubectl 1.34 can wait forever for a pod that its StatefulSet has already replaced.
quiet kubectl delete pods -l app=pbft --wait=false &&
	within 600 has_events $((seen + 4)) 'ready pbft-.-0'
ok $? "all replicas return from a crash, in new pods and with their first bundles" ||
	give_up "they do not"
check "the writes go on" writes_go_on

follow 'ready pbft-4'
check_is "a fifth replica votes" "$(members)" "$(voters 0 1 2 3 4)"
check_is "the budget keeps four" "$(kubectl get pdb pbft -o 'jsonpath={.spec.minAvailable}')" 4
follow 'kubectl apply'
check_is "another one has left" "$(members)" "$(voters 0 1 2 4)"

all_ready && : >logs/pbft-0-0 && lose_volume pbft-2 && within 600 budget_is 3 &&
	within 600 grep -q 'replica 2 is rejected' logs/pbft-0-0 && writes_go_on
ok $? "the writes go on without a replica that has lost its volume in a later epoch"
check "the budget refuses to evict another" fails_with 'disruption budget' evict pbft-0-0
follow 'agree forget'
check "the replica is ready again" all_ready
cat <&3 >remaining
turn_to 'Restoring a backup'
check "the page goes on with the restore" cmp remaining commands

quiet agree rekey && lose_volume pbft-2
ok $? "the same replica loses its volume again, after a rekey"
turn_to 'Replacing a lost volume'
follow 'enroll'
starts=$(grep -c '^start pbft-2-0$' events)
follow 'kubectl apply'
within 600 has_events $((starts + 1)) 'start pbft-2-0'
check "an interrupted replacement is withdrawn" \
	quiet agree forget "$(id_of pbft-2.kpbft.svc.cluster.local:17000)"
turn_to 'Replacing a lost volume'
follow 'agree forget'
check "the replica is ready again" all_ready
check_is "no lost member is left" "$(members)" "$(voters 0 1 2 4)"
check_is "each deleted claim has given a new volume" "$(find claims -mindepth 1 -maxdepth 1 | wc -l)" 11

quiet secret pbft-client --from-file=cluster.conf=earlier.conf,cluster/client.key &&
	quiet kubectl delete pods -l app=pbft-etcd && writes_go_on
ok $? "gateways also start with the cluster file of an earlier epoch"

# Without replica 0, every quorum includes the new replica and those that have lost their volumes.
kill -STOP "$(pid_of pbft-0-0)"
check "the replaced replica votes while another one hangs" writes_go_on
kill -CONT "$(pid_of pbft-0-0)"

stop_writer
quiet kubectl exec pbft-0-0 -- pbftctl wait /var/lib/pbft/r/db --synced --timeout 10min
turn_to Backups
follow 'snapshot verify'
check "a key is written after the backup" retry 300 quiet client put later later
turn_to 'Restoring a backup'
follow 'agree revoke'
check_is "only the new operator's key is left" "$(ctl members </dev/null | grep -c '; 1 clients;')" 1
retry 300 read_all
check_is "the restored cluster lacks that key" "$(client get later 2>&1)" ''
check_is "it has the replicas of the manifest" "$(members)" "$(voters 0 1 2 4)"
check "the page has no further command" sh -c '! read -r line' <&3
end_test
