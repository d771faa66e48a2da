//! Converts a message for one binding, in the same way on the live path, from the queue and with
//! the retain flag.

use std::num::NonZeroU8;

use bridge_core::mqtt_header::HeaderPolicy;
use bridge_core::{
    ArrivalTime, ConnectionLimits, Envelope, Expiry, Message, MessageStage, Name, OrderBy,
    Outgoing, QoS, REPAIR_PROPERTY, Reason, Refusal, RenderError, StoredMessage, TemplateContext,
    Timestamp, Topic, UserProperties, mqtt_header,
};

use crate::BindingSpec;

/// The user property that counts the bindings with `max_hops` that a message has passed.
const HOPS: &str = "bridge-hops";
/// Why a binding does not publish a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MappingError {
    /// The expiry interval of the message is over.
    Expired,
    /// The message can never be published here.
    Refused(Reason),
    /// The same, with a text for the dead letter, such as the template that has no result.
    Explained(Reason, String),
}

impl MappingError {
    fn template(name: &str, error: RenderError) -> Self {
        let reason = match error {
            RenderError::MissingLevel { .. } => Reason::TopicInvalid,
            _ => Reason::Refused(Refusal::Rejected),
        };
        Self::Explained(reason, format!("not sent: `{name}` has no value: {error}"))
    }
}

/// The message that `binding` publishes for `stored` at `now`, to a broker with `limits`.
/// `topic` is the result of [`topic`].
pub(crate) fn outgoing(
    (stored, received): (&StoredMessage, ArrivalTime),
    topic: Option<Topic>,
    route: &Name,
    binding: &BindingSpec,
    limits: &ConnectionLimits,
    now: Timestamp,
) -> Result<Outgoing, MappingError> {
    let mut properties = stored.message.properties.clone();
    if stored.stage == MessageStage::InvalidBundle {
        let why = "not sent: a redrive does not unpack; publish the payload to its topic again";
        return Err(MappingError::Explained(
            Reason::InvalidBundle,
            why.to_owned(),
        ));
    }
    if stored.stage == MessageStage::Unrouted {
        let why = "not sent: the route of this binding does not take its topic; add a filter for it, and then redrive it";
        return Err(MappingError::Explained(Reason::Unrouted, why.to_owned()));
    }
    match stored.message.expiry_left(stored.received, now) {
        Expiry::Never => {}
        Expiry::In(seconds) => properties.message_expiry = Some(seconds),
        Expiry::Expired => return Err(MappingError::Expired),
    }
    binding
        .envelope
        .remove_unlisted(&mut properties.user_properties);
    if stored.cause.is_some() && properties.user_properties.get(REPAIR_PROPERTY).is_some() {
        // The operator has asked for this message, so it needs no running comparison (I21).
        properties
            .user_properties
            .remove(|name| name == REPAIR_PROPERTY);
    }
    if let Some(most) = binding.max_hops {
        count_hop(&mut properties.user_properties, most)?;
    }
    if let Some(original) = &mut properties.response_topic {
        let mut carried_back = binding.response_topics.iter();
        if let Some(mapped) = carried_back.find_map(|topics| topics.map(original)) {
            mapped.as_str().clone_into(original);
        }
    }
    let context = TemplateContext::of(stored, route).received_at(received.time);
    let topic = topic.map_or_else(|| binding.topic.render_topic(&context), Ok);
    let topic = topic.map_err(|error| {
        let detail = match error {
            RenderError::MissingValue => format!("not sent: {error}: {}", binding.topic),
            _ => format!("not sent: {error}"),
        };
        MappingError::Explained(Reason::TopicInvalid, detail)
    })?;
    let qos = if limits.retain_available && limits.maximum_qos > QoS::AtMostOnce {
        binding.qos_of(&stored.message)
    } else {
        binding.qos.unwrap_or(stored.message.qos)
    };
    let envelope = &binding.envelope;
    if envelope.mqtt_header != HeaderPolicy::Ignore {
        set_header(
            &mut properties.user_properties,
            envelope,
            mqtt_header::NAME,
            "",
        );
    }
    for (name, template) in &envelope.headers {
        let value = template.render(&context);
        let value = value.map_err(|error| MappingError::template(name, error))?;
        set_header(&mut properties.user_properties, envelope, name, &value);
    }
    if envelope.mqtt_header == HeaderPolicy::Add {
        let Message { topic, retain, .. } = &stored.message;
        let value = mqtt_header::value(topic, *retain, &properties, now);
        set_header(
            &mut properties.user_properties,
            envelope,
            mqtt_header::NAME,
            &value,
        );
    }
    if let Some(name) = &envelope.id_header {
        set_header(
            &mut properties.user_properties,
            envelope,
            name,
            &stored.id.to_string(),
        );
    }
    let mut parameters = Vec::with_capacity(envelope.parameters.len());
    for (name, template) in &envelope.parameters {
        let value = if envelope.ordering_parameter.as_ref() == Some(name) {
            template.value(&context.received_at(received.for_comparison()))
        } else {
            template.value(&context)
        };
        let value = value.map_err(|error| MappingError::template(name, error))?;
        parameters.push((name.clone(), value));
    }
    let message = Message {
        topic,
        payload: stored.message.payload.clone(),
        qos,
        retain: binding.retain.apply(&stored.message),
        properties,
    };
    let seconds = stored.message.properties.message_expiry;
    let interval = seconds.map(|it| std::time::Duration::from_secs(it.into()));
    Ok(Outgoing {
        message,
        settings: envelope.settings.clone(),
        parameters,
        dispatch: None,
        entry: None,
        expires_in: interval.map(|it| it.saturating_sub(now.since(stored.received))),
    })
}

