#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster with the manifest, the commands and the programs of 0.3.0 moves to those of this tree,
# as Documentation/internals/old-releases.rst describes. A client writes through the gateways.
# shellcheck source=selftests/containers/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/lib.sh"

# publish DIRECTORY TAG: set IMAGE to a new image with the programs of this directory
publish()
{
	IMAGE=registry.example/kpbft:$2
	quiet make -s -C "$USER_TEST" image B="$dir/$2" image-progs="$1/pbftctl $1/pbftd $1/pbft-etcd" &&
		skopeo copy --quiet "oci-archive:$2/image/kpbft.tar" "docker://$IMAGE"
}

public_keys() { sed -n '/^\[Replica/,/^$/s/^PublicKey = //p' cluster/cluster.conf; }

build_release 0.3.0 pbftctl pbft-etcd || skip_all "this tree has no history"
turn_to Certificates
follow 'certify app'

publish "$old" old || bail "the old image cannot be built"
ln -sfn "$old/../../Documentation" Documentation
PATH=$old:$PATH
turn_to 'Starting a cluster'
follow 'status deployment'
start_writer
public_keys >first-keys

publish "$bin" new || bail "the new image cannot be built"
ln -sfn "$USER_TEST/Documentation" Documentation
PATH=$bin:$PATH

# Update only one pod, so that the others move directly from the old release.
quiet kubectl patch statefulset/pbft -p '{"spec": {"updateStrategy": {"rollingUpdate": {"partition": 3}}}}' &&
	quiet kubectl set image statefulset/pbft "replica=$IMAGE" &&
	within 600 has_events 2 'ready pbft-3' && all_ready && writes_go_on
ok $? "the old manifest runs the new image" || give_up "it does not"

turn_to 'From the manifest of 0.3.0' internals/old-releases.rst
follow 'status deployment'
check "the old gateways end cleanly" within 300 has_events 2 'exit-0 pbft-etcd-.*'
follow n=3
cat <&3 >repeated
for n in 3 2 1 0; do
	exec 3<repeated
	follow 'ready pbft'
	check "the writes go on after replica $n has moved" writes_go_on
done
follow expire
check "the page has no further command" sh -c '! read -r line' <&3

check_is "the members have the names of their Services" "$(members)" "$(voters 0 1 2 3)"
check_is "they have kept their volumes" "$(find claims -name r.key | wc -l)" 4
check_is "no key of the shared Secret is valid" "$(public_keys | grep -cvxFf first-keys)" 4
check "all pods have the new image" within 300 all_have_image
check "the whole manifest applies" quiet kubectl apply -f kpbft.yaml
turn_to 'Replacing a lost volume'
follow 'agree forget'
check "all replicas are ready" all_ready
check "the writes go on" writes_go_on
end_test
