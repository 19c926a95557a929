/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbft-vc.pml: agreement of PBFT over view changes with bounded P and Q.
 *
 * The model has one sequence number, n = 4 and f = 1: three correct replicas (0, 1 and 2) and a
 * faulty one. It follows "View change" in Documentation/internals/protocol.rst; the code is
 * kmod/core/base/newview_decide.c and kmod/core/state/log.c. README explains what is omitted and
 * why the simplifications lose no behaviour. In short:
 *
 * - The faulty replica has no process. Each count of votes or VIEW-CHANGEs takes
 *   those of the correct replicas, and adds whatever the faulty one could send.
 * - It is the primary of every view: it may send each backup a different
 *   PRE-PREPARE and NEW-VIEW. A correct primary is the case in which it does not.
 * - Sent messages are stored in arrays that others may read at any time or never,
 *   which models delay, loss, duplication and reordering.
 *
 * Views count from 1, so that 0 is "none" for a view as for a digest.
 *
 * By default all correct replicas finish a view before any goes on; with
 * -DINTERLEAVED each goes at its own pace. -DEXPLICIT enumerates the faulty
 * replica's VIEW-CHANGEs instead of reasoning about them. run.sh has the list of
 * conditions that can be removed.
 *
 * -DUP_TO_END and -DABOVE_END add the end of an epoch. With the first, the sequence number is at
 * or below the epoch's last one. With the second, it is above.
 */

#ifndef VIEWS
#define VIEWS 3			/* the first view, and two view changes */
#endif
#ifndef DIGESTS
#define DIGESTS 3		/* null and two batches */
#endif
#ifndef RING
#define RING 4			/* PBFT_Q_RING */
#endif
#ifndef QUORUM
#define QUORUM 3		/* q = (n + f) / 2 + 1 */
#endif

#if VIEWS > 6 || DIGESTS < 2 || DIGESTS > 5 || RING < 2
#error "the model knows at most 6 views, 2 to 5 digests, and a ring of 2 or more"
#endif
#if defined(EXPLICIT) && DIGESTS > 3
#error "VIEW-CHANGEs of the faulty replica are enumerated for at most 3 digests"
#endif

#if defined(UP_TO_END) || defined(ABOVE_END)
#define EPOCHS
#if defined(EXPLICIT) || defined(INTERLEAVED) || defined(LOSING)
#error "epochs go with none of EXPLICIT, INTERLEAVED and LOSING"
#endif
#endif

#define F	1
#define CORRECT	3		/* n - f */

#define NONE	0
#define NULL_D	1		/* the null batch; 2 .. DIGESTS are real batches */
#define FREE	15		/* decided by condition B: the primary may propose anything */

/* ---- state ----------------------------------------------------------------- */

typedef Memory {		/* state of a replica that survives views */
	byte pd, pv;		/* P: digest and view, 0 if nothing prepared */
#ifdef LOSING
	byte lost;		/* last view in which a crash may have lost its vote */
#endif
	byte qv[DIGESTS + 1]	/* Q: latest view in which each digest was pre-prepared, or 0 */
}

typedef ViewChange {		/* a VIEW-CHANGE: protocol.rst, "Leaving a view" */
	bool sent;
#ifdef EPOCHS
	bit epoch;
#endif
	byte pd, pv;
	byte qv[DIGESTS + 1];
	byte alt		/* second highest view in Q; 0 if Q has under two digests */
}

byte view[CORRECT];
byte chosen[CORRECT];		/* what the NEW-VIEW of view[i] decided; NONE: none accepted */
Memory mem[CORRECT];

/* The messages of correct replicas, in arrays that AT(view, sender) indexes. */
#define AT(v, i) ((v) * CORRECT + (i))
#define ALL	 ((VIEWS + 1) * CORRECT)
byte prepare[ALL];		/* digest pre-prepared: PRE-PREPARE or PREPARE */
byte commit[ALL];
ViewChange vc[ALL];

byte committed;			/* digest committed at some correct replica */
byte used = NULL_D;		/* highest digest proposed so far */

#if defined(MIXED_PREPARES) || defined(MIXED_COMMITS)
byte prepare_ever[CORRECT];	/* bit masks of the digests voted for in any view */
byte commit_ever[CORRECT];
#endif

