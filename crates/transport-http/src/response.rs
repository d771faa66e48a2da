//! What a response means for a message. Only the status and `Retry-After` decide this (I01).

use std::time::Duration;

use bridge_core::{Answer, Reason, Refusal};
use bridge_transport_kit::LinkFault;
use hyper::Response;
use hyper::header::{DATE, HeaderValue, LOCATION, RETRY_AFTER};
use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;

use crate::settings::HttpSettings;

/// Shorter texts, such as the path `/v1`, are not treated as secrets.
const SHORTEST_SECRET: usize = 8;

/// The answer for the message, or the fault of the link.
pub(crate) fn answer(response: &Response<Vec<u8>>, now: Timestamp) -> Result<Answer, LinkFault> {
    let retry_after = retry_after(response, now);
    let refusal = match (response.status().as_u16(), retry_after) {
        (200..=299, _) => return Ok(Answer::Accepted),
        (408 | 425 | 429 | 503 | 507, _) | (500..=599, Some(_)) => {
            return Err(LinkFault::Overloaded {
                words: words(response),
                retry_after,
            });
        }
        // A gateway cannot reach the server. The codes from 520 on are those of Cloudflare. The
        // body is left out: it often differs each time, and each new reason is logged.
        (502 | 504 | 520..=530, _) => {
            return Err(LinkFault::Unavailable(format!(
                "HTTP {}",
                response.status()
            )));
        }
        (401 | 403, _) => Refusal::Forbidden,
        (404 | 410, _) => Refusal::NotFound,
        (413 | 414 | 431, _) => Refusal::TooLarge,
        (400..=499, _) => Refusal::Rejected,
        _ => return Ok(failed(words(response))),
    };
    Ok(Answer::Refused(refusal, words(response)))
}

/// Removes the secrets of the session from the body of an error: many servers repeat the request.
pub(crate) fn hide_secrets(
    response: &mut Response<Vec<u8>>,
    settings: &HttpSettings,
    login: Option<&HeaderValue>,
) {
    if response.status().is_success() {
        return;
    }
    let of_url = settings.url.path.expose().split(['/', '?', '&', '=']);
    let of_headers = settings
        .options
        .headers
        .iter()
        .map(|(_, value)| value.expose());
    let of_login = login.and_then(|login| login.to_str().ok()?.rsplit(' ').next());
    let secrets = of_url
        .chain(of_headers)
        .chain(of_login)
        .filter(|secret| secret.len() >= SHORTEST_SECRET);
    let body = String::from_utf8_lossy(response.body()).into_owned();
    *response.body_mut() = secrets
        .fold(body, |body, secret| body.replace(secret, "•••"))
        .into();
}

/// An answer that spends one attempt of the message.
pub(crate) const fn failed(words: String) -> Answer {
    Answer::Failed {
        reason: Reason::DestinationFailed,
        detail: Some(words),
    }
}

/// The status and the body, on one line.
fn words(response: &Response<Vec<u8>>) -> String {
    let status = response.status();
    if response.headers().contains_key(LOCATION) && status.is_redirection() {
        return format!("HTTP {status}: the bridge follows no redirects; correct `url` or `path`");
    }
    let body = String::from_utf8_lossy(response.body()).replace(char::is_control, " ");
    match body
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .as_str()
    {
        "" => format!("HTTP {status}"),
        body => format!("HTTP {status}: {body}"),
    }
}

/// Seconds or a date (RFC 9110 §10.2.3). A date counts from the server's own `Date`, because the
/// clock of this machine may be wrong.
fn retry_after(response: &Response<Vec<u8>>, now: Timestamp) -> Option<Duration> {
    let header = |name| response.headers().get(name)?.to_str().ok();
    let date = |text| DateTimeParser::new().parse_timestamp(text).ok();
    let asked = header(RETRY_AFTER)?;
    if let Ok(seconds) = asked.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let pause = date(asked)?.duration_since(header(DATE).and_then(date).unwrap_or(now));
    pause.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer_to(status: u16, headers: &[(&str, &str)]) -> Result<Answer, LinkFault> {
        let response = Response::builder().status(status);
        let response = headers.iter().fold(response, |response, (name, value)| {
            response.header(*name, *value)
        });
        answer(
            &response.body(b"no\r\n\0way".to_vec()).unwrap(),
            Timestamp::UNIX_EPOCH,
        )
    }

    #[test]
    fn i01_every_4xx_is_a_verdict_except_408_425_and_429() {
        let no_verdict =
            (400..500).filter(|status| !matches!(answer_to(*status, &[]), Ok(Answer::Refused(..))));
        assert_eq!(no_verdict.collect::<Vec<_>>(), [408, 425, 429]);
        let words = "HTTP 403 Forbidden: no way".to_owned();
        assert_eq!(
            answer_to(403, &[]),
            Ok(Answer::Refused(Refusal::Forbidden, words))
        );
    }

    #[test]
    fn retry_after_is_seconds_or_a_date_on_the_clock_of_the_server() {
        for (asked, seconds) in [
            ("7", Some(7)),
            ("Fri, 25 Dec 2026 10:01:30 GMT", Some(90)),
            ("Fri, 25 Dec 2026 09:00:00 GMT", None),
            ("soon", None),
        ] {
            let headers = [
                ("date", "Fri, 25 Dec 2026 10:00:00 GMT"),
                ("retry-after", asked),
            ];
            let Err(LinkFault::Overloaded { retry_after, .. }) = answer_to(503, &headers) else {
                panic!("{asked}")
            };
            assert_eq!(retry_after, seconds.map(Duration::from_secs), "{asked}");
        }
    }
}
