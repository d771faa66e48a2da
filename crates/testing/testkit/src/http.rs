//! HTTP requests to a server on this machine.

use std::io;
use std::time::Duration;

use bridge_net::http::{HttpConnection, HttpError, read_body};
use bytes::Bytes;
use hyper::Request;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// How long a server may take to answer.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The response of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The header fields, with names in lower case.
    pub headers: Vec<(String, String)>,
    /// The body, as text.
    pub body: String,
}

impl Response {
    /// The first header field with this name, which has to be in lower case.
    pub fn header(&self, name: &str) -> Option<&str> {
        let mut fields = self.headers.iter();
        fields
            .find(|(field, _)| field == name)
            .map(|(_, value)| value.as_str())
    }
}

/// Gets `path` from this port of 127.0.0.1.
///
/// # Errors
/// The server cannot be reached, or its answer is not HTTP.
pub async fn get(port: u16, path: &str) -> io::Result<Response> {
    request(port, "GET", path, &[], "").await
}

/// Sends a request with header fields and a body to this port of 127.0.0.1.
///
/// # Errors
/// The server cannot be reached, or its answer is not HTTP.
pub async fn request(
    port: u16,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: &str,
) -> io::Result<Response> {
    request_within(TIMEOUT, port, method, path, headers, body).await
}

/// Like [`request`], with a time limit for the whole exchange.
///
/// # Errors
/// The server cannot be reached, or its answer is not HTTP.
pub async fn request_within(
    time_limit: Duration,
    port: u16,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: &str,
) -> io::Result<Response> {
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header("connection", "close")
        .header("content-length", body.len());
    let request = headers.iter().fold(request, |request, (name, value)| {
        request.header(*name, *value)
    });
    let request = request
        .body(Bytes::from(body.to_owned()))
        .map_err(io::Error::other)?;
    let response = timeout(time_limit, async {
        let stream = TcpStream::connect(("127.0.0.1", port)).await?;
        let response = exchange(stream, &format!("127.0.0.1:{port}"), request, time_limit).await;
        response.map_err(io::Error::other)
    });
    response.await?
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    host: &str,
    request: Request<Bytes>,
    timeout: Duration,
) -> Result<Response, HttpError> {
    let mut connection = HttpConnection::over(stream, host).await?;
    let (mut response, mut body) = (connection.send(request, timeout).await?, Vec::new());
    read_body(response.body_mut(), &mut body, usize::MAX).await?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let headers = response.headers().iter();
    Ok(Response {
        status: response.status().as_u16(),
        headers: headers
            .map(|(name, value)| (name.to_string(), text(value.as_bytes())))
            .collect(),
        body: text(&body),
    })
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    async fn parse(answer: &str) -> Option<Response> {
        let (near, mut far) = tokio::io::duplex(1_024);
        let (response, ()) =
            tokio::join!(exchange(near, "host", Request::default(), TIMEOUT), async {
                far.read_u8().await.unwrap();
                far.write_all(answer.as_bytes()).await.unwrap();
                far.shutdown().await.unwrap();
            });
        response.ok()
    }

    #[tokio::test]
    async fn a_body_is_read_by_its_length_by_its_chunks_or_to_the_end() {
        for answer in [
            "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nready",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nrea\r\n2;x=y\r\ndy\r\n0\r\n\r\n",
            "HTTP/1.0 200 OK\r\n\r\nready",
        ] {
            let response = parse(answer).await.unwrap();
            assert_eq!((response.status, response.body.as_str()), (200, "ready"));
        }
    }

    #[tokio::test]
    async fn an_answer_that_was_cut_off_is_none() {
        for answer in [
            "",
            "HTTP/1.1 200 OK\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nready",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nrea\r\n",
            "SSH-2.0-x\r\n\r\n",
        ] {
            assert_eq!(parse(answer).await, None, "{answer:?}");
        }
    }
}
