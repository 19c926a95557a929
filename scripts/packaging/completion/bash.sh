# shellcheck shell=bash disable=SC2207 # no candidate has a blank

_pbft()
{
	local word words=() glue='' current=${COMP_WORDS[COMP_CWORD]}
	# Bash splits a word at each = and :. So join its parts again, except for --option=value.
	for word in "${COMP_WORDS[@]:0:COMP_CWORD}"; do
		if [[ $word == [=:] && ${words[-1]} != --* ]]; then
			words[-1]+=$word glue=yes
		elif [ -n "$glue" ]; then
			words[-1]+=$word glue=''
		elif [ "$word" != = ]; then
			words+=("$word")
		fi
	done
	if [[ -n $glue || ($current == [=:] && ${words[-1]} != --*) ]]; then
		COMPREPLY=()
		return
	fi
	[ "$current" != = ] || current=''
	COMPREPLY=($(compgen -W "$(_pbft_next "$current" "${words[@]}")" -- "$current"))
	[[ ${COMPREPLY[0]-} != *= ]] || compopt -o nospace 2>/dev/null
	return 0
}

# `make install-system` appends the `complete` line that names the tools. If there are no
# candidates, bash offers file names.
