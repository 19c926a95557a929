#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests what the sandbox allows and forbids a service's process. The test service evaluates each
# operation as a Python expression.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

skip_without python3

# Combine the protocol code of counter.py with a part that evaluates operations.
mkdir mine elsewhere
sed -n '/^import\|^from/,/^owed/p' "$USER_TEST/Documentation/examples/counter.py" >mine/frames.py
sed -n '/^while/,/^        name, at/p' "$USER_TEST/Documentation/examples/counter.py" >loop
{
	printf '#!/usr/bin/env python3\nimport ctypes, fcntl, os, signal, socket, subprocess, sys, termios\n'
	echo 'from frames import *'
	cat loop
	cat <<-'END'
	        try:
	            done = b"\0" + str(eval(name)).encode()
	        except Exception as error:
	            done = b"\1" + type(error).__name__.encode()
	        owed.append(b"=" + done)
	END
} >mine/service.py
chmod +x mine/service.py
echo secret >elsewhere/file
echo own >mine/file

# does EXPRESSION RESULT: succeed if the service evaluates the expression to this result
does()
{
	[ "$(kv 100 call "$1" 2>err)" = "$2" ] && return
	tail -qn 3 err log.? | sed 's/^/# /'
	return 1
}
# cannot EXPRESSION [ERROR]: succeed if the expression raises ERROR, by default PermissionError
cannot() { ! kv 100 call "$1" >out 2>err && grep -q "refused: ${2:-PermissionError}" err; }

erase_all() { stop_all; rm -rf db.* status.*; }

new_cluster
for i in 0 1 2 3; do
	start $i --genesis --service exec:mine/service.py --service-time 2min --service-memory 300M
done
all_ready
does '1+1' 2 || bail "no answer: $(tail -n 1 log.0)"
check "a sandboxed service executes an operation" does 'len("abc")' 3
check "a service can read files in its own directory" does 'open("mine/file").read().strip()' own
check "a service inherits only the three standard descriptors" \
	does 'sorted(os.listdir("/proc/self/fd"))' "['0', '1', '2', '3']"
check "a service has a fixed environment" does 'sorted(os.environ)' \
	"['LANG', 'PATH', 'PBFT_PAGES', 'PYTHONDONTWRITEBYTECODE', 'PYTHONHASHSEED', 'TZ']"
check "a service can write to standard error" does 'print("a word", file=sys.stderr)' None
within 60 grep -q 'a word' log.0
ok $? "a service's standard error goes to pbftd's log"
check "a service's subprocess can write to /dev/stderr" \
	does 'subprocess.call("echo another word >>/dev/stderr", shell=True)' 0
within 60 grep -q 'another word' log.0
ok $? "a service's output to /dev/stderr goes to pbftd's log"
does 'print("a\033[2J\0\npbftd: forged", end="", file=sys.stderr, flush=True)' None &&
	within 60 grep -qx 'pbftd: service: pbftd: forged' log.0 &&
	grep -qxF 'pbftd: service: a\x1b[2J\x00' log.0
ok $? "each line of a service's output is prefixed and escaped, even without a newline"
check "a service can print more than a pipe holds" does 'print("x" * 200000, file=sys.stderr)' None
check "a service cannot truncate the log" cannot 'os.ftruncate(2, 0)' OSError
check "a service can send a signal to itself" does 'os.kill(os.getpid(), 0)' None
grep -E 'there is no Landlock|there are no seccomp' log.0 >missing
if grep -q Landlock missing; then
	skip "files" "there is no Landlock"
else
	check "a service cannot read files outside its directory" cannot 'open("elsewhere/file")'
	check "a service cannot read the replica's key" cannot 'open("keys/replica-0.key")'
	check "a service cannot list the directory of keys" cannot 'os.listdir("keys")'
	check "a service cannot write a file" cannot 'open("mine/file", "a")'
	check "a service cannot create a file" cannot 'open("/tmp/pbft-service-sandbox", "w")'
	check "a service cannot remove a file" cannot 'os.remove("mine/file")'
	check "a service can write to /dev/null" does 'open("/dev/null", "w").write("a")' 1
fi
if grep -q seccomp missing; then
	skip "system calls" "there is no seccomp"
