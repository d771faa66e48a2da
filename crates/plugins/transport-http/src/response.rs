//! What a response means for a message. Only the status, `Retry-After` and the binding's `on_body`
//! decide this (I01).

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_config::types::Pairs;
use bridge_core::{Answer, Outgoing, Reason, Refusal};
use hyper::Response;
use hyper::header::{DATE, LOCATION, RETRY_AFTER};
use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;

use crate::on_body::{self, BodyRefusal, BodyRule, BodyVerdict, RequestContent};
use crate::settings::{HttpBinding, StatusMeaning};

/// Removes the secrets from a text of the server.
pub(crate) type HideSecrets<'a> = &'a dyn Fn(&str) -> String;

/// What a response says about the messages of its request.
#[derive(Debug)]
pub(crate) enum RequestAnswer {
    /// One answer for the request as a whole.
    Whole(Answer),
    /// The answers for some messages, by their positions. The others are accepted.
    AcceptedExcept(BTreeMap<usize, Answer>),
}

/// The answer that the status gives to the messages of a request. `outgoing` is one of them.
pub(crate) fn answer(
    response: &Response<Vec<u8>>,
    outgoing: &Outgoing,
    now: Timestamp,
    hide: HideSecrets<'_>,
) -> Answer {
    let (status, retry_after) = (response.status().as_u16(), retry_after(response, now));
    answer_to_status(outgoing, status, retry_after, || describe(response, hide))
}

/// The expression `on_body` of the binding.
pub(crate) fn body_rule(outgoing: &Outgoing) -> Option<&BodyRule> {
    outgoing.settings.get::<HttpBinding>()?.on_body.as_ref()
}

/// The answer that `rule` reads from the response. If the body gives no verdict, nobody knows whether
/// the server has the messages, so they are sent again.
pub(crate) fn answer_of_body(
    rule: &BodyRule,
    (mut response, has_whole_body): (Response<Vec<u8>>, bool),
    (outgoing, content): (&Outgoing, RequestContent),
    hide: HideSecrets<'_>,
) -> RequestAnswer {
    let verdict = on_body::decode(&mut response, has_whole_body)
        .and_then(|()| rule.read(&outgoing.message.topic, response.body(), content));
    let response = &response;
    let detail = |why: &str| format!("HTTP {}: {}", response.status(), one_line(&hide(why)));
    let answer = |BodyRefusal { status, reason }, otherwise: &dyn Fn() -> String| {
        let detail = || reason.as_deref().map_or_else(otherwise, detail);
        match status {
            Some(status) => answer_to_status(outgoing, status, None, detail),
            None => Answer::Refused(Refusal::Rejected, detail()),
        }
    };
    let no_reason = || detail("the server has refused this message of the request");
    RequestAnswer::Whole(match verdict {
        // A refusal of the whole request splits it, until the message with this item is alone.
        Ok(BodyVerdict::Unassigned(items)) => (items.into_iter())
            .map(|it| answer(it, &no_reason))
            .find(|it| *it != Answer::Accepted)
            .unwrap_or(Answer::Accepted),
        Ok(BodyVerdict::AcceptedExcept(items)) => {
            let items = items
                .into_iter()
                .map(|(index, it)| (index, answer(it, &no_reason)));
            return RequestAnswer::AcceptedExcept(items.collect());
        }
        Ok(BodyVerdict::Refused(refusal)) => answer(refusal, &|| describe(response, hide)),
        // The batch is split, and the next ones are smaller. No message is given up for this.
        Err(error) if error.is_too_large() && content.messages > 1 => {
            Answer::Refused(Refusal::TooLarge, error.to_string())
        }
        Err(error) => {
            let (error, response) = (
                one_line(&hide(&error.to_string())),
                describe(response, hide),
            );
            failed(format!("{error}; the response is {response}"))
        }
    })
}

