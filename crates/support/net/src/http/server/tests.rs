use axum::Router;
use axum::routing::{get, post};
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::*;

const SHORT: Duration = Duration::from_millis(100);
const NEVER: Duration = Duration::from_secs(3_600);

type Client = (DuplexStream, SocketAddr);

/// A listener in memory.
struct Serving {
    clients: mpsc::Sender<Client>,
    stop: CancellationToken,
    task: tokio::task::JoinHandle<()>,
}

impl Listener for mpsc::Receiver<Client> {
    type Stream = DuplexStream;

    async fn next_client(&mut self) -> io::Result<Client> {
        self.recv().await.ok_or(io::ErrorKind::NotConnected.into())
    }
}

impl Serving {
    fn connect(&self) -> DuplexStream {
        self.connect_from([10, 0, 0, 1])
    }

    fn connect_from(&self, address: [u8; 4]) -> DuplexStream {
        let (client, server) = duplex(64 << 10);
        let accepted = (server, (address, 50_000).into());
        self.clients.try_send(accepted).unwrap();
        client
    }
}

/// A listener that closes connections only by its timeouts.
fn serving(connections: usize, routes: Router) -> Serving {
    serving_with(connections, (SHORT, NEVER), routes)
}

/// A listener that closes connections only to make room.
fn evicting(connections: usize, routes: Router) -> Serving {
    serving_with(connections, (NEVER, SHORT), routes)
}

fn limits(connections: usize, (timeouts, evict_after): (Duration, Duration)) -> ServerLimits {
    ServerLimits {
        connections,
        evict_after,
        head: timeouts,
        stall: timeouts,
        lifetime: NEVER,
        last_request: SHORT,
        grace: Duration::from_secs(20),
        head_size: 32 << 10,
        half_close: false,
    }
}

fn serving_with(connections: usize, times: (Duration, Duration), routes: Router) -> Serving {
    let (clients, listener) = mpsc::channel(100);
    let (limits, stop) = (limits(connections, times), CancellationToken::new());
    let routes = TowerToHyperService::new(routes);
    let serving = serve_clients(
        listener,
        None,
        None,
        limits,
        stop.clone(),
        move |request, _| routes.call(request),
    );
    Serving {
        clients,
        stop,
        task: tokio::spawn(serving),
    }
}

fn routes() -> Router {
    Router::new()
        .route("/", get(|| async { "ok" }))
        .route("/much", get(|| async { vec![b'x'; 1 << 20] }))
        .route("/refused", post(|| async { "not now" }))
        .route("/body", post(|_: bytes::Bytes| async { "read" }))
        .route("/protected", get(protected))
}

async fn protected(request: axum::extract::Request) -> Vec<u8> {
    let slot = request.extensions().get::<ConnectionSlot>();
    slot.unwrap().protect();
    vec![b'x'; 1 << 20]
}

