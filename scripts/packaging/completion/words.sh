# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Completion of kpbft's tools for bash and zsh. Options, commands and arguments come from the
# tools' help output, instance names from the kernel, and node ids from the cluster file.

# TOOL: print the instances in the kernel
_pbft_instances()
{
	"${1%"${1##*/}"}pbftctl" show --json 2>/dev/null | sed -n 's/^ *"name": *"\([^"]*\)".*/\1/p' | sort
}

# SECTION WORD...: print the [Replica] or [Client] ids of the command line's cluster file
_pbft_nodes()
{
	local section=$1 file=${PBFT_CLUSTER:-/etc/pbft/cluster.conf} word
	shift
	[ "$2" != setconf ] || [ ! -f "/etc/pbft/${3-}.conf" ] || file=/etc/pbft/$3.conf
	for word; do
		[ ! -f "$word" ] || ! grep -q '^\[Cluster\]' "$word" || file=$word
	done
	[ ! -f "$file" ] || awk -F '[ \t]*=[ \t]*' -v section="[$section]" '
		/^\[/ { here = index($0, section) == 1 }
		here && $1 == "Id" { print $2 + 0 }' "$file"
}

# HELP OPTION: print the placeholder of the option's value, if it takes one
_pbft_value()
{
	grep -E '^usage|^ {2,6}-' <<<"$1" | grep -oE -- "(^|[ [])$2(, --[a-z-]+)? [^] []+" |
		sed 's/.* //' | sort -u
}

# HELP: print the arguments of a pbftctl usage line, one per line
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

# VALUE WORD...: print the candidates for this placeholder; nothing for a file or free text
_pbft_meant()
{
	local value=$1
	shift
	case $value in
	NAME) _pbft_instances "$1" ;;
	CLIENT) _pbft_nodes Client "$@" ;;
	SERVICE) printf '%s\n' mvcc kv redis ;;
	MODE) printf '%s\n' sync async none ;;
	W) printf '%s\n' put get mix ;;
	A | ID*)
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

# CURRENT TOOL [WORD...]: print the completions of CURRENT after the preceding words
_pbft_next()
{
	local current=$1 tool=$2 help value word last='' skip='' n=0
	shift
	if [ "${tool##*/}" != pbftctl ]; then
		help=$("$tool" --help 2>/dev/null)
	elif [ $# -gt 2 ] && [ "$2" = snapshot ]; then
		# The action is a part of the command's name, and not one of its arguments.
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
		*) n=$((n + 1)) ;;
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
	*' pbft-kv '*) return ;;
	*' pbftctl '*)
		value=$(_pbft_arguments "$help" | sed -n "$((n - 1))p")
		if [ -n "$value" ]; then
			_pbft_meant "$value" "$@"
			return
		fi
		;;
	esac
	grep -E '^usage|^ {2,6}-' <<<"$help" | grep -oE -- '(^|[ [])--[a-z][a-z-]+' | tr -d ' [' | sort -u
}
