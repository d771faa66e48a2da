//! The settings that a removed binding needs after a restart, to finish with its waiting messages.

use std::num::{NonZeroU8, NonZeroU16, NonZeroU32};
use std::time::Duration;

use bridge_core::{BatchLimits, BindingKey, Envelope, Name, OrderBy, QoS, Template};
use serde::{Deserialize, Deserializer, Serialize};

use crate::{
    BindingSpec, CatchUp, DeadLetterBounds, DeferralSpec, OnExpired, OnRemoved, QueueBounds,
    RetainPolicy,
};

/// The fields of a [`BindingSpec`], without secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RemovalSettings {
    pub(super) on_removed: OnRemoved,
    /// Other bindings have taken its topics to the same place, so it drains whatever the file said.
    #[serde(default)]
    pub(super) is_superseded: bool,
    /// `None` if they may contain a secret. Then the binding cannot send after a restart.
    templates: Option<Templates>,
    qos: Option<u8>,
    retain: RetainPolicy,
    max_in_flight: NonZeroU16,
    queue: QueueBounds,
    deferral: DeferralSpec,
    dead_letters: DeadLetterBounds,
    max_attempts: NonZeroU32,
    on_expired: OnExpired,
    catch_up: CatchUp,
    max_hops: Option<NonZeroU8>,
    id_header: Option<String>,
    /// The fields of [`BatchLimits`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    batch: Option<(u16, u64, Duration)>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    fixed_address: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    folds_header_names: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Templates {
    topic: String,
    headers: Vec<(String, String)>,
    parameters: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    order_by: Option<String>,
}

/// Settings that another version has written in an unknown form must not make the whole record invalid.
pub(super) fn or_none<'de, D: Deserializer<'de>>(
    json: D,
) -> Result<Option<RemovalSettings>, D::Error> {
    Ok(serde_json::from_value(Deserialize::deserialize(json)?).ok())
}

impl RemovalSettings {
    pub(super) fn can_drain(&self) -> bool {
        self.on_removed == OnRemoved::Drain && self.templates.is_some()
    }

    /// Makes the binding drain, if it can.
    pub(super) const fn supersede(&mut self) {
        if self.templates.is_some() {
            (self.on_removed, self.is_superseded) = (OnRemoved::Drain, true);
        }
    }

    pub(super) fn of(spec: &BindingSpec, has_secret: bool) -> Self {
        let Envelope {
            id_header,
            headers,
            folds_header_names,
            parameters,
            order_by,
            batch,
            fixed_address,
        } = &spec.envelope;
        let texts = |templates: &[(String, Template)]| {
            let text = |(name, value): &(String, Template)| (name.clone(), value.to_string());
            templates.iter().map(text).collect()
        };
        // Any literal text in a header may be a secret.
        let is_literal = |(_, value): &(String, Template)| value.has_literal();
        // So may literal text in a query. It is recorded only if the file asks for more than `keep`.
        let mut query = parameters.iter().filter(|it| it.0.starts_with("query."));
        let has_literal = headers.iter().any(is_literal)
            || (spec.on_removed == OnRemoved::Keep && query.any(is_literal));
        Self {
            is_superseded: false,
            on_removed: spec.on_removed,
            templates: (!has_secret && !has_literal).then(|| Templates {
                topic: spec.topic.to_string(),
                headers: texts(headers),
                parameters: texts(parameters),
                order_by: order_by.as_ref().map(OrderBy::to_string),
            }),
            qos: spec.qos.map(|qos| qos as u8),
            retain: spec.retain,
            max_in_flight: spec.max_in_flight,
            queue: spec.queue,
            deferral: spec.deferral,
            dead_letters: spec.dead_letters,
            max_attempts: spec.max_attempts,
            on_expired: spec.on_expired,
            catch_up: spec.catch_up,
            max_hops: spec.max_hops,
            id_header: id_header.clone(),
            batch: batch.map(|it| (it.max_messages, it.max_bytes, it.linger)),
            fixed_address: *fixed_address,
            folds_header_names: *folds_header_names,
        }
    }

    /// The settings of the binding `key`; `None` if it has to send and cannot.
    pub(super) fn spec(&self, key: &BindingKey, sink: Name) -> Option<BindingSpec> {
        let (topic, headers, parameters) = match &self.templates {
            Some(it) => (it.topic.as_str(), &it.headers[..], &it.parameters[..]),
            None if self.on_removed == OnRemoved::Drain => return None,
            None => ("{topic}", &[][..], &[][..]),
        };
        let parsed = |texts: &[(String, String)]| -> Option<_> {
            let parse =
                |(name, text): &(String, String)| Some((name.clone(), Template::parse(text).ok()?));
            texts.iter().map(parse).collect()
        };
        let order_by = self
            .templates
            .as_ref()
            .and_then(|it| it.order_by.as_deref());
        let order_by = order_by.map(OrderBy::parse).transpose().ok()?;
        Some(BindingSpec {
            name: key.binding.clone(),
            sink,
            topic: Template::parse_topic(topic).ok()?,
            qos: self.qos.and_then(QoS::from_u8),
            retain: self.retain,
            max_in_flight: self.max_in_flight,
            queue: self.queue,
            deferral: self.deferral,
            dead_letters: self.dead_letters,
            max_attempts: self.max_attempts,
            on_expired: self.on_expired,
            on_removed: self.on_removed,
            catch_up: self.catch_up,
            max_hops: self.max_hops,
            envelope: Envelope {
                id_header: self.id_header.clone(),
                headers: parsed(headers)?,
                folds_header_names: self.folds_header_names,
                parameters: parsed(parameters)?,
                order_by,
                batch: self
                    .batch
                    .map(|(max_messages, max_bytes, linger)| BatchLimits {
                        max_messages,
                        max_bytes,
                        linger,
                    }),
                fixed_address: self.fixed_address,
            },
            response_topics: [].into(),
            steps: Vec::new(),
        })
    }
}