/// Replaces the user properties with this name. An empty value only removes them.
fn set_header(pairs: &mut UserProperties, envelope: &Envelope, name: &str, value: &str) {
    let fold = |byte: u8| match byte {
        byte if envelope.folds_header_names && byte.is_ascii_punctuation() => b'-',
        byte => byte.to_ascii_lowercase(),
    };
    pairs.remove(|known| known.bytes().map(fold).eq(name.bytes().map(fold)));
    if !value.is_empty() {
        pairs.push(name, value);
    }
}

/// Increases the hop count of a message, or refuses the message if the count has reached `most`.
fn count_hop(pairs: &mut UserProperties, most: NonZeroU8) -> Result<(), MappingError> {
    let before = pairs.get(HOPS).and_then(|count| count.parse().ok());
    let hops: u32 = before.unwrap_or(0);
    if hops >= u32::from(most.get()) {
        return Err(MappingError::Refused(Reason::TooManyHops));
    }
    pairs.remove(|name| name == HOPS);
    pairs.push(HOPS, &(hops + 1).to_string());
    Ok(())
}

impl BindingSpec {
    /// The topic to which this binding of `route` publishes `stored`, if the topic is valid.
    pub fn destination_topic(&self, stored: &StoredMessage, route: &Name) -> Option<Topic> {
        let context = TemplateContext::of(stored, route);
        self.topic.render_topic(&context).ok()
    }
}

/// The key of `stored`, if `binding` has `order_by`.
pub(crate) fn order_key(
    stored: &StoredMessage,
    route: &Name,
    binding: &BindingSpec,
) -> Option<Topic> {
    let text = match binding.envelope.order_by.as_ref()? {
        OrderBy::Topic => None,
        OrderBy::Template(template) => template.render(&TemplateContext::of(stored, route)).ok(),
        OrderBy::Nothing => Some(stored.id.to_string()),
    };
    // Two different texts may get the same key. Their messages then keep a common order, which is
    // slower but correct.
    let key = text.and_then(|text| Topic::parse(&text.replace(['+', '#', '\0'], "_")).ok());
    Some(key.unwrap_or_else(|| stored.message.topic.clone()))
}

#[cfg(test)]
mod tests {
    use bridge_core::MessageStage;
    use std::time::Duration;

    use bridge_core::{MessageId, Template};

    use super::*;
    use crate::{
        CatchUp, DeadLetterBounds, DeferralSpec, OnDeadLettersFull, OnExpired, OnFull, QueueBounds,
        RetainPolicy,
    };

