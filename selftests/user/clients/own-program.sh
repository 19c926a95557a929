#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Install the library, build the manual's example against it, store a value, and uninstall
# again.
# shellcheck disable=SC2046,SC2086,SC2317,SC2119 # lists of options; called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

example=$USER_TEST/Documentation/examples/put-get.c
lib=root/opt/lib/here
unset MAKEFLAGS MAKELEVEL
export LC_ALL=C
# Hide all other packages from pkg-config, because none may be needed.
export PKG_CONFIG_LIBDIR="$dir/$lib/pkgconfig" PKG_CONFIG_SYSROOT_DIR="$dir/root"
export LD_LIBRARY_PATH="$dir/$lib"

# install_ TARGET: run make install or uninstall, with DESTDIR, PREFIX and LIBDIR all set
install_()
{
	make -s -C "$USER_TEST" "$1" DESTDIR="$dir/root" PREFIX=/opt LIBDIR=/opt/lib/here >make.log 2>&1 &&
		return
	sed 's/^/# /' make.log
	return 1
}

files()
{
	find root ! -type d | sort
}

# exported FILE OPTION...: print the symbols that this library exports.
exported()
{
	nm -g --defined-only "$@" | awk 'NF == 3 && $2 != "A" { print $3 }' | sort
}

# alone HEADER: succeed if this public header compiles by itself as strict C99.
alone()
{
	echo "#include <pbft/$1>" | ${CC:-cc} -std=c99 -pedantic -Wall -Wextra -Werror -fsyntax-only \
		$(pkg-config --cflags libpbft) -x c -
}

documented()
{
	missing=''
	for f in $(exported $lib/libpbft.a); do
		grep -qw "$f" root/opt/share/man/man3/*.3 || missing="$missing $f"
	done
	[ -z "$missing" ] || { echo "# not in a manual page:$missing"; return 1; }
}

# Print the writable global variables of libpbft.a, which all threads of a program would share.
variables()
{
	objdump -t $lib/libpbft.a | awk '$3 == "O" && $4 ~ /^\.(t?data|t?bss)/ && $4 !~ /^\.data\.rel\.ro/'
}

# ---- the installed files, and the library's symbols and headers
mkdir -p root/opt/include/pbft
: >root/opt/include/pbft/foreign.h
files >before
check "make install succeeds" install_ install
grep -v '^#' "$USER_TEST/selftests/user/clients/libpbft.symbols" >symbols
exported $lib/libpbft.so.0 -D --with-symbol-versions >now
check "the shared library exports what libpbft.symbols lists" diff symbols now
exported $lib/libpbft.a >now
sed 's/@.*//' symbols >names
check "the static library exports the same functions as the shared one" diff names now
check "each exported function is in a manual page" documented
check "the library's only variables record what libcrypto offers, and cache host names" \
	[ "$(variables | awk '{ print $NF }' | sort | paste -sd ' ')" = \
	'found gcm missing reported resolver' ]
for header in client.h cluster.h key.h kv.h open.h; do
	check "pbft/$header compiles by itself" alone $header
done

# private_headers DIR: print the library's private headers that the sources in userspace/DIR
# include. The compiler's dependency files list indirect includes too.
private_headers()
{
	for source in "$USER_TEST/userspace/$1"/*.c; do
		source=${source##*/}
		cat "$USER_TEST/${B:-build}/obj/userspace/$1/${source%.c}.d" 2>&1
	done | grep -oE 'userspace/lib[^ ]*|kmod/core|^cat:' |
		grep -vE -e 'lib/(cli/|ops/redis_)' \
			-e 'lib/util/(buf|clock|default_paths|escape|hex|http_page|huge_pages|number|stream_server|text)'
}
for tool in tools/kv tools/bench gateway/etcd gateway/redis; do
	check "pbft-${tool#*/} includes no private header of the library" [ -z "$(private_headers $tool)" ]
done

# ---- building programs against the installed library
check "the example is built" ${CC:-cc} "$example" $(pkg-config --cflags --libs libpbft) -o put-get
check "the example is built with the static library" ${CC:-cc} "$example" -o put-get-static \
	$(pkg-config --cflags --static --libs libpbft | sed 's/-lpbft/-l:libpbft.a/g')
cat >hello.cc <<'END'
#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>
int main()
{
	struct pbft_client_stats stats;
	pbft_client_stats(0, &stats);
	return pbft_client_poll(0, 0) == 0 || pbft_kv_get(0, 0, 0, 0) == 0 || pbft_key_generate(0) == 0;
}
END
if command -v "${CXX:=c++}" >/dev/null; then
	check "a C++ program is built" $CXX -std=c++11 -pedantic -Wall -Wextra -Werror hello.cc \
		$(pkg-config --cflags --libs libpbft) -o hello
	check "the C++ program runs" ./hello
else
	skip "a C++ program is built" "no $CXX"
fi

# ---- running the example against a cluster
bin=$dir/root/opt/bin	# from here on, use the installed pbftd and tools
new_cluster
start_all
check "the example stores a value and reads it" \
	[ "$(./put-get cluster.conf 101 keys/client-101.key world)" = world ]
check "pbft-kv reads the value that the example stored" [ "$(kv 102 get hello)" = world ]
check "the statically linked example stores a value and reads it" \
	[ "$(./put-get-static cluster.conf 101 keys/client-101.key again)" = again ]

check "make uninstall succeeds" install_ uninstall
files >now
check "make uninstall removes what was installed and nothing else" diff before now
done_testing
