/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The core's counters, each with the HELP text of its metric. The names are a stable interface.
 * Define COUNTER(), and include this file where the rows belong. It undefines the macro again.
 * Commas separate the rows, and none follows the last, so that they can form one declaration.
 */
COUNTER(requests, "New, authentic requests received."),
COUNTER(requests_dup, "Requests received that were already queued or answered."),
COUNTER(pre_prepares, "PRE-PREPAREs accepted."),
COUNTER(prepares, "PREPAREs received and counted."),
COUNTER(commits, "COMMITs received and counted."),
COUNTER(votes_ignored, "Votes that were duplicates, or outside the view or the window."),
COUNTER(batches, "Batches committed."),
COUNTER(batches_null, "Committed batches without a request, such as heartbeats."),
COUNTER(ops, "Operations in committed batches; each one of a packed request counts."),
COUNTER(replies, "Replies to ordered requests."),
COUNTER(view_changes, "View changes that this replica started."),
COUNTER(new_views, "Views entered."),
COUNTER(new_views_bad, "NEW-VIEWs that were provably invalid."),
COUNTER(checkpoints, "Checkpoints that this replica took."),
COUNTER(stable, "Times that the stable checkpoint advanced."),
COUNTER(fetches, "FETCH messages sent for missing batches."),
COUNTER(proofs, "Batches committed because f + 1 peers reported them in COMMITTED messages."),
COUNTER(state_fetches, "Times that the replica chose a checkpoint to fetch by state transfer."),
COUNTER(evidence, "Invalid or contradictory messages that showed a replica to be faulty."),
COUNTER(out_dropped, "Messages not sent because memory ran out or the outbox was full."),
COUNTER(held, "PRE-PREPAREs that waited for their requests, or for peers to authenticate them."),
COUNTER(clock_refused, "PRE-PREPAREs refused for a time too far from this replica's clock."),
COUNTER(reads, "READs answered from the current state, without ordering."),
COUNTER(reads_refused, "READs that the client must resubmit for ordering."),
COUNTER(reads_dropped, "READs dropped as replays, or because the client had too many or the outbox was full."),
COUNTER(owed, "Replies built from the application's stored result, as the reply cache had none."),
COUNTER(tentative, "Batches executed before they were committed."),
COUNTER(undone, "Tentative batches that were rolled back."),
COUNTER(early, "Votes sent before they were durable."),
COUNTER(logged, "LOGGED replies, which are sent on commit, before execution."),
COUNTER(reads_held, "READs that waited for committed batches to execute."),
COUNTER(turns, "Times that this replica became the proposer within a view."),
COUNTER(flush_waits, "PRE-PREPAREs, PREPAREs and COMMITs that waited for the journal."),
COUNTER(slow_proposers, "Views that this replica left because the proposer was slow."),
COUNTER(suspicions, "Times that a client key became suspected."),
COUNTER(rests, "Times that a role has had to rest for its share.")
#undef COUNTER
