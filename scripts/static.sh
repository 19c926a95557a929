#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# static.sh [CHECK...]: run the static checks. Prints TAP.
#
#   w1          the module with W=1 and sparse
#   clang       the module with clang, in a tree that clang configured
#   checkpatch  the kernel's style; its parts are style_kernel (--strict), style_programs, style_tests
#   long_lines  a new line of C has at most 100 columns, unless a string makes it longer
#   coccinelle  the kernel's semantic patches, on the module
#   kerneldoc   the comments of public interfaces
#   shell       shellcheck on all scripts
#   python      flake8 and mypy on Python, except for the files in old_python
#   lua         luacheck on the dissector
#   layers      each source directory uses only those below it (scripts/layers.txt), and each
#               list and mechanism has one place (scripts/one-place.py)
#   netlink     the module accepts what its netlink specification says
#   mutants     the patterns in selftests/mutants still match the source that they mutate
#   clang_link  the module that clang compiles can be linked; this runs only if it is named
#
# A file is not linted again if it has passed with the same contents, includes, linter and
# configuration (scripts/lint.py), unless ALL=1. With CHANGED=1, the checks of single files only
# examine files that differ from the last commit. The kernel's tools come from Debian's
# linux-source.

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
#   LONG_LINE_STRING, SPLIT_STRING	messages stay on one line, so that grep finds them
#   LONG_LINE				long_lines applies it to new lines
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

# lint NAME TITLE TOOL COMMAND [OPTION...]: run scripts/lint.py on the files that standard input
# names, as the TAP test TITLE, and keep its output in $out/NAME.log. If COMMAND begins with one of
# our functions, TOOL gets that function's text, and those of the functions that $uses names.
lint()
{
	local log=$out/$1.log functions
	functions=$(declare -f "${4%% *}" ${uses-})
	scripts/lint.py "${@:5}" -- "$3 $functions" "$4" >"$log" 2>&1
	if ok $? "$2"; then
		tail -n 1 "$log" | sed 's/^/# /'
	else
		grep -E 'error|warning|ERROR|WARNING|CHECK|^In |^not ok|:[0-9]+:' "$log" | head -n 40 |
			sed 's/^/# /'
		diag "see $log"
	fi
}

# versions PACKAGE...: print the installed versions of these Debian packages
versions()
{
	dpkg-query -W -f '${Package} ${Version} ' "$@"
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

# configuration PATTERN...: print those of a linter's configuration files that exist
configuration()
{
	CHANGED='' sources "$@" | xargs -r cat
}

# Files whose first line matches a regular expression
scripts_of()
{
	# shellcheck disable=SC2016 # for awk
	sources | xargs -r awk -v first="$1" '$0 ~ first { print FILENAME } { nextfile }'
}

# These files lack type annotations or fail flake8. Remove a file from the list once it is
# rewritten.
old_python='scripts/demo
selftests/system/blackouts
scripts/vm/(vm|vmlib/.*)
selftests/bench/(insn|run|benchlib/.*).py
selftests/(coverage|mutants)/run.py
selftests/mutants/bugs.py'

python_files()
{
	{ scripts_of '^#!.*python'; sources '*.py'; } | sort -u | grep -vxE "$old_python"
}

# Unpack the kernel's source, and link it to $linux. That is needed only if a file is linted.
need_linux()
{
	local source
	source=$(scripts/kernels/build.sh --source) && ln -sfn "$source" "$linux"
}

# compile DIR ARG... [FILE...]: compile these C files of the module in $out/DIR, with these
# arguments for Kbuild, and fail on any warning. Without files, build the whole module.
compile()
{
	local dir=$out/$1 word kdir=() flags='' objects='' output status
	for word in "${@:2}"; do
		case $word in
		KDIR=*) kdir=("KDIR=$PWD/${word#*=}") ;;
		*.c) word=${word#kmod/} objects="$objects ${word%.c}.o" ;;
		*) flags="$flags $word" ;;
		esac
	done
	[ ! -d "$dir" ] || find "$dir" -name '*.o' -delete
	output=$(make -k -j"$(nproc)" modules B="$dir" "${kdir[@]}" KFLAGS="$flags" \
		${objects:+KTARGETS="$objects"} 2>&1)
	status=$?
	echo "$output"
	! grep -E 'warning:|WARNING:|:[0-9]+: error|\.[ch]:[0-9]+:[0-9]+: ' <<<"$output" |
		grep -qv 'Skipping BTF generation' && return $status
}

# Print what the module's objects depend on, apart from their sources and the compiler.
module_configuration()
{
	scripts/vm/kernel-version
	cat kmod/Kbuild kmod/compat-probe.sh
	sed -n '/^modules:/,/^$/p' Makefile
}