    const LIMITS: ConnectionLimits = ConnectionLimits {
        window: 10,
        connections: 1,
        maximum_packet_size: None,
        maximum_qos: QoS::ExactlyOnce,
        retain_available: true,
    };

    fn binding() -> BindingSpec {
        BindingSpec {
            name: Name::parse("cloud").unwrap(),
            sink: Name::parse("cloud").unwrap(),
            topic: Template::parse_topic("plants/7/{topic}").unwrap(),
            qos: None,
            retain: RetainPolicy::Keep,
            max_in_flight: 100.try_into().unwrap(),
            queue: QueueBounds {
                max_entries: 10,
                max_bytes: 1_000,
                on_full: OnFull::Backpressure,
                max_age: None,
                qos0: crate::Qos0Policy::Keep,
                keep: crate::KeepPolicy::All,
            },
            deferral: DeferralSpec {
                window: Duration::from_secs(900),
                retry_interval: Duration::from_secs(120),
                max_entries: 10,
                max_bytes: 1_000,
            },
            dead_letters: DeadLetterBounds {
                max_entries: 10,
                max_bytes: 1_000,
                on_full: OnDeadLettersFull::DiscardNewest,
            },
            max_attempts: 10.try_into().unwrap(),
            on_expired: OnExpired::Drop,
            queue_key: "all/out".parse().unwrap(),
            retired: false,
            catch_up: CatchUp::default(),
            max_hops: None,
            envelope: bridge_core::Envelope::default(),
            response_topics: [].into(),
            steps: Vec::new(),
        }
    }

    fn stored(expiry: Option<u32>) -> StoredMessage {
        let mut message = Message::new(Topic::parse("sensors/1").unwrap(), "x");
        message.retain = true;
        message.properties.message_expiry = expiry;
        let received = Timestamp::from_millis(1_000_000);
        StoredMessage {
            id: MessageId::new(received, [0; 10]),
            cause: None,
            original: None,
            exchange: None,
            stage: MessageStage::Ready,
            session: Name::parse("plant").unwrap(),
            received,
            message,
        }
    }

    #[test]
    fn i21_a_redriven_message_neither_replaces_another_one_nor_is_replaced() {
        let (mut binding, mut stored) = (binding(), stored(None));
        binding.queue.keep = crate::KeepPolicy::Newest;
        let route = Name::parse("telemetry").unwrap();
        assert!(binding.replacement_key(&stored, &route).is_some());
        stored.cause = Some(bridge_core::RedriveOrigin {
            id: stored.id,
            redrives: 1,
        });
        assert_eq!(binding.replacement_key(&stored, &route), None);
    }

    fn map(
        stored: &StoredMessage,
        binding: &BindingSpec,
        waited_ms: u64,
    ) -> Result<Message, MappingError> {
        let now = Timestamp::from_millis(1_000_000 + waited_ms);
        let route = Name::parse("telemetry").unwrap();
        outgoing(
            (stored, stored.received.into()),
            binding.destination_topic(stored, &route),
            &route,
            binding,
            &LIMITS,
            now,
        )
        .map(|outgoing| outgoing.message)
    }

    #[test]
    fn i08_the_time_in_the_queue_is_subtracted_from_the_expiry_interval() {
        let out = map(&stored(Some(10)), &binding(), 4_000).unwrap();
        assert_eq!(out.properties.message_expiry, Some(6));
        assert_eq!(
            map(&stored(Some(10)), &binding(), 10_000),
            Err(MappingError::Expired)
        );
        let never = map(&stored(None), &binding(), 1 << 40).unwrap();
        assert_eq!(never.properties.message_expiry, None);
    }

    #[test]
    fn a_message_passes_at_most_max_hops_bridges() {
        let mut spec = binding();
        let mut message = stored(None);
        let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        message.message.properties.user_properties = vec![pair("a", "1")].into();
        let unchanged = map(&message, &spec, 0).unwrap().properties;
        assert_eq!(unchanged.user_properties.to_vec(), [pair("a", "1")]);
        spec.max_hops = NonZeroU8::new(2);
        for hops in ["1", "2"] {
            let out = map(&message, &spec, 0).unwrap();
            let expected = [pair("a", "1"), pair(HOPS, hops)];
            assert_eq!(out.properties.user_properties.to_vec(), expected);
            message.message = out;
        }
        assert_eq!(
            map(&message, &spec, 0),
            Err(MappingError::Refused(Reason::TooManyHops))
        );
        message.message.properties.user_properties = vec![pair(HOPS, "many")].into();
        let out = map(&message, &spec, 0).unwrap();
        assert_eq!(out.properties.user_properties.to_vec(), [pair(HOPS, "1")]);
    }

