#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# static.sh [CHECK...]: run the static checks. Prints TAP.
#
#   w1          the module with W=1 and sparse
#   clang       the module with clang, in a tree that clang configured
#   checkpatch  the kernel's style; its parts are style_kernel (--strict), style_programs, style_tests
#   coccinelle  the kernel's semantic patches, on the module
#   kerneldoc   the comments of public interfaces
#   shell       shellcheck on all scripts
#   python      flake8 and mypy on Python, except for the files in old_python
#   lua         luacheck on the dissector
#   layers      each source directory uses only those below it (scripts/layers.txt), and each
#               list and mechanism has one place (scripts/one-place.py)
#   netlink     the module accepts what its netlink specification says
#   mutants     the patterns in selftests/mutants still match the source that they mutate
#
# With CHANGED=1, the checks of single files only examine files that differ from the last
# commit. The kernel's tools come from Debian's linux-source.

# shellcheck disable=SC2317,SC2086,SC2048 # called by name; lists of words
set -u
cd "$(dirname "$0")/.." || exit 1
B=${B:-build}
out=$B/static
. selftests/tap.sh
mkdir -p "$out"

# checkpatch rules that are disabled for all C code, and why:
#   FILE_PATH_CHANGES, SPDX_LICENSE_TAG	they are meant for patches, and we check whole files
#   CAMELCASE				libraries and QEMU have such names
#   MACRO_ARG_REUSE			the attribute tables need such macros
#   LONG_LINE*, SPLIT_STRING		messages stay on one line, so that grep finds them
# These are disabled too, because of the kernel code:
#   OPEN_ENDED_LINE, PARENTHESIS_ALIGNMENT	tracepoint definitions break them (trace.h)
#   BIT_MACRO				headers that userspace includes cannot use BIT()
#   UNCOMMENTED_DEFINITION		locks are described in the comment above their structure
#   EMBEDDED_FUNCTION_NAME		it takes English words in messages for function names
#   ALLOC_WITH_MULTIPLY			the portable core has no kmalloc_array()
#   TYPO_SPELLING			it rejects words that have two valid spellings
kernel_ignore=FILE_PATH_CHANGES,SPDX_LICENSE_TAG,CAMELCASE,MACRO_ARG_REUSE,LONG_LINE,LONG_LINE_STRING,SPLIT_STRING
kernel_ignore=$kernel_ignore,OPEN_ENDED_LINE,PARENTHESIS_ALIGNMENT,BIT_MACRO
kernel_ignore=$kernel_ignore,UNCOMMENTED_DEFINITION,EMBEDDED_FUNCTION_NAME,TYPO_SPELLING
kernel_ignore=$kernel_ignore,ALLOC_WITH_MULTIPLY
# Programs use libc instead of the kernel's headers, so also disable the rules about types,
# attributes, volatile sig_atomic_t and the declarations in the compatibility headers.
program_ignore=$kernel_ignore,PREFER_KERNEL_TYPES,PREFER_DEFINED_ATTRIBUTE_MACRO,VOLATILE
program_ignore=$program_ignore,AVOID_EXTERNS,NEW_TYPEDEFS,MINMAX,STATIC_CONST_CHAR_ARRAY
program_ignore=$program_ignore,COMPLEX_MACRO,QUOTED_WHITESPACE_BEFORE_NEWLINE,MISSING_SPACE

usage()
{
	sed -n '3,/^$/s/^# \{0,1\}//p' "$0"
}

# result STATUS NAME LOG: print a TAP result, and on failure the errors and warnings in the file
# LOG.
result()
{
	ok "$1" "$2" ||
		grep -E 'error|warning|ERROR|WARNING|CHECK|^In |:[0-9]+:' "$3" | head -n 40 | sed 's/^/# /'
}

# List the tracked and unignored files. Outside of a usable git tree, list all but build output.
listed()
{
	local pattern
	if [ -n "${CHANGED-}" ]; then
		{ git diff --name-only HEAD -- "$@"; git ls-files -o --exclude-standard -- "$@"; } &&
			return
	fi
	git ls-files -co --exclude-standard -- "$@" 2>/dev/null && return
	for pattern in "${@:-*}"; do
		find . \( -path "./$B" -o -name .git \) -prune -o -path "./$pattern" -printf '%P\n'
	done
}

# sources [PATTERN...]: list the project's existing files that match a pattern, or all of them
sources()
{
	listed "$@" | while read -r f; do
		[ ! -f "$f" ] || echo "$f"
	done
}

# Files whose first line matches a regular expression
scripts_of()
{
	# shellcheck disable=SC2016 # for awk
	sources | xargs -r awk -v first="$1" '$0 ~ first { print FILENAME } { nextfile }'
}

