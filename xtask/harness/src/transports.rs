//! Measures the transports other than MQTT beside a plain client of each system.

use std::fmt::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use bridge_testkit::systems::{
    ApacheKafka, HttpApp, InfluxDb, JetStream, Nginx, RabbitmqServer, RedisServer, SeaweedFs,
    SystemUnderTest as _,
};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{BindingLedger, Postgres, RawPublish, require_program};

use xtask::setup;
use xtask::step::{Report, TaskStep, output, root};

const PAYLOAD: [u8; 256] = [b'1'; 256];
/// The number of messages in one measurement. HTTP has a tenth of them.
const MESSAGES: u32 = 300_000;
const REQUESTS: u32 = MESSAGES / 10;
/// The number of topics, where it matters.
const TOPICS: u32 = 100;
/// The shortest time between two requests for the metrics.
const MIN_PAUSE: Duration = Duration::from_millis(10);

#[derive(Debug, Clone, clap::Args)]
pub(crate) struct TransportsArgs {
    /// How often each pair is measured
    #[arg(long, default_value_t = 5)]
    rounds: u32,
    /// Measure this program instead of a new release build
    #[arg(long)]
    program: Option<String>,
    /// Measure only these systems
    #[arg(long, value_delimiter = ',', value_parser = ["amqp", "http", "influxdb", "kafka", "nats", "redis", "postgres", "s3"])]
    only: Vec<String>,
}

/// Messages per second: of the bridge, and of the plain client.
type Pair = (f64, f64);

pub(crate) fn run(args: &TransportsArgs) -> Result<()> {
    let others = setup::named(&["InfluxDB", "Apache Kafka"]);
    setup::require(&[setup::BUILD, setup::GATE, &others, &[setup::APACHE_BENCH]].concat())?;
    let mut build = "build --release --workspace --features mqtt-bridge/full,mqtt-bridge/kafka \
        --example plain_amqp --example plain_nats --example plain_s3"
        .to_owned();
    build.extend(args.program.is_none().then_some(" --bin mqtt-bridge"));
    Report::new(false).run(TaskStep::cargo("build", &build))?;
    let program = args.program.clone().unwrap_or_else(|| {
        root()
            .join("target/release/mqtt-bridge")
            .display()
            .to_string()
    });
    let runtime = tokio::runtime::Runtime::new()?;
    let mut rounds = Vec::new();
    for round in 1..=args.rounds {
        eprintln!("round {round} of {}", args.rounds);
        rounds.push(runtime.block_on(measure(&program, &args.only))?);
    }
    println!("| | bridge, messages/s | plain client | ratio |\n|---|---|---|---|");
    for (index, (name, _)) in rounds.first().into_iter().flatten().enumerate() {
        let median = |of: fn(&Pair) -> f64| {
            let mut values: Vec<_> = rounds
                .iter()
                .filter_map(|round| round.get(index))
                .map(|(_, pair)| of(pair))
                .collect();
            values.sort_by(f64::total_cmp);
            values.get(values.len() / 2).copied().unwrap_or_default()
        };
        println!(
            "| {name} | {:.0} | {:.0} | {:.2} |",
            median(|pair| pair.0),
            median(|pair| pair.1),
            median(|pair| pair.0 / pair.1)
        );
    }
    Ok(())
}

