# SPDX-License-Identifier: ((GPL-2.0 WITH Linux-syscall-note) OR BSD-3-Clause)
---
name: pbft

protocol: genetlink-legacy

doc: >-
  Byzantine fault-tolerant replication with Castro and Liskov's PBFT. An instance is
  one replica in a network namespace. Administrative commands configure and monitor
  it. One daemon, the application, binds to it and executes its batches.
  Documentation/internals/netlink.rst explains how the commands work together.

c-family-name: pbft-genl-name
c-version-name: pbft-genl-version
kernel-policy: per-op

definitions:
  -
    type: const
    name: name-max
    value: 31
  -
    type: const
    name: mac-name-max
    value: 63
  -
    type: const
    name: data-max
    value: 65000
  -
    type: const
    name: pubkey-size
    value: 32
  -
    type: const
    name: pair-key-size
    value: 32
  -
    type: const
    name: digest-len
    value: 32
  -
    type: const
    name: head-len
    value: 48
  -
    type: enum
    name: service
    doc: Who executes operations.
    entries:
      -
        name: daemon
        doc: An application that binds by netlink.
      -
        name: "null"
        doc: The kernel itself returns results of a fixed size, for benchmarks.
  -
    type: enum
    name: journal-mode
    name-prefix: pbft-journal-
    doc: Whether a replica's votes survive a restart.
    entries:
      -
        name: none
        doc: There is no journal, so any restart loses the votes.
      -
        name: async
        doc: The votes survive DOWN, but not a crash.
      -
        name: sync
        doc: The votes survive a crash.
  -
    type: flags
    name: jf
    name-prefix: pbft-jf-
    doc: Status flags of the journal.
    entries:
      -
        name: torn
        doc: The journal ended in an incomplete write when the instance came up.
      -
        name: damaged
        doc: The journal had lost records when the instance came up, and was reset.
      -
        name: failed
        doc: Journal I/O has failed, so the instance has stopped.
      -
        name: old
        doc: The journal is an old copy, because peers have seen votes that it lacks.
  -
    type: enum
    name: state
    doc: The state of an instance.
    entries:
      -
        name: down
        doc: The replica is configured, but does not run.
      -
        name: up
        doc: The replica runs.
      -
        name: stopped
        doc: The replica has stopped itself. The attribute reason says why.
  -
    type: flags
    name: f
    doc: Status flags of an instance that is up.
    entries:
      -
        name: pending
        doc: Between VIEW-CHANGE and NEW-VIEW.
      -
        name: mute
        doc: The replica has lost the record of its votes, and does not vote yet.
      -
        name: bound
        doc: An application is bound.
      -
        name: fetching
        doc: State transfer is under way.
      -
        name: genesis
        doc: It came up as part of a new cluster.
      -
        name: asking
        doc: >-
          The replica has resumed from its journal, and waits until a quorum
          confirms that the journal is not an old copy (the rollback check).
  -
    type: enum
    name: nl-event
    enum-name: pbft-nl-event
    name-prefix: pbft-nl-ev-
    doc: What an event is about.
    entries:
      -
        name: snapshot
        doc: >-
          Never sent by the kernel. Tools use it to label a status that they got by
          GET.
      -
        name: view-change
        doc: The replica has started a view change.
      -
        name: new-view
        doc: A view was entered.
      -
        name: stable
        doc: A checkpoint became stable.
      -
        name: quorum-lost
        doc: The primary does not get its batches committed.
      -
        name: behind
        doc: State transfer is needed.
      -
        name: synced
        doc: State transfer has been done.
      -
        name: recovered
        doc: The replica votes again.
      -
        name: evidence
        doc: The replica peer-id has contradicted its own vote, or a stable checkpoint.
      -
        name: stopped
        doc: The instance has stopped by itself.
      -
        name: created
      -
        name: deleted
      -
        name: up
      -
        name: down
      -
        name: bound
        doc: A daemon has bound.
      -
        name: unbound
        doc: The binding has ended.
      -
        name: recovery-begun
        doc: The daemon takes new keys and checks its state.
      -
        name: recovery-ended
        doc: The proactive recovery has finished, or was abandoned.
      -
        name: forgot
        doc: >-
          Peers have seen votes that the replica has no record of, so it stops
          voting until it has recovered.
  -
    type: enum
    name: recovery-state
    name-prefix: pbft-recovery-
    doc: The state of the last proactive recovery.
    entries:
      -
        name: none
        doc: No recovery has run since the instance was created.
      -
        name: running
      -
        name: done
        doc: The recovery has finished, whether or not it found damage.
      -
        name: given-up
        doc: The recovery was abandoned, because it timed out or the daemon unbound.
  -
    type: flags
    name: rf
    name-prefix: pbft-rf-
    doc: Flags of a request that is passed to the daemon.
    entries:
      -
        name: stored
        doc: >-
          The READ has no operation. It asks for the stored result of operation t of
          that session.
      -
        name: stream
        doc: >-
          In READ_DONE, the READ continues a stream, such as a watch. If its result must
          wait for a commit, tentative execution goes on nevertheless.
      -
        name: rested
        doc: In READ_DONE, the READ has waited for its role's share.
  -
    type: struct
    name: nl-head
    doc: A position in the log.
    members:
      -
        name: seq
        type: u64
        doc: Sequence number of the last batch included.
      -
        name: time
        type: u64
        doc: Agreed time of that batch, in ns since the epoch.
      -
        name: chain
        type: binary
        len: 32
        doc: Hash chain over all batches up to here; all zero at the beginning.
  -
    type: struct
    name: nl-request
    doc: A client's operation, with its header.
    members:
      -
        name: client
        type: u32
      -
        name: flags
        type: u32
        doc: The flags that rf defines. They differ from those of a REQUEST on the wire.
      -
        name: session
        type: u64
      -
        name: t
        type: u64
        doc: The client's number of this operation within the session.
      -
        name: op
        type: binary
        len: 61440
        doc: The operation. It is the rest of the attribute, so len is only its limit.
  -
    type: struct
    name: nl-result
    doc: The result of an operation.
    members:
      -
        name: status
        type: u32
        doc: >-
          0 if the operation was executed. Documentation/develop/wire-format.rst
          lists the other values.
      -
        name: data
        type: binary
        len: 61440
        doc: The result. It is the rest of the attribute, so len is only its limit.
  -
    type: struct
    name: nl-ring
    doc: The memory that a daemon shares with the module.
    members:
      -
        name: address
        type: u64
        doc: The address of a zeroed, page-aligned struct pbft_ring_memory.
      -
        name: size
        type: u32
        doc: Bytes for messages, a power of two.
      -
        name: bell
        type: u32
        doc: An eventfd that the module signals to wake the daemon.
  -
    type: struct
    name: nl-seen
    doc: What this replica knows about one replica.
    members:
      -
        name: age
        type: u64
        doc: The ns since its REPORT arrived, or all bits set if there is none.
      -
        name: delay
        type: u64
        doc: The ns from our query to the arrival of the REPORT.
      -
        name: clock-ahead
        type: s64
        doc: The ns by which its clock is ahead of ours.
      -
        name: epoch
        type: u32
        doc: The epoch in the last of its datagrams that we dropped.
      -
        name: refused
        type: u8
        doc: Why we dropped that datagram, or 0 if an authentic one has followed.
      -
        name: authentic
        type: u8
        doc: 0 if the REPORT failed authentication.
      -
        name: reserved
        type: u16
      -
        name: report
        type: binary
        len: 816
        doc: Its last REPORT, as in Documentation/develop/wire-format.rst.
  -
    type: struct
    name: nl-times
    doc: >-
      A histogram of durations. A sample counts in the first count-i for which it is
      at most 2^i microseconds. The last one has no limit.
    members:
      -
        name: sum
        type: u64
        doc: The sum of all samples, in ns.
      -
        name: count-0
        type: u64
      -
        name: count-1
        type: u64
      -
        name: count-2
        type: u64
      -
        name: count-3
        type: u64
      -
        name: count-4
        type: u64
      -
        name: count-5
        type: u64
      -
        name: count-6
        type: u64
      -
        name: count-7
        type: u64
      -
        name: count-8
        type: u64
      -
        name: count-9
        type: u64
      -
        name: count-10
        type: u64
      -
        name: count-11
        type: u64
      -
        name: count-12
        type: u64
      -
        name: count-13
        type: u64
      -
        name: count-14
        type: u64
      -
        name: count-15
        type: u64
      -
        name: count-16
        type: u64
      -
        name: count-17
        type: u64
      -
        name: count-18
        type: u64
      -
        name: count-19
        type: u64
      -
        name: count-20
        type: u64
      -
        name: count-21
        type: u64
      -
        name: count-22
        type: u64
      -
        name: count-23
        type: u64
      -
        name: count-24
        type: u64
  -
    type: struct
    name: nl-usage
    doc: The application's storage, in bytes.
    members:
      -
        name: state-bytes
        type: u64
      -
        name: state-limit
        type: u64
        doc: 0 if the application has no state.
      -
        name: disk-free
        type: u64
  -
    type: struct
    name: sockaddr
    doc: A struct sockaddr_in or sockaddr_in6.
    members:
      -
        name: family
        type: u16
      -
        name: port
        type: u16
        byte-order: big-endian
      -
        name: address
        type: binary
        len: 24
        doc: >-
          For AF_INET, only 12 bytes: the address and 8 zeros. For AF_INET6, the flow
          information, the address and the scope id.

