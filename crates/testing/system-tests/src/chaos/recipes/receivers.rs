//! Reads what has reached the end of a recipe, with the clients that its users would take.

use std::sync::{Arc, Mutex};

use bridge_testkit::systems::{SeaweedFs, SystemUnderTest as _};
use bridge_testkit::{RawClient, http};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use super::judge::{ReceivedReadings, numbers_in};
use crate::recipe::TIMEOUT;
use crate::recipe::site::{RecipeSite, Server};

type Numbers = Arc<Mutex<Vec<u64>>>;

/// The final receivers of a [`RecipeSite`].
pub(super) struct Receivers {
    recipe: String,
    /// What the subscriber of each server has got. The other servers are asked.
    subscribers: Vec<Option<Numbers>>,
    _tasks: JoinSet<()>,
}

impl Receivers {
    /// Subscribes at each server that keeps no messages.
    pub(super) async fn start(recipe: &str, site: &RecipeSite) -> Self {
        let mut tasks = JoinSet::new();
        let mut subscribers = Vec::new();
        for other in &site.others {
            subscribers.push(match &other.server {
                Server::Mosquitto(broker) => Some(subscribe_mqtt(broker.port(), &mut tasks).await),
                Server::Redis(redis) if recipe == "redis-pubsub" => {
                    Some(subscribe_redis(redis.port(), &mut tasks).await)
                }
                _ => None,
            });
        }
        Self {
            recipe: recipe.to_owned(),
            subscribers,
            _tasks: tasks,
        }
    }

    /// What each of them has now.
    pub(super) async fn received(&self, site: &RecipeSite) -> Vec<ReceivedReadings> {
        let mut all = Vec::new();
        for (other, subscriber) in site.others.iter().zip(&self.subscribers) {
            let numbers = match (subscriber, &other.server) {
                (Some(numbers), _) => numbers.lock().unwrap().clone(),
                // The chat of this recipe gets only events.
                (None, Server::Http(_)) if self.recipe == "events" => continue,
                (None, Server::Listener(_)) => continue,
                (None, server) => numbers_in(&content(server).await),
            };
            all.push(ReceivedReadings {
                receiver: other.address,
                numbers,
                is_subscriber: subscriber.is_some(),
                // The first has a `max_age` of seconds. The second has `qos: 0` and `on_full: drop_oldest`.
                file_accepts_loss: matches!(
                    (self.recipe.as_str(), other.address),
                    ("commands", _) | ("fan-out", "localhost:1886")
                ),
            });
        }
        if self.recipe == "folder" {
            let config = site.bridges[0].installation.config_path();
            let rows = SeaweedFs::read_folder(&config.with_file_name("telemetry")).await;
            all.push(ReceivedReadings {
                receiver: "the folder",
                numbers: numbers_in(&format!("{rows:?}")),
                is_subscriber: false,
                file_accepts_loss: false,
            });
        }
        all
    }
}

async fn subscribe_mqtt(port: u16, tasks: &mut JoinSet<()>) -> Numbers {
    let mut client = RawClient::connect(port, "reader").await.unwrap();
    assert_eq!(client.subscribe(&[("#", 1)]).await.unwrap(), [1]);
    let numbers = Numbers::default();
    let shared = numbers.clone();
    tasks.spawn(async move {
        // If the connection ends before the run, the judge misses readings.
        while let Ok(batch) = client.recv_batch().await {
            for message in batch {
                // An event or a bundle is not the reading yet.
                if !["bridges/", "bundles/"]
                    .iter()
                    .any(|it| message.topic.starts_with(it))
                {
                    let payload = String::from_utf8_lossy(&message.payload);
                    let found = numbers_in(&format!("{} {payload}", message.topic));
                    shared.lock().unwrap().extend(found);
                }
            }
        }
    });
    numbers
}

async fn subscribe_redis(port: u16, tasks: &mut JoinSet<()>) -> Numbers {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    stream.write_all(b"PSUBSCRIBE *\r\n").await.unwrap();
    let mut lines = BufReader::new(stream).lines();
    lines.next_line().await.unwrap().expect("the confirmation");
    let numbers = Numbers::default();
    let shared = numbers.clone();
    tasks.spawn(async move {
        while let Ok(Some(line)) = lines.next_line().await {
            shared.lock().unwrap().extend(numbers_in(&line));
        }
    });
    numbers
}

/// All that a server has stored, as a text.
async fn content(server: &Server) -> String {
    match server {
        Server::Nats(nats) => nats.client().run("show sensors", "").await,
        Server::Postgres(database) => database.dump().await,
        Server::Rabbitmq(rabbitmq) => format!("{:?}", rabbitmq.arrivals().await),
        Server::Redis(redis) => redis.call("XRANGE telemetry - +").await.to_string(),
        Server::Http(app) => format!("{:?}", app.accepted()),
        Server::Influx(influx) => {
            let path = "/query?db=plant&q=SELECT+*+FROM+/.*/";
            let answer = http::request_within(TIMEOUT, influx.port(), "POST", path, &[], "");
            answer.await.unwrap().body
        }
        Server::S3(bucket) => bucket.client().run("show telemetry", "").await,
        Server::Kafka(kafka) => kafka.client("read telemetry", "").await,
        Server::Mosquitto(_) | Server::Listener(_) => panic!("this server keeps no messages"),
    }
}
