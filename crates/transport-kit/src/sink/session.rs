//! Makes a [`Session`] of a [`Transport`] and its settings.

use std::sync::Arc;

use bridge_core::{Answer, BoxFuture, Clock, Outgoing, Permit};
use tokio::time::Instant;

use crate::credentials::CredentialStore;
use crate::{
    BatchSink, BatchSlot, LinkFault, ProbeOptions, ProbeReport, ReceiverSource, Roles, Sender,
    Session, SessionInfo, SessionReader, SessionSettings, SessionState, SessionUse, SessionWriter,
    Side, Transport,
};

/// A session that writes with a [`BatchSink`], and reads with a [`ReceiverSource`].
#[derive(Debug)]
pub struct BatchSession<T: Transport> {
    /// The transport.
    pub transport: &'static T,
    /// The settings.
    pub settings: Arc<SessionSettings<T::Options>>,
}

impl<T: Transport> Session for BatchSession<T> {
    fn info(&self, _: Roles) -> SessionInfo {
        let description = self.transport.description();
        SessionInfo {
            transport: description.name,
            urls: self.settings.urls().map(ToString::to_string).collect(),
            group: self.transport.group(&self.settings),
            keeps_messages: self.transport.keeps_messages(&self.settings),
            is_at_most_once: self.transport.is_at_most_once(),
            ..SessionInfo::default()
        }
    }

    fn credentials(&self) -> Option<&CredentialStore> {
        Some(&self.settings.credentials)
    }

    fn keeps(&self, side: Side, usage: &SessionUse, new: (&dyn Session, &SessionUse)) -> bool {
        let settings = new.0.downcast_ref::<Self>().map(|new| &new.settings);
        settings == Some(&self.settings)
            && (side == Side::Writer || usage.wanted.filters() == new.1.wanted.filters())
    }

    /// The login is among the options.
    fn has_same_recipient(&self, new: &dyn Session) -> bool {
        new.downcast_ref::<Self>().is_some_and(|new| {
            let (old, new) = (&self.settings, &new.settings);
            old.urls().eq(new.urls()) && old.options == new.options
        })
    }

    fn start_reader(
        &self,
        usage: &SessionUse,
        clock: Arc<dyn Clock>,
        _: Option<Arc<dyn Permit>>,
        state: SessionState,
    ) -> Option<Arc<dyn SessionReader>> {
        let (settings, filters) = (self.settings.clone(), usage.wanted.filters());
        let source = ReceiverSource::start(self.transport, settings, filters, clock)?;
        Some(Arc::new(source.with_documents(state.own)))
    }

    fn start_writer(
        &self,
        _: &SessionUse,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Option<Arc<dyn SessionWriter>> {
        let settings = self.settings.clone();
        let sink = BatchSink::start(self.transport, settings, clock, permit);
        Some(Arc::new(sink))
    }

    fn probe<'a>(
        &'a self,
        usage: &'a SessionUse,
        tests: &'a [Outgoing],
        options: ProbeOptions,
    ) -> BoxFuture<'a, Vec<ProbeReport>> {
        Box::pin(async move {
            let advice = self.transport.advice(usage.roles).map(str::to_owned);
            let mut report = ProbeReport {
                server: self.settings.url.to_string(),
                advice: advice.into_iter().collect(),
                ..ProbeReport::default()
            };
            let probed = self.fill(&mut report, usage, tests, options.publish).await;
            report.failure = probed.err().map(|fault| fault.to_string());
            vec![report]
        })
    }
}

impl<T: Transport> BatchSession<T> {
    /// Tests the sides that the routes use, and notes each result in `report`.
    async fn fill(
        &self,
        report: &mut ProbeReport,
        usage: &SessionUse,
        tests: &[Outgoing],
        publish: bool,
    ) -> Result<(), LinkFault> {
        let Self {
            transport,
            settings,
        } = self;
        let filters = usage.wanted.filters();
        if !filters.is_empty()
            && let Some(mut receiver) = transport.receiver(settings.clone(), &filters)
        {
            let began = Instant::now();
            let refused = settings.connect_in_time(receiver.probe()).await;
            report.steps.push(("preparing to read", began.elapsed()));
            let refused = refused?;
            for filter in &filters {
                let why = refused.iter().find(|(refused, _)| refused == filter);
                let why = why.map(|(_, why)| why.clone());
                report.filters.push((filter.to_string(), why));
            }
            if !usage.roles.destination {
                return Ok(());
            }
        }
        let began = Instant::now();
        let connecting = transport.connect(settings.clone());
        let sender = settings.connect_in_time(connecting).await;
        report.steps.push(("connecting", began.elapsed()));
        let sender = sender?;
        for test in tests {
            if let Some(table) = sender.check_table(test).await? {
                if !report.tables.contains(&table) {
                    report.tables.push(table);
                }
                continue;
            }
            let why = if publish {
                why_not_accepted(&*sender, test.clone()).await
            } else {
                sender.probe(test).await?
            };
            report.topics.push((test.message.topic.to_string(), why));
        }
        Ok(())
    }
}

async fn why_not_accepted(sender: &dyn Sender, outgoing: Outgoing) -> Option<String> {
    let mut batch = [BatchSlot::from(outgoing)];
    if let Err(fault) = sender.send(&mut batch).await {
        return Some(fault.to_string());
    }
    let [BatchSlot { answer, .. }] = batch;
    match answer {
        Some(Answer::Accepted | Answer::Skipped | Answer::NoSubscriber) => None,
        mut other => Some(other.as_mut().and_then(Answer::detail_mut).map_or_else(
            || "no answer arrived".to_owned(),
            |detail| detail.chars().take(200).collect(),
        )),
    }
}