w1()
{
	lint w1 'the module, W=1 and sparse: no warning' \
		"$(versions gcc 'gcc-[0-9]*' sparse; module_configuration)" 'compile w1 W=1 C=2' \
		--follow .h --batch 0 < <(sources 'kmod/*.c')
}

clang_configuration()
{
	versions clang 'clang-[0-9]*' 'linux-source-*'
	cat scripts/kernels/{common,x86}.config
}

# Configure a kernel tree with clang, far enough to build modules against it.
need_clang_tree()
(
	local tree=$PWD/$out/tree-clang kmake
	# The checks clang and clang_link share the tree, and may run at the same time.
	exec 9>"$tree.lock" && flock 9 && need_linux || return
	! clang_configuration | cmp -s - "$tree/pbft-ready" || return 0
	kmake="make -s -C $linux/ O=$tree LLVM=1"
	rm -rf "$tree" && mkdir -p "$tree" && $kmake tinyconfig >/dev/null &&
		cat scripts/kernels/{common,x86}.config >>"$tree/.config" &&
		$kmake olddefconfig >/dev/null 2>&1 &&
		$kmake -j"$(nproc)" modules_prepare || return
	# Only a full build yields Module.symvers, so use that of Debian's kernel of the same
	# series.
	cp "/lib/modules/$(scripts/vm/kernel-version)/build/Module.symvers" "$tree" &&
		clang_configuration >"$tree/pbft-ready"
)

# with_clang NAME TITLE OPTION...: lint with the compiler clang
with_clang()
{
	uses=need_clang_tree lint "$1" "$2" "$(clang_configuration; module_configuration)" \
		"compile $1 KDIR=$out/tree-clang LLVM=1 W=1" --prepare need_clang_tree "${@:3}"
}

clang()
{
	with_clang clang 'the module, clang: no warning' --follow .h --batch 0 \
		< <(sources 'kmod/*.c')
}

clang_link()
{
	with_clang clang_link 'the module, clang: it links' --together < <(CHANGED='' sources kmod uapi)
}

# Copy checkpatch without its list of misspellings, which it searches for although it is ignored.
need_checkpatch()
{
	need_linux && mkdir -p "$out/$1" && : >"$out/$1/spelling.txt" &&
		cp "$linux"/scripts/{checkpatch.pl,const_structs.checkpatch} "$out/$1"
}

# style NAME WHAT OPTIONS PATTERN...: run checkpatch with these options on the matching files. WHAT
# describes them in the TAP result.
style()
{
	uses=need_checkpatch lint "$1" "checkpatch: $2" "$(versions 'linux-source-*')" \
		"perl $out/$1/checkpatch.pl --no-tree --terse --show-types --no-summary $3 -f" \
		--prepare "need_checkpatch $1" < <(sources "${@:4}")
}

style_kernel()
{
	style style_kernel 'kernel code, --strict' "--strict --ignore $kernel_ignore" \
		'kmod/*.[ch]' 'uapi/*.h' 'scripts/kernels/*.c'
}

style_programs() { style style_programs programs "--ignore $program_ignore" 'userspace/*.[ch]'; }
style_tests() { style style_tests tests "--ignore $program_ignore" 'selftests/*.[ch]' 'scripts/vm/*.c'; }

checkpatch()
{
	style_kernel
	style_programs
	style_tests
}

# Lines that this commit has in any C file may stay as long as they are.
long_lines_since=9eb7cee1

# new_long_lines FILE...: print checkpatch's findings about the length of the other lines. It is
# slow, so it gets only the files in which one of those is too long.
new_long_lines()
{
	local new=$out/long_lines/new file
	git grep -h '' "$long_lines_since" -- '*.[ch]' | expand >"$new.old"
	for file; do
		expand "$file" | awk -v file="$file" 'length > 100 { print file ":" NR ": \t" $0 }'
	done | awk -F '\t' 'NR == FNR { old[$0]; next } !($2 in old) { print $1 }' "$new.old" - >"$new"
	[ -s "$new" ] || return 0
	# shellcheck disable=SC2013 # one word a file
	for file in $(cut -d : -f 1 "$new" | uniq); do
		# Its status is 1 if it has findings, and higher if it has failed.
		perl "$out/long_lines/checkpatch.pl" --no-tree --terse --no-summary --strict \
			--types LONG_LINE,LONG_LINE_COMMENT -f "$file" || [ $? -eq 1 ] || return
	done >"$new.found"
	! grep -F -f "$new" "$new.found"
}

