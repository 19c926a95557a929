/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The format in which the gateway pbft-redis sends Redis commands to the replicas, and the list of
 * those commands. Below, a string is an le32 length followed by that many bytes.
 *
 * An operation consists of:
 * - the byte PBFT_REDIS_OP
 * - a byte of flags: PBFT_REDIS_RESP3, PBFT_REDIS_ATOMIC, PBFT_REDIS_MAY_ASK
 * - a string that lists the watched keys. Each key is itself a string, and is followed by the
 *   checksum ("mark") that WATCH returned for it.
 * - the commands, each as an le32 number of arguments and then the arguments as strings
 *
 * From cluster version 7 on, the byte PBFT_REDIS_CLOCK_OP and the gateway's clock, as le64 ms since
 * 1970, may precede it. An earlier version refuses that as an invalid key-value operation.
 *
 * Its result consists of:
 * - a byte that is 1 if an atomic operation was not executed because a watched key had changed
 * - the le32 number of executed commands
 * - their replies in RESP, the Redis wire format
 *
 * The replicas stop early if an operation reaches its limit on work, writes or reply size. The
 * gateway then sends the remaining commands in its next operation.
 */
#ifndef PBFT_LIB_OPS_REDIS_COMMANDS_H
#define PBFT_LIB_OPS_REDIS_COMMANDS_H

#include <linux/kernel.h>

#define PBFT_REDIS_OP		7
#define PBFT_REDIS_CLOCK_OP	9
#define PBFT_REDIS_CLOCK_LEN	9
#define PBFT_REDIS_RESP3	1
#define PBFT_REDIS_ATOMIC	2	/* execute all commands, or none and return PBFT_REFUSED */
/*
 * The operation has no clock, so that its result can be cached. If the clock decides whether a key
 * has ended, the replicas answer with PBFT_BUSY_TEXT, and the gateway repeats it with its clock.
 */
#define PBFT_REDIS_MAY_ASK	4
#define PBFT_REDIS_MARK		16	/* bytes of the checksum that WATCH returns for a key */
#define PBFT_REDIS_KEY_MAX	240	/* bytes of a key, or of a field of a hash */
#define PBFT_REDIS_RESULT_HEAD	5

/*
 * How far a KEYS has come. The gateway begins with zeros, and then returns what it was given. With
 * each page come keys, each as a string and the le64 last ms in which it exists, which may be 0. A
 * later mention of a key replaces an earlier one.
 */
struct pbft_redis_page {
	__le64 position;	/* in the journal of changed keys */
	__le64 now;		/* the operation's time, in ms since 1970 */
	__u8 restarted;		/* the keys of earlier pages are void */
	__u8 last;
	__u8 len, name[255];	/* the record of the last key visited */
} __packed;

/*
 * The commands that the replicas execute, in alphabetical order. The redis service has a function
 * redis_cmd_NAME() for each. The columns are:
 * - the name
 * - the number of arguments including the name; -n means at least n
 * - 1 if the command is read-only
 * - which arguments are keys: the first, the last, and the step between them
 *
 * Six commands have other arguments and results than in Redis. pbft-redis uses them to implement
 * the standard commands of the same names:
 *	flushall FROM			key to continue from, or nil
 *	hscan KEY FROM COUNT PATTERN	cursor to continue from, or nil; fields and values
 *	info				keys, expiring keys, the state's bytes, and their limit
 *	keys PAGE PATTERN		struct pbft_redis_page, and keys; from cluster version 7 on
 *	scan FROM COUNT PATTERN TYPE	key to continue from, or nil; keys
 *	watch KEY...			a checksum of each key
 */
