#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Clients with keys of their own and with roles, from pbftctl invite to a restored snapshot.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # check calls the functions
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

export PBFT_CLUSTER=cluster/cluster.conf PBFT_KEY=cluster/client.key
pg() { pbft-kv -c "${pg_conf:-pg/cluster.conf}" -k pg/client.key -t 120 "$@"; }
denied() { exits 3 "the role pg has no $1 permission" pg "$2" "$3" ${4+"$4"}; }
roles() { pbftctl members | sed -n '/^role/,$p' | tr -s ' \n' ' '; }
bad_step() { pattern=$1 && shift && exits 1 "$pattern" pbftctl change "$@"; }
quiet() { "$@" >out; }

join_all --service mvcc
check "a new cluster's voters keep an hour of history" grep -qx 'Retain = 1h' m0/r.conf
check "rules are signed like other changes" agree allow pg write /pg/ allow pg read '/a #é'
check "invite registers a client with a role" ctl invite db1 --client --role pg
check "join installs its bundle" ctl join cluster/db1.bundle --dir pg
shown='role pg: client 1002 (db1) read /a%20%23%C3%A9 write /pg/ unrestricted:'
check_is "members shows the rules" "$(roles)" "$shown client 100 "
ctl members --json
check "and so does its JSON" python3 -c 'import json, sys
m = json.load(open("out"))
assert m["cluster_version"] == int(sys.argv[1]) and m["unrestricted"] == [100]
assert m["roles"] == [dict(name="pg", read=["/a%20%23%C3%A9"], write=["/pg/"], clients=[1002],
                           share=100)]' \
	"$top_version"

{ app put /a secret && app put '/a #é1' shared; } || bail "the operator cannot write"
check "the client writes its own keys" pg put /pg/k v
check_is "and reads what it may" "$(pg get '/a #é1')" shared
check "it cannot write that" denied write put '/a #é1' x
check "nor read another key" denied read get /a
check "nor get its range" denied read range /a
check "nor list one" denied read list /
check "a refused write is not confirmed as logged" exits 3 'no write perm' pg put --logged /a x
check_is "the refusals have changed nothing" "$(app get /a)" secret

# ---- invitations
ctl invite db1 --client --role pg
check "a repeated invite keeps the client" grep -q 'Client 1002 has the role pg' out
check "but gives it no other role" exits 1 'assign 1002 web' pbftctl invite db1 --client --role web
check "the operator's bundle is not replaced" exits 2 operator pbftctl invite clients --client
check "nor a replica's" exits 1 'no bundle of a client' pbftctl invite "127.0.0.1_$port" --client
check "a name is no path" exits 2 'not the name' pbftctl invite ../x --client
check "--role needs --client" exits 2 'needs --client' pbftctl invite x --role pg
check "an empty role does not mean none" exits 2 'not the name' pbftctl invite x --client --role ''
ctl invite web --client --role web
check "invite warns of a role without rules" grep -q 'web has no rule' err
check "a second key replaces no other" exits 1 '--client NAME' pbftctl join cluster/web.bundle --dir pg
check "join --client installs it beside the first" ctl join cluster/web.bundle --dir pg --client web
check "its role may do nothing" exits 3 'role web has no read' \
	pbft-kv -c pg/clients/web/cluster.conf -k pg/clients/web/client.key -t 120 get /pg/k
agree assign 1003 gp
check "submit warns of a mistyped role" grep -q 'gp has no rule' err
agree assign 1003 pg
check_is "and of no other" "$(cat err)" ''
agree revoke 1003
check_is "a revoked client loses its role" "$(roles)" "$shown client 100 "

ctl invite "$(machine 4)" && ctl join "$(bundle 4)" --userspace --dir m4
check "a standby keeps an hour of history too" grep -qx 'Retain = 1h' m4/r.conf

# ---- a new client needs a decision
check "invite asks for a role" exits 2 'ROLE, or --role all' pbftctl invite wiki --client
check "and has written no bundle" [ ! -e cluster/wiki.bundle ]
pbftctl genkey new.key
check "so does the step client" quiet exits 1 'assign 200 ROLE' pbftctl apply client 200 "$(pbftctl pubkey new.key)"
ctl invite wiki --client --role all && ctl invite wiki --client --role all && ctl join cluster/wiki.bundle --dir wiki
check_is "--role all grants everything" "$(pbft-kv -c wiki/cluster.conf -k wiki/client.key -t 120 get /a)" secret

# ---- mistakes in steps
check "a wildcard is refused" bad_step 'no wildcard' allow pg read '/x/*'
check "so is a lone percent sign" bad_step '%25' allow pg read /100%
check "a comment cannot shorten a prefix" bad_step '%23' 'allow pg read /a#b'
check "an empty prefix is not every key" exits 2 empty pbftctl change allow pg read '' rekey
check "only a client gets a role" bad_step 'no client 7' assign 7 pg
agree disallow pg /pg
check "disallow must name a rule" grep -q 'no rule for exactly' err

# ---- a new epoch, and a new cluster
agree forget 4 rekey || bail "no new epoch: $(cat err)"
check "the role holds in the next epoch" denied read get /a
{ votes 0 && ctl snapshot save "$(db 0)" saved; } || bail "no snapshot: $(cat err)"
agree assign 1002 all
check_is "assign all lifts the restriction" "$(pg get /a)" secret
stop 0 1 2 3
rm -r m? app cluster
init_cluster --from saved
for i in 0 1 2 3; do join_machine $i --restore saved || bail "machine $i cannot join"; done
pg_conf=cluster/cluster.conf
check_is "after a restore the client reads its keys" "$(pg get /pg/k)" v
check "and still no others" denied read get /a
done_testing