#ifdef EXPLICIT
ViewChange forged;		/* the faulty replica's VIEW-CHANGE */
byte left_out = CORRECT;	/* the correct replica whose VIEW-CHANGE is unused, if any */
#endif

#ifdef EPOCHS
bit epoch;			/* 0: the ending epoch, 1: the next one */
bit epoch_of[CORRECT];
ViewChange old[ALL];		/* VIEW-CHANGEs of epoch 0, which may be replayed */
#define HERE(i)	(epoch_of[i] == epoch)
#else
#define HERE(i)	true
#endif

/* Used only within one d_step, and so not part of the state. */
hidden byte k, n, victim;

/* ---- pre-prepare, prepare and commit: protocol.rst, "Ordering" ---- */

#define PREPARE_OF(i, d, v)	(prepare[AT(v, i)] == (d))
#define COMMIT_OF(i, d, v)	(commit[AT(v, i)] == (d))

#ifdef MIXED_PREPARES		/* planted bug: count votes of any view */
#define PREPARE_BY(i, d, v)	((prepare_ever[i] >> (d)) & 1)
#else
#define PREPARE_BY(i, d, v)	PREPARE_OF(i, d, v)
#endif
#ifdef MIXED_COMMITS
#define COMMIT_BY(i, d, v)	((commit_ever[i] >> (d)) & 1)
#else
#define COMMIT_BY(i, d, v)	COMMIT_OF(i, d, v)
#endif

#define VOTES(by, d, v)		(by(0, d, v) + by(1, d, v) + by(2, d, v))

/*
 * A digest is prepared once q replicas, the primary included, have pre-prepared it, and committed
 * once q have sent a COMMIT. The faulty replica always adds its vote, so q - f correct ones are
 * enough.
 */
#define PREPARED(d, v)		(VOTES(PREPARE_BY, d, v) + F >= QUORUM)
#define COMMITTED(d, v)		(VOTES(COMMIT_BY, d, v) + F >= QUORUM)

/*
 * The NEW-VIEW decision: protocol.rst, "The decision".
 *
 * V is the set of VIEW-CHANGEs for view v: those of all correct replicas that have sent one, and
 * whichever one suits the faulty replica. A larger V never makes the conditions A1, A2 or B false,
 * so smaller sets need not be tried.
 *
 * The last argument of A1, A2 and B is what the faulty replica adds to the count.
 */

#define MAX(a, b)	((a) > (b) -> (a) : (b))
#define MIN(a, b)	((a) < (b) -> (a) : (b))

#ifdef EXPLICIT
#define IN_V(i, v)	(vc[AT(v, i)].sent && left_out != (i))
#elif defined(EPOCHS) && !defined(ANY_EPOCH)
#define IN_V(i, v)	(vc[AT(v, i)].sent && vc[AT(v, i)].epoch == epoch)
#else
#define IN_V(i, v)	(vc[AT(v, i)].sent)
#endif

#define MEMBERS(v)	(IN_V(0, v) + IN_V(1, v) + IN_V(2, v))

/*
 * Condition A1 for digest d and view w: q VIEW-CHANGEs show nothing prepared after w, and nothing
 * but d prepared in w.
 */
#ifdef A1_SAME_VIEW
#define A1_SAYS(m, d, w) (m.pv <= (w))
#else
#define A1_SAYS(m, d, w) (m.pv < (w) || (m.pv == (w) && m.pd == (d)))
#endif
#define A1_BY(i, v, d, w) (IN_V(i, v) && A1_SAYS(vc[AT(v, i)], d, w))
#ifdef NO_A1
#define A1(v, d, w, x)	true
#else
#define A1(v, d, w, x)	(A1_BY(0, v, d, w) + A1_BY(1, v, d, w) + \
			 A1_BY(2, v, d, w) + (x) >= QUORUM)
#endif

/*
 * Condition A2: f + 1 VIEW-CHANGEs show that d was pre-prepared in view w or later, or that two
 * different digests were.
 */
#define A2_SAYS(m, d, w) (m.qv[d] >= (w) || m.alt >= (w))
#define A2_BY(i, v, d, w) (IN_V(i, v) && A2_SAYS(vc[AT(v, i)], d, w))
#ifdef NO_A2
#define A2(v, d, w, x)	true
#else
#define A2(v, d, w, x)	(A2_BY(0, v, d, w) + A2_BY(1, v, d, w) + \
			 A2_BY(2, v, d, w) + (x) >= F + 1)
