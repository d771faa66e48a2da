//! The servers that a recipe names, and its bridges.

use bridge_testkit::systems::{
    ApacheKafka, HttpApp, InfluxDb, JetStream, RabbitmqServer, RedisServer, SeaweedFs,
    SystemUnderTest as _,
};
use bridge_testkit::{Mosquitto, MosquittoBuilder, PortLease, Postgres, Proxy, http};

use super::{CLOUD, PLANT, Recipe, TIMEOUT, block, read};

/// The addresses that recipes have.
const ADDRESSES: [&str; 13] = [
    PLANT,
    CLOUD,
    "localhost:1885",
    "localhost:1886",
    "localhost:4222",
    "localhost:5432",
    "localhost:5672",
    "localhost:6379",
    "localhost:8065",
    "localhost:8086",
    "localhost:8333",
    "localhost:9092",
    "127.0.0.1:8088",
];

/// A running recipe.
pub struct RecipeSite {
    /// Its bridge. `metered-cloud` has a second one, with the recipe that sends it the bundles.
    pub bridges: Vec<Recipe>,
    /// The broker to which the devices publish.
    pub source: SiteServer,
    /// The other servers.
    pub others: Vec<SiteServer>,
}

/// A server of a [`RecipeSite`].
pub struct SiteServer {
    /// Its address in the recipe.
    pub address: &'static str,
    /// The server.
    pub server: Server,
    /// The proxy through which the bridges reach it.
    pub line: Option<Proxy>,
}

/// What runs at an address of a recipe.
#[expect(missing_docs, reason = "each variant is the name of a server")]
#[expect(clippy::large_enum_variant, reason = "a site has only a few servers")]
pub enum Server {
    Mosquitto(Mosquitto),
    Nats(JetStream),
    Postgres(Postgres),
    Rabbitmq(RabbitmqServer),
    Redis(RedisServer),
    Http(HttpApp),
    Influx(InfluxDb),
    S3(SeaweedFs),
    Kafka(ApacheKafka),
    /// The bridge itself listens there.
    Listener(PortLease),
}

impl RecipeSite {
    /// Starts a server for each address in the file of this recipe, and then the bridges. `broker` sets up each
    /// Mosquitto. Without `has_lines`, only Kafka is behind a proxy.
    pub async fn start(
        program: &'static str,
        (name, text): (&str, &str),
        broker: impl Fn() -> MosquittoBuilder,
        has_lines: bool,
    ) -> Self {
        let mut files = vec![with_local_addresses(text)];
        if name == "metered-cloud" {
            files.push(read("config/metered-plant.yaml"));
        }
        let mut others = Vec::new();
        for address in ADDRESSES {
            if files.iter().any(|it| it.contains(address)) {
                let (server, port) = Box::pin(start(address, broker(), has_lines)).await;
                for file in &mut files {
                    *file = file.replace(address, &format!("127.0.0.1:{port}"));
                }
                others.push(server);
            }
        }
        let source = match name {
            "commands" | "fleet-centre" => CLOUD,
            _ => PLANT,
        };
        let source = others.iter().position(|it| it.address == source);
        let source = others.remove(source.unwrap());
        let mut bridges = Vec::new();
        for file in files {
            bridges.push(Recipe::of_text(program, file, &[]).await);
        }
        Self {
            bridges,
            source,
            others,
        }
    }

    /// The port to which the devices publish.
    pub fn source_port(&self) -> u16 {
        match &self.source.server {
            Server::Mosquitto(broker) => broker.port(),
            _ => panic!("the source is not a broker"),
        }
    }
}

/// Replaces what only stands for an address, or for the name of a site.
fn with_local_addresses(text: &str) -> String {
    let bucket = format!(
        "url: s3://test/telemetry\n    endpoint: http://localhost:8333\n    \
         access_key_id: bridge\n    secret_access_key: {}",
        SeaweedFs::SECRET
    );
    text.replace("${GATEWAY}", "north")
        .replace("https://ingest.example.com", "http://localhost:8065")
        .replace(":5432/plant", ":5432/bridge")
        .replace(":5432/fleet", ":5432/bridge")
        .replacen("url: s3://my-bucket/telemetry", &bucket, 1)
}

/// Starts the server that usually has this address. Also returns the port for the bridges.
async fn start(
    address: &'static str,
    broker: MosquittoBuilder,
    has_line: bool,
) -> (SiteServer, u16) {
    let mut line = None;
    let (port, server) = match address.split_once(':').unwrap().1 {
        "4222" => {
            let nats = JetStream::start_with("").await;
            for stream in ["stream sensors", "stream commands"] {
                nats.client().run(stream, "").await;
            }
            (nats.port(), Server::Nats(nats))
        }
        "5432" => {
            let mut database = Postgres::start().await;
            database.require_no_password().await;
            for page in ["devices", "energy", "fleet", "postgres"] {
                let tables = block(&format!("docs/src/{page}.md"), "sql");
                database.sql(&format!("SET ROLE bridge; {tables}")).await;
            }
            (database.port(), Server::Postgres(database))
        }
        "5672" => {
            let rabbitmq = RabbitmqServer::start().await;
            for command in ["bind numbers sensors.#", "declare commands"] {
                rabbitmq.client().run(command, "").await;
            }
            (rabbitmq.port(), Server::Rabbitmq(rabbitmq))
        }
        "6379" => {
            let redis = RedisServer::start_with(&[]).await;
            (redis.port(), Server::Redis(redis))
        }
        "8065" => {
            let app = HttpApp::start().await;
            (app.port(), Server::Http(app))
        }
        "8086" => {
            let influx = InfluxDb::start().await;
            let path = "/query?q=CREATE+DATABASE+plant";
            http::request_within(TIMEOUT, influx.port(), "POST", path, &[], "")
                .await
                .unwrap();
            (influx.port(), Server::Influx(influx))
        }
        "8088" => {
            let lease = PortLease::take();
            (lease.port(), Server::Listener(lease))
        }
        "8333" => {
            let bucket = SeaweedFs::start().await;
            (bucket.port(), Server::S3(bucket))
        }
        "9092" => {
            // Kafka tells its clients where to connect, so it has to know its proxy.
            let (kafka, proxy) = ApacheKafka::behind_proxy().await;
            for command in ["create telemetry 1", "create commands 1"] {
                kafka.client(command, "").await;
            }
            (line.insert(proxy).port(), Server::Kafka(kafka))
        }
        _ => {
            let broker = broker.start().await;
            (broker.port(), Server::Mosquitto(broker))
        }
    };
    if has_line && !matches!(server, Server::Kafka(_) | Server::Listener(_)) {
        line = Some(Proxy::start(port).await);
    }
    let port = line.as_ref().map_or(port, Proxy::port);
    let server = SiteServer {
        address,
        server,
        line,
    };
    (server, port)
}
