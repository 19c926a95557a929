#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Vault keeps its secrets and its lock in the cluster, and survives the loss of each of three
# gateways. It replaces its addresses by those of the member list, so that must name all gateways.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

PATH=$bin/../vault/bin:$PATH
skip_without vault curl
urls=http://127.0.1.1:$port,http://127.0.1.2:$port,http://127.0.1.3:$port
address=127.0.0.1:$((port + 1)) token=''

# serve I: start gateway I
serve()
{
	endpoint=127.0.1.$1:$port
	start_gateway --advertise-client-url "$urls"
	mv gateway.log "gateway.$1.log"
	echo "$gateway" >"gateway.$1.pid"
}

# api PATH [OPTION...]: send a request to Vault, and keep the response in the file "answer"
api()
{
	path=$1
	shift
	get -f -m 30 -o answer -H "X-Vault-Token: $token" "http://$address/v1/$path" "$@" 2>>curl.log
}

# answered NAME: print the first string of that field of the response
answered() { sed -n "s/.*\"$1\":\[\{0,1\}\"\([^\"]*\)\".*/\1/p" answer; }
has_secret() { api "secret/$1" && [ "$(answered value)" = "secret $1" ]; }
store_secret() { api "secret/$1" -d "{\"value\": \"secret $1\"}"; }

cat >vault.hcl <<END
storage "etcd" {
  address    = "$urls"
  ha_enabled = "true"
}
listener "tcp" {
  address     = "$address"
  tls_disable = true
}
api_addr      = "http://$address"
disable_cache = true
disable_mlock = true
END

export SEED="${SEED:-$$}"
diag "SEED=$SEED"
start_cluster
for number in 1 2 3; do serve $number; done
env -i HOME="$dir" "$(command -v vault)" server -config vault.hcl >vault.log 2>&1 &
pids="$! $pids"
within 300 api sys/seal-status || bail "Vault does not start: $(tail -n 1 vault.log)"
api sys/init -m 300 -d '{"secret_shares": 1, "secret_threshold": 1}' ||
	bail "Vault cannot be initialized: $(tail -n 1 vault.log)"
token=$(answered root_token)
check "Vault is unsealed" api sys/unseal -m 300 -d "{\"key\": \"$(answered keys)\"}"
check "Vault takes its lock and becomes active" within 300 api sys/health
check "Vault mounts a store for secrets" api sys/mounts/secret -m 300 -d '{"type": "kv"}'
check "Vault stores a secret" retry 120 store_secret 0

for number in 1 2 3; do
	victim=$(cat gateway.$number.pid)
	kill -9 "$victim"
	within 60 gone "$victim"
	check "Vault stores a secret without gateway $number" retry 120 store_secret $number
	check "Vault reads an earlier secret without gateway $number" \
		retry 120 has_secret $((number - 1))
	serve $number
done
[ "$tap_failed" -eq 0 ] || tail -n 20 vault.log gateway.*.log | sed 's/^/# /'
done_testing