#endif

/* Condition B: q VIEW-CHANGEs show nothing prepared in view u or later. */
#ifdef B_WEAK
#define B_QUORUM	(F + 1)
#else
#define B_QUORUM	QUORUM
#endif
#define B_SAYS(m, u)	(m.pd == NONE || m.pv < (u))
#define B_BY(i, v, u)	(IN_V(i, v) && B_SAYS(vc[AT(v, i)], u))
#define B(v, u, x)	(B_BY(0, v, u) + B_BY(1, v, u) + B_BY(2, v, u) + (x) >= B_QUORUM)

#define ALT(i, v)	(IN_V(i, v) -> vc[AT(v, i)].alt : 0)
#define ALT_LARGEST(v)	MAX(ALT(0, v), MAX(ALT(1, v), ALT(2, v)))
#define ALT_SECOND(v)	MAX(MIN(ALT(0, v), ALT(1, v)), \
			    MIN(MAX(ALT(0, v), ALT(1, v)), ALT(2, v)))

#ifdef EXPLICIT

#define CLAIM(m, v, d)	(m.pd == (d) && A1(v, d, m.pv, A1_SAYS(forged, d, m.pv)) && \
			 A2(v, d, m.pv, A2_SAYS(forged, d, m.pv)))
#define CLAIM_OF(i, v, d) (IN_V(i, v) && CLAIM(vc[AT(v, i)], v, d))
#define SUPPORTED(v, d)	(CLAIM_OF(0, v, d) || CLAIM_OF(1, v, d) || \
			 CLAIM_OF(2, v, d) || CLAIM(forged, v, d))

/* The view u for condition B: the (f + 1)-th largest alt among the VIEW-CHANGEs. */
#define U(v)		MAX(ALT_SECOND(v), MIN(ALT_LARGEST(v), forged.alt))
#define NOTHING(v)	B(v, U(v), B_SAYS(forged, U(v)))

#else

/*
 * Digest d is supported if some view w satisfies A1 and A2. No correct replica need have prepared
 * it: the faulty one can put (d, w) into its P and Q, and then counts for both conditions.
 */
#ifdef A2_ENTRIES
#define A2_ADDS		(F + 1)	/* planted bug: repeated Q entries each count */
#else
#define A2_ADDS		F
#endif
#define CLAIM(v, d, w)	((w) < (v) && A1(v, d, w, F) && A2(v, d, w, A2_ADDS))
#define SUPPORTED(v, d)	(CLAIM(v, d, 1) || CLAIM(v, d, 2) || CLAIM(v, d, 3) || \
			 CLAIM(v, d, 4) || CLAIM(v, d, 5))

/*
 * The view u for condition B is the (f + 1)-th largest alt (second highest view in Q). The faulty
 * replica can claim v - 2, the highest possible, so u can be the largest alt of a correct replica.
 * It also claims to have prepared nothing, and so counts for B.
 */
#ifdef U_LARGEST
#define U(v)		MAX((v) - 2, 0)
#else
#define U(v)		ALT_LARGEST(v)
#endif
#define NOTHING(v)	B(v, U(v), F)

#endif /* EXPLICIT */

/* Can view v be decided from the correct replicas' VIEW-CHANGEs alone? */
#define ALONE(i, v)	(A1(v, vc[AT(v, i)].pd, vc[AT(v, i)].pv, 0) && \
			 A2(v, vc[AT(v, i)].pd, vc[AT(v, i)].pv, 0))
#define HAS_P(i, v)	(vc[AT(v, i)].pd != NONE)
#define DECIDABLE(v)	((HAS_P(0, v) && ALONE(0, v)) || \
			 (HAS_P(1, v) && ALONE(1, v)) || \
			 (HAS_P(2, v) && ALONE(2, v)) || B(v, ALT_SECOND(v), 0))

/* ---- P and Q: kmod/core/state/log.c ---------------------------------------------- */

#ifdef EVICT_P
#define PINNED(i, d)	false
#else
#define PINNED(i, d)	(mem[i].pd == (d))
#endif

