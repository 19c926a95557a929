#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# All programs read options and their values alike, and keep the abbreviations of earlier releases.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2086 # called by name; lists of words
. "${0%/*}/../lib.sh"
set -f

# gives STATUS PROGRAM ARGUMENT...: a final --help succeeds only if the options before it are valid
gives()
{
	want=$1 program=$2
	shift 2
	"$bin/$program" "$@" --help >out 2>err
	[ $? = "$want" ] || { diag "$program $*: $(cat err)" && false; }
}

# kind NAME GOOD BAD OPTION...: each "PROGRAM --option" takes the values GOOD, and refuses BAD
kind()
{
	name=$1 good=$2 bad=$3
	shift 3
	for option; do
		wrong=0
		for value in $good; do gives 0 $option $value || wrong=1; done
		for value in $bad; do gives 2 $option $value || wrong=1; done
		ok $wrong "$option takes $name"
	done
}

kind "a client's id or name" "100 0x64 1e2 app 1K" "63 2147483648 -1" "pbft-kv -i" "pbft-bench --id" \
	"pbft-redis -i" "pbft-etcd -i" "pbftctl trace --client"
kind "a number" "10 0xa 1e1" "-1 1.5 x" "pbftd --generation" "pbft-kv --rev" \
	"pbft-bench --depth" "pbftctl wait --seq" "pbftctl genconf --clients"
kind "a small size" "1024 0x400 1K" "1M 1KB" "pbftd --null-reply" "pbftctl setconf --null-reply" \
	"pbft-bench --value-size"
kind "a large size" "64M 1.5G 0x4000000" "1K 64MB" "pbftd --map-size" "pbftd --journal-size" \
	"pbftctl up --journal-size" "pbft-service-check --service-memory" "pbft-convert --map-size"
kind "a time" "1.5 1500ms 5m 5min 1h" "-1 5x 1e10" "pbft-kv -t" "pbft-kv --ttl" "pbft-bench -s" \
	"pbft-redis -t" "pbft-etcd --auto-compaction-retention" "pbftd --service-time" \
	"pbftctl wait --timeout" "pbftctl top --interval" "pbftctl doctor --time" "pbftd --retain"
kind "an address" "7000 localhost:7000 0.0.0.0:7000 [::1]:7000" "0 65536 name:1 224.0.0.1:1" \
	"pbftd --listen" "pbftd --metrics" "pbftctl setconf --listen" "pbftctl join --listen"

for program in pbftctl "pbftctl show" pbftd pbft-kv pbft-bench pbft-redis pbft-etcd pbft-service \
	pbft-service-check pbft-convert; do
	check_is "$program -V prints the release" "$("$bin"/$program -V | cut -d ' ' -f 2)" \
		"$("$bin/pbftctl" --version | cut -d ' ' -f 2)"
	check "$program refuses an unknown option" gives 2 $program --nothing
done
check "pbft-kv accepts a repeated option" gives 0 pbft-kv -t 1 -t 2
check "pbftctl refuses a repeated option" gives 2 pbftctl wait --timeout 1 --timeout 2
"$bin/pbft-kv" -t soon --json get a 2>err
check "--json applies to an error in an earlier option" grep -q '^{.*soon' err

# The shortest abbreviations. A new option that makes one ambiguous needs .claims in the old option.
while read -r program options; do
	check "$program $options" gives 0 $program $options
done <<END
pbftd --ba --bu=1 --ch --cl=x --co=x --dump-h --dump-r --e --f --gener=1 --genes --i=x --js --k=x
pbftd --la --li=1 --ma=1G --me=1 --ne=x --no-c --no-o --no-r --nu=1 --p=x --r=x --sel=1
pbftd --re=x --sk=1.1 --sp=1 --st=x --sy=always --t --u --v --ve --ver
pbft-kv --a=x --b --c=x --f=x --i=100 --j --k=x --l --n --o --p --q --r=1 --t=0 --w=1
pbft-bench --cli=100 --clu=x --d=1 --hi=x --i=1 --j=x --l --n --on --op=1 --ra=1 --re=1 --sec=1
pbft-bench --seq --t=1 --va=1 --wa=1 --wo=put
pbft-redis --c=x --i=100 --j --k=x --l=1 --s=x --t=1
pbft-etcd --ad=http://b:1 --au=1 --c=x --i=100 --j --k=x --l=1 --s=x --ti=1 --tls-ce=x --tls-k=x --w=1
pbft-etcd --tls-cl=x --tls-client=x --tls-client-=x
pbftctl wait --a --j --p --rec --rel --se=1 --st=1 --sy --t=1 --vi=1 --vo
pbftctl genconf --c=100 --f --i=1 --k=x --o=x --r=x --s=x --w=1
END
check_is "pbftd --ver means --verbose" "$("$bin/pbftd" --ver 2>err)" ""
done_testing
