//! The types of conditions, each with its severity, its runbook and its remedy.

use std::fmt;

/// How urgent a condition is. The most urgent one sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Messages do not move, or are at risk.
    Critical,
    /// A person should look. Messages move, or wait because of an operator: at a binding that is
    /// paused or removed, or at a standby.
    Warning,
    /// Nothing is wrong: messages are late, or a change is in progress.
    Info,
}

impl Severity {
    /// The name in the API, the log and the metric.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Info => "info",
        }
    }
}

/// Declares each type once: `Variant "name", severity, "runbook", "remedy";`.
macro_rules! condition_types {
    ($($(#[$doc:meta])* $variant:ident $name:literal, $severity:ident, $runbook:literal, $remedy:literal;)+) => {
        /// What kind of thing is wrong. Causes sort before their consequences.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ConditionType {
            $($(#[$doc])* $variant,)+
        }

        impl ConditionType {
            /// All types.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// The name in the API, the log and the metric.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }

            /// The usual severity. Some warnings become critical when no message moves any more.
            pub const fn severity(self) -> Severity {
                match self { $(Self::$variant => Severity::$severity,)+ }
            }

            /// The name of the section in the chapter "What is wrong?" of the book.
            pub const fn runbook(self) -> &'static str {
                match self { $(Self::$variant => $runbook,)+ }
            }

            /// What an operator can do.
            pub const fn remedy(self) -> &'static str {
                match self { $(Self::$variant => $remedy,)+ }
            }
        }
    };
}

condition_types! {
    /// A write has failed because the disk is full.
    DiskFull "disk_full", Critical, "BridgeDiskFull",
        "free some space, or enlarge the disk; do not delete files of the journal";
    /// The disk or the database fails, or does not answer.
    StoreFailing "store_failing", Critical, "BridgeDiskFails",
        "check the disk with the data folder, or the database with the queue; the bridge keeps retrying";
    /// No replica is known to hold the lease of the exclusive sessions.
    NoActiveReplica "no_active_replica", Critical, "BridgeNoActiveReplica",
        "check the active replica, and the file or database with the lease";
    /// A session that routes read from has no connection.
    SourceDown "source_down", Critical, "BridgeSessionDown",
        "correct what the cause names (the server, the network or the login); the bridge keeps retrying, and `mqtt-bridge reconnect SESSION` tries at once; a broker keeps only so many messages meanwhile";
    /// A source has not answered the subscriptions yet.
    SourceNotSubscribed "source_not_subscribed", Critical, "BridgeSubscriptionRefused",
        "if this lasts, look at the log of the server; replicas also wait until their database or lease has recorded a new filter";
    /// A source refuses topic filters.
    FilterDenied "filter_denied", Critical, "BridgeSubscriptionRefused",
        "remove the cause at the source, most often an access rule or a missing queue or stream; the bridge asks again by itself";
    /// The bridge runs with a file that leaves a choice open, because it already had data (I43).
    ChoiceMissing "choice_missing", Critical, "BridgeChoiceMissing",
        "`mqtt-bridge check` shows what the file has to say; until then, no reload is applied, and a bridge without data does not start";
    /// An operator has paused a binding.
    BindingPaused "binding_paused", Warning, "BridgeBindingPaused",
        "resume it with `mqtt-bridge bindings resume ROUTE/BINDING`";
    /// A session that bindings send to has no connection.
    DestinationDown "destination_down", Critical, "BridgeSessionDown",
        "correct what the cause names (the server, the network or the login); the bridge keeps retrying, and `mqtt-bridge reconnect SESSION` tries at once";
    /// A destination accepts no messages for now.
    DestinationOverloaded "destination_overloaded", Warning, "BridgeQueueBlocked",
        "raise the limits of the destination, or send less with `catch_up.rate`";
    /// There is no room for more dead letters, so they are dropped or wait in memory.
    DeadLettersFull "dead_letters_full", Critical, "BridgeDeadLettersFull",
        "redrive or delete dead letters, or raise the limits in `dead_letters` or `limits`";
    /// The latest messages of a binding have all become deferred messages or dead letters.
    DestinationRefusing "destination_refusing", Critical, "BridgeMessagesStopped",
        "correct what the cause names (the login, the address in the binding, or the access rules of the destination), then redrive any dead letters, or resend their originals if a step had changed them";
    /// A step has failed on all of the latest messages of a binding.
    StepFailing "step_failing", Critical, "BridgeMessagesStopped",
        "correct the step that the cause names, or the publishers; reload, and then redrive the dead letters, which runs the steps again";
    /// A destination is connected, and takes no messages without saying why.
    DestinationStalled "destination_stalled", Critical, "BridgeMessagesStopped",
        "check whether the destination hangs, and whether the network to it is very slow";
    /// The first message of a queue could not be sent at the latest attempt (I12).
    QueueBlocked "queue_blocked", Warning, "BridgeQueueBlocked",
        "remove the cause at the destination, or give the message up with `mqtt-bridge queue give-up ENTRY`";
    /// A queue has no room.
    QueueFull "queue_full", Critical, "BridgeQueueFull",
        "let the destination take messages again, or raise the limits in `queue`; if a budget is used up, raise it in `limits` and restart, which loses what waits at an ephemeral source";
    /// A source is not acknowledged, so it sends no more.
    SourceHeldUp "source_held_up", Critical, "BridgeMessagesStopped",
        "remove the cause quickly: a broker drops messages when its own queue is full, and does not tell the bridge";
    /// Readings have recently become dead letters, because the state of the steps had no room for them.
    StepMemoryFull "step_memory_full", Critical, "BridgeMessagesStopped",
        "these readings are in no window and raise no alarm; raise `limits.memory` and restart, or use fewer keys or a shorter `lateness`; then `mqtt-bridge resend` computes the windows again";
    /// A route has received nothing for longer than its `expect_every`.
    RouteSilent "route_silent", Critical, "BridgeMessagesStopped",
        "check the publishers, and whether the source still allows the bridge to read these topics";
    /// A queue grows, because its destination is slower than its source.
    QueueGrowing "queue_growing", Warning, "BridgeQueueOld",
        "make the destination faster, or raise `max_in_flight`";
    /// Messages wait for their second chance (I10).
    MessagesDeferred "messages_deferred", Warning, "BridgeDeadLetters",
        "allow these topics at the destination, or create what is missing there, before the messages become dead letters; `mqtt-bridge find --state deferred` lists them";
    /// Bindings have dead letters.
    DeadLetters "dead_letters", Warning, "BridgeDeadLetters",
        "look at them with `mqtt-bridge dead-letters list`, remove the cause, then redrive or delete them; a redrive cannot repair the result of a step or a reading that was too late, so use `resend` for those";
    /// A policy has recently dropped messages.
    MessagesDropped "messages_dropped", Warning, "BridgeMessagesDropped",
        "`mqtt-bridge find --state dropped` lists them; if this is not intended, change the limit or the policy; for unconfirmed messages, set `qos: 1` at the binding";
    /// The bridge has recently acknowledged messages that no route takes.
    MessagesUnrouted "messages_unrouted", Warning, "BridgeMessagesDropped",
        "`mqtt-bridge dead-letters list --reason unrouted` lists those that were kept; if you need them, add their filter to the route, and redrive them; the broker may have an old subscription, or may change topics";
    /// A route that skips replays gets them, because they look like new messages.
    ReplaysUnrecognised "replays_unrecognised", Warning, "BridgeSubscriptionRefused",
        "with MQTT 5, allow the filters that fetch retained messages; else add a session with its own login and without `bridge_bit`, let only this route read from it, and name the old session in `from.moved_from`";
    /// A fetch of retained messages has overflowed a source, so the bridge does not repeat it after a gap.
    RetainedIncomplete "retained_incomplete", Warning, "BridgeSubscriptionRefused",
        "let the broker queue more messages than it retains for the route, and run `mqtt-bridge resync ROUTE`; or write `retained_replays: forward` in `from`, to do without these fetches";
    /// The brokers of a two-way route have different retained messages, and the bridge cannot choose (I44).
    RetainedDiffers "retained_differs", Warning, "BridgeRetainedDiffers",
        "publish or delete these messages again, or run `mqtt-bridge resync ROUTE` for the direction from the broker that is right";
    /// A broker does not use QoS 2, although a route asks for it (I39).
    QosLowered "qos_lowered", Warning, "BridgeSubscriptionRefused",
        "allow QoS 2 at the broker; if it has none, declare `limits.max_qos: 1` at the session, and let the receiver tolerate duplicates";
    /// The send window has recently not kept up, so messages have kept their QoS 0.
    Qos0Kept "qos_0_kept", Warning, "BridgeMessagesDropped",
        "raise the window of the broker, or `connections` of the session; or choose with `qos: keep` or `qos: 1` at the binding";
    /// The records of retained topics have recently reached their limit, and some were forgotten.
    RetainedRecordsFull "retained_records_full", Warning, "BridgeRetainedRecordsFull",
        "raise `limits.memory`; until then, an old retained message can come back on a two-way route, and a redriven one can lose its retain flag";
    /// The clock of this machine is before a time that it has already shown (I42).
    ClockBehind "clock_behind", Warning, "BridgeWrongClock",
        "set the clock, for example with NTP; until then, the bridge believes the times of all devices; if the clock is right, stop the bridge, and delete the file `clock` in data_dir";
    /// A binding has used the clock of this machine before it was corrected (I42).
    ClockCorrected "clock_corrected", Warning, "BridgeWrongClock",
        "run the command, if one is named; only if readings have reached the destination with the wrong times, also delete them there";
    /// The step `time` has recently read times that cannot be right.
    WrongClock "wrong_clock", Warning, "BridgeWrongClock",
        "set the clocks of these devices, or correct `zone`, `unit` or `max_age` of the step `time`; if all devices are named, set the clock of this machine, and the bridge will say what to resend";
    /// A counter has recently had an outlier or a reset (I42).
    CounterJumped "counter_jumped", Warning, "BridgeWrongClock",
        "check these meters; the results of their windows count such readings in `outliers` and `resets`, and the increase needs no repair";
    /// Messages were recently lost before the bridge could take them (I29).
    SourceLoss "source_loss", Warning, "BridgeMessagesLostAtSource",
        "only their publishers can send them again; the runbook says how to prevent this";
    /// An HTTP source has recently refused requests.
    RequestsRefused "requests_refused", Warning, "BridgeMessagesLostAtSource",
        "correct the URL or the login at the sender, or add a filter for this path to a route; a sender may not repeat such a request";
    /// A destination has recently dropped messages for its subscribers while the bridge sent a backlog.
    DestinationLoss "destination_loss", Warning, "BridgeMessagesLostAtDestination",
        "let the broker keep more messages for each subscriber, or set `catch_up.rate` at the binding; with an archive, `mqtt-bridge resend` sends the messages again";
    /// The broker has recently reported that another client has used the client id of a session.
    ClientIdTaken "client_id_taken", Warning, "BridgeClientIdTaken",
        "give the other client another client id, and another login if the broker allows one connection for each; if it is a replica of this bridge, see the runbook";
    /// New connections of a session have recently ended without a reason, again and again.
    ConnectionUnstable "connection_unstable", Warning, "BridgeClientIdTaken",
        "check the line to the broker; if the log of the broker shows another client with this client id, give that client a different one";
    /// The disk with the data folder has little space left.
    StoreNearlyFull "store_nearly_full", Warning, "BridgeDiskAlmostFull",
        "free some space, or enlarge the disk";
    /// Stored data cannot be read, or the database has lost commits.
    StoreDamaged "store_damaged", Warning, "BridgeDiskFails",
        "with a journal, check the disk: `mqtt-bridge journal verify` says what is damaged; with a database, see the runbook";
    /// The trail or the archive cannot be written, or has recently lost records.
    TrailIncomplete "trail_incomplete", Warning, "BridgeDiskFails",
        "check the disk or the database with the trail and the archive; for checkpoints, check their binding";
    /// Messages wait at a replica that is on standby or has ended.
    QueueUnattended "queue_unattended", Warning, "BridgeQueueUnattended",
        "with volumes, restart the active replica when its own queues are empty, so that the standby sends its messages; with a shared queue, check the database: the queue of an ended replica is taken over when its lease ends";
    /// No binding of the configuration has the ids of a stored queue.
    QueueOrphaned "queue_orphaned", Warning, "BridgeQueueUnattended",
        "`mqtt-bridge plan` lists these queues with their ids; give a binding and its session these ids again (with `retired: true`, it only delivers the queue), or run `mqtt-bridge queue reassign QUEUE --to ROUTE/BINDING` or `mqtt-bridge delete --binding QUEUE`";
    /// A broker may keep messages for a client id that no source has any more.
    SessionLeftBehind "session_left_behind", Warning, "BridgeQueueUnattended",
        "add a session with this client id, and put the name of that session into `from.moved_from` of the routes (some messages may come twice); to give its messages up, or if the broker uses the login as the client id, only add the client id to `removed`; in a `$share` group, it then still gets its share of the new messages until its session expires";
    /// A broker keeps messages for a replica that has not run for some time.
    MemberAway "member_away", Warning, "BridgeMemberAway",
        "in a `$share` group, another replica receives these messages after `member_timeout`, when its queues have room: look for `member_drain` in the logs; otherwise start this replica again, and run `mqtt-bridge leave` there if you want to remove it; if the broker no longer has its session, add the client id to `removed`";
    /// The configuration file is not the one in use.
    ReloadRejected "reload_rejected", Warning, "BridgeConfigurationNotApplied",
        "`mqtt-bridge plan` shows what to correct, to declare or to confirm, and whether the change needs a restart";
    /// A configuration file that was written in place waits for a reload.
    ReloadWaiting "reload_waiting", Warning, "BridgeConfigurationNotApplied",
        "if the file is complete, apply it with `mqtt-bridge reload` or SIGHUP";
    /// New credentials do not work, or there are none. The old ones may end at any time.
    CredentialsNotRenewed "credentials_not_renewed", Warning, "BridgeCredentialsNotRenewed",
        "let the server accept the new credentials, correct the file, or check the token server; the bridge tries again by itself; do not restart it, because the old credentials are only in memory";
    /// A certificate that the bridge depends on expires soon, or has expired.
    CertificateExpiring "certificate_expiring", Warning, "BridgeCertificateEnds",
        "renew it; the bridge reads new files by itself, and asks a server for its certificate once a day";
    /// A binding sends a backlog, and its queue does not grow.
    CatchingUp "catching_up", Info, "BridgeQueueOld",
        "wait until the queue is empty";
    /// A retired binding, or the old source of a route, still has messages.
    Retiring "retiring", Info, "BridgeQueueUnattended",
        "keep it in the file until it is removable";
    /// A retired binding, or the old source of a route, has no messages at this replica.
    Removable "removable", Info, "BridgeQueueUnattended",
        "when every replica reports this, and not all of them are on standby, delete the retired parts and `moved_from` from the file";
    /// An operator has told this replica to leave its `$share` group.
    Leaving "leaving", Info, "BridgeQueueUnattended",
        "remove the replica when it has left; to let it join the group again, restart it";
}

impl ConditionType {
    /// Whether the condition says why a message may not have reached the bridge.
    pub const fn keeps_messages_out(self) -> bool {
        matches!(
            self,
            Self::NoActiveReplica
                | Self::SourceDown
                | Self::SourceNotSubscribed
                | Self::FilterDenied
                | Self::SourceHeldUp
                | Self::RouteSilent
                | Self::SourceLoss
                | Self::RequestsRefused
                | Self::SessionLeftBehind
                | Self::MemberAway
        )
    }

    /// Whether the condition says why a message that a binding already has is still waiting.
    pub const fn delays_messages(self) -> bool {
        matches!(
            self,
            Self::DiskFull
                | Self::StoreFailing
                | Self::BindingPaused
                | Self::DestinationDown
                | Self::DestinationOverloaded
                | Self::DeadLettersFull
                | Self::DestinationStalled
                | Self::QueueBlocked
                | Self::QueueGrowing
                | Self::QueueUnattended
                | Self::QueueOrphaned
                | Self::CatchingUp
        )
    }
}

impl fmt::Display for ConditionType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