/// One round: the name and the rates of each row.
async fn measure(program: &str, only: &[String]) -> Result<Vec<(&'static str, Pair)>> {
    let wants = |system: &str| only.is_empty() || only.iter().any(|name| name == system);
    let mut rows = Vec::new();
    if wants("http") {
        rows.extend(
            ["to HTTP", "from HTTP"]
                .into_iter()
                .zip(http(program).await?),
        );
        rows.push(("to HTTP at 50 to 100 ms", distant(program).await?));
    }
    if wants("influxdb") {
        rows.push(("to InfluxDB", influxdb(program).await?));
    }
    if wants("kafka") {
        rows.extend(
            ["to Kafka", "from Kafka"]
                .into_iter()
                .zip(kafka(program).await?),
        );
    }
    if wants("redis") {
        rows.extend(
            ["to Redis", "from Redis"]
                .into_iter()
                .zip(redis(program).await?),
        );
    }
    if wants("postgres") {
        rows.push(("to PostgreSQL", postgres(program).await?));
    }
    if wants("amqp") {
        let server = RabbitmqServer::start().await;
        for queue in ["out", "plain"] {
            server.client().run(&format!("declare {queue}"), "").await;
        }
        let url = format!("amqp://127.0.0.1:{}", server.port());
        let pairs = both_ways(program, "plain_amqp", &url, "exchange: ''", true).await?;
        rows.extend(["to RabbitMQ", "from RabbitMQ"].into_iter().zip(pairs));
    }
    if wants("nats") {
        let server = JetStream::start().await;
        for stream in ["out", "plain"] {
            server.client().run(&format!("stream {stream}"), "").await;
        }
        let url = format!("nats://127.0.0.1:{}", server.port());
        let pairs = both_ways(program, "plain_nats", &url, "", false).await?;
        rows.extend(["to NATS", "from NATS"].into_iter().zip(pairs));
    }
    if wants("s3") {
        let server = SeaweedFs::start().await;
        let url = format!("http://127.0.0.1:{}", server.port());
        let all = (0..MESSAGES).map(|_| RawPublish::new("out", &PAYLOAD[..]));
        let (session, binding) = (
            SeaweedFs::session(&url),
            "batch: { max_messages: 20000, linger: 200ms }",
        );
        let bridge = drain_session(program, &session, binding, all.collect()).await;
        rows.push(("to S3", (bridge, plain("plain_s3", &url, "write")?)));
    }
    Ok(rows)
}

/// Measures beside an example that uses the library of the bridge. With `reading_deletes`, the
/// messages are written again for the second reader.
async fn both_ways(
    program: &str,
    example: &str,
    url: &str,
    binding: &str,
    reading_deletes: bool,
) -> Result<[Pair; 2]> {
    let to = (
        drain(program, url, binding, MESSAGES).await,
        plain(example, url, "write")?,
    );
    let bridge = fill(program, url).await;
    if reading_deletes {
        plain(example, url, "write")?;
    }
    Ok([to, (bridge, plain(example, url, "read")?)])
}

/// The rate of an example.
fn plain(example: &str, url: &str, action: &str) -> Result<f64> {
    let mut client = Command::new(root().join("target/release/examples").join(example));
    let seconds = output(client.args([url, action, &MESSAGES.to_string()]))?;
    let seconds: f64 = String::from_utf8(seconds.stdout)?.trim().parse()?;
    Ok(f64::from(MESSAGES) / seconds)
}

async fn http(program: &str) -> Result<[Pair; 2]> {
    let nginx = Nginx::start().await;
    let url = format!("http://127.0.0.1:{}/discard", nginx.port());
    let body = root().join("target/transports-body");
    std::fs::write(&body, PAYLOAD)?;
    let ab = |clients: u32, url: &str| {
        timed(
            REQUESTS,
            Command::new(require_program("ab"))
                .arg("-p")
                .arg(&body)
                .args(format!("-k -n {REQUESTS} -c {clients} {url}").split(' ')),
        )
    };
    let to = (drain(program, &url, "", REQUESTS).await, ab(1, &url)?);
    let site = storing(program, &nginx.source().0).await;
    let from = (
        ab(64, &format!("{}/plain", nginx.source().0))?,
        ab(64, &url)?,
    );
    site.until(|ledger| ledger.queued >= REQUESTS.into()).await;
    Ok([to, from])
}

/// The plain client has one request at a time for each of the topics.
async fn distant(program: &str) -> Result<Pair> {
    const EACH: u32 = 50;
    let app = HttpApp::start().await;
    app.set_latency(50..100);
    let (port, messages) = (app.port(), EACH * TOPICS);
    let all =
        (0..messages).map(|number| RawPublish::new(format!("t{}", number % TOPICS), &PAYLOAD[..]));
    let bridge = drain_all(
        program,
        &format!("http://127.0.0.1:{port}"),
        "",
        all.collect(),
    )
    .await;
    let client = |_| {
        post_all(
            port,
            "/",
            vec![PAYLOAD.escape_ascii().to_string(); EACH as usize],
        )
    };
    let began = Instant::now();
    let clients: tokio::task::JoinSet<_> = (0..TOPICS).map(client).collect();
    clients
        .join_all()
        .await
        .into_iter()
        .collect::<Result<()>>()?;
    Ok((bridge, f64::from(messages) / began.elapsed().as_secs_f64()))
}

