# shellcheck shell=bash disable=SC2207 # no candidate has a blank

_pbft()
{
	local word words=() current=${COMP_WORDS[COMP_CWORD]}
	# --option=value comes as three words
	[ "$current" != = ] || current=''
	for word in "${COMP_WORDS[@]:0:COMP_CWORD}"; do
		[ "$word" = = ] || words+=("$word")
	done
	COMPREPLY=($(compgen -W "$(_pbft_next "$current" "${words[@]}")" -- "$current"))
}

# `make install-system` adds the line with `complete`, which names the tools. Where this knows
# nothing, bash offers file names.