/* If Q has RING entries, evict the one with the lowest view, but never the digest that is in P. */
inline q_evict(i)
{
	n = 0;
	victim = NONE;
	for (k : 1 .. DIGESTS) {
		if
		:: mem[i].qv[k] != 0 ->
			n++;
			if
			:: !PINNED(i, k) && (victim == NONE ||
					     mem[i].qv[k] < mem[i].qv[victim]) ->
				victim = k
			:: else
			fi
		:: else
		fi
	}
	if
	:: n >= RING -> mem[i].qv[victim] = 0
	:: else
	fi
}

inline q_add(i, d)
{
	if
	:: mem[i].qv[d] == 0 -> q_evict(i)
	:: else
	fi;
	mem[i].qv[d] = view[i]
}

inline vc_alt(m)
{
	n = 0;
	m.alt = 0;
#ifndef NO_ALT
	for (k : 1 .. DIGESTS) {
		if
		:: m.qv[k] > n -> m.alt = n; n = m.qv[k]
		:: m.qv[k] <= n && m.qv[k] > m.alt -> m.alt = m.qv[k]
		:: else
		fi
	}
#endif
#ifdef ALT_FIRST
	m.alt = n;
#endif
}

/* ---- what a correct replica does ------------------------------------------- */

#define PENDING(i)	(chosen[i] == NONE)

/*
 * With LOSING (protocol.rst, "One flush"), a vote for a slot that the NEW-VIEW left free may be
 * sent before it is durable, and a crash may lose it. The replica then stays silent in this view.
 */
#ifdef LOSING
#define SILENT(i)	(mem[i].lost == view[i])
#else
#define SILENT(i)	false
#endif

#define MAY_VOTE(i)	(!PENDING(i) && prepare[AT(view[i], i)] == NONE && !SILENT(i))

/* A backup accepts the digest that the NEW-VIEW decided, or any if the slot was left free. */
#define ACCEPTABLE(i, d) (chosen[i] == (d) || chosen[i] == FREE)

#define MAY_PREPARE(i)	(commit[AT(view[i], i)] == NONE && !SILENT(i) && \
			 prepare[AT(view[i], i)] != NONE && \
			 PREPARED(prepare[AT(view[i], i)], view[i]))

#define MAY_ENTER(i)	(HERE(i) && PENDING(i) && MEMBERS(view[i]) + F >= QUORUM)

/* Batches are symmetric, so it does not matter which unused digest comes next. */
#define KNOWN(d)	((d) <= DIGESTS && (d) <= used + 1)

inline vote(i, d)
{
	d_step {
		prepare[AT(view[i], i)] = d;
		q_add(i, d);
		chosen[i] = FREE;	/* not needed again; resetting it merges states */
		used = MAX(used, d);
#ifdef MIXED_PREPARES
		prepare_ever[i] = prepare_ever[i] | (1 << d);
#endif
		printf("view %d: replica %d pre-prepares %d\n", view[i], i, d)
	}
}

inline vote_any(i)
{
	if
	:: ACCEPTABLE(i, 1) -> vote(i, 1)
	:: ACCEPTABLE(i, 2) && KNOWN(2) -> vote(i, 2)
#if DIGESTS > 2
	:: ACCEPTABLE(i, 3) && KNOWN(3) -> vote(i, 3)
#endif
#if DIGESTS > 3
	:: ACCEPTABLE(i, 4) && KNOWN(4) -> vote(i, 4)
#endif
#if DIGESTS > 4
	:: ACCEPTABLE(i, 5) && KNOWN(5) -> vote(i, 5)
#endif
	fi
}

#ifdef LOSING

/* The replica crashes, and loses the record of the vote for @d that it has sent, if any. */
inline crash(i, d)
{
	d_step {
		prepare[AT(view[i], i)] = d;
		mem[i].lost = view[i];
		chosen[i] = FREE;
		used = MAX(used, d);
		printf("view %d: replica %d pre-prepares %d, crashes and forgets it\n", view[i], i, d)
	}
}

#ifdef LOSE_ENTRIES		/* planted bug: early votes for decided slots too */
#define MAY_LOSE(i)	MAY_VOTE(i)
#else
#define MAY_LOSE(i)	(MAY_VOTE(i) && chosen[i] == FREE)
#endif

