# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Functions for the tests of pbft-etcd. Source selftests/user/lib.sh first.
# shellcheck disable=SC2154,SC2034 # variables of that library, and for the tests

export ETCDCTL_API=3 PYTHONDONTWRITEBYTECODE=1
endpoint=127.0.0.1:$port
# Use Debian's interpreter, because another python3 in PATH would not find Debian's Python modules.
python=/usr/bin/python3

# needs_modules MODULE...: skip the whole test if one of these Python modules is missing
needs_modules()
{
	for module; do
		$python -c "from importlib import util; exit(not util.find_spec('$module'))" ||
			skip_all "Python has no module $module"
	done
}

# start_replica I [OPTION...]: start userspace replica I. By default replica 0, the first primary,
# runs byzantine-pbftd, which returns forged results and events.
start_replica()
{
	i=$1 program=pbftd
	shift
	[ "$i" -ne 0 ] || program=${first_daemon:-byzantine-pbftd}
	"$bin/$program" --userspace -c cluster.conf -k "keys/replica-$i.key" --self "$i" \
		--db "db.$i" --journal "journal.$i" --journal-size "${journal_size:-32M}" \
		--status "status.$i" --service mvcc "$@" >"log.$i" 2>&1 &
	pids="$pids $!"
	eval "replica_$i=$!"
}

# start_gateway [OPTION...]: start pbft-etcd on $endpoint, and set $gateway to its pid
start_gateway()
{
	: >gateway.log
	"$bin/pbft-etcd" -c cluster.conf -k keys/client-101.key -l "$endpoint" "$@" 2>gateway.log &
	gateway=$!
	pids="$pids $gateway"
	within 60 grep -q listening gateway.log ||
		bail "pbft-etcd does not listen: $(cat gateway.log)"
}

# The tests use a short log, so that they reach many checkpoints and need only small journals.
log_settings='InlineMax=16384 Window=32 CheckpointInterval=16 BatchBytes=65536'

# start_cluster [OPTION...]: start four new replicas with these options for pbftd
start_cluster()
{
	# shellcheck disable=SC2086 # one word for each setting
	new_cluster $log_settings
	for replica in 0 1 2 3; do start_replica $replica --genesis "$@"; done
	all_ready
	grep -h SEED log.0 | sed 's/^/# /'
}

# Kill the primary, wait for the view change, and restart it, so that it goes on forging.
kill_primary()
{
	kill -9 "$replica_0"
	within 60 gone "$replica_0"
	within 120 at_least 1 view 1 || bail "there is no view change"
	start_replica 0
}

doctor()
{
	"$bin/pbftctl" doctor ./db.1 --time 1 -k keys/client-102.key
}

ctl()
{
	etcdctl --endpoints "$endpoint" --dial-timeout 120s --command-timeout 120s "$@"
}

# prints TEXT COMMAND...: succeed if the command succeeds and prints TEXT, with newlines as spaces
prints()
{
	wanted=$1
	shift
	got=$("$@") && got=$(printf %s "$got" | tr -s '\n' ' ') && [ "$got" = "$wanted" ] && return
	echo "# got: $got"
	return 1
}

# fails_with PATTERN COMMAND...: succeed if the command fails and its output matches the pattern
fails_with()
{
	pattern=$1
	shift
	! "$@" >out 2>&1 && grep -q -e "$pattern" out && return
	sed 's/^/# /' out
	return 1
}

# certificate NAME [OPTION...]: create the TLS certificate NAME.crt and its key NAME.key.
certificate()
{
	file=$1
	shift
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$file.key" \
		-out "$file.crt" -subj "/CN=$file" -addext subjectAltName=IP:127.0.0.1 "$@" \
		2>/dev/null
}

get() { curl -sS --noproxy '*' "$@"; }

# cases SCRIPT [ARGUMENT...]: run a Python test that uses cases.py, and report its results as TAP
cases()
{
	script=$1
	shift
	$python "$USER_TEST/selftests/etcd/$script" "$@" >cases.out 2>&1
	status=$?
	while IFS= read -r line; do
		case $line in
		'pass '*) ok 0 "${line#pass }" ;;
		'skip '*) line=${line#skip } && skip "${line% # *}" "${line##* # }" ;;
		'fail '*) ok 1 "${line#fail }" ;;
		*) printf '# %s\n' "$line" ;;
		esac
	done <cases.out
	[ $status -eq 0 ] || ok 1 "$script ends with status $status"
}

# start_etcd [OPTION...]: start one member of etcd, and set $etcd to its endpoint, and $etcd_pid
start_etcd()
{
	etcd=127.0.0.1:$((port + 1))
	: >etcd.log
	"${ETCD:-etcd}" --data-dir etcd.data --listen-client-urls "http://$etcd" \
		--advertise-client-urls "http://$etcd" \
		--listen-peer-urls "http://127.0.0.1:$((port + 2))" \
		"$@" >etcd.log 2>&1 &
	etcd_pid=$!
	pids="$pids $!"
	within 60 grep -q 'ready to serve' etcd.log ||
		bail "etcd does not start: $(tail -n 1 etcd.log)"
}
