# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=bash disable=SC2317 # requests call the functions by name
#
# The part of pbft-compare that runs on each machine, as root. remote.py sends it, with the arguments
# MARK, TIMEOUT and SSH_CONNECTION, and then sends requests, each of which ends with a NUL.
#
# An empty request is answered by a NUL at once, so that each side knows that the other is there.
# Any other is a command, whose output is followed by "MARK STATUS ERRORS MARK". When the requests
# end or pause for TIMEOUT seconds, the agent removes all that it has made. That is the only way in
# which a comparison ends, so it needs neither the connection nor pbft-compare itself.

mark=$1 timeout=$2 connection=$3
export LC_ALL=C PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin
read -rn 8 boot </proc/sys/kernel/random/boot_id
instance=compare-$$ home=''

fail() { printf '%s\n' "$*" >&2; exit 1; }
reply() { printf '%s %s %s %s' "$mark" "$1" "$2" "$mark"; }

# ---- requests that change nothing

identify()
{
	printf '%s\n' "$boot" "$instance" "$connection" "$(nproc)"
	if [ -d /var/lib/pbft ]; then echo /var/lib/pbft; else echo /var/lib; fi
}

check_programs()
{
	for program in pbftctl pbftd pbft-kv pbft-bench; do
		command -v $program >/dev/null || fail "$program is not in root's PATH: install kpbft-tools"
	done
	[ -n "$EPOCHREALTIME" ] || fail "bash $BASH_VERSION is too old: version 5 is needed"
	pbftd --version
}

has_module() { lsmod | grep -q '^pbft '; }

# pbftctl knows why a module is missing, but would load one that is there.
check_module()
{
	has_module || modprobe -qn pbft ||
		fail "the module pbft is not installed for Linux $(uname -r). $(pbftctl show $instance 2>&1)"
}

check_ports()
{
	for port; do
		# The states are those of a listening TCP socket and of an unconnected UDP socket.
		! grep -Eqs "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$port") [0:]+ 0[A7] " /proc/net/{udp,tcp}{,6} ||
			fail "port $port is in use: choose other ports with --port"
	done
}

# Connecting a UDP socket resolves the name and looks for a route, but sends nothing.
check_addresses()
{
	for address in "${@:2}"; do
		why=$({ : >"/dev/udp/$address/$1"; } 2>&1) && continue
		why=${why%%$'\n'*}
		fail "cannot reach $address (${why##*: }): name that machine as MACHINE=ADDRESS"
	done
}

# Print the type of a directory's file system, its free blocks, and their size.
disk()
{
	[ -d "$1" ] || fail "$1 is not a directory: choose another with --dir"
	[ -w "$1" ] || fail "$1 is read-only: choose another directory with --dir"
	stat -f -c '%T %a %S' "$1"
}

# field NAME: print the value of the input's first line "NAME: VALUE"
field() { sed -n "s/^$1[[:space:]]*:[[:space:]]*//p" | head -n 1; }

# Print the drives that hold a block device, which may be a partition, a volume or an array.
drives()
{
	local path below

	path=$(readlink -f "/sys/class/block/$1") && [ -d "$path" ] || return
	[ ! -e "$path/partition" ] || path=${path%/*}
	for below in "$path"/slaves/*; do drives "${below##*/}"; done
	[ -z "$below" ] || return 0
	printf '%s (%s, %s MiB, %s) ' "${path##*/}" \
		"$(cat "$path/device/model" || basename "$(readlink "$path/device/driver")")" \
		$(($(<"$path/size") / 2048)) "$(<"$path/queue/write_cache")"
}

# Print lines NAME=VALUE for a Host of results.py. What the machine does not tell stays empty.
describe()
{
	local source type options model

	read -r source type _ <<<"$(df -PT . | tail -n 1)"
	options=$(awk -v source="$source" '$1 == source { print $4; exit }' /proc/mounts)
	# On arm64 only lscpu knows the name.
	model=$(field 'model name' </proc/cpuinfo)
	[ -n "$model" ] || model=$(lscpu | field 'Model name')
	printf '%s\n' "release=$(pbftd --version | cut -d ' ' -f 2-)" \
		"module=$(cat /sys/module/pbft/{version,srcversion} | tr '\n' ' ')" \
		"linux=$(uname -r)" \
		"system=$(sed -n 's/^PRETTY_NAME=//p' /etc/os-release | tr -d '"') $(uname -mv)" \
		"processor=$model" \
		"processor_features=$(field '\(flags\|Features\)' </proc/cpuinfo |
			grep -owE 'aes|vaes|pclmulqdq|pmull|sha_ni|sha2|avx2|hypervisor' | tr '\n' ' ')" \
		"memory=$(($(field MemTotal </proc/meminfo | tr -cd 0-9) / 1024)) MiB" \
		"file_system=$type $options" \
		"disk=$(drives "$(basename "$(readlink -f "$source")")" || echo "$source")"
}

