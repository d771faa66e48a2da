//! The counters of a connection. All transports have the same ones, so one alert rule covers them.

/// The bytes that have passed the sockets of a session: with TLS and WebSocket, without the headers of
/// TCP and IP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SessionBytes {
    /// Bytes written.
    pub sent: u64,
    /// Bytes read.
    pub received: u64,
}

/// A session's counters since it started, and whether it is connected now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SessionStats {
    /// Whether the session is connected.
    pub connected: bool,
    /// The bytes of its connections, if the transport counts them.
    pub bytes: Option<SessionBytes>,
    /// Connections that were established.
    pub connects: u64,
    /// Attempts to connect that failed.
    pub connect_failures: u64,
    /// Established connections that the session did not close itself.
    pub connection_losses: u64,
    /// Times that the broker said 0x8E: another client connected with our client id.
    pub takeovers: u64,
    /// Connections that the broker closed without a reason soon after they began, again and again,
    /// so that another client with our client id is suspected.
    pub suspected_collisions: u64,
    /// Reconnects after which the broker no longer had the session to resume.
    pub sessions_lost: u64,
    /// Messages that the server deleted before the bridge had taken them, as far as it shows this.
    pub deleted_unread: u64,
    /// Times that the server deleted unread messages, without showing whether they were for the bridge.
    pub possible_gaps: u64,
    /// Messages that a source has dropped by its own count while the bridge was away or behind, for any of its
    /// clients.
    pub broker_dropped: u64,
    /// The same for a destination, while the bridge has sent a backlog.
    pub destination_dropped: u64,
    /// Connections that were ended because a PUBLISH was not answered in time.
    pub answer_timeouts: u64,
    /// Further copies of messages that match overlapping subscriptions; acknowledged and dropped.
    pub overlap_copies: u64,
    /// Messages of this session that came back because of `ordered_by`; acknowledged and dropped.
    pub echoes: u64,
    /// Messages that were larger than the session accepts, from a broker that does not know the
    /// limit (MQTT 3.1.1); acknowledged and lost.
    pub too_large: u64,
    /// Requests of clients that the source has refused.
    pub refused_requests: u64,
    /// Unexpected packets, and packets with an invalid part; ignored.
    pub odd_packets: u64,
    /// Messages published without their properties, because MQTT 3.1.1 has none.
    pub properties_lost: u64,
    /// Filters that the broker refuses at the moment.
    pub refused_subscriptions: u64,
    /// Filters that the broker grants with a lower QoS than requested at the moment.
    pub downgraded_subscriptions: u64,
    /// Filters of an earlier configuration whose subscriptions were ended at the broker.
    pub leftover_subscriptions: u64,
    /// Messages received, without the invalid ones.
    pub received: u64,
    /// Received messages that the broker marked as sent before.
    pub redelivered: u64,
    /// Received messages that were recognised and not handed out again.
    pub redeliveries_recognised: u64,
    /// QoS 0 messages dropped because the earlier ones were not taken in time.
    pub dropped_qos0: u64,
    /// QoS 1 and 2 messages of an ephemeral session that were dropped, because there was no room
    /// and the answers to published messages were behind them.
    pub dropped_overflow: u64,
    /// Written QoS 0 messages that no later answer had confirmed when their connection ended.
    pub unconfirmed_qos0: u64,
    /// Acknowledgements that were given after their connection had ended, and were not sent there.
    /// If the broker repeats the message, they are sent on the new connection.
    pub late_acknowledgements: u64,
    /// Messages left with the broker.
    pub left: u64,
    /// Messages admitted for publishing.
    pub admitted: u64,
    /// Answers received, including refusals; for QoS 0, messages written.
    pub answered: u64,
    /// Answers that were refusals.
    pub refused: u64,
    /// Messages whose connection ended before their answer.
    pub unanswered: u64,
    /// Messages sent with a lower QoS, because the broker does not support a higher one.
    pub qos_downgraded: u64,
    /// Messages sent without their retain flag, because the broker does not support retained
    /// messages.
    pub retain_stripped: u64,
}
