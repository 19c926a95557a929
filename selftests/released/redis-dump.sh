#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# redis-dump.sh SOCKET: print all data that pbft-redis serves, sorted by key.
set -e
ask() { redis-cli -s "$socket" "$@"; }

socket=$1
for key in $(ask keys '*' | sort); do
	type=$(ask type "$key")
	echo "$type $key"
	case $type in
	string) ask get "$key" ;;
	hash) ask hgetall "$key" ;;
	list) ask lrange "$key" 0 -1 ;;
	esac
done