fn answer_to_status(
    outgoing: &Outgoing,
    status: u16,
    retry_after: Option<Duration>,
    detail: impl FnOnce() -> String,
) -> Answer {
    let usual = || usual_meaning(status, retry_after.is_some());
    let refusal = match configured_meaning(outgoing, status).unwrap_or_else(usual) {
        StatusMeaning::Accepted => return Answer::Accepted,
        StatusMeaning::Failed => return failed(detail()),
        StatusMeaning::Unavailable => return Answer::Unavailable(detail()),
        StatusMeaning::Overloaded => {
            return Answer::Overloaded {
                detail: detail(),
                retry_after,
            };
        }
        StatusMeaning::Rejected => Refusal::Rejected,
        StatusMeaning::TooLarge => Refusal::TooLarge,
        StatusMeaning::NotFound => Refusal::NotFound,
        StatusMeaning::Forbidden => Refusal::Forbidden,
    };
    Answer::Refused(refusal, detail())
}

const fn usual_meaning(status: u16, has_retry_after: bool) -> StatusMeaning {
    match (status, has_retry_after) {
        (200..=299, _) => StatusMeaning::Accepted,
        (408 | 425 | 429 | 503 | 507, _) | (500..=599, true) => StatusMeaning::Overloaded,
        // The login, the account or the connection.
        (401 | 402 | 407 | 421 | 426 | 511, _) => StatusMeaning::Unavailable,
        (403, _) => StatusMeaning::Forbidden,
        // A server without the application answers a POST with 405 or 501, or redirects it.
        (300..=399 | 404 | 405 | 410 | 501, _) => StatusMeaning::NotFound,
        (413 | 414 | 431, _) => StatusMeaning::TooLarge,
        (400..=499, _) => StatusMeaning::Rejected,
        _ => StatusMeaning::Failed,
    }
}

/// What `on_status` of the binding says. A code goes before its class.
pub(crate) fn configured_meaning(outgoing: &Outgoing, status: u16) -> Option<StatusMeaning> {
    let Pairs(meanings) = &outgoing.settings.get::<HttpBinding>()?.on_status;
    let find = |key: String| meanings.iter().find(|(known, _)| *known == key);
    let (_, meaning) = find(status.to_string()).or_else(|| find(format!("{}xx", status / 100)))?;
    Some(*meaning)
}

/// Whether a gateway says that it got no answer from the server. The codes from 520 on are those of
/// Cloudflare.
pub(crate) const fn is_of_a_gateway(status: u16) -> bool {
    matches!(status, 502 | 504 | 520..=530)
}

/// An answer that may spend one attempt of the message.
pub(crate) const fn failed(detail: String) -> Answer {
    Answer::Failed {
        reason: Reason::DestinationFailed,
        detail: Some(detail),
    }
}

/// The status and the body, on one line.
fn describe(response: &Response<Vec<u8>>, hide: HideSecrets<'_>) -> String {
    let status = response.status();
    if response.headers().contains_key(LOCATION) && status.is_redirection() {
        return format!("HTTP {status}: the bridge follows no redirects; correct `url` or `path`");
    }
    match one_line(&hide(&String::from_utf8_lossy(response.body()))).as_str() {
        "" => format!("HTTP {status}"),
        body => format!("HTTP {status}: {body}"),
    }
}

fn one_line(text: &str) -> String {
    let text = text.replace(char::is_control, " ");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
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

    fn answer_to(status: u16, headers: &[(&str, &str)]) -> Answer {
        let response = Response::builder().status(status);
        let response = headers.iter().fold(response, |response, (name, value)| {
            response.header(*name, *value)
        });
        answer(
            &response.body(b"no\r\n\0way".to_vec()).unwrap(),
            &bridge_core::Message::new("t".parse().unwrap(), "").into(),
            Timestamp::UNIX_EPOCH,
            &str::to_owned,
        )
    }

    #[test]
    fn i35_only_a_status_about_the_message_makes_a_dead_letter_at_once() {
        let waits = (400..500).filter(|status| !answer_to(*status, &[]).is_final());
        let expected = [401, 402, 403, 404, 405, 407, 408, 410, 421, 425, 426, 429];
        assert_eq!(waits.collect::<Vec<_>>(), expected);
        assert!(
            !(300..400)
                .chain(500..600)
                .any(|status| answer_to(status, &[]).is_final())
        );
        let detail = "HTTP 403 Forbidden: no way".to_owned();
        assert_eq!(
            answer_to(403, &[]),
            Answer::Refused(Refusal::Forbidden, detail)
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
            let Answer::Overloaded { retry_after, .. } = answer_to(503, &headers) else {
                panic!("{asked}")
            };
            assert_eq!(retry_after, seconds.map(Duration::from_secs), "{asked}");
        }
    }
}