# These files lack type annotations or fail flake8. Remove a file from the list once it is
# rewritten.
old_python='scripts/(blackouts|demo)
scripts/vm/(vm|vmlib/.*)
selftests/bench/(insn|run|benchlib/.*).py
selftests/(coverage|mutants)/run.py
selftests/mutants/bugs.py'

# List the files that a check examines.
files_of()
{
	case $1 in
	style_kernel) sources 'kmod/*.[ch]' 'uapi/*.h' 'scripts/kernels/*.c' ;;
	style_programs) sources 'userspace/*.[ch]' ;;
	style_tests) sources 'selftests/*.[ch]' 'scripts/vm/*.c' ;;
	shell) scripts_of '^#!.*sh$' ;;
	python) { scripts_of '^#!.*python'; sources '*.py'; } | sort -u | grep -vxE "$old_python" ;;
	esac
}

# no_warnings LOG: fail if the compiler, sparse or modpost printed a warning
no_warnings()
{
	! grep -E 'warning:|WARNING:|:[0-9]+: error|\.[ch]:[0-9]+:[0-9]+: ' "$1" |
		grep -v 'Skipping BTF generation'
}

# module NAME DIR [ARG...]: build the module from scratch in $out/DIR, with these arguments for
# make. The TAP test NAME fails on any warning.
module()
{
	local name=$1 dir=$2 log=$out/$2.log status
	shift 2
	rm -rf "${out:?}/$dir"
	make -j"$(nproc)" modules B="$out/$dir" "$@" >"$log" 2>&1 && no_warnings "$log" >/dev/null
	status=$?
	result $status "$name" "$log"
}

# prepare TREE [ARG...]: configure a kernel tree in $out/TREE far enough to build modules against
# it, with these arguments for make
prepare()
{
	local tree=$PWD/$out/$1 fragments='common x86' f
	shift
	[ ! -e "$tree/pbft-ready" ] || return 0
	rm -rf "$tree"
	mkdir -p "$tree"
	{
		make -C "$linux" O="$tree" "$@" tinyconfig &&
		for f in $fragments; do cat "scripts/kernels/$f.config"; done >>"$tree/.config" &&
		make -C "$linux" O="$tree" "$@" olddefconfig &&
		make -C "$linux" O="$tree" "$@" -j"$(nproc)" modules_prepare
	} >"$tree.prepare" 2>&1 && touch "$tree/pbft-ready"
}

w1()
{
	module 'the module, W=1 and sparse: no warning' w1 KFLAGS='W=1 C=2'
}

clang()
{
	local ver
	ver=$(scripts/vm/kernel-version) || exit 1
	prepare tree-clang LLVM=1 || { result 1 'a tree for clang' "$out/tree-clang.prepare"; return; }
	# Only a full build yields Module.symvers, so use that of Debian's kernel of the same
	# series.
	cp "/lib/modules/$ver/build/Module.symvers" "$out/tree-clang/" || exit 1
	module 'the module, clang: no warning' clang KDIR="$PWD/$out/tree-clang" \
		KFLAGS='LLVM=1 W=1'
}

# style NAME WHAT OPTION...: run checkpatch on the files of the check NAME, with one process for
# each CPU. WHAT describes the files in the TAP result.
style()
{
	# Run a copy without the list of misspellings, which is searched for although it is ignored.
	mkdir -p "$out/$1" && : >"$out/$1/spelling.txt"
	cp "$linux"/scripts/{checkpatch.pl,const_structs.checkpatch} "$out/$1"
	files_of "$1" | xargs -r -P "$(nproc)" -n 8 perl "$out/$1/checkpatch.pl" --no-tree --terse \
		--show-types --no-summary "${@:3}" -f >"$out/$1.log" 2>&1
	result $? "checkpatch: $2" "$out/$1.log"
}

style_kernel() { style style_kernel 'kernel code, --strict' --strict --ignore "$kernel_ignore"; }
style_programs() { style style_programs programs --ignore "$program_ignore"; }
style_tests() { style style_tests tests --ignore "$program_ignore"; }

checkpatch()
{
	style_kernel
	style_programs
	style_tests
}

# semantic_patch FILE DIR: run the semantic patch FILE on the sources in DIR, and print its
# findings. spatch's own messages are shown only if it fails.
semantic_patch()
{
	local output
	{
		output=$(timeout 900 spatch -D report --no-show-diff --very-quiet --no-includes \
			--include-headers --cocci-file "$1" --dir "$2" 2>&1 >&3) ||
			echo "error: $1: $(tail -n 1 <<<"$output")"
	} 3>&1
}
export -f semantic_patch

