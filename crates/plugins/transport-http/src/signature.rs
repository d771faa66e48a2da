//! HMAC-SHA256 signatures of requests, in the formats that webhooks use.

use bridge_config::Cursor;
use bridge_config::types::SecretFile;
use bridge_transport_kit::LinkFault;
use bridge_transport_kit::keys::{Password, Secret};
use bytes::Bytes;
use data_encoding::{BASE64, HEXLOWER, HEXLOWER_PERMISSIVE};
use hyper::Request;
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use jiff::Timestamp;
use ring::hmac::{Context, HMAC_SHA256, Key, Tag};
use schemars::JsonSchema;
use serde::Deserialize;
use subtle::ConstantTimeEq as _;

use crate::headers::is_of_the_message;

/// By how many seconds a signed time may differ from the clock of this machine.
const TOLERANCE: u64 = 300;
const WEBHOOK_ID: &str = "webhook-id";
const WEBHOOK_TIMESTAMP: &str = "webhook-timestamp";

#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub(crate) struct SignatureSettings {
    /// The secret that both sides have, preferably from the environment: `${NAME}`.
    #[schemars(length(min = 1))]
    secret: Option<Secret>,
    /// A file that contains the secret; the bridge notices a change within seconds.
    secret_file: Option<SecretFile>,
    /// What is signed, and how the signature is written.
    #[schemars(extend("default" = "github"))]
    format: SignatureFormat,
    /// The header with the signature; the default depends on `format`.
    #[schemars(length(min = 1))]
    header: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum SignatureFormat {
    /// Signs the body: `X-Hub-Signature-256: sha256=<hex>`.
    Github,
    /// Signs the body: `X-Signature: <hex>`.
    Hex,
    /// Signs the body: `X-Signature: <base64>`.
    Base64,
    /// Signs the time and the body: `Stripe-Signature: t=<time>,v1=<hex>`.
    Stripe,
    /// Signs `webhook-id`, the time and the body: `webhook-signature: v1,<base64>`.
    StandardWebhooks,
}

/// Why a request does not count as signed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignatureError {
    /// The header is not there, or its value has another format.
    Missing,
    Wrong,
    /// The signature is right, but somebody may have recorded the request.
    Expired,
}

impl SignatureSettings {
    /// The key that `secret` stands for.
    pub(crate) fn usable_key(&self, secret: &Secret) -> Result<Key, LinkFault> {
        self.key(secret).ok_or_else(|| {
            LinkFault::unavailable("the secret of the signature is not `whsec_` and base64")
        })
    }

    /// Signs a finished request.
    pub(crate) fn sign_now(
        &self,
        secret: &Secret,
        request: &mut Request<Bytes>,
    ) -> Result<(), LinkFault> {
        // A receiver drops a request whose id it knows, so the id cannot be a digest of the body.
        let id = request.headers().get("bridge-message-id");
        let id = id.and_then(|id| id.to_str().ok());
        let id = id.map_or_else(|| format!("{:032x}", rand::random::<u128>()), str::to_owned);
        let signed = self.sign(&self.usable_key(secret)?, request, &id, Timestamp::now());
        signed.map_err(LinkFault::unavailable)
    }

    pub(crate) fn check(&self, section: &Cursor<'_>) {
        if self.secret().is_none() {
            section.error(
                "the signature has no secret",
                "add `secret_file` or `secret`",
            );
        }
        if self
            .secret
            .as_ref()
            .is_some_and(|secret| self.key(secret).is_none())
        {
            section.key("secret").error(
                "a secret of Standard Webhooks is base64, with or without `whsec_` before it",
                "make one with `openssl rand -base64 32`",
            );
        }
        if !self
            .header()
            .parse()
            .is_ok_and(|name| is_of_the_message(&name))
        {
            section.key("header").error(
                "this header cannot carry a signature",
                "use a name such as X-Signature",
            );
        }
    }

    /// The name of the header with the signature.
    pub(crate) fn header(&self) -> &str {
        self.header.as_deref().unwrap_or(match self.format {
            SignatureFormat::Github => "x-hub-signature-256",
            SignatureFormat::Hex | SignatureFormat::Base64 => "x-signature",
            SignatureFormat::Stripe => "stripe-signature",
            SignatureFormat::StandardWebhooks => "webhook-signature",
        })
    }

