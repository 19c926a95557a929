# shellcheck shell=sh disable=SC2154 # lib.sh sets the variables
# SPDX-License-Identifier: GPL-2.0
# Additions to lib.sh for clusters with membership changes. Each machine has its own cluster
# file, and keeps its number here even when its replica id changes. Source lib.sh first.

ctl() { "$bin/pbftctl" "$@"; }
address() { echo "127.0.0.$(($1 / 4 + 1)):$((port + $1 % 4))"; }

# found: enable membership changes, by adding three administrators to cluster.conf. A change needs
# the signatures of two.
found()
{
	for a in 1 2 3; do (umask 077 && ctl genkey >"admin-$a.key"); done
	ctl found -c cluster.conf --admin admin-1.key --admin admin-2.key \
		--admin "$(ctl pubkey --sign admin-3.key)" keys/replica-[0-3].key >founded ||
		bail "pbftctl found failed"
	mv founded cluster.conf
}

# boot MACHINE [OPTION...]: start the machine's replica, always with the cluster file of its first
# start
boot()
{
	machine=$1
	shift
	[ -f "conf.$machine" ] || cp cluster.conf "conf.$machine"
	conf=conf.$machine start "$machine" --journal "journal.$machine" --journal-size "${journal_size:-64M}" "$@"
	echo "$pid" >"pid.$machine"
}

# halt SIGNAL MACHINE...: send the signal to these machines' daemons, and wait until they have
# exited
halt()
{
	signal=$1
	shift
	for machine; do kill "-$signal" "$(cat "pid.$machine")"; done
	for machine; do within 60 gone "$(cat "pid.$machine")" || bail "machine $machine does not end"; done
}

# new_machine MACHINE: create its key, and print the arguments of pbftctl change that add it as a
# standby
new_machine()
{
	key=keys/replica-$1.key
	(umask 077 && ctl genkey >"$key")
	echo "standby $(address "$1") $(ctl pubkey "$key") $(ctl pubkey --sign "$key")"
}

members() { ctl members -c cluster.conf -k keys/client-103.key --timeout 300; }
submit() { ctl submit -c cluster.conf -k keys/client-103.key --timeout "${wait_s:-300}" "$@" >out 2>&1; }
sign() { ctl sign "$1" -c cluster.conf -k "admin-$2.key" >out 2>&1; }

# signed FILE STEP...: write a membership change with these steps to FILE, and let two
# administrators sign it
signed()
{
	file=$1
	shift
	ctl change -c cluster.conf "$@" >"$file" 2>out && sign "$file" 1 && sign "$file" 3
}

# change STEP...: write, sign and submit a change
change()
{
	signed last "$@" && submit last && return
	tail -n 4 out log.* | sed 's/^/# /'
	return 1
}

# submit_pending FILE: submit a change that cannot take effect, and wait until it is pending. The
# submission may time out before the change is in the log, or before it has updated cluster.conf.
submit_pending() { within 120 submitted_and_pending "$1"; }
submitted_and_pending() { wait_s=1 submit "$1"; members >pending.out && grep -q 'change .* waits for' pending.out; }

# says MESSAGE COMMAND...: succeed if the command fails, and its output or the file out has MESSAGE
says()
{
	error_text=$1
	shift
	! "$@" >messages 2>&1 && cat messages out | grep -q -F -- "$error_text" && return
	sed 's/^/# /' messages out
	return 1
}

epoch_of() { sed -n 's/^Epoch = //p' "$1" 2>/dev/null; }
id_of() { members | awk -v at="$(address "$1")" '$3 == at { print $1 }'; }
logs() { within 300 grep -q -F -- "$2" "log.$1"; }

is_voting()
{
	ctl show "./db.$1" --json 2>/dev/null | grep -q "\"epoch\": *$(epoch_of cluster.conf)," &&
		ctl wait "./db.$1" --voting --synced --timeout 1 2>/dev/null
}

# votes MACHINE...: wait until these machines vote in the epoch of cluster.conf, and have caught up
votes()
{
	for machine; do within 300 is_voting "$machine" || return 1; done
}
