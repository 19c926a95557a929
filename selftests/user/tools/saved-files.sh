#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Cluster files, keys, bundles, tables and lists must be read identically with a byte-order mark or
# CR LF. An unreadable or ambiguous file is refused with the cause, and nothing is stored.
# With -0 every byte is significant.
# shellcheck disable=SC2317,SC2086,SC2094,SC2119 # called by name; an option may be none
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

bom=$(printf '\357\273\277') nbsp=$(printf '\302\240')
utf16()
{
	printf '\377\376' && iconv -f UTF-8 -t UTF-16LE
}
utf16be()
{
	printf '\376\377' && iconv -f UTF-8 -t UTF-16BE
}
crlf()
{
	sed 's/$/\r/'
}
mac()
{
	tr '\n' '\r'
}
marked()
{
	printf %s "$bom" && cat
}
unterminated()
{
	head -c -1
}
everything()
{
	crlf | unterminated | marked
}
blanks()
{
	sed "s/ = /$nbsp= $nbsp/; s/\$/ $nbsp/; s/^\$/ /"
}

new_cluster
"$bin/pbftctl" check cluster.conf >plain
public=$("$bin/pbftctl" pubkey keys/client-100.key)
mkdir saved
for form in crlf marked unterminated everything; do
	$form <cluster.conf >saved/cluster.conf
	(cd saved && "$bin/pbftctl" check cluster.conf) | cmp -s - plain
	ok $? "a cluster file is read in the form $form"
	$form <keys/client-100.key >saved/key
	[ "$("$bin/pbftctl" pubkey saved/key)" = "$public" ] && [ "$("$bin/pbftctl" pubkey <saved/key)" = "$public" ]
	ok $? "a key is read in the form $form"
done