else
	check "a service cannot open a socket" cannot 'socket.socket()'
	check "a service can create a socket pair, as event loops do" \
		does 'len(socket.socketpair())' 2
	for type in DGRAM RAW; do
		check "a service cannot create a $type socket pair, which could send anywhere" \
			cannot "socket.socketpair(type=socket.SOCK_$type)"
	done
	check "a service cannot bind a socket" cannot 'socket.socketpair()[0].bind("\0name")'
	file='"mine/file"' fd='os.open("mine/file", os.O_RDONLY)'
	for change in "chmod($file, 0o600)" "fchmod($fd, 0o600)" "chown($file, -1, -1)" \
		"utime($file)" "setxattr($file, 'user.a', b'')" "removexattr($fd, 'user.a')" \
		"truncate($file, 0)" "open($file, os.O_TRUNC)" "open($file, os.O_ACCMODE)" \
		'setpriority(os.PRIO_PROCESS, os.getppid(), 19)' \
		'sched_setaffinity(os.getppid(), os.sched_getaffinity(0))'; do
		check "os.$change is refused" cannot "os.$change"
	done
	check "FS_IOC_SETFLAGS is refused" cannot "fcntl.ioctl($fd, 0x40086602, bytes(8))"
	# The system calls 452 and 463 are fchmodat2 and setxattrat, which an old libseccomp does
	# not know by name.
	check "fchmodat2 and setxattrat are refused" does \
		'[ctypes.CDLL(None).syscall(452, -100, b"mine/file", 0o600, 0),
		ctypes.CDLL(None).syscall(463, -100, b"mine/file", 0, b"user.a", bytes(16), 16)]' \
		'[-1, -1]'
	check "a service cannot create shared memory" \
		does 'ctypes.CDLL(None).shmget(0, 1, 0o600)' -1
	check "a service cannot send a signal to pbftd" cannot 'os.kill(os.getppid(), 0)'
	check "a service cannot call prlimit on pbftd" \
		cannot '__import__("resource").prlimit(os.getppid(), 7)'
	check "a service cannot attach to pbftd with ptrace" \
		does 'ctypes.CDLL(None).ptrace(16, os.getppid(), 0, 0)' -1
fi
check "a service cannot allocate more than --service-memory" \
	cannot 'len(bytes(300 << 20))' MemoryError
check "a service can allocate memory below its limit" does 'len(bytes(100 << 20))' 104857600
check "a service has no capability except CAP_DAC_READ_SEARCH" does \
	'int(open("/proc/self/status").read().split("CapEff:")[1].split()[0], 16) & ~4' 0
erase_all

for i in 0 1 2 3; do
	start $i --genesis --service 'exec:python3 mine/service.py' --service-time 2min --service-read "/none:$dir/elsewhere"
done
check "a service run by an interpreter can read the paths of --service-read" \
	does 'open("elsewhere/file").read().strip()' secret
all_ready
service=$(pgrep -P "$pid")
kill -9 "$pid"
[ -n "$service" ] && within 60 gone "$service"
ok $? "a service exits when pbftd is killed"
erase_all
# A service manager may kill a process for a system call that it does not know, such as Landlock's.
# manager.py installs such a seccomp filter, and services must still run under it.
cat >manager.py <<-'END'
	import ctypes, os, struct, sys
	code = [(0x20, 0, 0, 0), (0x35, 0, 2, 444), (0x25, 1, 0, 446), (6, 0, 0, 0x80000000), (6, 0, 0, 0x7fff0000)]
	filter = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in code))
	program = struct.pack("HP", len(code), ctypes.addressof(filter))
	libc = ctypes.CDLL(None)
	if libc.prctl(38, 1, 0, 0, 0) or libc.prctl(22, 2, program):
	    sys.exit("no seccomp")
	os.execv(sys.argv[1], sys.argv[1:])
END
if ! python3 manager.py /bin/true; then
	skip "a service manager" "there is no seccomp"
else
	program=$bin/pbftd
	for i in 0 1 2 3; do
		python3 manager.py "$program" --userspace -c cluster.conf -k keys/replica-$i.key --db db.$i \
			--journal-mode none \
			--service exec:mine/service.py --service-time 2min --genesis >log.$i 2>&1 &
		pids="$pids $!"
	done
	check "a service runs where a service manager forbids Landlock" does '1+1' 2
	check "the log reports that Landlock is not permitted" \
		within 60 grep -q 'there is no Landlock (Operation not permitted)' log.0
	erase_all
fi
cat >no-jit.py <<-'END'
	import ctypes, os, sys
	PR_SET_MDWE = 65
	if ctypes.CDLL(None).prctl(PR_SET_MDWE, 1, 0, 0, 0):
	    sys.exit(1)
	os.execv(sys.argv[1], sys.argv[1:])
END
if python3 no-jit.py /bin/true; then
	python3 no-jit.py "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-1.key --db none \
		--service exec:false 2>out
	check "a service that fails without JIT memory gets a hint" grep -q MemoryDenyWriteExecute out
else
	skip "a service without JIT memory" "the kernel lacks PR_SET_MDWE"
fi
for size in 12 x 100K; do
	! "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-1.key --db none --service exec:true \
		--service-memory $size 2>out && grep -q 'service-memory: .* is not a size' out
	ok $? "--service-memory $size is refused"
done
done_testing
