//! A plain client for `cargo xtask transports`: `plain_s3 ENDPOINT write COUNT` prints its seconds.
//! It compresses lines like those of the bridge, and stores 20,000 in each object, one at a time.

use std::error::Error;
use std::io::{BufWriter, Write as _};
use std::time::{Duration, Instant};

use bridge_net::TcpDialer;
use bridge_net::http::HttpConnection;
use bridge_net::url::HttpUrl;
use flate2::Compression;
use flate2::write::GzEncoder;
use http_body_util::BodyExt as _;
use object_store::aws::AmazonS3Builder;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::{ClientOptions, ObjectStoreExt as _};

type AnyError = Box<dyn Error + Send + Sync>;

/// `object_store` is built without its own HTTP client.
#[derive(Debug)]
struct Http;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), AnyError> {
    let arguments: Vec<_> = std::env::args().collect();
    let [_, endpoint, _, count] = &arguments[..] else {
        return Err("usage: ENDPOINT write COUNT".into());
    };
    let store = AmazonS3Builder::new()
        .with_endpoint(endpoint)
        .with_bucket_name("test")
        .with_access_key_id("bridge")
        .with_secret_access_key("bridge-secret")
        .with_http_connector(Http)
        .build()?;
    let (payload, time, began) = ("1".repeat(256), "2026-03-01T14:03:07.120Z", Instant::now());
    for first in (0..count.parse::<u32>()?).step_by(20_000) {
        let mut lines = BufWriter::new(GzEncoder::new(Vec::new(), Compression::new(3)));
        for _ in first..first + 20_000 {
            let line = serde_json::json!({
                "id": uuid::Uuid::now_v7().to_string(), "received": time, "time": time, "topic": "out",
                "headers": [], "encoding": "utf8", "payload": payload,
            });
            serde_json::to_writer(&mut lines, &line)?;
            lines.write_all(b"\n")?;
        }
        let content = lines.into_inner()?.finish()?;
        store
            .put(&format!("plain/{first}").into(), content.into())
            .await?;
    }
    println!("{}", began.elapsed().as_secs_f64());
    Ok(())
}

async fn send(request: HttpRequest) -> Result<HttpResponse, AnyError> {
    let ((mut head, body), timeout) = (request.into_parts(), Duration::from_secs(60));
    let url = HttpUrl::parse(&head.uri.to_string())?;
    head.uri = url.path.expose().parse()?;
    let request = hyper::Request::from_parts(head, body.collect().await?.to_bytes());
    let mut connection = HttpConnection::open(&TcpDialer::default(), url.target(timeout)).await?;
    let response = connection.send(request, timeout).await?;
    Ok(response.map(|_| Vec::new().into()))
}

#[async_trait::async_trait]
impl HttpService for Http {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let response = send(request).await;
        response.map_err(|error| HttpError::new_boxed(HttpErrorKind::Unknown, error))
    }
}

impl HttpConnector for Http {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(Self))
    }
}
