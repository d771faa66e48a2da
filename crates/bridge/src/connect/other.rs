//! `bridge check --connect` for a session of a transport other than MQTT.

use bridge_config::{Config, OtherSession};
use bridge_core::{Answer, Outgoing};
use bridge_transport_kit::{BatchSlot, LinkFault, Roles, Sender};
use tokio::time::Instant;

use super::{SessionReport, test_messages};
use crate::sessions::{filters, sinks, sources};

/// Tests the sides of a session that its routes use.
pub(super) async fn ask(config: &Config, session: &OtherSession, publish: bool) -> SessionReport {
    let name = &session.settings.name;
    let roles = Roles {
        source: sources(config).contains(name),
        destination: sinks(config).contains(name),
    };
    let mut report = SessionReport {
        session: session.settings.name.clone(),
        broker: session.settings.url.to_string(),
        steps: Vec::new(),
        result: Ok(None),
        filters: Vec::new(),
        topics: Vec::new(),
        tried_topics: publish,
        advice: session
            .transport
            .advice(roles)
            .map(str::to_owned)
            .into_iter()
            .collect(),
    };
    if let Err(fault) = fill(&mut report, config, session).await {
        report.result = Err(fault.to_string());
    }
    report
}

async fn fill(
    report: &mut SessionReport,
    config: &Config,
    session: &OtherSession,
) -> Result<(), LinkFault> {
    let OtherSession {
        transport,
        settings,
    } = session;
    let filters = filters(config, &settings.name);
    if !filters.is_empty()
        && let Some(mut receiver) = transport.receiver(settings.clone(), &filters)
    {
        let began = Instant::now();
        let refused = settings.connect_in_time(receiver.probe()).await;
        report.steps.push(("preparing to read", began.elapsed()));
        let refused = refused?;
        for filter in &filters {
            let why = refused.iter().find(|(refused, _)| refused == filter);
            report
                .filters
                .push((filter.to_string(), why.map(|(_, why)| why.clone())));
        }
        if !sinks(config).contains(&settings.name) {
            return Ok(());
        }
    }
    let began = Instant::now();
    let sender = settings
        .connect_in_time(transport.connect(settings.clone()))
        .await;
    report.steps.push(("connecting", began.elapsed()));
    let sender = sender?;
    for test in test_messages(config, &settings.name) {
        let topic = test.message.topic.to_string();
        let why = if report.tried_topics {
            why_not_accepted(&*sender, test).await
        } else {
            None
        };
        report.topics.push((topic, why));
    }
    Ok(())
}

async fn why_not_accepted(sender: &dyn Sender, outgoing: Outgoing) -> Option<String> {
    let mut batch = [BatchSlot {
        outgoing,
        answer: None,
    }];
    if let Err(fault) = sender.send(&mut batch).await {
        return Some(fault.to_string());
    }
    let [BatchSlot { answer, .. }] = batch;
    match answer {
        Some(Answer::Accepted) => None,
        Some(
            Answer::Refused(_, words)
            | Answer::Failed {
                detail: Some(words),
                ..
            },
        ) => Some(words.chars().take(200).collect()),
        _ => Some("no answer arrived".to_owned()),
    }
}
