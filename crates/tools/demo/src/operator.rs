//! What the person on call does in the demo: redrive the dead letters, and ask where they are.

use std::time::Duration;

use anyhow::ensure;
use bridge_control::{
    Control, DeadLetterFilter, FoundMessage, MessageFilter, MessageState, RedriveOptions, Selection,
};
use bridge_core::TopicFilter;
use bridge_runtime::TrailQuery;

use super::traffic::AUDIT;

/// More messages than the destination refuses in the demo.
const LIMIT: usize = 100;

/// What `find` says about the audit messages.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct FindAnswer {
    /// How many of them are delivered.
    pub(crate) delivered: u64,
    /// The id with which one of them has arrived.
    pub(crate) id: String,
    /// The lines about this message, the latest first.
    pub(crate) lines: Vec<String>,
}

/// Sends all refused messages again.
pub(crate) async fn redrive(control: &Control) -> anyhow::Result<()> {
    // On a busy machine, a message is stored before it is sent, and a refusal then defers it.
    for deferred in audits(control, MessageState::Deferred).await? {
        if let Some(entry) = deferred.place.entry() {
            control.try_now(entry, Duration::ZERO).await?;
        }
    }
    let all = Selection::Matching {
        filter: DeadLetterFilter::default(),
        limit: LIMIT,
    };
    for result in control.redrive(all, RedriveOptions::default()).await? {
        ensure!(
            result.outcome.is_success(),
            "{}: {}",
            result.id,
            result.outcome.as_str()
        );
    }
    Ok(())
}

/// Counts the delivered audit messages, and follows one of them from its arrival.
pub(crate) async fn find(control: &Control) -> anyhow::Result<FindAnswer> {
    let delivered = audits(control, MessageState::Delivered).await?;
    let redriven = delivered.iter().find_map(|message| message.cause);
    let Some(id) = redriven.or_else(|| Some(delivered.first()?.id)) else {
        return Ok(FindAnswer::default());
    };
    let which = TrailQuery {
        ids: vec![id],
        ..TrailQuery::default()
    };
    let history = search(
        control,
        &MessageFilter {
            which,
            ..MessageFilter::default()
        },
    )
    .await?;
    Ok(FindAnswer {
        delivered: delivered.len() as u64,
        id: id.to_string(),
        lines: history
            .iter()
            .map(|found| found.place.to_string())
            .collect(),
    })
}

async fn audits(control: &Control, state: MessageState) -> anyhow::Result<Vec<FoundMessage>> {
    let which = TrailQuery {
        topics: TopicFilter::parse(AUDIT)?.into(),
        ..TrailQuery::default()
    };
    search(
        control,
        &MessageFilter {
            which,
            state: Some(state),
            ..MessageFilter::default()
        },
    )
    .await
}

/// Reads all pages, because a page may end early.
async fn search(control: &Control, filter: &MessageFilter) -> anyhow::Result<Vec<FoundMessage>> {
    let (mut found, mut cursor) = (Vec::new(), None);
    loop {
        let page = control.find(filter, LIMIT, cursor.as_ref()).await?;
        found.extend(page.messages);
        cursor = page.next;
        if cursor.is_none() {
            return Ok(found);
        }
    }
}