#define PBFT_REDIS_COMMANDS(X) \
	X(append,	3,	0,	1,  1, 1) \
	X(dbsize,	1,	1,	0,  0, 0) \
	X(decr,		2,	0,	1,  1, 1) \
	X(decrby,	3,	0,	1,  1, 1) \
	X(del,		-2,	0,	1, -1, 1) \
	X(echo,		2,	1,	0,  0, 0) \
	X(exists,	-2,	1,	1, -1, 1) \
	X(expire,	-3,	0,	1,  1, 1) \
	X(expireat,	-3,	0,	1,  1, 1) \
	X(expiretime,	2,	1,	1,  1, 1) \
	X(flushall,	2,	0,	0,  0, 0) \
	X(get,		2,	1,	1,  1, 1) \
	X(getdel,	2,	0,	1,  1, 1) \
	X(getex,	-2,	0,	1,  1, 1) \
	X(getrange,	4,	1,	1,  1, 1) \
	X(getset,	3,	0,	1,  1, 1) \
	X(hdel,		-3,	0,	1,  1, 1) \
	X(hexists,	3,	1,	1,  1, 1) \
	X(hget,		3,	1,	1,  1, 1) \
	X(hgetall,	2,	1,	1,  1, 1) \
	X(hincrby,	4,	0,	1,  1, 1) \
	X(hincrbyfloat,	4,	0,	1,  1, 1) \
	X(hkeys,	2,	1,	1,  1, 1) \
	X(hlen,		2,	1,	1,  1, 1) \
	X(hmget,	-3,	1,	1,  1, 1) \
	X(hmset,	-4,	0,	1,  1, 1) \
	X(hscan,	5,	1,	1,  1, 1) \
	X(hset,		-4,	0,	1,  1, 1) \
	X(hsetnx,	4,	0,	1,  1, 1) \
	X(hstrlen,	3,	1,	1,  1, 1) \
	X(hvals,	2,	1,	1,  1, 1) \
	X(incr,		2,	0,	1,  1, 1) \
	X(incrby,	3,	0,	1,  1, 1) \
	X(incrbyfloat,	3,	0,	1,  1, 1) \
	X(info,		-1,	1,	0,  0, 0) \
	X(keys,		3,	1,	0,  0, 0) \
	X(lindex,	3,	1,	1,  1, 1) \
	X(linsert,	5,	0,	1,  1, 1) \
	X(llen,		2,	1,	1,  1, 1) \
	X(lmove,	5,	0,	1,  2, 1) \
	X(lpop,		-2,	0,	1,  1, 1) \
	X(lpos,		-3,	1,	1,  1, 1) \
	X(lpush,	-3,	0,	1,  1, 1) \
	X(lpushx,	-3,	0,	1,  1, 1) \
	X(lrange,	4,	1,	1,  1, 1) \
	X(lrem,		4,	0,	1,  1, 1) \
	X(lset,		4,	0,	1,  1, 1) \
	X(ltrim,	4,	0,	1,  1, 1) \
	X(mget,		-2,	1,	1, -1, 1) \
	X(mset,		-3,	0,	1, -1, 2) \
	X(msetnx,	-3,	0,	1, -1, 2) \
	X(persist,	2,	0,	1,  1, 1) \
	X(pexpire,	-3,	0,	1,  1, 1) \
	X(pexpireat,	-3,	0,	1,  1, 1) \
	X(pexpiretime,	2,	1,	1,  1, 1) \
	X(ping,		-1,	1,	0,  0, 0) \
	X(psetex,	4,	0,	1,  1, 1) \
	X(pttl,		2,	1,	1,  1, 1) \
	X(rename,	3,	0,	1,  2, 1) \
	X(renamenx,	3,	0,	1,  2, 1) \
	X(rpop,		-2,	0,	1,  1, 1) \
	X(rpoplpush,	3,	0,	1,  2, 1) \
	X(rpush,	-3,	0,	1,  1, 1) \
	X(rpushx,	-3,	0,	1,  1, 1) \
	X(scan,		5,	1,	0,  0, 0) \
	X(set,		-3,	0,	1,  1, 1) \
	X(setex,	4,	0,	1,  1, 1) \
	X(setnx,	3,	0,	1,  1, 1) \
	X(setrange,	4,	0,	1,  1, 1) \
	X(strlen,	2,	1,	1,  1, 1) \
	X(substr,	4,	1,	1,  1, 1) \
	X(time,		1,	0,	0,  0, 0) \
	X(touch,	-2,	1,	1, -1, 1) \
	X(ttl,		2,	1,	1,  1, 1) \
	X(type,		2,	1,	1,  1, 1) \
	X(unlink,	-2,	0,	1, -1, 1) \
	X(watch,	-2,	1,	1, -1, 1)

#endif /* PBFT_LIB_OPS_REDIS_COMMANDS_H */
