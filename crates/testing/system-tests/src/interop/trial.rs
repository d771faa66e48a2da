//! The list of trials.

use std::io;
use std::time::Duration;

use bridge_testkit::{CutMode, ProtocolLevel, RawClient, RawProperty, RawPublish};
use clap::ValueEnum;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use crate::interop::broker::TestedBroker;
use crate::interop::trial_run::{POLL, QUIET, Role, TIMEOUT, TrialRun, label};

/// No Local in the options of a subscription (MQTT 5 §3.8.3.1).
const NO_LOCAL: u8 = 0x04;
/// The reason code of a takeover.
const SESSION_TAKEN_OVER: u8 = 0x8E;
/// How long a condition may take to appear: the 5 s of I32, and a margin.
const REPORT: Duration = Duration::from_secs(10);

/// One thing that users expect of a bridge. The book shows these descriptions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Trial {
    /// 900 messages of QoS 1 arrive once and in order
    Burst,
    /// Messages of 64 kB and of 1 MB arrive
    Large,
    /// With `qos: keep`, messages of QoS 0, 1 and 2 keep their QoS
    Qos,
    /// The properties of MQTT 5 arrive
    Properties,
    /// Topics with empty levels, a space, a dot or an umlaut arrive as they are
    Topics,
    /// Wildcards match as the standard says, and overlapping filters make no second copy
    Filters,
    /// A filter with a dot gets its messages, or the bridge reports a condition
    Dots,
    /// Retained messages from before the start are retained at the destination
    OldValues,
    /// A new retained message is retained at the destination, and a cleared one is cleared
    NewValues,
    /// `resync` for one route brings no old value to a route with `retained_replays: skip`
    Resync,
    /// Messages that are published while the bridge is killed arrive
    Kill,
    /// The connection is cut three times with messages in flight, and none is lost
    Cuts,
    /// A reconnect does not send the retained messages again
    Reconnect,
    /// Another client takes the client id once, and messages cross again
    Takeover,
    /// A denied topic or filter does not hold up the others, and denied messages are reported
    Denied,
    /// With `direction: both`, each message is at each broker once
    TwoWay,
}

impl Trial {
    pub(crate) const fn roles(self) -> &'static [Role] {
        match self {
            Self::Filters | Self::Dots | Self::Resync => &[Role::Source],
            // The tested broker is both.
            Self::TwoWay => &[Role::Destination],
            _ => &[Role::Source, Role::Destination],
        }
    }

    pub(crate) fn is_possible(self, broker: &TestedBroker) -> bool {
        match self {
            Self::Properties => broker.protocol == ProtocolLevel::V5,
            Self::Denied => broker.denied.is_some(),
            _ => true,
        }
    }

    /// Whether a plain relay can do the trial. The others find the limits of the broker themselves.
    pub(crate) const fn has_control(self) -> bool {
        !matches!(
            self,
            Self::Dots | Self::Resync | Self::Denied | Self::TwoWay
        )
    }

    pub(crate) async fn run(self, run: &mut TrialRun<'_>) -> io::Result<()> {
        match self {
            Self::Burst => {
                let messages = run.messages("a message", 900);
                cross(run, &messages).await
            }
            Self::Large => {
                let messages = [("64 kB", 64_000), ("1 MB", 1_000_000)].map(|(label, size)| {
                    let mut message = run.message(label, &size.to_string());
                    let bytes = message.payload.iter().copied().chain((0..=255).cycle());
                    message.payload = bytes.take(size).collect();
                    message
                });
                cross(run, &messages).await
            }
            Self::Qos => {
                run.qos = 2;
                let message = |qos| {
                    run.message(&format!("QoS {qos}"), &format!("{qos}"))
                        .qos(qos)
                };
                let messages = [0, 1, 2].map(message);
                cross(run, &messages).await
            }
            Self::Topics => {
                let topics = ["a/", "a//b", "a b", "a.b", "grün/µ"];
                let messages = topics.map(|topic| run.message(&format!("`{topic}`"), topic));
                cross(run, &messages).await
            }
            Self::Properties => properties(run).await,
            Self::Filters => filters(run).await,
            Self::Dots => dots(run).await,
            Self::OldValues => old_values(run).await,
            Self::NewValues => new_values(run).await,
            Self::Resync => resync(run).await,
            Self::Kill => kill(run).await,
            Self::Cuts => cuts(run).await,
            Self::Reconnect => reconnect(run).await,
            Self::Takeover => takeover(run).await,
            Self::Denied if run.role == Role::Source => denied_filter(run).await,
            Self::Denied => denied_topic(run).await,
            Self::TwoWay => two_way(run).await,
        }
    }
}