inline crash_any(i)
{
	if
	:: crash(i, NONE)
	:: ACCEPTABLE(i, 1) -> crash(i, 1)
	:: ACCEPTABLE(i, 2) && KNOWN(2) -> crash(i, 2)
#if DIGESTS > 2
	:: ACCEPTABLE(i, 3) && KNOWN(3) -> crash(i, 3)
#endif
	fi
}

#endif

/* Send COMMIT, commit on a quorum of them, and assert agreement. */
inline prepared(i)
{
	d_step {
		k = prepare[AT(view[i], i)];
		commit[AT(view[i], i)] = k;
#ifdef NO_NULL_P
		if
		:: k != NULL_D ->
#endif
		mem[i].pd = k;
		mem[i].pv = view[i];
#ifdef NO_NULL_P
		:: else
		fi;
#endif
#ifdef MIXED_COMMITS
		commit_ever[i] = commit_ever[i] | (1 << k);
#endif
		printf("view %d: replica %d prepares %d\n", view[i], i, k);
		if
		:: COMMITTED(k, view[i]) ->
			printf("view %d: %d is committed\n", view[i], k);
			assert(committed == NONE || committed == k);
			committed = k
		:: else
		fi
	}
}

/* Build replica i's VIEW-CHANGE for view v from its P and Q. It never changes once sent. */
inline send_view_change(i, v)
{
	vc[AT(v, i)].sent = true;
#ifdef EPOCHS
	vc[AT(v, i)].epoch = epoch_of[i];
#endif
	vc[AT(v, i)].pd = mem[i].pd;
	vc[AT(v, i)].pv = mem[i].pv;
	for (k : 1 .. DIGESTS) {
		vc[AT(v, i)].qv[k] = mem[i].qv[k]
	}
	vc_alt(vc[AT(v, i)]);
#if defined(LOSING) && !defined(LOST_UNSAID)
#ifdef LOST_WILD		/* planted bug: a lost vote supports claims of any view */
	vc[AT(v, i)].alt = (mem[i].lost != 0 -> v - 1 : vc[AT(v, i)].alt);
#else
	vc[AT(v, i)].alt = MAX(vc[AT(v, i)].alt, mem[i].lost);
#endif
#endif
	/* Assert what pbft_vc_valid() checks: each P has its Q. */
	assert(mem[i].pd == NONE || mem[i].qv[mem[i].pd] >= mem[i].pv)
}

inline leave(i)
{
	d_step {
		view[i] = view[i] + 1;
		chosen[i] = NONE;
		if
		:: !vc[AT(view[i], i)].sent -> send_view_change(i, view[i])
		:: else
		fi
	}
}

/* Accept a NEW-VIEW, and prune from P what it proves not to have committed. */
inline enter(i, d)
{
	d_step {
		chosen[i] = d;
		used = (d == FREE -> used : MAX(used, d));
#ifndef NO_PRUNE
		k = (d == FREE -> NULL_D : d);
		if
		:: mem[i].pd != NONE && mem[i].pd != k ->
			mem[i].pd = NONE;
			mem[i].pv = 0
		:: else
		fi;
#endif
		if
		:: d == FREE -> printf("view %d: replica %d enters, decided by B\n", view[i], i)
		:: else -> printf("view %d: replica %d enters, decided %d\n", view[i], i, d)
		fi
	}
}

inline enter_any(i)
{
	if
	:: NOTHING(view[i]) -> enter(i, FREE)
	:: SUPPORTED(view[i], 1) -> enter(i, 1)
	:: KNOWN(2) && SUPPORTED(view[i], 2) -> enter(i, 2)
#if DIGESTS > 2
	:: KNOWN(3) && SUPPORTED(view[i], 3) -> enter(i, 3)
#endif
#if DIGESTS > 3
	:: KNOWN(4) && SUPPORTED(view[i], 4) -> enter(i, 4)
#endif
#if DIGESTS > 4
	:: KNOWN(5) && SUPPORTED(view[i], 5) -> enter(i, 5)
#endif
	:: else
	fi
}

/* ---- enumerating the faulty replica's VIEW-CHANGEs -------------------------- */

#ifdef EXPLICIT