long_lines()
{
	local title='checkpatch: new lines have at most 100 columns'
	if git cat-file -e "$long_lines_since" 2>/dev/null; then
		uses=need_checkpatch lint long_lines "$title" "$long_lines_since" new_long_lines \
			--prepare 'need_checkpatch long_lines' --batch 0 < <(sources '*.[ch]')
	else
		skip "$title" 'this tree has no git history'
	fi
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

# semantic_patches FILE...: run the kernel's semantic patches on these files. Skip the few that need
# an OCaml compiler; they concern drivers.
semantic_patches()
{
	local dir=$out/cocci findings
	rm -rf "$dir" && mkdir "$dir" && cp --parents "$@" "$dir" || return
	findings=$(grep -l 'virtual report' \
		"$linux"/scripts/coccinelle/{api,free,iterators,locks,misc,null,tests}/*.cocci |
		xargs grep -L 'script:ocaml\|initialize:ocaml' |
		xargs -r -P "$(nproc)" -I '{}' bash -c 'semantic_patch "$@"' sh '{}' "$dir" 2>&1) || return
	echo "$findings"
	! grep -q '^error: \|:[0-9]' <<<"$findings"
}

coccinelle()
{
	uses=semantic_patch lint coccinelle "coccinelle: the kernel's semantic patches find nothing" \
		"$(versions coccinelle 'linux-source-*')" semantic_patches --batch 0 \
		--prepare need_linux < <(sources 'kmod/*.[ch]')
}

kernel_doc()
{
	local output
	output=$(perl "$linux/scripts/kernel-doc" -none -Werror "$@" 2>&1) &&
		! grep -q 'warning:\|error:' <<<"$output" && return
	echo "$output"
	return 1
}

kerneldoc()
{
	lint kerneldoc 'kernel-doc: no warning' "$(versions 'linux-source-*')" kernel_doc \
		--prepare need_linux \
		< <(sources 'uapi/*.h' kmod/core/core.h 'userspace/lib*/*.h' 'userspace/include/pbft/*.h')
}

shell()
{
	lint shellcheck 'shellcheck: all scripts' "$(shellcheck --version; configuration '*shellcheckrc')" \
		'shellcheck -x' --follow .sh < <({ scripts_of '^#!.*sh$'; sources '*.sh'; } | sort -u)
}

# Check one file at a time, because mypy rejects scripts with the same name. Each process needs its
# own cache, because mypy can crash on one that is being written.
type_check()
{
	local slot=0
	until exec 9>"$out/mypy.$slot.lock" && flock -n 9; do slot=$((slot + 1)); done
	MYPYPATH=userspace/python mypy --strict --ignore-missing-imports --follow-imports=silent \
		--cache-dir="$out/mypy.$slot" "$1"
}

python()
{
	lint flake8 'flake8: Python' "$(flake8 --version; configuration .flake8 setup.cfg tox.ini)" \
		flake8 --batch 0 < <(python_files)
	lint mypy 'mypy: Python' "$(mypy --version; configuration '*mypy.ini' setup.cfg pyproject.toml)" \
		type_check --follow .py --batch 1 < <(python_files)
}

lua()
{
	lint luacheck 'luacheck: Lua' "$(luacheck --version)" 'luacheck --no-color' \
		< <(sources '*.lua')
}

# whole NAME TITLE COMMAND: a check of the whole tree, whose own source is a part of that
whole()
{
	lint "$1" "$2" "$(python3 --version)" "$3" --together < <(CHANGED='' sources)
}

mutants() { whole mutants 'mutants: every one can be planted' 'python3 selftests/mutants/bugs.py'; }

layers()
{
	whole layers 'layers: each directory uses only those below it' scripts/layers.py
	whole one-place 'layers: each list and mechanism has one place' 'python3 -B scripts/one-place.py'
}

netlink()
{
	whole netlink 'netlink: policies are as the specification says' 'scripts/netlink-policy.py --check'
}

linux=$out/linux
export out linux long_lines_since
export -f need_linux compile clang_configuration versions need_clang_tree need_checkpatch \
	new_long_lines semantic_patch semantic_patches kernel_doc type_check
[ "${1-}" != -h ] || { usage; exit 0; }
for check in ${*:-w1 clang checkpatch long_lines coccinelle kerneldoc shell python lua layers netlink \
	mutants}; do
	case $check in
	w1 | clang | checkpatch | coccinelle | kerneldoc | shell | python | lua | netlink | mutants | \
		layers | style_kernel | style_programs | style_tests | long_lines | clang_link)
		$check ;;
	*) usage >&2; exit 2 ;;
	esac
done
done_testing
