//! What worked as the book of 0.3.0 or of a later release shows it, and was changed on purpose.

/// One intended break.
pub(super) struct Break {
    /// Words of the error or the warning that an example of a book now gets. `None` if no example shows the change.
    pub(super) error: Option<&'static str>,
    /// What users get for it.
    pub(super) gain: &'static str,
    /// Words of `CHANGELOG.md` that say what to do at the upgrade.
    pub(super) step: &'static str,
}

pub(super) const BREAKS: &[Break] = &[
    Break {
        error: Some("this token is from a published example"),
        gain: "nobody can operate a bridge with a token that the book has printed",
        step: "name it in `admin.token_file`",
    },
    Break {
        error: None,
        gain: "the sample with Compose has no secret that others know",
        step: "write `.env`",
    },
    Break {
        error: None,
        gain: "a source with a suffix loses no messages unless the file accepts that",
        step: "accept the loss with `session_mode: ephemeral`",
    },
    Break {
        error: None,
        gain: "the token of an HTTP sender does not reach subscribers, and a publisher cannot set a trusted header",
        step: "add `forward_headers`",
    },
    Break {
        error: None,
        gain: "a failover of Redis without Sentinel keeps the delivered entries",
        step: "write `min_replicas: 0`",
    },
    Break {
        error: None,
        gain: "the token of an HTTP sender is not stored",
        step: "name it in `trail_key` or `forward_headers`",
    },
    Break {
        error: None,
        gain: "no payload and no password reaches the log, the monitor or the events",
        step: "read such texts with `status`",
    },
    Break {
        error: None,
        gain: "another user cannot give a file to a command that runs with sudo",
        step: "name such a file with `-c`",
    },
    Break {
        error: None,
        gain: "other users cannot read the payloads in a `file://` destination",
        step: "give the folder a group of that user",
    },
    Break {
        error: None,
        gain: "a source keeps its messages through an outage of more than a week",
        step: "write `session_expiry: 7d`",
    },
    Break {
        error: None,
        gain: "the messages at the first broker of a source do not wait for a restart",
        step: "write `fail_back: 30d`",
    },
    Break {
        error: None,
        gain: "a power cut during an outage costs fewer messages",
        step: "`max_sync_delay: 1s`",
    },
    Break {
        error: None,
        gain: "one log event and one condition report each unreadable document",
        step: "use `document_unreadable`",
    },
    Break {
        error: None,
        gain: "a loss at a Mosquitto is noticed without a setting",
        step: "let the bridge read `$SYS/broker/publish/messages/dropped`",
    },
    Break {
        error: None,
        gain: "a refusal or a cut costs no message of QoS 0",
        step: "write `qos: keep` at the binding",
    },
    Break {
        error: None,
        gain: "a queue is not full while the disk is free",
        step: "set `limits.disk`",
    },
    Break {
        error: None,
        gain: "a loop between bridges ends by itself",
        step: "at the binding removes it",
    },
    Break {
        error: None,
        gain: "a bundle is not lost while no bridge unpacks it",
        step: "add a subscriber to their topic",
    },
    Break {
        error: None,
        gain: "a loop without MQTT ends by itself",
        step: "remove that header as above",
    },
    Break {
        error: None,
        gain: "a message without a route is not lost",
        step: "list topics that you want to drop in `from.except`",
    },
    Break {
        error: Some("the admin token would cross the network"),
        gain: "no token crosses a network unencrypted by mistake",
        step: "write `allow_plaintext_credentials: true` in `admin`",
    },
    Break {
        error: None,
        gain: "strangers cannot send messages to an HTTP source by mistake",
        step: "`allow_anonymous: true`",
    },
    Break {
        error: None,
        gain: "no messages wait in memory by mistake",
        step: "`allow_temporary_data_dir: true`",
    },
    Break {
        error: None,
        gain: "a known way to lose messages is not overlooked",
        step: "make the choice that `check` names",
    },
    Break {
        error: None,
        gain: "a message of one Redis channel does not get the topic of another one",
        step: "subscribe to `pump%2F1`",
    },
    Break {
        error: None,
        gain: "a real finding of `check` stands out",
        step: "use `check --verbose`",
    },
    Break {
        error: Some("this recipe unpacks the bundles of one plant"),
        gain: "two sites that begin with the same recipe do not share their topics",
        step: "add `--prefix` to `init --recipe metered-cloud`",
    },
    Break {
        error: Some("this recipe needs the time zone"),
        gain: "the days of a meter do not begin at the midnight of another country",
        step: "add `--zone Europe/Berlin` to `init --recipe energy`",
    },
];
