#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A configuration survives the round trip through setconf, showconf, show and syncconf.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbftctl
need_module
add_netns 0
ip -n "${NS}0" addr add 10.9.0.1/24 dev lo
make_conf 4 Window=256 Heartbeat=3s Timeout=700ms Pipeline=3 Mtu=1300 Epoch=9 Recovery=90s

canonical()
{
	sed -n 's/[[:space:]]*=[[:space:]]*/=/p' "$1" | sort
}

ctl()
{
	in_ns 0 pbftctl "$@"
}

check "setconf creates an instance" kernel_setconf 0
ctl showconf "$NAME" >"$T/shown.conf"
check "showconf prints a valid cluster file" pbftctl check "$T/shown.conf"
# StateFormat concerns only the daemon, so setconf does not pass it to the module.
canonical "$CONF" | grep -v '^StateFormat=' >"$T/in"
canonical "$T/shown.conf" >"$T/out"
# showconf also prints default settings, so only check that each input line is in its output.
check "showconf prints all settings that setconf was given" \
	sh -c "! grep -v -x -F -f '$T/out' '$T/in' | grep -v '^Id='"
ctl showconf "$NAME" >/dev/full 2>"$T/err"
check_is "showconf fails if its output cannot be written" $? 1
check "setconf accepts the output of showconf" ctl setconf again "$T/shown.conf" --key "$KEYS/replica-0.key"
ctl showconf again >"$T/again.conf"
check "the round trip through setconf and showconf is exact" cmp "$T/shown.conf" "$T/again.conf"
check "del removes an instance" ctl del again
ctl showconf again >/dev/null 2>"$T/err"
check_is "a deleted instance is not found" $? 1

check_is "show prints the state down" "$(KINDS=k field 0 state)" down
check_is "show prints the replica's id" "$(KINDS=k field 0 self)" 0
check_is "show prints the public key" \
	"$(KINDS=k field 0 public_key)" "$(pbftctl pubkey "$KEYS/replica-0.key")"
check_is "show prints the timeout in nanoseconds" "$(KINDS=k field 0 timeout)" 700000000
ctl show "$NAME" >"$T/show"
check_is "show lists four replicas and ten clients" \
	"$(grep -c '^  replica ' "$T/show") $(grep -c '^  client ' "$T/show")" "4 10"
ctl show "$NAME" --json >"$T/json"
for id in 0 1 2 3; do
	private=$(head -c 44 "$KEYS/replica-$id.key")
	if grep -q -F "$private" "$T/json" "$T/show" "$T/shown.conf"; then
		ok 1 "show or showconf has printed a private key"
	fi
done
check "setconf reconfigures the instance as another replica" \
	ctl setconf "$NAME" "$CONF" --key "$KEYS/replica-2.key"
check_is "show prints the new replica id" "$(KINDS=k field 0 self)" 2
kernel_setconf 0

# Change the clients and endpoints of a running instance.
check "up starts the instance" kernel_up 0 --genesis
sed 's/^Window = .*/CheckpointInterval = 8\nWindow = 16/' "$CONF" >"$T/second.conf"
check "setconf creates a second instance with the same endpoint" \
	ctl setconf second "$T/second.conf" --key "$KEYS/replica-0.key"
check "up is refused if the instance's port is in use" \
	refused "the local replica's endpoint is in use by another socket" \
	ctl up second --genesis --journal "$T/second" --journal-size 16M
check "the refused up leaves no journal" [ ! -e "$T/second" ]
check "del removes the second instance" ctl del second
{
	grep -v '^Id = 109$' "$CONF" | sed 's/10\.9\.0\.3:/10.9.0.77:/' |
		awk '/^\[Client\]/ { held = $0; next } held != "" && /^PublicKey/ { held = ""; next } held != "" { print held; held = "" } { print }'
	printf '[Client]\nId = 200\nPublicKey = %s\n' "$(pbftctl genkey | pbftctl pubkey)"
} >"$T/new.conf"
check "the edited cluster file is valid" pbftctl check "$T/new.conf"
check_is "syncconf --dry-run prints the changes" "$(ctl syncconf "$NAME" "$T/new.conf" --dry-run | tr '\n' ' ')" \
	"~ replica 2 - client 109 + client 200 "
check "syncconf --dry-run changes nothing" \
	sh -c "ip netns exec ${NS}0 pbftctl showconf $NAME | cmp - '$T/shown.conf'"
check "syncconf applies the edited cluster file" ctl syncconf "$NAME" "$T/new.conf"
check_is "a second syncconf finds nothing to change" "$(ctl syncconf "$NAME" "$T/new.conf")" ""
check "the instance is still up" ctl wait "$NAME" --active --timeout 10
ctl show "$NAME" >"$T/show"
check "show prints the new endpoint" grep -q '10\.9\.0\.77:7000' "$T/show"
check "show prints the new client" grep -q 'client 200:' "$T/show"
grep -q 'client 109:' "$T/show"
check_is "show no longer prints the removed client" $? 1

# pbftctl wait must report a timeout, and an instance that does not exist.
ctl wait "$NAME" --seq 1000 --timeout 500ms >/dev/null 2>"$T/err"
check_is "wait exits with status 3 on a timeout" $? 3
check "wait prints the instance's state on a timeout" grep -q "timeout; it is up view" "$T/err"
ctl wait nobody --active --timeout 10 2>"$T/err"
check_is "wait fails for an instance that does not exist" $? 1
check_is "wait prints the kernel's error message for a missing instance" "$(cat "$T/err")" \
	"pbftctl wait: nobody: no instance has the name 'nobody'"

# pbftctl monitor must print the current state, and then the events of down and del.
background monitor ip netns exec "${NS}0" pbftctl monitor --json
monitor=$PID
check "monitor begins with a snapshot" wait_until grep -q '"event":"snapshot"' "$T/monitor.log"
ctl down "$NAME"
ctl del "$NAME"
check "monitor reports the down event" wait_until grep -q '"event":"down"' "$T/monitor.log"
check "monitor reports the deleted event" wait_until grep -q '"event":"deleted"' "$T/monitor.log"
end "$monitor"

# Instances are private to their network namespace.
check "setconf creates the instance again" kernel_setconf 0
add_netns 1
check_is "an instance is not visible in another network namespace" "$(in_ns 1 pbftctl show)" ""