#define FRESH_Q(d)	(forged.qv[d] == 0)

/* Forge any Q and P that pbft_vc_valid() accepts: one digest per view, and P with its Q. */
inline forge(v, w)
{
	for (w : 1 .. (v) - 1) {
		if
		:: FRESH_Q(1) -> forged.qv[1] = w
		:: FRESH_Q(2) -> forged.qv[2] = w
#if DIGESTS > 2
		:: FRESH_Q(3) -> forged.qv[3] = w
#endif
		:: true
		fi
	};
	skip;
	d_step { vc_alt(forged) };
	select(w : 0 .. (v) - 1);
	forged.pv = w;
	if
	:: w > 0 && forged.qv[1] >= w -> forged.pd = 1
	:: w > 0 && forged.qv[2] >= w -> forged.pd = 2
#if DIGESTS > 2
	:: w > 0 && forged.qv[3] >= w -> forged.pd = 3
#endif
	:: else -> forged.pv = 0
	fi;
	w = 0;
	select(left_out : 0 .. CORRECT)
}

inline unforge()
{
	d_step {
		left_out = CORRECT;
		forged.pd = NONE;
		forged.pv = 0;
		forged.alt = 0;
		for (k : 1 .. DIGESTS) {
			forged.qv[k] = 0
		}
	}
}

#else

inline forge(v, w) { skip }
inline unforge() { skip }

#endif

/* ---- state reduction and the processes ---- */

/* Clear the votes of view v, which cannot count any more, so that equivalent states merge. */
inline forget_votes(v)
{
	for (k : 0 .. CORRECT - 1) {
		prepare[AT(v, k)] = NONE;
		commit[AT(v, k)] = NONE
	}
}

inline forget_choice()
{
	for (k : 0 .. CORRECT - 1) {
		chosen[k] = NONE
	}
}

inline forget_vcs(v)
{
	for (k : 0 .. CORRECT - 1) {
		vc[AT(v, k)].sent = false;
#ifdef EPOCHS
		vc[AT(v, k)].epoch = 0;
#endif
		vc[AT(v, k)].pd = NONE;
		vc[AT(v, k)].pv = 0;
		vc[AT(v, k)].alt = 0;
		for (n : 1 .. DIGESTS) {
			vc[AT(v, k)].qv[n] = 0
		}
	}
}

/* A planted bug: send a VIEW-CHANGE, and keep voting in the previous view. */
inline maybe_leave_early(i)
{
#ifdef VOTE_AFTER_VC
	if
	:: view[i] < VIEWS && !vc[AT(view[i] + 1, i)].sent ->
		d_step {
			send_view_change(i, view[i] + 1);
			printf("view %d: replica %d sends VIEW-CHANGE and stays\n",
			       view[i], i)
		}
	:: true
	fi
#else
	skip
#endif
}

/*
 * Symmetry reduction: merge states that differ only in the names of replicas or batches. It is
 * disabled if replicas differ in state other than mem[], or if a person is to read the trail.
 */
#if defined(MIXED_PREPARES) || defined(MIXED_COMMITS) || defined(VOTE_AFTER_VC) || \
    defined(NO_SORT) || defined(EPOCHS)

inline sort() { skip }

#else

#define ORDER(a, b)	n = (n != 0 || a == b -> n : (a < b -> 1 : 2))
#define SWAP(a, b)	k = a; a = b; b = k

inline sort_replicas(i, j)
{
	n = 0;			/* 0: equal so far, 1: in order, 2: must be swapped */
	ORDER(mem[i].pd, mem[j].pd);
	ORDER(mem[i].pv, mem[j].pv);
#ifdef LOSING
	ORDER(mem[i].lost, mem[j].lost);
#endif
	for (victim : 1 .. DIGESTS) {
		ORDER(mem[i].qv[victim], mem[j].qv[victim])
	}
	if
	:: n == 2 ->
		SWAP(mem[i].pd, mem[j].pd);
		SWAP(mem[i].pv, mem[j].pv);
#ifdef LOSING
		SWAP(mem[i].lost, mem[j].lost);
#endif
		for (victim : 1 .. DIGESTS) {
			SWAP(mem[i].qv[victim], mem[j].qv[victim])
		}
	:: else
	fi
}

