# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Functions for benchmarks that compare kpbft with etcd. Source selftests/user/lib.sh first.
# shellcheck disable=SC2154,SC2034 # variables of that library, and for the benchmarks

# build_generator [NAME]: build the load generator NAME.go, and set $generator to its path
# shellcheck disable=SC2120 # some benchmarks pass it
build_generator()
{
	generator=$bin/../etcd-go/${1:-load}
	mkdir -p "${generator%/*}"
	GO111MODULE=off CGO_ENABLED=0 GOPATH=/usr/share/gocode GOCACHE=${generator%/*}/cache \
		go build -o "$generator" "$USER_TEST/selftests/etcd/${1:-load}.go" ||
			bail "${1:-load}.go cannot be compiled"
}

peer_etcd=$USER_TEST/selftests/bench/peer-etcd.sh

# Start three members of etcd, or of the program that ETCD names.
start_members()
{
	PEER_NODES=$(for i in 0 1 2; do printf '127.0.0.1:%s:%s ' $((port + 10 + i)) $((port + 20 + i)); done)
	export PEER_NODES PEER_DIR="$PWD"
	for i in 0 1 2; do
		"$peer_etcd" serve $i >"m$i.log" 2>&1 &
		pids="$pids $!"
	done
}

# Set $leader to the endpoint of etcd's leader.
find_leader() { "$peer_etcd" ready && leader=$(cat leader); }

# Start the cluster of pbftctl init, and a gateway at $endpoint. This needs libjoined.sh.
start_joined()
{
	endpoint=127.0.0.1:$((port + 1))
	ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" || bail "$(cat err)"
	ctl join cluster/clients.bundle --dir app || bail "$(cat err)"
	for n in 0 1 2 3; do
		pbftctl join "$(bundle $n)" --userspace --dir "m$n" --run >"log.$n" 2>&1 &
		echo $! >"pid.$n"
		pids="$pids $!"
	done
	for n in 0 1 2 3; do
		logs $n 'empty volume' || bail "replica $n does not start: $(tail -n 1 log.$n)"
		ctl begin "$(db $n)" || bail "$(cat err)"
	done
	logs 1 'cluster version is now' || bail "the cluster does not start: $(tail -n 1 log.1)"
	pbft-etcd -c app/cluster.conf -k app/client.key -l "$endpoint" 2>log.gateway &
	echo $! >pid.gateway
	pids="$pids $!"
	logs gateway listening || bail "$(cat log.gateway)"
}

view_changes() { pbftctl show "$(db 1)" --json | sed -n 's/^ *"view": *\([0-9]*\).*/\1/p' | head -n 1; }

# The sectors that the disk of the current directory has written, for all programs
sectors() { awk '{ print $7 }' "/sys/dev/block/$(stat -c %Hd:%Ld .)/stat" 2>/dev/null || echo 0; }

print_machine()
{
	echo "$("$peer_etcd" name), $("$USER_TEST/selftests/bench/processors.sh"), load $(cut -d ' ' -f 1 /proc/loadavg)"
}

rounds=${ROUNDS:-5}

median() { cut -d ' ' -f "$2" "$1" | sort -g | sed -n "$(((rounds + 1) / 2))p"; }

# print_row NAME COLUMN TEXT: print the medians of this column of the files ours and theirs, and their ratio
print_row()
{
	awk -v name="$1" -v a="$(median ours "$2")" -v b="$(median theirs "$2")" -v target="$3" \
		'BEGIN { printf "%-34s %10s %10s %6.2f  %s\n", name, a, b, a / b, target }'
}
