//! Finds the streams of each filter, also later ones, and gives each a [`StreamReader`].

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, TopicFilter};
use bridge_transport_kit::{
    LinkFault, Receiver, RefusedFilters, SavedPosition, SourceInbox, StartPosition,
};
use futures_util::future::try_join_all;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::connection::NatsConnection;
use crate::consumer::{self, DurableConsumer, UnreadableSubject};
use crate::reader::{ReadContext, StreamReader, pause};
use crate::{NatsSettings, mapping};

/// The time between two looks for further streams of a filter.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(5);

pub(crate) struct NatsReceiver {
    settings: Arc<NatsSettings>,
    readers: Vec<FilterReader>,
}

struct FilterReader {
    filter: TopicFilter,
    subject: String,
    /// The streams that the filter had when it was first read. A later one has no old messages to skip.
    first_streams: SavedPosition<Vec<String>>,
    streams: BTreeMap<String, StreamReader>,
}

// === impl NatsReceiver ===

impl NatsReceiver {
    pub(crate) fn new(settings: Arc<NatsSettings>, filters: &[TopicFilter]) -> Self {
        let group = settings.options.consumer.name(&settings);
        let stream = settings.options.stream.as_deref().unwrap_or("*");
        let reader = |filter: &TopicFilter| {
            let subject = mapping::filter_subject(filter)?;
            Some(FilterReader {
                filter: filter.clone(),
                first_streams: SavedPosition::new(
                    &settings,
                    &format!("{group} {subject} first of {stream}"),
                ),
                subject,
                streams: BTreeMap::new(),
            })
        };
        let readers = filters.iter().filter_map(reader).collect();
        Self { settings, readers }
    }

    async fn receive(&mut self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        let nats = &NatsConnection::open(&self.settings).await?;
        let filters = self.readers.len();
        let readers = self.readers.iter_mut();
        tokio::select! {
            biased;
            ended = try_join_all(readers.map(|reader| reader.run(nats, inbox, filters))) => ended?,
            fault = nats.lost() => return Err(fault),
        };
        let flushed = nats.wait(0, nats.client.flush()).await?;
        flushed.map_err(|_| nats.ended())
    }
}

impl Receiver for NatsReceiver {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.receive(inbox))
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(async {
            let (nats, mut refused) = (NatsConnection::open(&self.settings).await?, Vec::new());
            for reader in &self.readers {
                let why = why_unreadable(&nats, &reader.subject).await?;
                refused.extend(why.map(|why| (reader.filter.clone(), why.to_string())));
            }
            Ok(refused)
        })
    }
}

// === impl FilterReader ===

impl FilterReader {
    /// Reads until the inbox is closed. All `filters` share the room of the inbox.
    async fn run(
        &mut self,
        nats: &NatsConnection,
        inbox: &SourceInbox,
        filters: usize,
    ) -> Result<(), LinkFault> {
        while !inbox.is_closed() {
            let why = match consumer::streams(nats, &self.subject).await? {
                Err(refusal) => refusal.into(),
                Ok(names) => {
                    self.set_streams(&nats.settings, inbox, &names).await;
                    if !names.is_empty() {
                        self.read(nats, inbox, filters, &names).await?;
                        continue;
                    }
                    UnreadableSubject::NoStream(self.subject.clone())
                }
            };
            inbox.report_subscription(&self.filter, Some(why.to_string()));
            pause(inbox).await;
        }
        Ok(())
    }

    async fn set_streams(
        &mut self,
        settings: &NatsSettings,
        inbox: &SourceInbox,
        names: &[String],
    ) {
        let mut old_streams = Vec::new();
        if settings.options.consumer.start == StartPosition::Latest
            && let Ok(first) = self.first_streams.get(inbox).await
        {
            old_streams = first.unwrap_or_else(|| names.to_vec());
            self.first_streams.set(inbox, old_streams.clone()).await;
        }
        self.streams.retain(|name, _| names.contains(name));
        for name in names {
            let reader =
                || StreamReader::new(settings, name, &self.subject, old_streams.contains(name));
            self.streams.entry(name.clone()).or_insert_with(reader);
        }
    }

    /// Reads the streams `names` until the inbox is closed, or the filter has other streams.
    async fn read(
        &mut self,
        nats: &NatsConnection,
        inbox: &SourceInbox,
        filters: usize,
        names: &[String],
    ) -> Result<(), LinkFault> {
        let (filter, subject, refusals) =
            (&self.filter, &self.subject, Mutex::new(BTreeMap::new()));
        let report = |stream: &str, refusal: Option<String>| {
            let mut refusals = refusals.lock();
            refusals.insert(stream.to_owned(), refusal);
            if refusals.len() == names.len() {
                let all: Vec<&str> = refusals.values().flatten().map(String::as_str).collect();
                inbox.report_subscription(filter, (!all.is_empty()).then(|| all.join("; ")));
            }
        };
        let cx = ReadContext {
            nats,
            inbox,
            readers: (filters * names.len()).max(1),
            report: &report,
        };
        let changed = async {
            loop {
                sleep(DISCOVERY_INTERVAL).await;
                let found = nats.if_answered(consumer::streams(nats, subject)).await?;
                if matches!(found, Some(Ok(found)) if found != names) && !inbox.is_closed() {
                    return Ok::<_, LinkFault>(());
                }
            }
        };
        tokio::select! {
            biased;
            ended = try_join_all(self.streams.values_mut().map(|reader| reader.run(cx))) => ended.map(drop),
            changed = changed => changed,
        }
    }
}

async fn why_unreadable(
    nats: &NatsConnection,
    subject: &str,
) -> Result<Option<UnreadableSubject>, LinkFault> {
    let names = match consumer::streams(nats, subject).await? {
        Ok(names) => names,
        Err(refusal) => return Ok(Some(refusal.into())),
    };
    for name in &names {
        if let Err(why) = DurableConsumer::find(nats, name, subject).await? {
            return Ok(Some(why));
        }
    }
    Ok((names.is_empty()).then(|| UnreadableSubject::NoStream(subject.to_owned())))
}
