#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Completion in bash and zsh, as `make install-system` puts it in place.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

new_cluster
make -s -C "$USER_TEST" install-system DESTDIR="$dir" PREFIX=/usr || bail "make install-system fails"

# Replace pbftctl with a mock that reports two kernel instances, red and blue.
mkdir tools
for tool in pbftd pbft-kv pbft-bench pbft-convert pbft-compare; do ln -s "$bin/$tool" tools; done
cat >tools/pbftctl <<END
#!/bin/sh
[ "\$*" = 'show --json' ] || exec "$bin/pbftctl" "\$@"
printf '[\n  {\n    "name": "red",\n    "state": "up"\n  },\n  {\n    "name": "blue",\n    "state": "down"\n  }\n]\n'
END
chmod +x tools/pbftctl
PATH=$dir/tools:$PATH
PBFT_CLUSTER=none.conf
export PATH PBFT_CLUSTER

in_bash()
{
	# shellcheck disable=SC2016 # the inner shell expands these
	bash -c '. usr/share/bash-completion/completions/"$1" && COMP_WORDS=("$@") &&
		COMP_CWORD=$(($# - 1)) && { _pbft; echo "${COMPREPLY[*]}"; }' bash "$@"
}

# compadd is a zsh builtin that works only during interactive completion, so replace it.
in_zsh()
{
	# shellcheck disable=SC2016 # the inner shell expands these
	zsh -f -c 'compadd() { echo ${next[*]} } && _files() { echo } && words=("$@") && CURRENT=$# &&
		source usr/share/zsh/site-functions/_pbft' zsh "$@"
}

# gives WANTED WORD...: the completions of the last word must be WANTED
gives()
{
	wanted=$1
	shift
	got=$(in_"$shell" "$@") && [ "$got" = "$wanted" ] && return 0
	echo "# $*: $got"
	return 1
}

# includes PATTERN WORD...: the completions of the last word must match PATTERN
includes()
{
	pattern=$1
	shift
	in_"$shell" "$@" | grep -q -e "$pattern"
}

commands=$(pbftctl help | sed -n 's/^  \([a-z-]*\) .*/\1/p' | tr '\n' ' ')
[ "${commands#*doctor*genkey}" != "$commands" ] || bail "pbftctl help has no commands"
mvcc='range watch txn lease lock elect leader revision compact log receipt'
for shell in bash zsh; do
	if ! command -v $shell >/dev/null; then
		skip "completion in $shell" "there is no $shell"
		continue
	fi
	check "$shell: completes the commands of pbftctl" gives "${commands% }" pbftctl ''
	check "$shell: completes instances for pbftctl" gives 'blue red' pbftctl down ''
	check "$shell: completes instances for pbftd" gives 'blue red' pbftd -i ''
	check "$shell: completes instances after an option with a value" \
		gives 'blue red' pbftctl wait --timeout 5 ''
	check "$shell: completes the options of a command" \
		gives '--genesis --journal --journal-mode --journal-size --plaintext' pbftctl up red ''
	check "$shell: completes the values of an option" \
		gives 'daemon null' pbftctl setconf red x --service ''
	check "$shell: completes replica ids for pbftctl" gives '0 1 2 3 auto' \
		pbftctl setconf red cluster.conf --self ''
	check "$shell: completes replica ids for pbftd" \
		gives '0 1 2 3' pbftd -u -c cluster.conf --self ''
	check "$shell: completes client ids for pbft-kv" \
		gives '100 101 102 103' pbft-kv -c cluster.conf -i ''
	check "$shell: completes client ids for pbft-bench" \
		gives '100 101 102 103' pbft-bench -c cluster.conf -i ''
	check "$shell: offers no client ids without a cluster file" gives '' pbft-kv -i ''
	PBFT_CLUSTER=cluster.conf
	check "$shell: completes client ids from the file in PBFT_CLUSTER" \
		gives '100 101 102 103' pbft-kv -i ''
	PBFT_CLUSTER=none.conf
	check "$shell: completes the commands of pbft-kv" gives \
		"put get del cas list dump load verify load-dpkg verify-dpkg call follow status $mvcc" \
		pbft-kv -q ''
	check "$shell: completes the actions of snapshot" \
		gives 'save verify restore' pbftctl snapshot ''
	check "$shell: completes instances for snapshot save" \
		gives 'blue red' pbftctl snapshot save ''
	check "$shell: completes the options of snapshot restore" \
		gives '--after-revision --cluster --db --ignore-alarm --new-client --unconfirmed --without-auth' pbftctl snapshot restore file ''
	check "$shell: completes the services of init" \
		gives 'kv mvcc redis' pbftctl init --service ''
	check "$shell: completes the steps" includes 'client .* rekey$' pbftctl apply ''
	check "$shell: completes a step after another" includes ' forget ' pbftctl change rekey weigh 0 2 ''
	check "$shell: completes the settings" includes ' Window= ' pbftctl apply --timeout 5 set ''
	check "$shell: completes the settings of init" includes 'StateFormat=' pbftctl init --set ''
	check "$shell: completes the argument of a step" gives 'read write' pbftctl apply allow web ''
	check "$shell: completes machines" gives 127.0.0.1 pbftctl apply -c cluster.conf remove ''
	check "$shell: completes the options of pbft-convert" includes ' --rescue ' pbft-convert --
	check "$shell: offers files as the arguments of pbft-convert" gives '' pbft-convert -c file ''
	check "$shell: completes the options of pbft-compare" includes ' --from .* --output ' pbft-compare --
	check "$shell: completes its workloads" gives '0/0 0/4 4/0 get miss put' pbft-compare --workloads ''
	check "$shell: completes its settings" includes ' Timeout= ' pbft-compare --set ''
	check "$shell: offers files for its data" gives '' pbft-compare --from ''
	check "$shell: offers no words where a file name is expected" gives '' pbftctl check ''
done
shell=bash
if command -v bash >/dev/null; then
	check "bash: completes a partly typed option" \
		gives '--key --key-space --keys' pbft-bench --ke
	check "bash: completes a step after KEY=VALUE" gives rekey pbftctl apply set Window = 32 rek
	check "bash: completes the value in --option=value" gives '100 101 102 103' \
		pbft-kv --cluster = cluster.conf --id = 10
fi
pbftctl apply --help >explained
pbftctl help steps | sed 1d >listed
explains_all() { while read -r step _; do grep -q "^  $step " explained || return; done <listed; }
check "the help of apply explains each step of the parser" explains_all
done_testing