# Run the kernel's semantic patches on the module. Skip the few that need an OCaml compiler; they
# concern drivers.
coccinelle()
{
	local dir=$out/cocci log=$out/coccinelle.log status=0 from=$linux/scripts/coccinelle
	rm -rf "$dir"
	cp -r kmod "$dir"
	grep -l 'virtual report' "$from"/{api,free,iterators,locks,misc,null,tests}/*.cocci |
		xargs grep -L 'script:ocaml\|initialize:ocaml' |
		xargs -r -P "$(nproc)" -I '{}' bash -c 'semantic_patch "$@"' sh '{}' "$dir" >"$log" 2>&1 ||
		status=1
	! grep -q '^error: \|:[0-9]' "$log" || status=1
	result $status 'coccinelle: the kernel'"'"'s semantic patches find nothing' "$log"
}

kerneldoc()
{
	local status=0
	sources 'uapi/*.h' kmod/core/core.h 'userspace/lib*/*.h' 'userspace/include/pbft/*.h' |
		xargs -r -P "$(nproc)" -n 8 perl "$linux/scripts/kernel-doc" -none -Werror >"$out/kerneldoc.log" 2>&1 || status=1
	! grep -q 'warning:\|error:' "$out/kerneldoc.log" || status=1
	result $status 'kernel-doc: no warning' "$out/kerneldoc.log"
}

shell()
{
	files_of shell | xargs -r -P "$(nproc)" -n 8 shellcheck -x >"$out/shellcheck.log" 2>&1
	result $? 'shellcheck: all scripts' "$out/shellcheck.log"
}

python()
{
	files_of python >"$out/python"
	xargs -r flake8 <"$out/python" >"$out/flake8.log" 2>&1
	result $? 'flake8: Python' "$out/flake8.log"
	# Check one file at a time, because mypy rejects scripts with the same name. Each
	# process needs its own cache, because mypy can crash on one that is being written.
	# shellcheck disable=SC2016 # for the inner shell
	MYPYPATH=userspace/python xargs -r -P "$(nproc)" -n 1 --process-slot-var=SLOT sh -c \
		'mypy --strict --ignore-missing-imports --follow-imports=silent --cache-dir="$0.$SLOT" "$1"' \
		"$out/mypy" <"$out/python" >"$out/mypy.log" 2>&1
	result $? 'mypy: Python' "$out/mypy.log"
}

lua()
{
	sources '*.lua' | xargs -r luacheck --no-color >"$out/luacheck.log" 2>&1
	result $? 'luacheck: Lua' "$out/luacheck.log"
}

mutants()
{
	python3 selftests/mutants/bugs.py >"$out/mutants.log" 2>&1
	result $? 'mutants: every one can be planted' "$out/mutants.log"
}

layers()
{
	scripts/layers.py >"$out/layers.log" 2>&1
	result $? 'layers: each directory uses only those below it' "$out/layers.log"
	python3 -B scripts/one-place.py >"$out/one-place.log" 2>&1
	result $? 'layers: each list and mechanism has one place' "$out/one-place.log"
}

netlink()
{
	scripts/netlink-policy.py --check >"$out/netlink.log" 2>&1
	result $? 'netlink: policies are as the specification says' "$out/netlink.log"
}

# Print the inputs of a check for scripts/once.py.
inputs()
{
	files_of "$1"
	case $1 in
	w1 | clang | coccinelle)
		sources Makefile kmod uapi scripts/kernels
		dpkg-query -W gcc sparse clang coccinelle 'linux-source-*'
		scripts/vm/kernel-version
		;;
	style_*) dpkg-query -W 'linux-source-*' ;;
	shell) sources '*.sh' '*shellcheckrc' && shellcheck --version ;;
	python) sources '*.py' '*flake8' '*.cfg' '*.ini' '*.toml' && dpkg-query -W flake8 mypy ;;
	*) echo "static.sh: the inputs of $1 are not known" >&2; false ;;
	esac
}

if [ "${1-}" = -i ]; then
	echo scripts/static.sh
	for check in "${@:2}"; do
		inputs "$check" || exit 1
	done
	exit 0
fi
linux=$(scripts/kernels/build.sh --source) || exit 1
linux=$(cd "$linux" && pwd)
[ "${1-}" != -h ] || { usage; exit 0; }
for check in ${*:-w1 clang checkpatch coccinelle kerneldoc shell python lua layers netlink mutants}; do
	case $check in
	w1 | clang | checkpatch | coccinelle | kerneldoc | shell | python | lua | netlink | mutants | \
		layers | style_kernel | style_programs | style_tests)
		$check ;;
	*) usage >&2; exit 2 ;;
	esac
done
done_testing