async fn answer(mut stream: impl AsyncRead + AsyncWrite + Unpin, request: &str) -> String {
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

const ASK: &str = "GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";

#[tokio::test(start_paused = true)]
async fn connections_that_say_nothing_or_say_it_slowly_make_room_for_the_next() {
    let serving = serving(2, routes());
    let mut slow = Vec::new();
    for number in 0..6 {
        let mut stream = serving.connect();
        if number % 2 == 0 {
            stream.write_all(b"GET / HTT").await.unwrap();
        }
        slow.push(stream);
    }
    let stream = serving.connect();
    let answer = answer(stream, ASK).await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    for mut stream in slow {
        // An end or a reset: in both cases the connection is closed.
        let _ = stream.read_to_end(&mut Vec::new()).await;
    }
    serving.task.abort();
}

#[tokio::test(start_paused = true)]
async fn an_idle_connection_ends_after_its_request() {
    let serving = serving(2, routes());
    let stream = serving.connect();
    let answer = answer(stream, "GET / HTTP/1.1\r\nhost: x\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    serving.task.abort();
}

#[tokio::test(start_paused = true)]
async fn a_client_that_does_not_read_its_answer_loses_it() {
    let serving = serving(1, routes());
    let mut unread = serving.connect();
    let ask = "GET /much HTTP/1.1\r\nhost: x\r\n\r\n";
    unread.write_all(ask.as_bytes()).await.unwrap();
    // The only place is free again.
    let stream = serving.connect();
    let answer = answer(stream, ASK).await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    drop(unread);
    serving.task.abort();
}

/// This needs a real socket: one that is closed with unread data resets the connection.
#[tokio::test]
async fn a_client_that_is_answered_before_its_body_has_arrived_sees_the_answer() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let routes = TowerToHyperService::new(routes());
    let (limits, stop) = (limits(1, (NEVER, NEVER)), CancellationToken::new());
    let serving = tokio::spawn(serve(
        listener,
        None,
        limits,
        stop.clone(),
        move |request, _| routes.call(request),
    ));
    let length = 32 << 20;
    let head = format!("POST /refused HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\r\n");
    // All of it is sent before anything is read.
    let request = head + &"x".repeat(length);
    let answer = answer(TcpStream::connect(address).await.unwrap(), &request).await;
    assert!(answer.ends_with("not now"), "{answer}");
    stop.cancel();
    serving.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_client_that_sends_its_body_after_the_answer_sees_the_answer() {
    let serving = serving(1, routes());
    let mut stream = serving.connect();
    let length = 1 << 20;
    let head = format!("POST /refused HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    // The answer has arrived, but the client sends everything before it reads the answer.
    sleep(SHORT).await;
    for part in vec![b'x'; length].chunks(64 << 10) {
        stream.write_all(part).await.unwrap();
        tokio::task::yield_now().await;
    }
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    assert!(answer.ends_with("not now"), "{answer}");
    drop(stream);
    // The listener does not wait for a client that leaves without sending the rest, and waits only
    // for a short time if the client stays.
    let began = Instant::now();
    for stays in [false, true] {
        let mut stream = serving.connect();
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        assert!(answer.ends_with("not now"), "{answer}");
        let _stays = stays.then_some(stream);
        let next = serving.connect();
        assert!(self::answer(next, ASK).await.starts_with("HTTP/1.1 200"));
        assert_eq!(
            began.elapsed().as_secs(),
            if stays { LINGER.as_secs() } else { 0 }
        );
    }
    serving.task.abort();
}

#[tokio::test(start_paused = true)]
async fn a_stop_lets_the_request_in_flight_end() {
    let (begun, begins) = tokio::sync::oneshot::channel();
    let (go, goes) = tokio::sync::oneshot::channel::<()>();
    let once = Arc::new(std::sync::Mutex::new(Some((begun, goes))));
    let routes = Router::new().route(
        "/",
        get(move || {
            let (begun, goes) = once.lock().unwrap().take().unwrap();
            async move {
                begun.send(()).unwrap();
                goes.await.unwrap();
                "ended well"
            }
        }),
    );
    let serving = serving(2, routes);
    let stream = serving.connect();
    let asking = tokio::spawn(answer(stream, "GET / HTTP/1.1\r\nhost: x\r\n\r\n"));
    begins.await.unwrap();
    serving.stop.cancel();
    go.send(()).unwrap();
    assert!(asking.await.unwrap().ends_with("ended well"));
    serving.task.await.unwrap();
    assert!(serving.clients.is_closed(), "nobody listens any more");
}

async fn sending(serving: &Serving, request: &str) -> DuplexStream {
    let mut stream = serving.connect();
    stream.write_all(request.as_bytes()).await.unwrap();
    stream
}

/// Asserts that a new client is served, sooner than a connection ends its lingering.
async fn is_served(serving: &Serving, beside: &str) {
    let asking = answer(serving.connect(), ASK);
    let answer = timeout(LINGER * 4 / 5, asking).await.expect(beside);
    assert!(answer.starts_with("HTTP/1.1 200"), "{beside}: {answer}");
}

#[tokio::test(start_paused = true)]
async fn a_stranger_loses_its_slot_wherever_it_stops() {
    for request in [
        "",
        "GET / HTT",
        "GET / HTTP/1.1\r\nhost: x\r\n\r\n",
        "GET /much HTTP/1.1\r\nhost: x\r\n\r\n",
        "POST /body HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\nx",
        "POST /refused HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\nx",
    ] {
        let serving = evicting(1, routes());
        let _stranger = sending(&serving, request).await;
        is_served(&serving, request).await;
        serving.task.abort();
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_first_request_of_a_stranger_keeps_its_slot() {
    let slow = get(|| async {
        sleep(SHORT * 3).await;
        "slow"
    });
    let serving = evicting(1, routes().route("/slow", slow));
    let requests = "GET /slow HTTP/1.1\r\nhost: x\r\n\r\n".repeat(100);
    let mut stranger = sending(&serving, &requests).await;
    is_served(&serving, "one request after the other").await;
    let mut status = [0; 12];
    stranger.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");
    serving.task.abort();
}

#[tokio::test(start_paused = true)]
async fn a_protected_response_keeps_its_slot_until_its_last_byte_is_sent() {
    let serving = evicting(2, routes());
    let ask = "GET /protected HTTP/1.1\r\nhost: x\r\n\r\n";
    let mut operator = sending(&serving, ask).await;
    operator.read_u8().await.unwrap();
    let _stranger = sending(&serving, "").await;
    is_served(&serving, "a stranger").await;
    operator.read_exact(&mut vec![0; 1 << 20]).await.unwrap();

    // Now the connection is idle like any other.
    let mut second = sending(&serving, ask).await;
    second.read_u8().await.unwrap();
    is_served(&serving, "an idle operator").await;
    serving.task.abort();
}

#[tokio::test(start_paused = true)]
async fn a_crowd_from_one_address_does_not_cost_a_slow_client_elsewhere_its_slot() {
    let serving = evicting(8, routes());
    let slow = serving.connect_from([10, 0, 0, 2]);
    let mut crowd = Vec::new();
    for _ in 0..20 {
        crowd.push(sending(&serving, "").await);
    }
    is_served(&serving, "a crowd").await;
    assert!(answer(slow, ASK).await.starts_with("HTTP/1.1 200"));
    serving.task.abort();
}

#[tokio::test(start_paused = true)]
async fn strangers_cannot_fill_the_listener_with_requests_that_the_handler_delays() {
    let delayed = routes().route("/delayed", get(std::future::pending::<()>));
    let serving = evicting(2, delayed);
    let ask = "GET /delayed HTTP/1.1\r\nhost: x\r\n\r\n";
    let _one = sending(&serving, ask).await;
    let _two = sending(&serving, ask).await;
    is_served(&serving, "delayed requests").await;
    serving.task.abort();
}
