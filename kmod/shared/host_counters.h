/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The hosts' counters, in the manner of core/base/counters.h. The module has the rows STAT(), whose
 * first column is for enum pbft_stat. The userspace replica has some of those, and the rows USER().
 */
STAT(RX_PACKETS, rx_packets, "Datagrams received.")
STAT(RX_BYTES, rx_bytes, "Bytes of UDP payload received.")
STAT(TX_PACKETS, tx_packets, "Datagrams sent.")
STAT(TX_BYTES, tx_bytes, "Bytes of UDP payload sent.")
STAT(TX_REPLIES_JOINED, tx_replies_joined, "Replies that shared a packet with an earlier one.")
STAT(TX_DEFERRED, tx_deferred, "Messages that were left to a work item to send.")
STAT(TX_NO_ROUTE, tx_no_route, "Datagrams not sent for lack of a route.")
STAT(TX_NO_ADDRESS, tx_no_address, "Replies not sent, as the client is removed or sent no HELLO.")
STAT(TX_NO_KEY, tx_no_key, "Messages or MACs not sent for lack of the receiver's key.")
STAT(TX_NOMEM, tx_nomem, "Messages not sent because memory ran out or the backlog was full.")
STAT(TX_ERRORS, tx_errors, "Datagrams that the socket, a firewall, a qdisc or a device refused.")
STAT(HELLO_STALE, hello_stale, "HELLOs that were not newer than the client's previous one.")
STAT(INNER_BAD, inner_bad, "Forwarded requests whose MAC for this replica was invalid.")
STAT(KEY_CHANGES, key_changes, "Times that a peer switched to a new key generation.")
STAT(DAEMON_MESSAGES, daemon_messages, "Messages delivered to the daemon.")
STAT(DAEMON_DIRECT, daemon_direct, "Messages sent to the daemon's socket from softirq.")
STAT(DAEMON_RING, daemon_ring, "Messages written to the daemon's shared-memory ring.")
STAT(DAEMON_RING_ANSWERS, daemon_ring_answers, "Answers of the daemon read from shared memory.")
STAT(DAEMON_STALLS, daemon_stalls, "Deliveries to the daemon retried for lack of room or memory.")
STAT(READS_CACHED, reads_cached, "READs answered from the cache, without the daemon.")
STAT(PEER_SENT, peer_sent, "Datagrams sent from this daemon to other daemons.")
STAT(PEER_RECEIVED, peer_received, "Datagrams from other daemons delivered to this daemon.")
STAT(PEER_LOST, peer_lost, "Datagrams from other daemons dropped, as ours was behind or absent.")
STAT(EVENTS_LOST, events_lost, "Netlink events that were lost, usually to a full queue or socket.")
USER(rx_calls, "System calls to receive datagrams.")
USER(rx_joined, "Datagrams received that shared a GRO packet with an earlier one.")
USER(tx_calls, "System calls to send datagrams.")
USER(tx_joined, "Datagrams sent that shared a GSO packet with an earlier one.")
USER(tx_apart, "GSO packets that were refused, and sent as single datagrams.")
USER(hellos, "HELLOs accepted from clients.")
#undef STAT
#undef USER
