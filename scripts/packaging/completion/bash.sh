# shellcheck shell=bash disable=SC2207 # no candidate has a blank

_pbft()
{
	local word words=() current=${COMP_WORDS[COMP_CWORD]}
	# Bash splits --option=value into three words, so drop the "=" between them.
	[ "$current" != = ] || current=''
	for word in "${COMP_WORDS[@]:0:COMP_CWORD}"; do
		[ "$word" = = ] || words+=("$word")
	done
	COMPREPLY=($(compgen -W "$(_pbft_next "$current" "${words[@]}")" -- "$current"))
}

# `make install-system` appends the `complete` line that names the tools. If there are no
# candidates, bash offers file names.
