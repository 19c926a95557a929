#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The edits of the Kubernetes manifest give the same result, however an editor has saved the file.
# shellcheck disable=SC2317 # functions are called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=Documentation/examples/kubernetes.sh
. "$USER_TEST/Documentation/examples/kubernetes.sh"

original=$USER_TEST/Documentation/examples/kubernetes.yaml

plain() { cat; }
crlf() { sed 's/$/\r/'; }
blanks() { sed 's/$/ \t/'; }
unterminated() { head -c -1; }
bom() { printf '\357\273\277' && cat; }
utf16() { crlf | iconv -t UTF-16; }
everything() { blanks | crlf | head -c -2 | bom; }

count() { grep -c -e "$1" kpbft.yaml; }
summary() { echo "$(list_replicas | xargs), $(grep -o 'minAvailable: .*' kpbft.yaml)"; }
# saved FORM COMMAND...: save the file in this form, and then run the command
saved() { "$1" <kpbft.yaml >saved.yaml && mv saved.yaml kpbft.yaml && shift && "$@"; }
refused()
{
	cause=$1
	shift
	cp kpbft.yaml before && ! "$@" 2>err && grep -q "$cause" err && cmp -s before kpbft.yaml
}

for form in plain crlf blanks unterminated bom everything; do
	cp "$original" kpbft.yaml
	check_is "$form: the replicas are listed" "$(saved $form list_replicas | xargs)" \
		'pbft-0 pbft-1 pbft-2 pbft-3'
	copy_part pbft-3 pbft-4 && saved $form fit_budget
	check_is "$form: a fifth is added" "$(summary)" 'pbft-0 pbft-1 pbft-2 pbft-3 pbft-4, minAvailable: 4'
	saved $form delete_part pbft-3 && saved $form fit_budget
	check_is "$form: another is removed" "$(summary)" 'pbft-0 pbft-1 pbft-2 pbft-4, minAvailable: 3'
	saved $form set_image example/new:2
	sed 's/pbft-3/pbft-4/g; s|image: kpbft|image: example/new:2|' "$original" >expected
	check "$form: only that name and the image have changed" cmp kpbft.yaml expected
	saved $form omit_placeholders
	check_is "$form: the four placeholders are omitted, and nothing else" \
		"$(count 'serving: true') $(count '^kind: ') $(count '^---$')" '0 17 16'
done

cp "$original" kpbft.yaml
check "an unknown replica is not copied" refused '# Begin pbft-7' copy_part pbft-7 pbft-8
check "a replica is not added twice" refused 'has pbft-2 already' copy_part pbft-3 pbft-2
sed -i '/^# End pbft-1$/d' kpbft.yaml
check "a part without its end is not deleted" refused '# End pbft-1' delete_part pbft-1
sed -i '/^#/d' kpbft.yaml
check "a file without its comments gets no budget" refused '# Begin REPLICA' fit_budget
printf '# caf\351\n' >>kpbft.yaml
check "a file in another encoding is left alone" refused UTF-8 set_image example/new:2
cp "$original" kpbft.yaml && saved utf16 true
check "UTF-16 is refused with the command" refused "iconv -f UTF-16" set_image example/new:2
done_testing
