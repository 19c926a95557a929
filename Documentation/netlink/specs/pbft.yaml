# SPDX-License-Identifier: ((GPL-2.0 WITH Linux-syscall-note) OR BSD-3-Clause)
---
name: pbft

protocol: genetlink-legacy

doc: >-
  Byzantine fault-tolerant replication: replicas of Castro and Liskov's PBFT as
  instances in network namespaces. An instance is configured and watched by
  commands of administration, and serves one daemon, the application, which
  binds to it. Documentation/internals/netlink.rst tells how the parts go together.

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
        doc: The kernel itself, with results of a fixed size, for measuring.
  -
    type: enum
    name: journal-mode
    name-prefix: pbft-journal-
    doc: What a replica that comes back remembers.
    entries:
      -
        name: none
        doc: Nothing.
      -
        name: async
        doc: Everything after DOWN, nothing after a crash.
      -
        name: sync
        doc: Everything.
  -
    type: flags
    name: jf
    name-prefix: pbft-jf-
    doc: What a journal was or is.
    entries:
      -
        name: torn
        doc: Had an unfinished end when the instance came up.
      -
        name: damaged
        doc: Had lost records when the instance came up, and was begun anew.
      -
        name: failed
        doc: Could not be written; the instance has stopped.
      -
        name: old
        doc: Was an old copy when the instance came up; the other replicas had heard of more.
  -
    type: enum
    name: state
    doc: What an instance does.
    entries:
      -
        name: down
        doc: Nothing.
      -
        name: up
        doc: Takes part in the cluster.
      -
        name: stopped
        doc: Has stopped by itself; the reason is with it.
  -
    type: flags
    name: f
    doc: What else is true of an instance that is up.
    entries:
      -
        name: pending
        doc: Between VIEW-CHANGE and NEW-VIEW.
      -
        name: mute
        doc: Recovering from the loss of its memory; does not vote yet.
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
        doc: It has resumed, and takes part when a quorum has confirmed its journal.
  -
    type: enum
    name: nl-event
    enum-name: pbft-nl-event
    name-prefix: pbft-nl-ev-
    doc: What an event is about.
    entries:
      -
        name: snapshot
        doc: Never sent by the kernel; for tools that begin with the state now.
      -
        name: view-change
        doc: The view was left, another one is wanted.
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
        doc: The replica peer-id has sent two votes that contradict each other.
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
        doc: It has, or has given up.
      -
        name: forgot
        doc: Others have heard more promises than the replica knows of; it is mute from here on.
  -
    type: enum
    name: recovery-state
    name-prefix: pbft-recovery-
    doc: What became of the last recovery.
    entries:
      -
        name: none
        doc: There was none since the instance exists.
      -
        name: running
      -
        name: done
        doc: It came to its end, whatever it found.
      -
        name: given-up
        doc: Its slot ended, or the daemon went.
  -
    type: flags
    name: rf
    name-prefix: pbft-rf-
    doc: What a request handed to a daemon is.
    entries:
      -
        name: stored
        doc: >-
          READ has no operation; the result is wanted that is stored for operation t
          of that session.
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
    doc: What stands before the bytes of an operation.
    members:
      -
        name: client
        type: u32
      -
        name: flags
        type: u32
        doc: Those of definition rf; not those of REQUEST on the wire.
      -
        name: session
        type: u64
      -
        name: t
        type: u64
        doc: The client's number of this operation within the session.
  -
    type: struct
    name: nl-result
    doc: What stands before the bytes of a result.
    members:
      -
        name: status
        type: u32
        doc: 0, executed; others in Documentation/internals/wire-format.rst.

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
        doc: The instance, unique in its namespace; printable, without '/'.
        checks:
          max-len: name-max
      -
        name: id
        type: u32
        doc: The instance in messages to and from a daemon.
      -
        name: cluster
        type: u64
        doc: The same on all nodes of a cluster; not 0.
      -
        name: epoch
        type: u32
        doc: Of the configuration; default 1.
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
        doc: Our Curve25519 key. Never comes back.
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
        doc: Between STATUS messages, in ns; default 100 ms.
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
          This cluster has never run before: there are no promises to remember.
          Otherwise the replica stays mute until voting is safe.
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
        doc: Of that view.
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
        doc: Up to where batches are executed; with BIND, where the application stands.
        checks:
          exact-len: head-len
      -
        name: checkpoint
        type: u64
        doc: Our own latest checkpoint.
      -
        name: checkpoint-digest
        type: binary
        doc: Of the application's state there.
      -
        name: fetch-target
        type: u64
        doc: While fetching, the state that is fetched.
      -
        name: recover-point
        type: u64
        doc: While mute, votes begin above this once it is stable; 0 is not known yet.
      -
        name: recover-view
        type: u64
        doc: While mute, votes begin in this view.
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
        doc: Sequence number of the batch or state that is meant.
      -
        name: digest
        type: binary
        doc: Of the application's state.
        checks:
          exact-len: digest-len
      -
        name: request
        type: binary
        struct: nl-request
        multi-attr: true
        doc: One request of a batch, in order; the operation follows the struct.
        checks:
          min-len: 24
      -
        name: result
        type: binary
        struct: nl-result
        multi-attr: true
        doc: One result of a batch, in order; the result's bytes follow the struct.
        checks:
          min-len: 4
      -
        name: peers
        type: u64
        doc: A set of replica ids.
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
          A descriptor of the caller's, open for reading and writing: a regular
          file or block device that keeps what the replica promises.
      -
        name: journal-mode
        type: u32
        enum: journal-mode
        doc: With a descriptor sync unless told otherwise.
        checks:
          max: 2
      -
        name: journal
        type: nest
        nested-attributes: journal
        doc: Of an instance that is up.
      -
        name: fetch-done
        type: u64
        doc: While fetching, bytes of the state that are here, if the daemon has told.
      -
        name: fetch-total
        type: u64
        doc: Bytes of that state in all.
      -
        name: recovery-interval
        type: u64
        doc: In this time, in ns, each replica recovers once; 0, the default, is never.
      -
        name: recovery
        type: nest
        nested-attributes: recovery
        doc: The last one, or the one under way.
      -
        name: read-only
        type: u32
        doc: >-
          1: reads are answered without an order; 0, the default: they are not. All
          nodes must have the same, since clients count replies by it.
      -
        name: since
        type: u64
        doc: The result has been the same in every state from the one after this batch on.
      -
        name: tentative
        type: flag
        doc: >-
          In bind, the daemon can take back the last batch. In apply, this batch may have
          to be taken back.
      -
        name: differs
        type: string
        doc: >-
          Which replica has which setting otherwise, though all must have the same. Status
          only; absent while nobody is known to differ.
      -
        name: seen
        type: binary
        multi-attr: true
        doc: A struct pbft_nl_seen and a REPORT. There is one for each replica, by id.
      -
        name: times
        type: binary
        multi-attr: true
        doc: A struct pbft_nl_times. There is one for each of enum pbft_nl_phase.
      -
        name: usage
        type: binary
        doc: A struct pbft_nl_usage.
        checks:
          exact-len: 24
      -
        name: batch-limit
        type: u32
        doc: >-
          Most bytes of a batch with all its operations. A module that says this takes room.
      -
        name: room
        type: u64
        doc: >-
          The daemon refuses nothing for lack of room up to this batch. Clients hear LOGGED
          only that far.
      -
        name: ring
        type: binary
        doc: A struct pbft_nl_ring. Tasks and reads come by this memory of the daemon.
        checks:
          exact-len: 16
      -
        name: passive
        type: flag
        doc: A survey tells what is known, and asks nobody anew.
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
          Bytes of the cache of reads. It is left out by an instance without read-only, and
          by an older module, which refuses topics and changed.
      -
        name: topics
        type: binary
        doc: >-
          Up to 4 numbers of 16 bits in the host's order. The module may give this result
          again until one of them has changed. The request then includes its operation.
        checks:
          max-len: 8
      -
        name: changed
        type: binary
        doc: >-
          Up to 1024 numbers of 16 bits in the host's order: the topics that the batch may
          have changed. Without the attribute it may have changed all.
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
          after seq. The module ignores a truncated entry.
        checks:
          max-len: 49152
      -
        name: encrypt
        type: u32
        doc: >-
          1: all datagrams are encrypted, which needs a public key for every node; 0, the
          default: they are only authenticated. All nodes must have the same.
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
        doc: Nobody asked for it but the schedule.
      -
        name: seq
        type: u64
        doc: The checkpoint that it has come to. Status only.
      -
        name: total
        type: u32
        doc: Pages of the state.
      -
        name: checked
        type: u32
        doc: Of these, checked.
      -
        name: damaged
        type: u32
        doc: Of these, not as they should be.
      -
        name: repaired
        type: u32
        doc: Of these, as they should be again.
      -
        name: ended
        type: u64
        doc: When, in ns since the epoch. Status only.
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
        doc: If none, nothing else follows.
      -
        name: flags
        type: u32
        enum: jf
        enum-as-flags: true
      -
        name: size
        type: u64
        doc: Bytes of the ring.
      -
        name: used
        type: u64
        doc: Bytes of it that are needed still.
      -
        name: records
        type: u64
        doc: Written since it came up.
      -
        name: frames
        type: u64
        doc: Writes that brought them.
      -
        name: syncs
        type: u64
        doc: Flushes of the medium.
      -
        name: bytes
        type: u64
        doc: Written since it came up.
      -
        name: compactions
        type: u64
        doc: How often everything was written once more, to make room.
      -
        name: replayed
        type: u64
        doc: Records found when it came up.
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
        doc: >-
          struct sockaddr_in or sockaddr_in6. Of replicas, where they listen; a
          client has none, GET shows where its last HELLO came from.
        checks:
          min-len: 16
      -
        name: key-tx
        type: binary
        doc: >-
          Raw key for what we send it, instead of a public key. Never comes back.
        checks:
          exact-len: pair-key-size
      -
        name: key-rx
        type: binary
        doc: Raw key for what it sends us. Never comes back.
        checks:
          exact-len: pair-key-size
      -
        name: counter
        type: nest
        nested-attributes: counter
        multi-attr: true
        doc: Those that are not 0.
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
        Create an instance or reconfigure it, wholly or not at all. What is absent
        keeps its value. Replicas and clients are one list, complete if any of
        them is there. While up only that list may change, and of replicas only
        endpoints and raw keys.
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
        One instance in one message, its clients without counters; or by a dump,
        all of the namespace or the one named. In a dump what an instance is
        comes first, and its nodes in messages after it, each with its name.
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
      doc: Start to take part in the cluster.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
            - genesis
            - journal-fd
            - journal-mode
    -
      name: down
      doc: >-
        Stop to take part. Forgets what was promised to others, unless there is a
        journal, which is completed; a binding ends, and the daemon's socket
        reports ENETDOWN.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
    -
      name: set-key
      doc: >-
        Authenticate under this generation of our keys from now on; forwards only.
        Nodes with raw keys need one of this generation.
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
            - ring
            - journal-version
            - answer-ring
        reply:
          attributes:
            - id
            - peer-mtu
            - batch-limit
            - cache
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
      doc: Answers fetch-state, the state at seq is in place.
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
        Execute a batch; head is the position that includes it. A batch without
        requests is null. Answered by executed, in order. One that is tentative is
        final when apply, snapshot or fetch-state follows; undo takes it back.
      attribute-set: main
      event:
        attributes:
          - id
          - head
          - request
          - tentative
    -
      name: snapshot
      doc: Keep a copy of the state after seq, answer with its digest.
      attribute-set: main
      event:
        attributes: &seq
          - id
          - seq
    -
      name: discard
      doc: Copies of states before seq are not needed any more.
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
      doc: >-
        Something happened to an instance; what it is comes with the status
        of that moment.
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
        How much of the state after batch seq the daemon has, while it fetches
        that; for get to show.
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
        Have the daemon take the next generation of keys and check its state
        against what is certified, and repair it. Needs one that is bound.
      attribute-set: main
      flags: [ uns-admin-perm ]
      do:
        request:
          attributes:
            - name
    -
      name: revalidate
      doc: >-
        Somebody has sent recover: move to the next generation of keys by
        set-key, check the state, tell by recovery.
      attribute-set: main
      event:
        attributes:
          - id
    -
      name: recovery
      doc: >-
        How far the daemon's recovery is, at the checkpoint seq; for get to show.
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
        Answer an operation that changes nothing from the state as it is; or, with
        PBFT_RF_STORED, say what is stored as the result of operation t. May be lost.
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
        Take back the batch at seq, which is the last one and was tentative: the state is
        the one before it. Executed is due to it all the same.
      attribute-set: main
      event:
        attributes: *seq
    -
      name: rekeyed
      doc: >-
        Our keys are of another generation now, which get tells. Keep it on record: a
        replica that comes back with an older one is heard by nobody.
      attribute-set: main
      event:
        attributes:
          - id
    -
      name: survey
      doc: >-
        What all replicas have said of themselves, and how long things take here.
        The others are asked anew, and a later survey has their answers.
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
        What the daemon uses of its database and disk after batch seq, for survey to show. A daemon
        says so never, or once a second.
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
      name: hasten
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

mcast-groups:
  list:
    -
      name: events
      flags: [ uns-admin-perm ]
