# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Completion of kpbft's tools for bash and zsh. Options, commands and arguments come from the
# tools' help output, instance names from the kernel, and node ids from the cluster file.

# _pbft_instances TOOL: print the names of the kernel's instances, using the pbftctl next to TOOL
_pbft_instances()
{
	"${1%"${1##*/}"}pbftctl" show --json 2>/dev/null | sed -n 's/^ *"name": *"\([^"]*\)".*/\1/p' | sort
}

# _pbft_nodes SECTION WORD...: print the ids of all [Replica] or [Client] sections in the cluster
# file that the command line WORD... uses. For the SECTION Machine, print the replicas' hosts.
_pbft_nodes()
{
	local section=$1 file=${PBFT_CLUSTER:-/etc/pbft/cluster.conf} word
	shift
	[ -f "$file" ] || [ -n "${PBFT_CLUSTER-}" ] || file=cluster/cluster.conf
	[ "$2" != setconf ] || [ ! -f "/etc/pbft/${3-}.conf" ] || file=/etc/pbft/$3.conf
	for word; do
		[ ! -f "$word" ] || ! grep -q '^\[Cluster\]' "$word" || file=$word
	done
	[ ! -f "$file" ] || awk -F '[ \t]*=[ \t]*' -v section="[$section]" '
		/^\[/ { here = index($0, section) == 1 }
		section == "[Machine]" && $1 == "Endpoint" { sub(/:[0-9]+[ \t\r]*$/, "", $2); if (!seen[$2]++) print $2 }
		here && $1 == "Id" { print $2 + 0 }' "$file"
}

# _pbft_value HELP OPTION: print the placeholder, such as FILE, that the help text HELP gives for
# the option's value. Print nothing if the option takes no value.
_pbft_value()
{
	grep -E '^usage|^ {2,6}-' <<<"$1" | grep -oE -- "(^|[ [])$2(, --[a-z-]+)? [^] []+" |
		sed 's/.* //' | sort -u
}

# _pbft_arguments HELP: print the positional arguments in the usage line of this pbftctl help text,
# one per line
_pbft_arguments()
{
	awk '
	NR > 1 { exit }
	{
		for (i = 4; i <= NF; i++) {
			if ($i ~ /^\[?-/) {
				if ($i !~ /\]$/ && $(i + 1) !~ /^\[/)
					i++
				continue
			}
			gsub(/[][]/, "", $i)
			print $i
		}
	}' <<<"$1"
}

# _pbft_settings TOOL [all]: print KEY= for each setting that a change can set, or for all
_pbft_settings()
{
	"${1%"${1##*/}"}pbftctl" help settings 2>/dev/null | awk -v all="${2-}" '/^  / { print $1 "="; next } NR > 1 && !all { exit }'
}

# _pbft_step TOOL WORD...: print the placeholder of the argument that follows these words of a
# change, or STEP if the last step is complete
_pbft_step()
{
	local tool=$1
	shift
	"$tool" help steps 2>/dev/null | WORDS="$*" awk '
	/^  / { arguments[$1] = NF - 1; for (i = 2; i <= NF; i++) name[$1, i - 1] = $i }
	END {
		n = split(ENVIRON["WORDS"], word, " ")
		for (i = 1; i <= n; i += 1 + arguments[word[i]])
			if (i + arguments[word[i]] > n) {
				print name[word[i], n - i + 1]
				exit
			}
		print "STEP"
	}'
}

# _pbft_meant VALUE WORD...: print the completions for the placeholder VALUE, such as NAME, on the
# command line WORD... Print nothing for a file name or free text.
_pbft_meant()
{
	local value=$1
	shift
	case $value in
	NAME) _pbft_instances "$1" ;;
	CLIENT) _pbft_nodes Client "$@" ;;
	STEP) "$1" help steps 2>/dev/null | awk '/^  / { print $1 }' ;;
	KEY=VALUE) _pbft_settings "$1" ;;
	Key=Value) _pbft_settings "$1" all ;;
	VOTER | STANDBY | REPLICA) _pbft_nodes Machine "$@" ;;
	SERVICE) printf '%s\n' mvcc kv redis ;;
	MODE) printf '%s\n' sync async none ;;
	LOADS) printf '%s\n' put get miss 0/0 4/0 0/4 ;;
	W) printf '%s\n' put get mix ;;
	ID*)
		case "${1##*/} ${2-}" in
		*genconf) ;;
		pbftctl* | pbftd*) _pbft_nodes Replica "$@" ;;
		*) _pbft_nodes Client "$@" ;;
		esac
		[ "$value" != 'ID|auto' ] || echo auto
		;;
	[a-z]*) tr '|' '\n' <<<"$value" ;;
	esac
}

# _pbft_next CURRENT TOOL [WORD...]: print the completions of the word CURRENT, which follows TOOL
# WORD... on the command line
_pbft_next()
{
	local current=$1 tool=$2 help value word last='' skip='' n=0 steps=''
	shift
	if [ "${tool##*/}" != pbftctl ]; then
		help=$("$tool" --help 2>/dev/null)
	elif [ $# -gt 2 ] && [ "$2" = snapshot ]; then
		# In `pbftctl snapshot ACTION`, the action is part of the command's name, so do not
		# count it as an argument.
		help=$("$tool" snapshot "$3" --help 2>/dev/null | sed '1s/ snapshot / /')
		n=-1
	elif [ $# -gt 1 ]; then
		help=$("$tool" "$2" --help 2>/dev/null)
	else
		"$tool" help 2>/dev/null | sed -n 's/^  \([a-z-]*\) .*/\1/p'
		return
	fi
	for word; do
		last=''
		if [ -n "$skip" ]; then
			skip=''
			continue
		fi
		case $word in
		-?*)
			last=$(_pbft_value "$help" "$word")
			skip=$last
			;;
		*)
			n=$((n + 1))
			[ $n -le 2 ] || steps="$steps ${word:-_}"
			;;
		esac
	done
	if [ -n "$last" ]; then
		while read -r value; do _pbft_meant "$value" "$@"; done <<<"$last" | sort -u
		return
	fi
	case "$current ${tool##*/} $n" in
	-*) ;;
	' pbft-kv 1' | [!-]*' pbft-kv 1')
		sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p' <<<"$help"
		return
		;;
	*' pbft-kv '* | *' pbft-convert '*) return ;;
	*' pbftctl '*)
		if [ "$(_pbft_arguments "$help")" = STEP... ]; then
			value=$(_pbft_step "$tool" "$steps")
			# The ID of a step is that of a new client or an administrator.
			[ "$value" = ID ] || [ "$value" = NAME ] || _pbft_meant "$value" "$@"
			return
		fi
		value=$(_pbft_arguments "$help" | sed -n "$((n - 1))p")
		if [ -n "$value" ]; then
			_pbft_meant "$value" "$@"
			return
		fi
		;;
	esac
	grep -E '^usage|^ {2,6}-' <<<"$help" | grep -oE -- '(^|[ [])--[a-z][a-z-]+' | tr -d ' [' | sort -u
}