/// The plain client sends 1,000 lines in each request, as the bridge does.
async fn influxdb(program: &str) -> Result<Pair> {
    let note = "1".repeat(200);
    let line = |n: u32| format!("heat,sensor=s{} value={n},note=\"{note}\" {n}", n % TOPICS);
    let influx = InfluxDb::start().await;
    let all =
        (0..MESSAGES).map(|number| RawPublish::new(format!("t{}", number % TOPICS), line(number)));
    let bridge = drain_all(program, &influx.url(), "batch: {}", all.collect()).await;
    anyhow::ensure!(
        influx.count("heat").await == u64::from(MESSAGES),
        "InfluxDB lacks points"
    );
    drop(influx);

    let influx = InfluxDb::start().await;
    let lines: Vec<_> = (0..MESSAGES).map(line).collect();
    let bodies = lines.chunks(1_000).map(|lines| lines.join("\n")).collect();
    let began = Instant::now();
    post_all(influx.port(), "/write?db=test", bodies).await?;
    Ok((bridge, f64::from(MESSAGES) / began.elapsed().as_secs_f64()))
}

async fn post_all(port: u16, path: &'static str, bodies: Vec<String>) -> Result<()> {
    for body in bodies {
        let response = bridge_testkit::http::request(port, "POST", path, &[], &body).await?;
        anyhow::ensure!(
            response.status < 300,
            "the plain client has got {response:?}"
        );
    }
    Ok(())
}

async fn kafka(program: &str) -> Result<[Pair; 2]> {
    let kafka = ApacheKafka::start(1).await;
    kafka.client("create plain 1", "").await;
    kafka.client("create out 1", "").await;
    let url = format!("kafka://{}", kafka.addresses());
    let plain = async |action| {
        let seconds = kafka
            .client(&format!("{action} plain {MESSAGES}"), "")
            .await;
        seconds
            .trim()
            .parse()
            .map(|seconds: f64| f64::from(MESSAGES) / seconds)
            .context("the time of the plain client")
    };
    let to = (
        drain(program, &url, "topic: out", MESSAGES).await,
        plain("time-write").await?,
    );
    Ok([to, (fill(program, &url).await, plain("time-read").await?)])
}

async fn redis(program: &str) -> Result<[Pair; 2]> {
    let redis = RedisServer::start().await;
    let url = format!("redis://127.0.0.1:{}", redis.port());
    let plain = |command: String| {
        timed(
            MESSAGES,
            Command::new(require_program("redis-benchmark"))
                .args(format!("-p {} -c 1 {command}", redis.port()).split(' ')),
        )
    };
    let add = format!(
        "-n {MESSAGES} -P 1000 XADD plain * payload {}",
        PAYLOAD.escape_ascii()
    );
    let to = (drain(program, &url, "", MESSAGES).await, plain(add)?);
    redis.call("XGROUP CREATE plain g 0").await;
    let read = format!(
        "-n {} XREADGROUP GROUP g c COUNT 1000 STREAMS plain >",
        MESSAGES / 1_000
    );
    Ok([to, (fill(program, &url).await, plain(read)?)])
}