async fn cross(run: &mut TrialRun<'_>, messages: &[RawPublish]) -> io::Result<()> {
    run.start().await?;
    run.publish(messages).await?;
    run.expect(messages).await
}

async fn properties(run: &mut TrialRun<'_>) -> io::Result<()> {
    let user = |name: &str, value: &str| RawProperty::User((name.to_owned(), value.to_owned()));
    let properties = [
        ("the payload format", vec![RawProperty::PayloadFormat(1)]),
        (
            "the content type",
            vec![RawProperty::ContentType("text/plain".to_owned())],
        ),
        (
            "the response topic",
            vec![RawProperty::ResponseTopic(run.topic("answer"))],
        ),
        (
            "the correlation data",
            vec![RawProperty::CorrelationData(vec![0, 255].into())],
        ),
        (
            "the list of user properties",
            vec![user("b", "1"), user("a", "2"), user("b", "3")],
        ),
    ];
    let messages = properties.map(|(label, properties)| RawPublish {
        properties,
        ..run.message(label, "data")
    });
    cross(run, &messages).await?;
    for sent in &messages {
        for (_, mut got) in run.copies(sent) {
            // A broker may add its own.
            got.properties
                .retain(|property| sent.properties.contains(property));
            if got.properties != sent.properties {
                run.problem(&label(sent), "is changed");
            }
        }
    }
    Ok(())
}

async fn filters(run: &mut TrialRun<'_>) -> io::Result<()> {
    let filters = ["probe", "line/#", "+/alarm"].map(|filter| run.topic(filter));
    run.start_with(&filters, |_| ()).await?;
    let [matching, others] = [
        ["line", "line/1/2", "line/alarm", "pump/alarm"],
        ["lines/1", "alarm", "pump/1/alarm", "pump/alarm/1"],
    ]
    .map(|topics| topics.map(|topic| run.message(&format!("`{topic}`"), topic)));
    run.publish(&others).await?;
    run.publish(&matching).await?;
    run.expect(&matching).await?;
    for sent in &others {
        if !run.copies(sent).is_empty() {
            run.problem(&label(sent), "arrives, but matches no filter");
        }
    }
    Ok(())
}

async fn dots(run: &mut TrialRun<'_>) -> io::Result<()> {
    let (filter, sent) = (run.topic("v1.0/#"), run.message("`v1.0/x`", "v1.0/x"));
    let mut plain = connect(run, "x").await?;
    let heard = async {
        plain.subscribe(&[(&filter, 1)]).await?;
        plain.publish(sent.clone()).await?;
        plain.recv(REPORT).await
    };
    let Ok(heard) = heard.await else {
        run.observations.limit =
            Some("a plain subscriber gets nothing for a filter with a dot".to_owned());
        return Ok(());
    };
    run.start_with(&[run.topic("probe"), filter], |_| ())
        .await?;
    let sent = [sent];
    run.publish(&sent).await?;
    run.expect(&sent).await?;
    if heard.topic != sent[0].topic && is_reported(run, REPORT, |_| true).await? {
        run.observations.problems.clear();
        run.observations.limit =
            Some("it changes the topic, and the bridge reports a condition".to_owned());
    }
    Ok(())
}

/// Publishes three retained messages at the source.
async fn publish_values(run: &mut TrialRun<'_>) -> io::Result<[RawPublish; 3]> {
    let values =
        ["a", "b", "c"].map(|topic| run.message("a value", &format!("state/{topic}")).retained());
    run.publish(&values).await?;
    Ok(values)
}

async fn expect_retained(run: &mut TrialRun<'_>, value: &RawPublish) -> io::Result<()> {
    let retained = run.retained_value(&value.topic, true).await?;
    if retained.is_none_or(|retained| retained.payload != value.payload) {
        run.problem(&label(value), "is not retained");
    }
    Ok(())
}

async fn old_values(run: &mut TrialRun<'_>) -> io::Result<()> {
    let values = publish_values(run).await?;
    run.start().await?;
    run.expect_at_least_once(&values).await?;
    expect_retained(run, &values[0]).await
}

