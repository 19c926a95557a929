# shellcheck shell=bash disable=all # zsh

_pbft()
{
	local current=${words[CURRENT]}
	local -a before next
	before=("${(@)words[1,CURRENT-1]}")
	next=(${(f)"$(emulate sh; _pbft_next "$current" "${before[@]}")"})
	if [[ $next[1] == *= ]]; then
		compadd -S '' -a next
	elif (( $#next )); then
		compadd -a next
	else
		_files
	fi
}

_pbft "$@"
