//! Compares what a broker says about itself with what the configuration needs.

use std::time::Duration;

use bridge_core::quantity::show_duration;
use bridge_core::{QoS, TopicFilter};
use bridge_mqtt::{ConnAck, Protocol};
use bridge_transport_kit::{BrokerLimits, ProbeFinding, ProbeOptions, SessionUse, SkippedBy};

use super::client::RequestError;
use crate::settings::LIMITED_EXPIRY;
use crate::{QosUnavailable, RetainUnavailable, SessionConfig};

/// The bridge could not do what the configuration says.
pub(super) fn problem(text: impl Into<String>, settings: &[&str]) -> ProbeFinding {
    ProbeFinding {
        is_problem: true,
        text: text.into(),
        settings: settings.iter().map(ToString::to_string).collect(),
    }
}

/// The bridge works, but could work better.
pub(super) fn note(text: impl Into<String>, settings: &[&str]) -> ProbeFinding {
    ProbeFinding {
        is_problem: false,
        ..problem(text, settings)
    }
}

pub(super) const fn limits(said: &ConnAck) -> BrokerLimits {
    BrokerLimits {
        maximum_qos: said.maximum_qos,
        retain_available: said.retain_available,
        receive_maximum: said.receive_maximum,
        maximum_packet_size: said.maximum_packet_size,
        wildcards_available: said.wildcards_available,
        shared_available: said.shared_available,
        keep_alive: said.keep_alive,
    }
}

/// The broker has refused `own`, and has accepted `other`.
pub(super) fn other_version(
    own: &SessionConfig,
    other: &SessionConfig,
    is_two_way: bool,
    falls_back: bool,
) -> ProbeFinding {
    if own.protocol != other.protocol {
        let version = other.protocol;
        let mut finding = problem(
            format!("the broker accepts the login only with MQTT {version}"),
            &[&format!("protocol: {version}")],
        );
        if is_two_way && version == Protocol::V311 {
            finding
                .settings
                .push(format!("bridge_bit: {}", other.bridge_bit));
        }
        return finding;
    }
    let text = "the broker refuses the bridge bit; without it, new messages from this broker lose their \
                retain flag, and those of a two-way route come back once";
    let mut finding = problem(text, &["bridge_bit: false"]);
    finding.is_problem = !falls_back;
    if own.bridge_bit_fallback {
        finding
            .settings
            .push("bridge_bit_fallback: false".to_owned());
    }
    finding
}

/// Whether a broker that has no more than the QoS `highest` takes the messages of the bindings.
pub(super) fn published_qos(
    config: &SessionConfig,
    options: ProbeOptions,
    highest: QoS,
) -> Option<ProbeFinding> {
    let declared = config.limits.highest_qos();
    let needed = options
        .published_qos
        .filter(|qos| *qos > highest.min(declared))? as u8;
    let limit = format!("limits: {{ max_qos: {} }}", highest as u8);
    let mut settings = Vec::new();
    if config.protocol == Protocol::V311 && declared > highest {
        settings.push(limit.as_str());
    }
    let refuses = match config.qos_unavailable {
        QosUnavailable::Refuse => true,
        QosUnavailable::DowngradeTo1 => highest.min(declared) == QoS::AtMostOnce,
        QosUnavailable::Downgrade => false,
    };
    if refuses {
        settings.push("on_qos_unavailable: downgrade");
    }
    let highest = highest.min(declared) as u8;
    let cost = if highest == 0 {
        ", with which a cut can lose messages"
    } else {
        ""
    };
    let text = format!(
        "a binding sends messages with QoS {needed}, but the broker has only QoS {highest}{cost}"
    );
    (!settings.is_empty()).then(|| problem(text, &settings))
}

/// The broker has granted a filter with a lower QoS than the route asks for.
pub(super) fn granted_qos(filter: &TopicFilter, granted: QoS) -> ProbeFinding {
    let qos = granted as u8;
    let text = format!(
        "the broker grants `{filter}` only with QoS {qos}; change that at the broker, or accept it with `from.qos: {qos}`"
    );
    ProbeFinding {
        is_problem: granted == QoS::AtMostOnce,
        ..note(text, &[])
    }
}

/// The broker grants `regular`, but not the filter `fetch` for its retained messages.
pub(super) fn denied_fetch(
    regular: &TopicFilter,
    fetch: &TopicFilter,
    why: &RequestError,
    skipped: Option<SkippedBy>,
) -> ProbeFinding {
    let denied = format!(
        "the broker denies `{fetch}` ({why}), which fetches the retained messages of `{regular}`"
    );
    if skipped == Some(SkippedBy::Some) {
        let text = format!(
            "{denied}, so a route that skips replays gets them; allow this filter, or give that route a \
             session of its own"
        );
        return problem(text, &[]);
    }
    let text = format!(
        "{denied}, so they look like new messages, and steps can drop a restore; allow this filter"
    );
    note(text, &[])
}

pub(super) fn retain(
    config: &SessionConfig,
    options: ProbeOptions,
    said: &ConnAck,
) -> Option<ProbeFinding> {
    const TEXT: &str = "the broker takes no retained messages";
    match (config.protocol, config.retain_unavailable) {
        _ if said.retain_available || !options.retains => None,
        (Protocol::V311, _) => Some(problem(
            format!("{TEXT}; set `retain: never` at the bindings"),
            &[],
        )),
        (_, RetainUnavailable::Refuse) => Some(problem(TEXT, &["on_retain_unavailable: strip"])),
        (_, RetainUnavailable::Strip) => None,
    }
}

/// Whether a source keeps the session as long as the configuration says.
pub(super) fn session_expiry(config: &SessionConfig, said: &ConnAck) -> Option<ProbeFinding> {
    let asked = config.kind.expiry_seconds()?;
    let granted = said.session_expiry.filter(|granted| *granted < asked)?;
    if granted == 0 {
        let text = "the broker keeps no session, so messages are lost while the bridge is not connected; \
                    change that at the broker, or accept it";
        return Some(problem(text, &["session_mode: ephemeral"]));
    }
    let granted = Duration::from_secs(granted.into());
    if asked == u32::MAX && granted >= LIMITED_EXPIRY {
        let granted = show_duration(granted);
        return Some(note(
            format!("the broker keeps the session for {granted}"),
            &[],
        ));
    }
    let granted = show_duration(granted);
    let text = format!(
        "the broker keeps the session only for {granted}, so a longer outage loses its messages; raise that \
         at the broker, or accept it"
    );
    Some(problem(text, &[&format!("session_expiry: {granted}")]))
}

/// Whether the routes need subscription identifiers that the broker lacks. For MQTT 3.1.1, the check
/// of the file says so.
pub(super) fn identifiers(
    config: &SessionConfig,
    usage: &SessionUse,
    said: &ConnAck,
) -> Option<ProbeFinding> {
    const TEXT: &str = "the broker has no subscription identifiers";
    if config.protocol == Protocol::V311 || said.subscription_ids_available {
        return None;
    }
    let mut skipped = usage.wanted.skipped.iter();
    if let Some((filter, _)) = skipped.find(|(_, by)| **by == SkippedBy::Some) {
        let text = format!(
            "{TEXT}, so a route that skips replays gets those of `{filter}`; give that route a session of its own"
        );
        return Some(problem(text, &[]));
    }
    let filters = usage.wanted.filters();
    filters.iter().find_map(|a| {
        let b = filters.iter().find(|b| a != *b && a.overlaps(b))?;
        let text = format!(
            "{TEXT}, so a message for both `{a}` and `{b}` may arrive twice; use one filter that covers both"
        );
        Some(note(text, &[]))
    })
}