attribute-sets:
  -
    name: main
    name-prefix: pbft-a-
    enum-name: pbft-attr
    attributes:
      -
        name: pad
        type: pad
        value: 1
      -
        name: name
        type: string
        doc: The instance's name, unique in its namespace; printable, without '/'.
        checks:
          max-len: name-max
      -
        name: id
        type: u32
        doc: Identifies the instance in messages to and from a daemon.
      -
        name: cluster
        type: u64
        doc: The cluster's id. It is the same on all nodes, and not 0.
      -
        name: epoch
        type: u32
        doc: The membership epoch; default 1.
      -
        name: faults
        type: u32
        doc: Faulty replicas tolerated; default (n - 1) / 3.
      -
        name: self
        type: u32
        doc: Our own replica id.
      -
        name: private-key
        type: binary
        doc: Our Curve25519 private key. It is write-only.
        checks:
          exact-len: pubkey-size
      -
        name: public-key
        type: binary
        doc: The public key of private-key.
        checks:
          exact-len: pubkey-size
      -
        name: mac
        type: string
        doc: >-
          The MAC: siphash128, which is the default, or the name of one in the
          kernel's crypto API, hmac(...), cmac(...) or blake2...
        checks:
          max-len: mac-name-max
      -
        name: mtu
        type: u32
        doc: Largest UDP payload in bytes; default 1400.
      -
        name: checkpoint-interval
        type: u32
        doc: K, in sequence numbers; default 64.
      -
        name: window
        type: u32
        doc: L, a multiple of K; default 256.
      -
        name: pipeline
        type: u32
        doc: Batches that a primary keeps in flight; default 4.
      -
        name: batch-max
        type: u32
        doc: Requests in a batch; default 64.
      -
        name: batch-bytes
        type: u32
        doc: Bytes of requests inline in a batch; default 32768.
      -
        name: inline-max
        type: u32
        doc: Larger operations travel apart from the batch; default 1024 bytes.
      -
        name: timeout
        type: u64
        doc: First timeout for requests and view changes, in ns; default 1 s.
      -
        name: timeout-max
        type: u64
        doc: No timeout grows beyond this, in ns; default 60 s.
      -
        name: status-interval
        type: u64
        doc: Interval between STATUS messages, in ns; default 100 ms.
      -
        name: heartbeat
        type: u64
        doc: An idle primary orders a null batch this often, in ns; default 500 ms.
      -
        name: clock-skew
        type: u64
        doc: >-
          Accepted difference between proposed and own time, in ns; 0 accepts
          any; default 60 s.
      -
        name: replica
        type: nest
        nested-attributes: node
        multi-attr: true
        doc: One replica; ids 0 to n - 1, each once, ourselves included.
      -
        name: client
        type: nest
        nested-attributes: node
        multi-attr: true
        doc: One client.
      -
        name: service
        type: u32
        enum: service
      -
        name: null-reply
        type: u32
        doc: Bytes of a result of the null service.
      -
        name: genesis
        type: flag
        doc: >-
          This cluster has never run before, so the replica may vote at once.
          Without this flag or a journal with records, it does not vote until it can
          no longer contradict earlier votes.
      -
        name: state
        type: u32
        enum: state
      -
        name: reason
        type: string
        doc: Why an instance has stopped.
      -
        name: view
        type: u64
      -
        name: primary
        type: u32
        doc: The id of the current view's primary.
      -
        name: flags
        type: u32
        enum: f
        enum-as-flags: true
      -
        name: stable
        type: u64
        doc: h, the last stable checkpoint.
      -
        name: committed
        type: u64
        doc: All batches up to here are committed.
      -
        name: head
        type: binary
        struct: nl-head
        doc: >-
          The last executed batch. In BIND, the log position of the application's
          state.
        checks:
          exact-len: head-len
      -
        name: checkpoint
        type: u64
        doc: Our own latest checkpoint.
      -
        name: checkpoint-digest
        type: binary
        doc: The digest of the application's state at that checkpoint.
      -
        name: fetch-target
        type: u64
        doc: The checkpoint that a state transfer is fetching.
      -
        name: recover-point
        type: u64
        doc: >-
          A replica that has lost its votes may vote above this checkpoint, once it
          is stable. 0 means that the checkpoint is not known yet.
      -
        name: recover-view
        type: u64
        doc: The lowest view in which a replica that has lost its votes may vote again.
      -
        name: pending
        type: u32
        doc: Requests that wait to be ordered.
      -
        name: memory
        type: u64
        doc: Bytes of requests and batches held.
      -
        name: counter
        type: nest
        nested-attributes: counter
        multi-attr: true
      -
        name: event
        type: u32
        enum: nl-event
      -
        name: key-id
        type: u8
        doc: Generation of our own keys.
      -
        name: seq
        type: u64
        doc: Sequence number of the batch or state that the message refers to.
      -
        name: digest
        type: binary
        doc: The digest of the application's state.
        checks:
          exact-len: digest-len
      -
        name: request
        type: binary
        struct: nl-request
        multi-attr: true
        doc: One request of a batch, in order.
        checks:
          min-len: 24
      -
        name: result
        type: binary
        struct: nl-result
        multi-attr: true
        doc: One result of a batch, in order.
        checks:
          min-len: 4
      -
        name: peers
        type: u64
        doc: Bitmap of the replicas to fetch a state from.
      -
        name: peer-id
        type: u32
        doc: Another replica.
      -
        name: data
        type: binary
        doc: One datagram between daemons.
        checks:
          max-len: data-max
      -
        name: peer-mtu
        type: u32
        doc: Most bytes of one datagram in data.
      -
        name: journal-fd
        type: u32
        doc: >-
          The caller's file descriptor of the journal, which stores the replica's
          votes. It must be a regular file or block device, open for reading and
          writing.
      -
        name: journal-mode
        type: u32
        enum: journal-mode
        doc: The default is sync if journal-fd is given.
        checks:
          max: 2
      -
        name: journal
        type: nest
        nested-attributes: journal
        doc: The journal's status. It is present while the instance is up.
      -
        name: fetch-done
        type: u64
        doc: Bytes that a state transfer has fetched so far, if the daemon reports them.
      -
        name: fetch-total
        type: u64
        doc: Bytes of that state in all.
      -
        name: recovery-interval
        type: u64
        doc: >-
          The period, in ns, in which each replica runs one proactive recovery. 0,
          the default, means never.
      -
        name: recovery
        type: nest
        nested-attributes: recovery
        doc: The status of the current or last proactive recovery.
      -
        name: read-only
        type: u32
        doc: >-
          With 1, reads are answered without being ordered. The default is 0. All
          nodes must have the same value, because it determines how many replies a
          client needs.
      -
        name: since
        type: u64
        doc: The result of the read has not changed since this batch was executed.
      -
        name: tentative
        type: flag
        doc: >-
          In BIND, the daemon can roll back the last batch. In APPLY, this batch is
          not committed yet and may have to be rolled back.
      -
        name: differs
        type: string
        doc: >-
          Names a peer and a setting in which it differs, although all replicas must
          have the same value. Status only; absent if no such peer is known.
      -
        name: seen
        type: binary
        struct: nl-seen
        multi-attr: true
        doc: A struct pbft_nl_seen and a REPORT. There is one for each replica, by id.
      -
        name: times
        type: binary
        struct: nl-times
        multi-attr: true
        doc: A struct pbft_nl_times. There is one for each of enum pbft_nl_phase.
      -
        name: usage
        type: binary
        struct: nl-usage
        doc: A struct pbft_nl_usage.
        checks:
          exact-len: 24
      -
        name: batch-limit
        type: u32
        doc: >-
          The maximum size in bytes of a batch with all its operations. A module
          that sends this attribute also accepts the attribute room.
      -
        name: room
        type: u64
        doc: >-
          The daemon guarantees storage space for all batches up to this one. The
          module sends LOGGED replies only for those batches.
      -
        name: ring
        type: binary
        struct: nl-ring
        doc: >-
          A struct pbft_nl_ring, which describes the shared memory through which the
          daemon receives tasks and reads.
        checks:
          exact-len: 16
      -
        name: passive
        type: flag
        doc: SURVEY returns the last health reports without sending a new query.
      -
        name: turn
        type: u32
        doc: >-
          Checkpoint intervals after which the next replica proposes, at most 15;
          0, the default: the primary always does. All nodes must have the same.
      -
        name: crash-only
        type: u32
        doc: >-
          1: replicas may crash, but none is Byzantine, and majorities decide; 0, the default:
          they may be Byzantine. All nodes must have the same.
      -
        name: weights
        type: binary
        sub-type: u32
        doc: >-
          64 numbers of 32 bits in the host's order, by replica id: its weight, at most
          10000000. 0, the default, stands for 1. Faults is a weight as well. All nodes
          must have the same.
        checks:
          exact-len: 256
      -
        name: cache
        type: u32
        doc: >-
          Bytes of the cache of reads. It is left out by an instance without read-only.
      -
        name: topics
        type: binary
        sub-type: u16
        doc: >-
          Up to 4 cache invalidation tags, of 16 bits in host order. The module may
          answer with this result until the attribute changed names one of them. The
          request must then include its operation.
        checks:
          max-len: 8
      -
        name: changed
        type: binary
        sub-type: u16
        doc: >-
          Up to 1024 cache invalidation tags, of 16 bits in host order, for the
          parts of the state that the batch may have changed. Without this
          attribute, all cached results become invalid.
        checks:
          max-len: 2048
      -
        name: leaving
        type: flag
        doc: The replica is about to go down, so its peers should not wait for it to propose.
      -
        name: journal-version
        type: u32
        doc: >-
          The latest format of journals that the daemon can read. A module that accepts this
          attribute also accepts answer-ring and entries.
      -
        name: answer-ring
        type: flag
        doc: >-
          A second ring of the same size follows the first in memory. The daemon writes executed
          and read-done into it. The flag has no effect without a ring.
      -
        name: entries
        type: binary
        doc: >-
          Results for the cache, each a struct pbft_nl_entry, which reads would get in the state
          after seq. The module ignores a truncated entry, and one with an unknown flag in its status.
        checks:
          max-len: 49152
      -
        name: encrypt
        type: u32
        doc: >-
          1: all datagrams are encrypted, which needs a public key for every node; 0, the
          default: they are only authenticated. All nodes must have the same.
      -
        name: costs
        type: flag
        doc: >-
          The upper 24 bits of a result's status may hold the microseconds that the request
          took to execute.
      -
        name: proposed-time
        type: u64
        doc: >-
          The time that the proposer gave to the batch, or 0 for a null batch. Unlike the agreed time it can fall.
          In the reply to bind it is 0, and says that apply will have it.
      -
        name: at-vote
        type: flag
        doc: >-
          With tentative, the daemon gets a batch when the replica votes for it, instead of
          when it is prepared and durable.
      -
        name: rest
        type: u32
        doc: >-
          It follows the result of a client whose role has a share of the time. The upper 8 bits
          are the number of that share, and the others the microseconds for which its requests
          are to wait. In the reply to bind it is 0, and says that the module takes it.
        multi-attr: true
      -
        name: level
        type: u32
        doc: The priority of a line, as in syslog, from 3 (error) to 6 (info).
      -
        name: text
        type: string
        doc: A line about the replica, without a newline.
      -
        name: ifindex
        type: u32
        doc: The device, such as a VRF, to which the replica's socket is bound.
  -
    name: recovery
    name-prefix: pbft-recovery-a-
    enum-name: pbft-recovery-attr
    attributes:
      -
        name: pad
        type: pad
      -
        name: state
        type: u32
        enum: recovery-state
        checks:
          min: 1
          max: 3
      -
        name: scheduled
        type: flag
        doc: The schedule has started the recovery, and not an administrator.
      -
        name: seq
        type: u64
        doc: The checkpoint against which the state is verified. Status only.
      -
        name: total
        type: u32
        doc: Pages of the state.
      -
        name: checked
        type: u32
        doc: Pages checked so far.
      -
        name: damaged
        type: u32
        doc: Checked pages that were damaged.
      -
        name: repaired
        type: u32
        doc: Damaged pages that were repaired.
      -
        name: ended
        type: u64
        doc: When the recovery ended, in ns since 1970. Status only.
  -
    name: journal
    name-prefix: pbft-journal-a-
    enum-name: pbft-journal-attr
    attributes:
      -
        name: pad
        type: pad
      -
        name: mode
        type: u32
        enum: journal-mode
        doc: In mode none, this is the only attribute.
      -
        name: flags
        type: u32
        enum: jf
        enum-as-flags: true
      -
        name: size
        type: u64
        doc: The journal's capacity in bytes.
      -
        name: used
        type: u64
        doc: Bytes of the journal in use.
      -
        name: records
        type: u64
        doc: Records written since the instance came up.
      -
        name: frames
        type: u64
        doc: Frames written. A frame is one write of a group of records.
      -
        name: syncs
        type: u64
        doc: Flushes to the device.
      -
        name: bytes
        type: u64
        doc: Bytes written since the instance came up.
      -
        name: compactions
        type: u64
        doc: How often the live records were rewritten to free space.
      -
        name: replayed
        type: u64
        doc: Records replayed when the instance came up.
  -
    name: node
    name-prefix: pbft-node-a-
    enum-name: pbft-node-attr
    attributes:
      -
        name: id
        type: u32
        doc: Replicas 0 to n - 1, clients 64 to 0x7fffffff.
      -
        name: public-key
        type: binary
        doc: Curve25519.
        checks:
          exact-len: pubkey-size
      -
        name: endpoint
        type: binary
        struct: sockaddr
        doc: >-
          A struct sockaddr_in or sockaddr_in6, at which a replica listens. It
          cannot be set for a client; GET shows the source of the client's last
          HELLO.
        checks:
          min-len: 16
      -
        name: key-tx
        type: binary
        doc: Raw key for messages to this node, instead of a public key. It is write-only.
        checks:
          exact-len: pair-key-size
      -
        name: key-rx
        type: binary
        doc: Raw key for messages from this node. It is write-only.
        checks:
          exact-len: pair-key-size
      -
        name: counter
        type: nest
        nested-attributes: counter
        multi-attr: true
        doc: The node's counters, except those that are 0.
      -
        name: key-id
        type: u8
        doc: >-
          In SET, the generation of the raw keys, default 0. In GET, the newest
          generation that the node's messages have proved.
  -
    name: counter
    name-prefix: pbft-counter-a-
    enum-name: pbft-counter-attr
    attributes:
      -
        name: pad
        type: pad
      -
        name: name
        type: string
      -
        name: value
        type: u64