/* A sort key for batch d, from the P and Q entries that the replicas hold for it. */
#define NOTED(i, d)	(2 * mem[i].qv[d] + (mem[i].pd == d))
#define WEIGHT(d)	(NOTED(0, d) * NOTED(0, d) + NOTED(1, d) * NOTED(1, d) + \
			 NOTED(2, d) * NOTED(2, d) + 1000 * (committed == d))
#define RENAMED(x, a, b) (x == a -> b : (x == b -> a : x))

inline sort_batches(a, b)
{
	if
	:: WEIGHT(a) < WEIGHT(b) ->
		for (n : 0 .. CORRECT - 1) {
			SWAP(mem[n].qv[a], mem[n].qv[b]);
			mem[n].pd = RENAMED(mem[n].pd, a, b)
		}
		committed = RENAMED(committed, a, b)
	:: else
	fi
}

inline sort()
{
#if DIGESTS > 2
	sort_batches(2, 3);
#endif
#if DIGESTS > 3
	sort_batches(3, 4);
	sort_batches(2, 3);
#endif
#if DIGESTS > 4
	sort_batches(4, 5);
	sort_batches(3, 4);
	sort_batches(2, 3);
#endif
	/* A digest that all replicas have forgotten is equivalent to an unused one. */
	do
	:: used > NULL_D && WEIGHT(used) == 0 -> used--
	:: else -> break
	od;
	sort_replicas(0, 1);
	sort_replicas(1, 2);
	sort_replicas(0, 1)
}

#endif

#define START(i)	view[i] = 1; chosen[i] = FREE

/* ---- an epoch ends: Documentation/internals/epochs.rst ---------------------------------- */

#ifdef EPOCHS

/* The replica starts a new journal, or a new machine replaces it. */
inline begin_epoch(i)
{
	epoch_of[i] = 1;
#ifndef KEEP_PQ
	mem[i].pd = NONE;
	mem[i].pv = 0;
	for (k : 1 .. DIGESTS) {
		mem[i].qv[k] = 0
	}
#endif
	printf("view %d: replica %d begins the next epoch\n", view[i], i)
}

/*
 * When may replica i leave for the next epoch? That needs an epoch certificate, which exists only
 * once a sequence number within the old epoch has committed.
 */
#ifdef LEAVE_EARLY
#define MAY_BEGIN(i)	HERE(i)
#elif defined(UP_TO_END)
#define MAY_BEGIN(i)	(HERE(i) && committed != NONE)
#elif defined(BEGIN_AGAIN)
#define MAY_BEGIN(i)	(epoch == 1)
#else
#define MAY_BEGIN(i)	false
#endif

/* Perhaps move replica i to the next epoch. It then sends VIEW-CHANGEs with empty P and Q. */
inline maybe_begin(i)
{
	if
	:: MAY_BEGIN(i) -> d_step { begin_epoch(i) }
	:: true
	fi
}

inline copy_vc(to, from)
{
	to.sent = from.sent;
	to.epoch = from.epoch;
	to.pd = from.pd;
	to.pv = from.pv;
	for (k : 1 .. DIGESTS) {
		to.qv[k] = from.qv[k]
	}
	to.alt = from.alt
}

/*
 * In epoch 0, save replica i's VIEW-CHANGE. In epoch 1, the saved one for the same view may arrive
 * in place of the new one.
 */
inline keep_or_replay(i)
{
	if
	:: epoch == 0 -> d_step { copy_vc(old[AT(view[i], i)], vc[AT(view[i], i)]) }
	:: epoch == 1 && old[AT(view[i], i)].sent ->
		d_step {
			copy_vc(vc[AT(view[i], i)], old[AT(view[i], i)]);
			printf("view %d: the old VIEW-CHANGE of replica %d arrives\n", view[i], i)
		}
	:: epoch == 1
	fi
}

/* Start the next epoch at view 1. A batch that committed above the old epoch's end is dropped. */
inline end_epoch()
{
	d_step {
		forget_votes(view[0]);
		begin_epoch(0);
		begin_epoch(1);
		begin_epoch(2);
		START(0); START(1); START(2);
#ifndef EXECUTE_ABOVE
		committed = NONE;
#endif
		epoch = 1
	}
}

#endif

#ifdef INTERLEAVED

