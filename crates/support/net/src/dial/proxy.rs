//! Connects through an HTTP proxy with `CONNECT` (RFC 9110 §9.3.6).

use data_encoding::BASE64;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::DialError;
use crate::Address;
use crate::keys::Password;

/// The longest response header that is read.
const LONGEST_HEAD: usize = 16 * 1024;
/// The most fields in a response header.
const MAX_FIELDS: usize = 256;

/// An HTTP proxy that forwards connections with `CONNECT` (RFC 9110 §9.3.6).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpProxy {
    /// The address of the proxy.
    pub address: Address,
    /// User name and password for the proxy (Basic, RFC 7617).
    pub credentials: Option<(String, Password)>,
}

/// Asks the proxy to connect to `target`. After that, all bytes go to and come from the target.
pub(super) async fn tunnel(
    proxy: &mut (impl AsyncRead + AsyncWrite + Unpin),
    target: &Address,
    credentials: Option<(&str, &str)>,
) -> Result<(), DialError> {
    let mut request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n");
    if let Some((name, password)) = credentials {
        let encoded = BASE64.encode(format!("{name}:{password}").as_bytes());
        request.push_str("Proxy-Authorization: Basic ");
        request.push_str(&encoded);
        request.push_str("\r\n");
    }
    request.push_str("\r\n");
    proxy
        .write_all(request.as_bytes())
        .await
        .map_err(DialError::ProxyLost)?;
    match read_status(proxy).await? {
        200..300 => Ok(()),
        407 if credentials.is_some() => Err(DialError::ProxyCredentialsRefused),
        407 => Err(DialError::ProxyCredentialsWanted),
        status => Err(DialError::ProxyRefused { status }),
    }
}

/// Reads the response header byte by byte, because all bytes after it belong to the server.
async fn read_status(proxy: &mut (impl AsyncRead + Unpin)) -> Result<u16, DialError> {
    let mut head = Vec::with_capacity(256);
    while head.len() < LONGEST_HEAD {
        let byte = proxy.read_u8().await.map_err(DialError::ProxyLost)?;
        head.push(byte);
        // The first bytes show another protocol, and only a line end can complete the header.
        if (head.len() <= "HTTP/1.1".len() || byte == b'\n')
            && let Some(status) = parse_status(&head)?
        {
            return Ok(status);
        }
    }
    Err(DialError::ProxyNotHttp)
}

/// The status of a response; `None` while its header is incomplete.
fn parse_status(head: &[u8]) -> Result<Option<u16>, DialError> {
    let mut fields = [httparse::EMPTY_HEADER; MAX_FIELDS];
    let mut response = httparse::Response::new(&mut fields);
    let parsed = httparse::ParserConfig::default()
        .ignore_invalid_headers_in_responses(true)
        .parse_response(&mut response, head);
    match parsed {
        Ok(httparse::Status::Complete(_)) => Ok(response.code),
        Ok(httparse::Status::Partial) => Ok(None),
        Err(_) => Err(DialError::ProxyNotHttp),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target() -> Address {
        Address {
            host: "2001:db8::7".to_owned(),
            port: 8883,
        }
    }

    /// Runs `tunnel` against a proxy that sends `answer`. Returns the request, the result, and the
    /// bytes that were not read.
    async fn asked(
        answer: &[u8],
        credentials: Option<(&str, &str)>,
    ) -> (String, Result<(), DialError>, Vec<u8>) {
        let (mut near, mut far) = tokio::io::duplex(64 * 1024);
        far.write_all(answer).await.unwrap();
        let target = target();
        let answered = tunnel(&mut near, &target, credentials);
        // The far end closes after the answer, so that a header without an end does not block the
        // test.
        let (result, heard) = tokio::join!(answered, async {
            let mut heard = vec![0; 1024];
            let read = far.read(&mut heard).await.unwrap();
            heard.truncate(read);
            drop(far);
            String::from_utf8(heard).unwrap()
        });
        let mut rest = Vec::new();
        near.read_to_end(&mut rest).await.unwrap();
        (heard, result, rest)
    }

    #[tokio::test]
    async fn the_request_is_correct_and_no_byte_of_the_broker_is_read() {
        let answer = b"HTTP/1.1 200 Connection established\r\nX: y\r\n\r\nbroker";
        let (heard, result, rest) = asked(answer, Some(("user", "pä:ss"))).await;
        result.unwrap();
        assert_eq!(
            heard,
            "CONNECT [2001:db8::7]:8883 HTTP/1.1\r\nHost: [2001:db8::7]:8883\r\n\
             Proxy-Authorization: Basic dXNlcjpww6Q6c3M=\r\n\r\n"
        );
        assert_eq!(rest, b"broker");
    }

    #[tokio::test]
    async fn missing_and_refused_credentials_are_different_errors() {
        let wants = b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n";
        let (_, result, _) = asked(wants, None).await;
        assert!(matches!(result, Err(DialError::ProxyCredentialsWanted)));
        let (_, result, _) = asked(wants, Some(("u", "p"))).await;
        assert!(matches!(result, Err(DialError::ProxyCredentialsRefused)));
        let (_, result, _) = asked(b"HTTP/1.0 403 No\r\n\r\n", None).await;
        assert!(matches!(
            result,
            Err(DialError::ProxyRefused { status: 403 })
        ));
    }

    #[tokio::test]
    async fn reading_stops_at_an_answer_that_is_endless_or_not_http() {
        let mut long = b"HTTP/1.1 200 OK\r\n".to_vec();
        long.resize(LONGEST_HEAD + 1_000, b'x');
        let (_, result, _) = asked(&long, None).await;
        assert!(matches!(result, Err(DialError::ProxyNotHttp)), "{result:?}");
        let (_, result, _) = asked(b"\x15\x03\x03\x00\x02\x02\x28", None).await;
        assert!(matches!(result, Err(DialError::ProxyNotHttp)), "{result:?}");
        let (_, result, _) = asked(b"HTTP/1.1 hello\r\n\r\n", None).await;
        assert!(matches!(result, Err(DialError::ProxyNotHttp)), "{result:?}");
        let (_, result, _) = asked(b"HTTP/1.1 200", None).await;
        assert!(matches!(result, Err(DialError::ProxyLost(_))), "{result:?}");
    }
}