async fn new_values(run: &mut TrialRun<'_>) -> io::Result<()> {
    run.start().await?;
    let values = publish_values(run).await?;
    run.publish(&[RawPublish::new(&values[1].topic, "").retained()])
        .await?;
    run.expect_at_least_once(&values).await?;
    expect_retained(run, &values[0]).await?;
    if run.retained_value(&values[1].topic, false).await?.is_some() {
        run.problem("a cleared value", "is still retained");
    }
    Ok(())
}

async fn resync(run: &mut TrialRun<'_>) -> io::Result<()> {
    let values = publish_values(run).await?;
    let (filter, events) = (run.topic("state/#"), run.topic("events/"));
    let route = json!({
        "from": { "session": "from", "topics": [filter], "retained_replays": "skip" },
        "bindings": { "out": { "session": "to", "add_prefix": events } },
    });
    let filters = [run.topic("probe"), filter];
    run.start_with(&filters, |routes| routes["events"] = route)
        .await?;
    run.expect_at_least_once(&values).await?;
    if !std::mem::take(&mut run.observations.problems).is_empty() {
        // The trial for old values shows whose fault this is.
        run.observations.limit = Some("no value arrives".to_owned());
        return Ok(());
    }
    run.bridge().call("POST", "routes/main/resync").await?;
    let began = Instant::now();
    while run.copies(&values[0]).len() < 2 && began.elapsed() < QUIET {
        sleep(POLL).await;
    }
    run.barrier().await?;
    let copies = run.copies(&values[0]);
    if copies.iter().any(|(_, got)| got.topic.starts_with(&events)) {
        run.problem("a replay", "reaches the route that skips replays");
    } else if copies.len() < 2 {
        // A plain client takes the session over, and renews the subscription on one connection.
        run.kill().await;
        let options = run.tested.client(&run.forwarder_client());
        let mut plain = options
            .resumed(Duration::from_secs(300))
            .connect(run.tested.port)
            .await?;
        plain.collect_until_quiet(QUIET / 4).await?;
        plain.subscribe(&[(&run.topic("state/#"), 1)]).await?;
        match plain.recv(QUIET).await {
            Ok(_) => run.problem("a value", "is not fetched again"),
            Err(_) => {
                run.observations.limit =
                    Some("it sends no values for a renewed subscription".to_owned());
            }
        }
    }
    Ok(())
}

async fn kill(run: &mut TrialRun<'_>) -> io::Result<()> {
    run.start().await?;
    run.kill().await;
    let messages = run.messages("a message", 200);
    run.publish(&messages).await?;
    run.restart();
    run.expect_at_least_once(&messages).await
}

async fn cuts(run: &mut TrialRun<'_>) -> io::Result<()> {
    run.start().await?;
    let messages = run.messages("a message", 150);
    for (part, how) in messages
        .chunks(50)
        .zip([CutMode::Reset, CutMode::Finish, CutMode::Reset])
    {
        // What is in flight now gets no answer.
        run.line.stall();
        run.publish(part).await?;
        run.line.cut(how);
        run.line.resume();
        run.barrier().await?;
    }
    run.expect_at_least_once(&messages).await
}

/// Whether the tested broker keeps a session that has no subscription.
async fn keeps_empty_sessions(run: &TrialRun<'_>) -> io::Result<bool> {
    let options = run
        .tested
        .client(&run.client("x"))
        .resumed(Duration::from_secs(300));
    options
        .clone()
        .connect(run.tested.port)
        .await?
        .disconnect()
        .await?;
    // RabbitMQ has a session for as long as it has not ended the connection.
    sleep(10 * POLL).await;
    Ok(options
        .connect(run.tested.port)
        .await?
        .connack()
        .session_present)
}