# The reports are of interest also if they say that the cluster does not work.
status() { pbft-kv --json "$@" status || [ $? = 3 ]; }

processors()
{
	local stat

	read -rd '' stat </proc/stat
	printf '%s\n' "$EPOCHREALTIME" "${stat%%intr*}"
}

# ---- requests that set up and remove

# The name tells a later run whether the directory's agent still lives.
make_home()
{
	local path=$1/pbft-compare.$boot.$$ errors

	# shellcheck disable=SC2164 # the reply has the status
	errors=$(mkdir -m 700 "$path" 2>&1) && home=$path && cd "$home"
	reply $? "$errors"
}

load_module()
{
	has_module && return
	: >loaded
	modprobe pbft || fail "$(pbftctl show $instance 2>&1)"
}

write() { printf %s "$2" >"$1"; }

# Make keys for these clients, and print the steps of pbftctl change that register them.
make_keys()
{
	for id; do
		pbftctl genkey "client-$id.key" && key=$(pbftctl pubkey "client-$id.key") || return
		echo "client $id $key"
	done
}

# benches COMMAND...: run these at once, and print their results as a JSON list
benches()
{
	local i started=() status=0

	for ((i = 1; i <= $#; i++)); do
		eval "exec ${!i}" >"bench.$i" &
		echo $! >"bench.$i.pid"
		started+=($!)
	done
	for i in "${started[@]}"; do wait "$i" || status=$?; done
	printf '[%s' "$(<bench.1)"
	for ((i = 2; i <= $#; i++)); do printf ',%s' "$(<"bench.$i")"; done
	echo ']'
	return $status
}

# daemon KIND COMMAND...: run a replica. Its end is a failure of whichever request is under way.
daemon()
{
	"${@:2}" >"$1.log" 2>&1 &
	echo $! >"$1.pid"
	reply 0 ''
	wait $!
	reply 1 "the $1 replica has ended with status $?: $(tail -n 3 "$1.log")"
}

# remove DIRECTORY: end the replicas and clients of an agent, and remove its directory
remove()
{
	local name=compare-${1##*.} file pid status=0

	if [[ $1 = *."$boot.${1##*.}" ]]; then
		for file in "$1"/*.pid; do
			# Another process may have the number by now, but not in this directory.
			pid=$(<"$file")
			while [ "/proc/$pid/cwd" -ef "$1" ] && kill -KILL "$pid"; do sleep 0.1; done
		done
		if has_module; then
			! pbftctl show "$name" &>/dev/null || pbftctl del "$name" || status=1
			# Unloading would end an instance that someone has started meanwhile, in any
			# network namespace. A module that does not count them stays loaded.
			if [ -e "$1/loaded" ] && grep -qsx 0 /sys/module/pbft/parameters/instances; then
				modprobe -r pbft || status=1
			fi
		fi
	fi
	rm -rf "$1" && return $status
}

# Remove and print the directories whose agents have died, as in a power cut.
remove_leftovers()
{
	for path in "$1"/pbft-compare.*; do
		[[ $path =~ /pbft-compare\.([0-9a-f]{8})\.([0-9]+)$ && -d $path && -O $path && ! -L $path ]] ||
			continue
		[[ ${BASH_REMATCH[1]} = "$boot" && -e /proc/${BASH_REMATCH[2]}/cwd ]] && continue
		remove "$path" || return
		printf '%s\n' "$path"
	done
}

# ---- the loop

answer()
{
	{ errors=$(eval "$1" 2>&1 >&3); } 3>&1
	reply $? "$errors"
}

finish()
{
	trap '' TERM
	for job in $(jobs -p); do kill -KILL -- "-$job"; done
	wait
	errors=$([ -z "$home" ] || { cd / && remove "$home"; } 2>&1)
	reply "end$?" "$errors"
}

trap '' HUP PIPE
trap finish EXIT
trap exit TERM
set -m		# each job is a process group
shopt -s nullglob
umask 077
exec 2>/dev/null
reply 0 ''
while IFS= read -rd '' -t "$timeout" request; do
	case $request in
	'') printf '\0' ;;
	make_home\ *) eval "$request" ;;
	daemon\ *) eval "$request" </dev/null & ;;
	*) answer "$request" </dev/null & ;;
	esac
done