    #[test]
    fn the_headers_of_a_binding_replace_those_of_the_publisher() {
        let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        let header = |name: &str, text| (name.to_owned(), Template::parse(text).unwrap());
        let (mut spec, mut message) = (binding(), stored(None));
        message.message.properties.user_properties = vec![
            pair("Sensor", "9"),
            pair("id", "9"),
            pair("secret", "9"),
            pair("unit", "K"),
        ]
        .into();
        spec.envelope.id_header = Some("id".to_owned());
        spec.envelope.headers = vec![header("sensor", "{topic[1]}"), header("secret", "")];
        let expected = [
            pair("unit", "K"),
            pair("sensor", "1"),
            pair("id", &message.id.to_string()),
        ];
        assert_eq!(
            map(&message, &spec, 0)
                .unwrap()
                .properties
                .user_properties
                .to_vec(),
            expected
        );
    }

    #[test]
    fn the_mqtt_header_of_a_publisher_passes_only_to_mqtt_or_if_the_binding_names_it() {
        let (mut spec, mut message) = (binding(), stored(None));
        let forged = vec![("MQTT-Message".to_owned(), "{}".to_owned())];
        message.message.properties.user_properties = forged.into();
        let headers = |spec: &BindingSpec| {
            let sent = map(&message, spec, 0).unwrap();
            sent.properties.user_properties.to_vec().len()
        };
        assert_eq!(headers(&spec), 1);
        spec.envelope.mqtt_header = HeaderPolicy::Remove;
        assert_eq!(headers(&spec), 0);
        // Inside the true header, it would come out again behind a source that trusts it.
        spec.envelope.mqtt_header = HeaderPolicy::Add;
        let sent = map(&message, &spec, 0).unwrap().properties.user_properties;
        assert!(
            !sent
                .get(mqtt_header::NAME)
                .unwrap()
                .contains("MQTT-Message")
        );
        spec.envelope.mqtt_header = HeaderPolicy::Remove;
        let relay = Template::parse("{header[mqtt-message]}").unwrap();
        spec.envelope.headers = vec![(mqtt_header::NAME.to_owned(), relay)];
        assert_eq!(headers(&spec), 1);
    }

    #[test]
    fn a_template_without_a_result_names_itself_in_the_dead_letter() {
        let mut spec = binding();
        let column = Template::parse("{.t}").unwrap();
        spec.envelope.parameters = vec![("columns.t".to_owned(), column)];
        let why =
            "not sent: `columns.t` has no value: the payload is not a valid JSON object or array";
        let refused = MappingError::Explained(Reason::Refused(Refusal::Rejected), why.to_owned());
        assert_eq!(map(&stored(None), &spec, 0), Err(refused));
        spec.topic = Template::parse_topic("keys/{header[kafka-key]}").unwrap();
        assert!(matches!(
            map(&stored(None), &spec, 0),
            Err(MappingError::Explained(Reason::TopicInvalid, why)) if why.contains("the header")
        ));
    }

    #[test]
    fn topic_qos_and_retain_follow_the_binding() {
        let mut spec = binding();
        let out = map(&stored(None), &spec, 0).unwrap();
        assert_eq!(out.topic.as_str(), "plants/7/sensors/1");
        assert_eq!((out.qos, out.retain), (QoS::AtLeastOnce, true));
        spec.qos = Some(QoS::AtMostOnce);
        spec.retain = RetainPolicy::Never;
        let out = map(&stored(None), &spec, 0).unwrap();
        assert_eq!((out.qos, out.retain), (QoS::AtMostOnce, false));
        spec.retain = RetainPolicy::Always;
        let mut plain = stored(None);
        plain.message.retain = false;
        assert!(map(&plain, &spec, 0).unwrap().retain);
    }
}
