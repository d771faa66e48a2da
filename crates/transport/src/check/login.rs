//! Finds a client id and a version of MQTT with which the test can log in.
//!
//! A broker may allow one connection for each login, or replace the client id by the user name. So
//! no login is safe while a bridge may be connected with it: then the test only opens the
//! connection. Otherwise it logs in with a client id of its own, or with that of the session if the
//! broker accepts no other. For the design see
//! `docs/dev/design-mqtt.md#one-connection-for-both-directions`.

use bridge_mqtt::{ConnAck, Protocol};
use bridge_transport_kit::ProbeReport;

use super::client::ProbeClient;
use super::findings;
use crate::connection::DisconnectReason;
use crate::{MqttLogin, SessionConfig};

/// Returns the settings that have worked, and the answer of the broker. Otherwise `report` says why
/// there are none.
pub(super) async fn log_in(
    own: &SessionConfig,
    spares_bridge: bool,
    is_two_way: bool,
    report: &mut ProbeReport,
) -> Option<(SessionConfig, ConnAck)> {
    let tls = own.brokers.first.tls.as_ref();
    if spares_bridge
        && (own.login != MqttLogin::default() || tls.is_some_and(|tls| tls.client.is_some()))
    {
        let mut client = ProbeClient::new(own.clone());
        match client.reach().await {
            Ok(()) => skip(report, "some brokers allow one connection for each login"),
            Err(why) => report.failure = Some(why.to_string()),
        }
        report.steps = client.steps;
        return None;
    }
    let mut ids = vec![format!("{}-check-{}", own.client_id, std::process::id())];
    ids.extend((!spares_bridge).then(|| own.client_id.clone()));
    let mut refusal = match attempt(own, &ids, report).await {
        Ok(login) => return Some(login),
        Err(refusal) => refusal,
    };
    let falls_back = own.bridge_bit_fallback && refusal.may_refuse_bridge_bit();
    for (protocol, bridge_bit) in other_versions(own, is_two_way, &refusal) {
        let other = SessionConfig {
            protocol,
            bridge_bit,
            ..own.clone()
        };
        match attempt(&other, &ids, report).await {
            Ok(login) => {
                let finding = findings::other_version(own, &other, is_two_way, falls_back);
                report.failure = finding.is_problem.then(|| refusal.to_string());
                report.findings.push(finding);
                return Some(login);
            }
            Err(why) if falls_back && protocol == own.protocol => refusal = why,
            Err(_) => {}
        }
    }
    if spares_bridge && may_concern_the_id(&refusal) {
        skip(
            report,
            &format!("another client id did not work ({refusal})"),
        );
    } else {
        report.failure = Some(refusal.to_string());
    }
    None
}

/// Logs in and out with the first of the client ids that the broker accepts.
async fn attempt(
    config: &SessionConfig,
    ids: &[String],
    report: &mut ProbeReport,
) -> Result<(SessionConfig, ConnAck), DisconnectReason> {
    let mut result = Err(DisconnectReason::Closed);
    for client_id in ids.iter().cloned() {
        let config = SessionConfig {
            client_id,
            ..config.clone()
        };
        let mut client = ProbeClient::new(config.clone());
        result = client.connect().await.map(|connack| (config, connack));
        client.disconnect().await;
        report.steps = client.steps;
        if !result.as_ref().is_err_and(may_concern_the_id) {
            break;
        }
    }
    result
}

const fn may_concern_the_id(refusal: &DisconnectReason) -> bool {
    matches!(
        refusal,
        DisconnectReason::Refused(_) | DisconnectReason::ClosedUnanswered
    ) && !refusal.refuses_version()
}

/// The versions, each with its bridge bit, that are worth a try after a refusal.
fn other_versions(
    own: &SessionConfig,
    is_two_way: bool,
    refusal: &DisconnectReason,
) -> Vec<(Protocol, bool)> {
    let is_about_login = match refusal {
        DisconnectReason::Unreachable(_) | DisconnectReason::Keys(_) => return Vec::new(),
        DisconnectReason::Refused((code, _)) => matches!(code.get(), 0x86 | 0x87),
        _ => false,
    };
    let mut versions = Vec::new();
    versions.extend(own.bridge_bit.then_some((Protocol::V311, false)));
    match own.protocol {
        // Further wrong logins could lock the account.
        _ if is_about_login => {}
        Protocol::V311 => versions.push((Protocol::V5, false)),
        Protocol::V5 => versions.extend([(Protocol::V311, is_two_way), (Protocol::V311, false)]),
    }
    versions.dedup();
    versions
}

fn skip(report: &mut ProbeReport, why: &str) {
    report.skipped_login = true;
    report.not_tried = Some(format!(
        "the login, the topic filters and the topics: a bridge with this configuration may be running, and \
         {why}. `mqtt-bridge status` shows whether the bridge is connected; to try it here, stop the bridge, \
         or add --force-login, which may disconnect it once"
    ));
}