#define GONE(v)		(view[0] > (v) && view[1] > (v) && view[2] > (v))
#define DONE_WITH(i, v)	(view[i] > (v) || (view[i] == (v) && !PENDING(i)))

inline forget()
{
	d_step {
		for (victim : 1 .. VIEWS) {
			if
			:: GONE(victim) -> forget_votes(victim)
			:: else
			fi;
			if
			:: DONE_WITH(0, victim) && DONE_WITH(1, victim) &&
			   DONE_WITH(2, victim) -> forget_vcs(victim)
			:: else
			fi
		}
	}
}

proctype Replica(byte i)
{
	byte w;

end:	do
	:: atomic { MAY_ENTER(i) -> forge(view[i], w); enter_any(i); unforge(); forget() }
	:: atomic { MAY_VOTE(i) -> maybe_leave_early(i); vote_any(i) }
	:: atomic { MAY_PREPARE(i) -> maybe_leave_early(i); prepared(i) }
	:: atomic { view[i] < VIEWS -> leave(i); forget() }
	od
}

init
{
	atomic {
		START(0); START(1); START(2);
		run Replica(0); run Replica(1); run Replica(2)
	}
}

#else

/*
 * Lock-step search. The votes in a view depend only on its VIEW-CHANGEs and on other votes in it.
 * So every run can be reordered into phases, in which each replica performs or skips the same step,
 * and all send a VIEW-CHANGE for every view.
 */
#ifdef FINE			/* give each replica's choice its own state */
#define PHASE
#define EACH	atomic
#define MORE	true
#else
#define PHASE	atomic
#define EACH
#define MORE	(view[0] < VIEWS)	/* may a step be skipped? Not in the last view */
#endif
#ifdef LAST_VC			/* stop once the last view's VIEW-CHANGEs exist */
#define STOP	(view[0] == VIEWS)
#else
#define STOP	false
#endif

inline step_vote(i, w)
{
	if
	:: MAY_ENTER(i) -> forge(view[i], w); enter_any(i); unforge()
	:: MORE || !MAY_ENTER(i) -> skip
	fi;
	maybe_leave_early(i);
	if
	:: MAY_VOTE(i) -> vote_any(i)
#ifdef LOSING
	:: MAY_LOSE(i) -> crash_any(i)
#endif
	:: MORE || !MAY_VOTE(i) -> skip
	fi
}

inline step_prepare(i)
{
	maybe_leave_early(i);
	if
	:: MAY_PREPARE(i) -> prepared(i)
	:: MORE || !MAY_PREPARE(i) -> skip
	fi
}

/* A limited form of liveness: the VIEW-CHANGEs of all correct replicas allow a decision. */
inline check_decidable()
{
#ifdef LIVE
	if
	:: DECIDABLE(view[0])
#ifdef UP_TO_END		/* replicas that have left pass on the epoch certificate */
	:: committed != NONE && !(HERE(0) && HERE(1) && HERE(2))
#endif
	:: else ->
		printf("view %d: no decision\n", view[0]);
		assert(false)
	fi
#else
	skip
#endif
}

init
{
	byte i, w;

	d_step { START(0); START(1); START(2) };
	do
	:: PHASE {
		for (i : 0 .. CORRECT - 1) {
			EACH { step_vote(i, w) }
		};
		skip;
		d_step {
			forget_vcs(view[0]);
			forget_choice();
			i = 0
		}
	   };
	   PHASE {
		for (i : 0 .. CORRECT - 1) {
			EACH { step_prepare(i) }
		};
		if
		:: view[0] == VIEWS -> break
#ifdef ABOVE_END
		:: epoch == 0 && view[0] == VIEWS - 1 -> end_epoch(); goto next
#endif
		:: else
		fi;
#ifdef EPOCHS
		maybe_begin(0); maybe_begin(1); maybe_begin(2);
		skip;
#endif
		d_step {
			forget_votes(view[0]);
			sort();
			leave(0);
			leave(1);
			leave(2);
			check_decidable();
			i = 0
		};
#ifdef ABOVE_END
		keep_or_replay(0); keep_or_replay(1); keep_or_replay(2);
next:		i = 0;
#endif
		if
		:: STOP -> break
		:: else
		fi
	   }
	od
}

#endif