/// The plain client is `psql`. It sends the same statement as the bridge, with 1,000 rows in each.
async fn postgres(program: &str) -> Result<Pair> {
    let server = Postgres::start().await;
    let create = "SET ROLE bridge; DROP TABLE IF EXISTS readings; \
        CREATE TABLE readings (id uuid PRIMARY KEY, received timestamptz, topic text, payload text); \
        RESET ROLE; CHECKPOINT";
    let binding = "table: readings, columns: \
        { id: '{id}', received: '{received}', topic: '{topic}', payload: '{payload}' }";
    server.sql(create).await;
    let url = server.socket_url(Postgres::USER);
    let bridge = drain(program, &url, binding, MESSAGES).await;

    let payload = PAYLOAD.escape_ascii().to_string();
    let same = ["2026-01-01T00:00:00.000Z", "out", &payload];
    let [received, topic, payload] = same.map(|value| vec![value; 1_000].join(","));
    let mut script = String::new();
    for first in (0..MESSAGES).step_by(1_000) {
        let ids: Vec<_> = (first..first + 1_000)
            .map(|id| format!("{id:032x}"))
            .collect();
        writeln!(
            script,
            "INSERT INTO readings SELECT * FROM unnest('{{{}}}'::uuid[], '{{{received}}}'::timestamptz[], \
             '{{{topic}}}'::text[], '{{{payload}}}'::text[]) ON CONFLICT (id) DO NOTHING;",
            ids.join(",")
        )?;
    }
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, script)?;
    // `psql` may run as another user.
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o644))?;
    server.sql(create).await;
    let began = Instant::now();
    server.sql(&format!("\\i {}", file.path().display())).await;
    Ok((bridge, f64::from(MESSAGES) / began.elapsed().as_secs_f64()))
}

fn timed(messages: u32, client: &mut Command) -> Result<f64> {
    let began = Instant::now();
    output(client)?;
    Ok(f64::from(messages) / began.elapsed().as_secs_f64())
}

/// The rate at which the bridge sends its queue to `url`.
async fn drain(program: &str, url: &str, binding: &str, messages: u32) -> f64 {
    let all = (0..messages).map(|_| RawPublish::new("out", &PAYLOAD[..]));
    drain_all(program, url, binding, all.collect()).await
}

async fn drain_all(program: &str, url: &str, binding: &str, all: Vec<RawPublish>) -> f64 {
    drain_session(program, &format!("url: '{url}'"), binding, all).await
}

async fn drain_session(program: &str, session: &str, binding: &str, all: Vec<RawPublish>) -> f64 {
    let messages = u32::try_from(all.len()).unwrap_or(u32::MAX);
    let site = ConformanceSetup::sending(program, session, binding).await;
    site.pause(true).await;
    site.publish(all).await;
    site.until(|ledger| ledger.queued == u64::from(messages))
        .await;
    let began = Instant::now();
    site.pause(false).await;
    reaches(&site, messages, |ledger| ledger.delivered).await;
    f64::from(messages) / began.elapsed().as_secs_f64()
}

/// A bridge that stores the messages of the topic `plain` at `url`, and sends none.
async fn storing(program: &str, url: &str) -> ConformanceSetup {
    let route = "from: { session: other, topics: [plain] }, delivery: outbox, bindings: { out: { session: mqtt } }";
    let site = ConformanceSetup::start(program, &format!("url: '{url}'"), route).await;
    site.pause(true).await;
    site.subscribed().await;
    site
}

/// The rate at which the bridge reads from `url` into its queue, from the first message on.
async fn fill(program: &str, url: &str) -> f64 {
    let site = storing(program, url).await;
    let stored = |ledger: &BindingLedger| ledger.queued + ledger.delivered;
    let (before, began) = (reaches(&site, 1, stored).await, Instant::now());
    f64::from(reaches(&site, MESSAGES, stored).await - before) / began.elapsed().as_secs_f64()
}

/// Waits until a number of the ledger is at least `least`, and returns it.
async fn reaches(site: &ConformanceSetup, least: u32, number: fn(&BindingLedger) -> u64) -> u32 {
    let (began, mut pause) = (Instant::now(), MIN_PAUSE);
    bridge_testkit::wait_for("the messages pass", TIMEOUT, async || {
        tokio::time::sleep(pause).await;
        let ledger = BindingLedger::of(&site.bridge.metrics().await, "route", "out");
        let number = u32::try_from(number(&ledger)).unwrap_or(u32::MAX);
        // Each request for the metrics takes CPU time from the bridge, and the plain client has no such
        // cost. So the next one follows after half of the time that is probably left.
        let left = (began.elapsed() * least.saturating_sub(number)).checked_div(number);
        pause = left.map_or(MIN_PAUSE, |left| {
            (left / 2).min(began.elapsed()).max(MIN_PAUSE)
        });
        (number >= least).then_some(number)
    })
    .await
}
