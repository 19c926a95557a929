#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# <linux/pbft.h> and <pbft/service.h> both use the name pbft_service. Each works alone as it did in
# earlier releases, and a program can include both in either order.
# shellcheck disable=SC2317 # called by check
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

# compiles LANGUAGE SOURCE HEADER...: succeed if the text SOURCE compiles after these headers
# without a warning.
compiles()
{
	language=$1 source=$2
	shift 2
	{ printf '#include <%s>\n' "$@"; echo "$source"; } |
		${CC:-cc} -x "$language" -Wall -Werror -I"$USER_TEST/uapi" \
			-I"$USER_TEST/userspace/include" -c -o program.o -
}

exports_service()
{
	compiles "$@" && nm -g --defined-only program.o | grep -q ' pbft_service$'
}

service='const struct pbft_service pbft_service = { sizeof(pbft_service), "test", 0 };'
both="$service enum pbft_service_kind kind = PBFT_SERVICE_NULL;"

for language in c c++; do
	check "$language: enum pbft_service compiles with <linux/pbft.h> alone" \
		compiles $language 'enum pbft_service kind = PBFT_SERVICE_NULL;' linux/pbft.h
	check "$language: struct pbft_service compiles with <pbft/service.h> alone" \
		exports_service $language "$service" pbft/service.h
	check "$language: <linux/pbft.h> can be included before <pbft/service.h>" \
		exports_service $language "$both" linux/pbft.h pbft/service.h
	check "$language: <pbft/service.h> can be included before <linux/pbft.h>" \
		exports_service $language "$both" pbft/service.h linux/pbft.h
done
done_testing