async fn reconnect(run: &mut TrialRun<'_>) -> io::Result<()> {
    if run.role == Role::Destination && !keeps_empty_sessions(run).await? {
        run.restore_retained = false;
        let note = "it keeps no session for a mere publisher, and needs `restore_retained: false`";
        run.observations.note = Some(note.to_owned());
    }
    run.start().await?;
    let values = publish_values(run).await?;
    run.expect_at_least_once(&values).await?;
    // The answers to the values have passed after one more message.
    run.barrier().await?;
    run.line.cut(CutMode::Reset);
    for _ in 0..5 {
        run.barrier().await?;
    }
    if values.iter().any(|value| run.copies(value).len() > 1) {
        if run.role == Role::Source && repeats_values_to_bridges(run).await? {
            let limit = "with the bridge bit, it sends an acknowledged value again";
            run.observations.limit = Some(limit.to_owned());
        } else {
            run.problem("a value", "arrives again");
        }
    }
    Ok(())
}

/// Whether a plain client with the bridge bit gets a retained message again that it has acknowledged.
async fn repeats_values_to_bridges(run: &mut TrialRun<'_>) -> io::Result<bool> {
    let (broker, value) = (run.tested, run.message("a value", "repeat").retained());
    if broker.protocol != ProtocolLevel::V311 {
        return Ok(false);
    }
    let options = broker.client(&run.client("r")).bridge_bit();
    let options = options.resumed(Duration::from_secs(300));
    let Ok(mut plain) = options.clone().connect(broker.port).await else {
        return Ok(false);
    };
    plain.subscribe(&[(&value.topic, 1)]).await?;
    run.publish_at(broker, &[value]).await?;
    plain.recv(REPORT).await?;
    plain.ping().await?;
    plain.disconnect().await?;
    Ok(options
        .connect(broker.port)
        .await?
        .recv(QUIET / 4)
        .await
        .is_ok())
}

async fn takeover(run: &mut TrialRun<'_>) -> io::Result<()> {
    run.start().await?;
    let other = run
        .tested
        .client(&run.forwarder_client())
        .resumed(Duration::from_secs(300));
    // The forwarder connects again and takes the client id back, maybe before this client has its answer.
    let other = other.connect(run.tested.port).await;
    run.barrier().await?;
    if let Ok(mut other) = other {
        other.until_closed(TIMEOUT).await?;
        if other
            .disconnected()
            .is_some_and(|it| it.code == SESSION_TAKEN_OVER)
        {
            run.observations.note = Some("it reports a takeover with 0x8E".to_owned());
        }
    }
    let messages = run.messages("a message", 50);
    run.publish(&messages).await?;
    run.expect_at_least_once(&messages).await
}

async fn denied_filter(run: &mut TrialRun<'_>) -> io::Result<()> {
    let denied = format!("{}/#", run.tested.denied.as_deref().unwrap_or_default());
    let mut plain = connect(run, "x").await?;
    let answer = plain.subscribe(&[(&denied, 1)]).await;
    let code = answer.ok().and_then(|codes| codes.first().copied());
    run.observations.note = Some(match code {
        Some(0..0x80) => "it grants a denied filter, and sends nothing".to_owned(),
        _ => format!(
            "it refuses a filter {}",
            way_to_refuse(code, &mut plain).await
        ),
    });
    let route = json!({
        "from": { "session": "from", "topics": [denied] },
        "bindings": { "out": { "session": "to" } },
    });
    run.start_with(&[run.topic("#")], |routes| routes["forbidden"] = route)
        .await?;
    steady_traffic(run, &[]).await
}

async fn denied_topic(run: &mut TrialRun<'_>) -> io::Result<()> {
    let denied = format!(
        "{}/{}",
        run.tested.denied.as_deref().unwrap_or_default(),
        run.forwarder_client()
    );
    let refused =
        ["a", "b", "c"].map(|topic| RawPublish::new(format!("{denied}/{topic}"), "denied"));
    let mut plain = connect(run, "x").await?;
    let code = timeout(REPORT, plain.publish(refused[0].clone()))
        .await
        .ok()
        .and_then(Result::ok);
    let is_visible = code.is_none_or(|code| code >= 0x80);
    if is_visible {
        run.observations.note = Some(format!(
            "it refuses a message {}",
            way_to_refuse(code, &mut plain).await
        ));
    } else {
        run.observations.limit = Some(
            "it acknowledges a message on the denied topic, so a refusal cannot be seen".to_owned(),
        );
    }
    run.start_with(&[run.topic("#"), format!("{denied}/#")], |_| ())
        .await?;
    steady_traffic(run, &refused).await?;
    let names_them = |kind: &str| matches!(kind, "dead_letters" | "messages_deferred");
    if is_visible && !is_reported(run, TIMEOUT, names_them).await? {
        run.problem("a denied message", "is not reported");
    }
    Ok(())
}