# refused FILE WORD: succeed if pbftctl check refuses the file with a message that contains WORD
refused()
{
	"$bin/pbftctl" check "$1" >out 2>&1 && return 1
	grep -q -- "$2" out || { sed 's/^/# /' out && return 1; }
}
"$bin/pbftctl" init 127.0.0.1:1 127.0.0.1:2 127.0.0.1:3 127.0.0.1:4 -o made >out
set -- made/*/client*.bundle made/client*.bundle
[ -f "$1" ] || shift
everything <"$1" >saved/bundle
check "a bundle is read in the form everything" "$bin/pbftctl" join saved/bundle --dir joined
for row in 'utf16 iconv -f UTF-16 -t' 'utf16be iconv -f UTF-16 -t' 'mac bare CR' 'blanks U+00A0\|no-break'; do
	form=${row%% *} cause=${row#* }
	$form <cluster.conf >saved/cluster.conf
	check "a cluster file in the form $form is refused with the cause" refused saved/cluster.conf "$cause"
	{ echo '# a comment' && cut -c -44 keys/client-100.key; } | $form >saved/key
	! "$bin/pbftctl" pubkey saved/key >out 2>&1 && grep -q -- "$cause" out
	ok $? "so is a key"
	$form <"$1" >saved/bundle
	! "$bin/pbftctl" join saved/bundle --dir joined >out 2>&1 && grep -q -- "$cause" out
	ok $? "and a bundle"
done
sed 's/^Id = \(.*\)/Id = “\1”/' cluster.conf >quotes.conf
check "a typographic quotation mark is named in the error" refused quotes.conf U+201C
iconv -f UTF-8 -t UTF-16LE cluster.conf >unmarked.conf
check "UTF-16 without a byte-order mark is named in the error" refused unmarked.conf UTF-16
iconv -f UTF-8 -t UTF-32 cluster.conf >wide.conf
check "UTF-32 is named in the error" refused wide.conf UTF-32

start_all
kv 100 del first
printf 'apple\tred\nplum\tdark blue\ngrüne Birne\tsüß\n' >table
printf 'apple\nplum\ngrüne Birne\n' >list

# Delete all keys from the store.
clear_store()
{
	kv 100 -0 list >keys.all && tr '\0' '\n' <keys.all | while IFS= read -r key; do
		kv 100 del "$key" || return 1
	done
}

# loads FORM: convert the table of records and the list of keys with the filter FORM, such as crlf.
# Succeed if pbft-kv still reads the same records and keys from them.
loads()
{
	clear_store && "$1" <table >saved/table && "$1" <list >saved/list &&
		kv 100 -q load saved/table >out && kv 100 dump | sort >dump && sort table | cmp - dump &&
		kv 100 -q verify --acked saved/list table >out && grep -q '^3 keys verified: 3 right' out
}
trailing()
{
	if grep -q '	'; then cat table; else sed "s/\$/ $nbsp/" list; fi
}
windows()
{
	crlf | marked
}
for form in cat crlf marked windows trailing; do
	check "a table and a list of keys are read in the form $form" loads $form
done

clear_store
iconv -f UTF-8 -t UTF-16LE table >saved/table
kv 100 load saved/table >out 2>&1
[ $? = 2 ] && grep -q UTF-16 out && [ -z "$(kv 100 list)" ]
ok $? "a table in unmarked UTF-16 is refused, and nothing is stored"
for row in 'utf16 iconv -f UTF-16 -t' 'mac bare CR'; do
	${row%% *} <table | kv 100 load - >out 2>&1
	[ $? = 2 ] && grep -q -- "${row#* }" out && [ -z "$(kv 100 list)" ]
	ok $? "a table in the form ${row%% *} is refused with the cause, and nothing is stored"
done

# same FILE [OPTION]: succeed if loading the file and dumping the store reproduces it byte for byte
same()
{
	clear_store && kv 100 -q $2 load "$1" >out 2>err && kv 100 $2 dump 2>>err | cmp "$1" -
}
printf 'a\tends with CR\r\nb\tdoes not\n' >mixed
clear_store && kv 100 -q load --exact mixed >out && kv 100 dump | head -n 2 | cmp mixed -
ok $? "with --exact, a CR at the end of only some values is kept"
printf 'a\0ends with CR\r\0\357\273\277b\0\377\376\0' >pairs
check "with -0 every byte is kept" same pairs -0
printf 'a\t1\r\nb\t2\r\n' | tr '\n' '\0' | tr '\t' '\0' >pairs
same pairs -0 && kv 100 dump >dump && clear_store && kv 100 load dump >out && kv 100 -0 dump | cmp pairs -
ok $? "a dump whose values all end with a CR loads back unchanged"

# doubtful CAUSE TEXT: the table is refused before any write. With --exact it is stored, and its
# dump needs no option to be loaded again.
doubtful()
{
	printf %b "$2" >doubtful && clear_store && exits 2 "$1.*--exact" kv 100 load doubtful &&
		[ -z "$(kv 100 list)" ] && kv 100 load --exact doubtful >out && kv 100 dump >dump &&
		clear_store && kv 100 load dump >out && kv 100 verify --exact doubtful >out
}
while IFS='|' read -r cause text; do
	check "a table is refused unless it is exact: $cause" doubtful "$cause" "$text" </dev/null
done <<'END'
line 2 has a field in quotation marks|a\t1\n"b"\t2\n
line 1 has a field in quotation marks|a\t"1, ""2"""\nb\t2\n
line 1 ends with CR LF|a\t1\r\nb\t2\n
line 3 has more than two columns|a\t1\n\nb\t2\tnote\n
line 2 has a key that begins or ends with a blank|a\t1\nb \t2\n
line 2 has a value that ends with a blank|a\t1\nb\t2 \n
line 2 is not UTF-8|a\t1\nb\ts\0374\0337\n
line 1 has no value, unlike the later lines|A title\t\na\t1\nb\t2\n
line 1 looks like the header|Key\tValue\na\t1\n
line 1 has a value that ends with a blank|{\r}\t1 \n
END
printf 'a\t1\nb\tlast' >unended
kv 100 load unended >out
check_is "a table may lack its last newline" "$(kv 100 get b)" last
kv 100 put c '"3"' && kv 100 dump >dump && printf '"d"\t4\n' >>dump
check "a dump does not vouch for lines that were added to it" exits 2 quotation kv 100 load dump

: >empty
kv 100 load empty >out 2>err && grep -q 'nothing in it' err && kv 100 verify empty >out 2>err && grep -q 'nothing in it' err
ok $? "an empty table is not an error, but gives a warning"

# Test lists of acknowledged keys (--acked) that an editor has saved with other line endings.
clear_store
printf 'pear\t1\n' >table2
printf apple >list
kv 100 -q load --acked list table2 >out && printf 'apple\npear\n' | cmp -s - list
ok $? "--acked appends a key on a new line if the list lacks a final newline"
crlf <list >list.crlf && cp list.crlf kept
kv 100 -q load --acked list.crlf table2 >out 2>&1
[ $? = 2 ] && grep -q 'CR LF' out && cmp -s kept list.crlf
ok $? "--acked refuses to append to a list with CR LF"
printf 'quince\n' >list
kv 100 -q verify --acked list table2 >out 2>err
[ $? = 2 ] && grep -q '1 of its keys' err
ok $? "a list without any key of the table verifies nothing, and gives a warning"
printf 'apple\r\nplum\n' >list
kv 100 -q load table >out && kv 100 -q verify --acked list table 2>err | grep -q '^2 keys verified: 2 right'
ok $? "a list with both kinds of line ends is verified whole"

printf 'Package: a\nArchitecture: all\n \nPackage: b\nArchitecture: all\nText: x\n \n y\n\n  \n' >packages
kv 100 -q load-dpkg packages | grep -q '^2 of 2' && kv 100 get b:all | grep -qx ' y'
ok $? "load-dpkg splits packages at a line of blanks, but not inside a field"
printf 'a\0b\t1\n' >table2
check "a key with a NUL is refused" exits 2 'a NUL in its key' kv 100 load table2
done_testing