operations:
  enum-model: unified
  name-prefix: pbft-cmd-
  enum-name: pbft-cmd
  list:
    -
      name: set
      doc: >-
        Create or reconfigure an instance atomically. An absent attribute keeps its
        value. Replicas and clients form one list, and a request that has any node
        replaces the whole list. While the instance is up, only its clients and the
        replicas' endpoints and raw keys may change.
      attribute-set: main
      flags: [ uns-admin-perm ]
      value: 1
      do:
        request:
          attributes: &config
            - name
            - cluster
            - epoch
            - faults
            - self
            - private-key
            - mac
            - mtu
            - checkpoint-interval
            - window
            - pipeline
            - batch-max
            - batch-bytes
            - inline-max
            - timeout
            - timeout-max
            - status-interval
            - heartbeat
            - clock-skew
            - replica
            - client
            - service
            - null-reply
            - key-id
            - recovery-interval
            - read-only
            - turn
            - crash-only
            - weights
            - encrypt
    -
      name: get
      doc: >-
        Return one instance in one message, without its clients' counters. A dump
        returns all instances of the namespace, or the named one. In a dump, an
        instance's configuration and status come first, and its nodes follow in
        further messages that repeat its name.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
        reply: &instance
          attributes:
            - name
            - id
            - self
            - state
            - key-id
            - flags
            - reason
            - differs
            - view
            - primary
            - stable
            - committed
            - head
            - checkpoint
            - checkpoint-digest
            - pending
            - memory
            - fetch-target
            - fetch-done
            - fetch-total
            - recover-point
            - recover-view
            - recovery
            - cluster
            - epoch
            - faults
            - mtu
            - checkpoint-interval
            - window
            - pipeline
            - batch-max
            - batch-bytes
            - inline-max
            - timeout
            - timeout-max
            - status-interval
            - heartbeat
            - clock-skew
            - service
            - null-reply
            - recovery-interval
            - read-only
            - turn
            - crash-only
            - weights
            - encrypt
            - mac
            - public-key
            - ifindex
            - journal
            - counter
            - replica
            - client
      dump:
        request:
          attributes:
            - name
        reply: *instance
    -
      name: del
      doc: Bring an instance down and delete it.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
    -
      name: up
      doc: Start the replica.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
            - genesis
            - journal-fd
            - journal-mode
            - ifindex
    -
      name: down
      doc: >-
        Stop the replica, and close its journal cleanly. Without a journal, the
        replica loses its votes. The daemon is unbound, and its socket reports
        ENETDOWN.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
    -
      name: set-key
      doc: >-
        Authenticate our messages with this key generation from now on. The
        generation cannot decrease. Nodes with raw keys need a key of this
        generation.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
            - key-id
    -
      name: bind
      doc: >-
        Become the application of an instance. Batches after head follow. The
        binding ends with the socket.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
            - head
            - tentative
            - at-vote
            - ring
            - journal-version
            - answer-ring
        reply:
          attributes:
            - id
            - peer-mtu
            - batch-limit
            - cache
            - costs
            - proposed-time
            - rest
    -
      name: executed
      doc: The batch at seq has been executed; one result for each request.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - id
            - seq
            - result
            - rest
            - room
            - changed
            - entries
    -
      name: checkpointed
      doc: Answers snapshot, with the digest of the state after seq.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes: &state
            - id
            - seq
            - digest
    -
      name: state-installed
      doc: Answers fetch-state. The daemon has installed the state at seq.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes: *state
    -
      name: peer-send
      doc: >-
        Send a datagram to the daemon of another replica. May be lost. With peer-mtu,
        data is cut into up to 16 datagrams of that size.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - id
            - peer-id
            - data
            - peer-mtu
    -
      name: apply
      doc: >-
        Execute a batch; head is the log position after it. A null batch has no
        requests. The daemon answers each with EXECUTED, in order. A tentative batch
        becomes final when APPLY, SNAPSHOT or FETCH_STATE follows; UNDO rolls it
        back.
      attribute-set: main
      event:
        attributes:
          - id
          - head
          - proposed-time
          - request
          - tentative
    -
      name: snapshot
      doc: Take a snapshot of the state after seq, and answer with its digest.
      attribute-set: main
      event:
        attributes: &seq
          - id
          - seq
    -
      name: discard
      doc: The snapshots before seq are no longer needed.
      attribute-set: main
      event:
        attributes: *seq
    -
      name: fetch-state
      doc: >-
        Get the state with this digest at head from the daemons of these replicas.
        A later one takes the place of an earlier one.
      attribute-set: main
      event:
        attributes:
          - id
          - head
          - digest
          - peers
    -
      name: peer-recv
      doc: A datagram from the daemon of another replica.
      attribute-set: main
      event:
        attributes:
          - id
          - peer-id
          - data
    -
      name: event
      doc: Reports an event of an instance, with its status at that moment.
      attribute-set: main
      mcgrp: events
      event:
        attributes:
          - event
          - peer-id
          - name
          - id
          - self
          - state
          - key-id
          - flags
          - reason
          - differs
          - view
          - primary
          - stable
          - committed
          - head
          - checkpoint
          - checkpoint-digest
          - pending
          - memory
          - fetch-target
          - fetch-done
          - fetch-total
          - recover-point
          - recover-view
          - recovery
    -
      name: fetch-progress
      doc: >-
        Reports how much of the state after batch seq the daemon has fetched. GET
        shows this progress.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - id
            - seq
            - fetch-done
            - fetch-total
    -
      name: recover
      doc: >-
        Start a proactive recovery, in which the daemon rotates the keys, verifies
        its state against a stable checkpoint, and repairs it. A daemon must be
        bound.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
    -
      name: revalidate
      doc: >-
        Asks the daemon for the proactive recovery that RECOVER has requested. The
        daemon rotates the keys with SET_KEY, verifies the state, and reports its
        progress with RECOVERY.
      attribute-set: main
      event:
        attributes:
          - id
    -
      name: recovery
      doc: >-
        Reports the progress of the daemon's proactive recovery at the checkpoint
        seq. GET shows this progress.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - id
            - seq
            - recovery
    -
      name: read
      doc: >-
        Answer a read-only operation from the current state. With PBFT_RF_STORED,
        return the stored result of operation t instead. This message may be lost.
      attribute-set: main
      event:
        attributes:
          - id
          - request
    -
      name: read-done
      doc: >-
        The answer to read, whose request it repeats without the operation; without
        a result if there is none.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - id
            - seq
            - request
            - since
            - result
            - topics
            - entries
    -
      name: undo
      doc: >-
        Roll back the last batch, seq, which was tentative. The daemon must still
        send EXECUTED for it if it has not done so.
      attribute-set: main
      event:
        attributes: *seq
    -
      name: rekeyed
      doc: >-
        Our key generation has changed, and GET returns the new one. The daemon must
        store it durably, because peers drop the messages of a replica that restarts
        with an older one.
      attribute-set: main
      event:
        attributes:
          - id
    -
      name: survey
      doc: >-
        Return each replica's last health report, and this replica's latency
        histograms. This also sends a new health query, whose answers a later SURVEY
        returns.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
            - passive
        reply:
          attributes:
            - self
            - seen
            - times
            - weights
    -
      name: usage
      doc: >-
        Reports the daemon's database and disk usage after batch seq, which SURVEY
        shows. This is optional, but a daemon that sends it must repeat it once a
        second.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - id
            - seq
            - usage
    -
      name: step-down
      doc: >-
        Start a view change if this replica is the proposer. The reply does not wait for the next
        view. EALREADY means that it is not the proposer, EBUSY that it does not vote or that a view
        change is under way, and EHOSTDOWN that the next primary or a quorum is absent.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
            - leaving
    -
      name: force-checkpoint
      doc: >-
        Ask the proposer to fill the log with null batches up to the next checkpoint. The reply does
        not wait for it, and peers limit how often they comply.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
    -
      name: answers
      doc: >-
        Answers wait in the answer ring. The module takes some of them, at least one, or reports
        why it has refused the first.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - id
    -
      name: confirm
      doc: >-
        The last batch, seq, which was tentative, has committed and is final.
      attribute-set: main
      event:
        attributes: *seq
    -
      name: log
      doc: >-
        A line for the daemon's log. The module keeps the last 32 lines until a daemon
        has received them.
      attribute-set: main
      event:
        attributes:
          - id
          - level
          - text

mcast-groups:
  list:
    -
      name: events
      flags: [ uns-admin-perm ]