/// Publishes 60 messages in six seconds, with the `others` among them. Each of the 60 has to arrive soon.
async fn steady_traffic(run: &mut TrialRun<'_>, others: &[RawPublish]) -> io::Result<()> {
    let (messages, mut others) = (run.messages("a permitted message", 60), others.chunks(1));
    for part in messages.chunks(10) {
        run.publish(part).await?;
        run.publish(others.next().unwrap_or_default()).await?;
        sleep(10 * POLL).await;
    }
    let published = Instant::now();
    run.expect_at_least_once(&messages).await?;
    if published.elapsed() > 2 * QUIET {
        run.problem("a permitted message", "is late");
    }
    Ok(())
}

async fn two_way(run: &mut TrialRun<'_>) -> io::Result<()> {
    if let Some(limit) = echo(run).await? {
        run.observations.limit = Some(limit.to_owned());
        return Ok(());
    }
    run.start_with(&[run.topic("#")], |routes| {
        routes["main"]["direction"] = json!("both");
    })
    .await?;
    // Each side of the bridge has subscribed when a message has crossed in its direction.
    (run.from, run.to) = (run.to, run.from);
    run.stop_receivers().await;
    run.receive_at(run.to, "s").await?;
    run.barrier().await?;
    run.receive_at(run.from, "t").await?;
    let messages = run.messages("a message", 100);
    for (part, broker) in messages.chunks(50).zip([run.from, run.to]) {
        run.publish_at(broker, part).await?;
    }
    let began = Instant::now();
    while began.elapsed() < TIMEOUT && messages.iter().any(|sent| run.copies(sent).len() < 2) {
        sleep(POLL).await;
    }
    // An echo would arrive in this time.
    sleep(20 * POLL).await;
    match messages
        .iter()
        .map(|sent| run.copies(sent).len())
        .find(|copies| *copies != 2)
    {
        Some(0 | 1) => run.problem("a message", "does not arrive"),
        Some(_) => run.problem("a message", "arrives twice"),
        None => {}
    }
    Ok(())
}

/// Why a client cannot keep the tested broker from sending its own messages back, if so.
async fn echo(run: &mut TrialRun<'_>) -> io::Result<Option<&'static str>> {
    let (broker, name) = (run.tested, run.client("x"));
    let (mut client, options) = match broker.protocol {
        ProtocolLevel::V5 => (connect(run, "x").await?, 1 | NO_LOCAL),
        ProtocolLevel::V311 => match broker.client(&name).bridge_bit().connect(broker.port).await {
            Ok(client) => (client, 1),
            Err(_) => return Ok(Some("it refuses the bridge bit")),
        },
    };
    let (own, other) = (run.message("own", "echo"), run.message("other", "echo"));
    client.subscribe(&[(&own.topic, options)]).await?;
    client.publish(own.clone()).await?;
    run.publish_at(broker, &[other]).await?;
    Ok(match client.recv(REPORT).await {
        Ok(first) if first.payload == own.payload => Some("it sends a client's own messages back"),
        Ok(_) => None,
        Err(_) => Some("it loses messages for a client that publishes into its own filter"),
    })
}

/// A plain client at the tested broker.
async fn connect(run: &TrialRun<'_>, name: &str) -> io::Result<RawClient> {
    run.tested.connect(&run.client(name)).await
}

/// How the broker has refused a request of `client`, which got this `code`.
async fn way_to_refuse(code: Option<u8>, client: &mut RawClient) -> String {
    match code {
        None => "by closing the connection".to_owned(),
        Some(code) if client.until_closed(10 * POLL).await.is_ok() => {
            format!("with 0x{code:02X}, and closes the connection")
        }
        Some(code) => format!("with 0x{code:02X}"),
    }
}

/// Whether the bridge shows a condition of such a type in time.
async fn is_reported(
    run: &TrialRun<'_>,
    within: Duration,
    such: fn(&str) -> bool,
) -> io::Result<bool> {
    let began = Instant::now();
    while began.elapsed() < within {
        if run
            .bridge()
            .conditions()
            .await?
            .iter()
            .any(|kind| such(kind))
        {
            return Ok(true);
        }
        sleep(5 * POLL).await;
    }
    Ok(false)
}
