# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
# Shell functions for Documentation/operate/containers.rst. Use them in the directory that has
# kpbft.yaml and "cluster". A REPLICA is a name such as pbft-2.

domain=kpbft.svc.cluster.local

# secret NAME OPTION...: create or update a Secret
secret()
{
	kubectl -n kpbft create secret generic "$@" --dry-run=client -o yaml |
		kubectl apply --server-side -f -
}

# ctl ARGUMENT...: run pbftctl in a gateway's pod, which reaches the replicas
ctl() { kubectl -n kpbft exec -i deployment/pbft-etcd -- pbftctl "$@"; }

# ready REPLICA...: wait until their pods are ready
ready()
(
	for replica; do
		kubectl -n kpbft wait --for=create "pod/$replica-0" --timeout=10m >/dev/null &&
			kubectl -n kpbft wait --for=condition=Ready "pod/$replica-0" --timeout=10m || exit
	done
)

# begin REPLICA...: tell them that their empty volumes are those of a new cluster
begin()
(
	for replica; do
		kubectl -n kpbft wait --for=create "pod/$replica-0" --timeout=10m >/dev/null &&
			kubectl -n kpbft wait '--for=jsonpath={.status.phase}=Running' "pod/$replica-0" --timeout=10m >/dev/null &&
			kubectl -n kpbft exec "$replica-0" -- pbftctl begin /var/lib/pbft/r/db --timeout 10min || exit
	done
)

# restart_replicas: replace one pod after another, each only while all are ready
# shellcheck disable=SC2046 # one word a replica
restart_replicas()
(
	set -- $(kubectl -n kpbft get statefulsets -l replica -o 'jsonpath={.items[*].metadata.name}')
	[ $# -gt 0 ] && ready "$@" || exit
	for replica; do
		kubectl -n kpbft delete "pod/$replica-0" && ready "$@" >/dev/null || exit
	done
)

# manifest: print kpbft.yaml without a byte-order mark, CRs and trailing blanks
manifest()
(
	text=$(iconv -f UTF-8 -t UTF-8 kpbft.yaml) || {
		echo 'kpbft.yaml must exist, and be UTF-8; convert UTF-16 with "iconv -f UTF-16 -t UTF-8"' >&2
		exit 1
	}
	printf '%s\n' "$text" | LC_ALL=C sed '1s/^\xef\xbb\xbf//; s/[[:space:]]*$//'
)

# edit_manifest COMMAND...: pass kpbft.yaml through the command, and keep it if that fails
edit_manifest()
(
	text=$(manifest) && text=$(printf '%s\n' "$text" | "$@") && printf '%s\n' "$text" >kpbft.yaml
)

# list_replicas: print the names of the replicas in kpbft.yaml
list_replicas() { manifest | sed -n 's/^# Begin //p' | grep .; }

# part_for REPLICA: print its part of kpbft.yaml
part_for()
{
	if [ "$(manifest | grep -xE "# (Begin|End) $1" | xargs)" != "# Begin $1 # End $1" ]; then
		echo "kpbft.yaml needs one line \"# Begin $1\" before that replica, and one \"# End $1\" after it" >&2
		return 1
	fi
	manifest | sed -n "/^# Begin $1\$/,/^# End $1\$/p"
}

# copy_part REPLICA NEW: describe the replica NEW in kpbft.yaml like an existing one
copy_part()
(
	if list_replicas | grep -qxF "$2"; then
		echo "kpbft.yaml has $2 already" >&2
		exit 1
	fi
	part=$(part_for "$1") && edit_manifest cat &&
		printf '%s\n' "$part" | sed "s/\\b$1\\b/$2/g" >>kpbft.yaml
)

# delete_part REPLICA: remove it from kpbft.yaml
delete_part() { part_for "$1" >/dev/null && edit_manifest sed "/^# Begin $1\$/,/^# End $1\$/d"; }

# set_image IMAGE: use this image for all pods of kpbft.yaml
set_image() { edit_manifest sed "s|image: .*|image: $1|"; }

# omit_placeholders: remove the EndpointSlices from kpbft.yaml, each with the "---" that follows it
omit_placeholders() { edit_manifest sed '\|^apiVersion: discovery.k8s.io/|,/^---$/d'; }

# fit_budget: let the disruption budget in kpbft.yaml keep all of its replicas but one
fit_budget()
(
	if ! names=$(list_replicas); then
		echo 'kpbft.yaml has no line "# Begin REPLICA"' >&2
		exit 1
	fi
	edit_manifest sed "s/minAvailable: .*/minAvailable: $(($(echo "$names" | wc -l) - 1))/"
)

# refresh: fetch the current cluster file, for this directory and for gateways that start later
refresh()
{
	ctl members --print-file </dev/null >cluster/fetched.conf || return
	if [ "$(grep -m 1 '^Id ' cluster/fetched.conf)" != "$(grep -m 1 '^Id ' cluster/cluster.conf)" ]; then
		echo "kubectl reaches another cluster than that of cluster/cluster.conf" >&2
		return 1
	fi
	mv cluster/fetched.conf cluster/cluster.conf &&
		secret pbft-client --from-file=cluster/cluster.conf,cluster/client.key >/dev/null
}

# agree STEP...: write and sign a change here, submit it there, and wait until it takes effect
agree()
{
	refresh && pbftctl change -c cluster/cluster.conf "$@" >cluster/change &&
		pbftctl sign cluster/change -c cluster/cluster.conf -k cluster/admin.key &&
		ctl submit /dev/stdin --timeout 10min <cluster/change && refresh
}

# id_of ENDPOINT: print the id that this member has now
id_of()
{
	ctl members </dev/null | awk -v endpoint="$1" '$3 == endpoint { print $1; found = 1 }
		END { if (!found) print "no member is at " endpoint >"/dev/stderr"; exit !found }'
}

# enroll REPLICA PORT: register a standby with a new key, and put its bundle into its Secret
enroll()
(
	key=cluster/$1.key bundle=cluster/$1.${domain}_$2.bundle
	[ "$2" != 7000 ] || bundle=cluster/$1.$domain.bundle
	rm -f "$key" && pbftctl genkey "$key" &&
		agree standby "$1.$domain:$2" "$(pbftctl pubkey "$key")" "$(pbftctl pubkey --sign "$key")" &&
		pbftctl invite "$1.$domain:$2" --dir cluster --standby-key "$key" >/dev/null &&
		secret "$1" --from-file="bundle=$bundle" && rm "$key" "$bundle"
)