    /// The header with an id that the signature covers, if the format has one.
    pub(crate) fn id_header(&self) -> Option<&'static str> {
        (self.format == SignatureFormat::StandardWebhooks).then_some(WEBHOOK_ID)
    }

    /// All headers that [`Self::sign`] sets.
    pub(crate) fn headers(&self) -> impl Iterator<Item = &str> {
        let more = self.id_header().map(|id| [id, WEBHOOK_TIMESTAMP]);
        more.into_iter()
            .flatten()
            .map(|name| name as &str)
            .chain([self.header()])
    }

    /// Signs a finished request. `id` is the same each time that this request is sent.
    fn sign(
        &self,
        key: &Key,
        request: &mut Request<Bytes>,
        id: &str,
        now: Timestamp,
    ) -> hyper::http::Result<()> {
        let time = now.as_second().to_string();
        let tag = self.tag(key, id, &time, request.body());
        let (hex, base64) = (HEXLOWER.encode(tag.as_ref()), BASE64.encode(tag.as_ref()));
        let headers = request.headers_mut();
        let value = match self.format {
            SignatureFormat::Github => format!("sha256={hex}"),
            SignatureFormat::Hex => hex,
            SignatureFormat::Base64 => base64,
            SignatureFormat::Stripe => format!("t={time},v1={hex}"),
            SignatureFormat::StandardWebhooks => {
                headers.insert(WEBHOOK_ID, id.try_into()?);
                headers.insert(WEBHOOK_TIMESTAMP, time.try_into()?);
                format!("v1,{base64}")
            }
        };
        headers.insert(
            HeaderName::try_from(self.header())?,
            HeaderValue::try_from(value)?,
        );
        Ok(())
    }

    /// Checks a received request. A sender that changes its secret may send several signatures.
    pub(crate) fn verify(
        &self,
        key: &Key,
        headers: &HeaderMap,
        body: &[u8],
        now: Timestamp,
    ) -> Result<(), SignatureError> {
        let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        let value = text(self.header()).unwrap_or_default();
        let parts = |separator: char, prefix: &'static str| {
            let parts = value.split(separator);
            parts.filter_map(move |part| part.trim().strip_prefix(prefix))
        };
        let (given, encoding, time) = match self.format {
            SignatureFormat::Github => (parts(',', "sha256="), HEXLOWER_PERMISSIVE, None),
            SignatureFormat::Hex => (parts(',', ""), HEXLOWER_PERMISSIVE, None),
            SignatureFormat::Base64 => (parts(',', ""), BASE64, None),
            SignatureFormat::Stripe => {
                let time = parts(',', "t=").next().unwrap_or_default();
                (parts(',', "v1="), HEXLOWER_PERMISSIVE, Some(time))
            }
            SignatureFormat::StandardWebhooks => {
                let time = text(WEBHOOK_TIMESTAMP).unwrap_or_default();
                (parts(' ', "v1,"), BASE64, Some(time))
            }
        };
        let mut given = given.filter(|given| !given.is_empty()).peekable();
        given.peek().ok_or(SignatureError::Missing)?;
        let id = text(WEBHOOK_ID).unwrap_or_default();
        let expected = self.tag(key, id, time.unwrap_or_default(), body);
        let is_right = |given: &str| {
            let given = encoding.decode(given.as_bytes());
            given.is_ok_and(|given| given.ct_eq(expected.as_ref()).into())
        };
        if !given.any(is_right) {
            return Err(SignatureError::Wrong);
        }
        let is_recent = |time: &str| {
            let time = time.parse();
            time.is_ok_and(|time| now.as_second().abs_diff(time) <= TOLERANCE)
        };
        time.is_none_or(is_recent)
            .then_some(())
            .ok_or(SignatureError::Expired)
    }

    pub(crate) fn secret(&self) -> Option<Password> {
        Password::from_settings(self.secret.as_ref(), self.secret_file.as_ref())
    }

    fn key(&self, secret: &Secret) -> Option<Key> {
        let text = secret.expose();
        if self.format != SignatureFormat::StandardWebhooks {
            return Some(Key::new(HMAC_SHA256, text.as_bytes()));
        }
        let bytes = BASE64.decode(text.strip_prefix("whsec_").unwrap_or(text).as_bytes());
        let bytes = bytes.ok().filter(|bytes| !bytes.is_empty())?;
        Some(Key::new(HMAC_SHA256, &bytes))
    }

    fn tag(&self, key: &Key, id: &str, time: &str, body: &[u8]) -> Tag {
        let before: &[&str] = match self.format {
            SignatureFormat::Github | SignatureFormat::Hex | SignatureFormat::Base64 => &[],
            SignatureFormat::Stripe => &[time, "."],
            SignatureFormat::StandardWebhooks => &[id, ".", time, "."],
        };
        let mut context = Context::with_key(key);
        for part in before {
            context.update(part.as_bytes());
        }
        context.update(body);
        context.sign()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are from Python's module `hmac`.
    #[test]
    fn each_format_is_written_as_its_users_expect_and_covers_body_and_time() {
        let at = |second| Timestamp::from_second(second).unwrap();
        for (format, header, expected, signs_time) in [
            (
                "github",
                "x-hub-signature-256",
                "sha256=3162a6c96254b6d004e7c47b8d7656752a81135204d3539ef8fbd601bbed17b2",
                false,
            ),
            (
                "hex",
                "x-signature",
                "3162a6c96254b6d004e7c47b8d7656752a81135204d3539ef8fbd601bbed17b2",
                false,
            ),
            (
                "base64",
                "x-signature",
                "MWKmyWJUttAE58R7jXZWdSqBE1IE01Oe+PvWAbvtF7I=",
                false,
            ),
            (
                "stripe",
                "stripe-signature",
                "t=1000,v1=2352571d7564f28057301665b9c1bb0600406d8e9fc928933f0f0182db5b202c",
                true,
            ),
            (
                "standard_webhooks",
                "webhook-signature",
                "v1,nS8HqIJ0bvZlnM4/lc5pzoiT4YYde026oZLR8dB+Ew8=",
                true,
            ),
        ] {
            let settings = format!("{{ secret: whsec_c2VjcmV0, format: {format} }}");
            let settings: SignatureSettings = bridge_config::from_yaml(&settings).unwrap();
            let key = settings.key(settings.secret.as_ref().unwrap()).unwrap();
            let mut request = Request::new(Bytes::from("on"));
            let verify = |headers: &HeaderMap, body: &str, second| {
                settings.verify(&key, headers, body.as_bytes(), at(second))
            };
            assert_eq!(
                verify(request.headers(), "on", 1_000),
                Err(SignatureError::Missing)
            );
            settings.sign(&key, &mut request, "id", at(1_000)).unwrap();
            let headers = request.headers();
            assert_eq!(headers[header], expected);
            assert_eq!(verify(headers, "on", 1_300), Ok(()), "{format}");
            assert_eq!(verify(headers, "off", 1_000), Err(SignatureError::Wrong));
            let late = verify(headers, "on", 1_301).err();
            assert_eq!(late, signs_time.then_some(SignatureError::Expired));
        }
    }
}
