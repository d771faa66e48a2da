//! Stores objects in a bucket, each with one request.

use std::error::Error;
use std::sync::Arc;

use bridge_core::{Answer, Refusal};
use bridge_net::url::HttpUrl;
use bridge_transport_kit::credentials::{Credentials, Login};
use bridge_transport_kit::keys::{Password, Secret};
use bridge_transport_kit::{LinkFault, SessionSettings};
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as ConfigKey};
use object_store::path::Path;
use object_store::{ObjectStoreExt as _, RetryConfig, RetryError};

use crate::credentials;
use crate::http::SessionClient;
use crate::object::{NAME_BYTES, Object};
use crate::sender::ObjectStorage;

/// The limit of S3 for the key of an object.
const MAX_KEY_BYTES: usize = 1_024;

/// The checked fields of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BucketSettings {
    pub(crate) name: String,
    pub(crate) prefix: Path,
    pub(crate) endpoint: Option<String>,
    pub(crate) region: Option<String>,
    /// The id of the key, and its secret.
    pub(crate) key: Option<(String, Password)>,
}

pub(crate) struct Bucket {
    store: AmazonS3,
    prefix: Path,
}

/// A response that is no success.
#[derive(Debug)]
struct ErrorResponse {
    status: u16,
    /// The error code of S3, for example `NoSuchBucket`.
    code: String,
    /// Status, code and message.
    detail: String,
}

#[derive(Debug, thiserror::Error)]
#[error("not sent: the key of an object may have at most {MAX_KEY_BYTES} bytes")]
struct KeyTooLong;

impl Bucket {
    /// Reads the credentials, and checks them with a request for an object that does not exist.
    pub(crate) async fn open(
        bucket: &BucketSettings,
        settings: Arc<SessionSettings>,
    ) -> Result<Self, LinkFault> {
        let login = settings.login(bucket.key.as_ref().map(|(_, secret)| secret.clone().into()));
        let attempt =
            |credentials| Self::open_with(bucket, settings.clone(), login.clone(), credentials);
        login.log_in(attempt).await
    }

    async fn open_with(
        bucket: &BucketSettings,
        settings: Arc<SessionSettings>,
        login: Login,
        credentials: Arc<Credentials>,
    ) -> Result<Self, LinkFault> {
        let mut builder = builder(bucket, credentials.secret()).await?;
        let endpoint = [ConfigKey::S3Endpoint, ConfigKey::Endpoint]
            .iter()
            .find_map(|key| builder.get_config_value(key));
        let endpoint = endpoint.map(|url| HttpUrl::parse(&url)).transpose();
        let endpoint = endpoint.map_err(|error| {
            LinkFault::Unavailable(format!("AWS_ENDPOINT_URL is wrong: {error}"))
        })?;
        if endpoint.is_none() && !bucket.name.contains('.') {
            builder = builder.with_virtual_hosted_style_request(true);
        }
        let endpoint = endpoint.map(|url| url.address);
        // The lane retries (I19).
        let no_retries = RetryConfig {
            max_retries: 0,
            ..RetryConfig::default()
        };
        let store = builder
            .with_bucket_name(&bucket.name)
            .with_retry(no_retries)
            .with_http_connector(SessionClient {
                settings,
                endpoint,
                login,
                credentials,
            })
            .build()
            .map_err(LinkFault::unavailable)?;
        if let Err(error) = store.credentials().get_credential().await {
            let status = |it: ErrorResponse| format!("{} {}", it.status, it.code);
            let reason = response(&error).map_or_else(|it| it.to_string(), status);
            return Err(LinkFault::Unavailable(format!(
                "found no credentials: set `access_key_id` and `secret_access_key_file`, or \
                 AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; the request for a role has failed: {reason}"
            )));
        }
        let prefix = bucket.prefix.clone();
        if let Err(error) = store.get(&prefix.clone().join(".bridge-check")).await {
            let response = response(&error)?;
            // The key may have only the right to write.
            if !matches!(&*response.code, "NoSuchKey" | "AccessDenied") {
                return Err(LinkFault::Unavailable(response.detail));
            }
        }
        Ok(Self { store, prefix })
    }

    fn folder(&self, folder: &Path) -> Result<Path, KeyTooLong> {
        let folder: Path = self.prefix.parts().chain(folder.parts()).collect();
        if folder.as_ref().len() + 1 + NAME_BYTES > MAX_KEY_BYTES {
            return Err(KeyTooLong);
        }
        Ok(folder)
    }
}

impl ObjectStorage for Bucket {
    async fn put(&self, folder: Path, object: Object) -> Result<Answer, LinkFault> {
        let key = match self.folder(&folder) {
            Ok(folder) => folder.join(object.name),
            Err(why) => return Ok(Answer::Refused(Refusal::Rejected, why.to_string())),
        };
        match self.store.put(&key, object.content.into()).await {
            Ok(_) => Ok(Answer::Accepted),
            Err(error) => response(&error)?.into_answer(),
        }
    }

    async fn probe(&self, folder: Path) -> Result<Option<String>, LinkFault> {
        Ok(self.folder(&folder).err().map(|why| why.to_string()))
    }
}

impl ErrorResponse {
    fn new(status: u16, body: &str) -> Self {
        let element = |name| {
            let (_, rest) = body.split_once(&format!("<{name}>"))?;
            Some(rest.split_once('<')?.0)
        };
        let code = element("Code").unwrap_or_default().to_owned();
        let detail = match element("Message") {
            Some(message) => format!("{status} {code}: {message}"),
            None if (300..400).contains(&status) => format!("{status}: check `region`"),
            None => format!("{status}, without an error code of S3: check `endpoint`"),
        };
        Self {
            status,
            code,
            detail,
        }
    }

    /// S3 does not look into an object, so only its key can be the cause of a verdict (I35).
    fn into_answer(self) -> Result<Answer, LinkFault> {
        let Self { detail, .. } = self;
        let refusal = match (self.status, &*self.code) {
            (_, "AccessDenied") => Refusal::Forbidden,
            (_, "KeyTooLongError" | "XMinioInvalidObjectName") => Refusal::Rejected,
            // A server that keeps objects as files has a file in the place of a folder.
            (_, "ExistingObjectIsFile" | "XMinioParentIsObject") => Refusal::NotFound,
            (429 | 503 | 507, _) => {
                return Err(LinkFault::Overloaded {
                    detail,
                    retry_after: None,
                });
            }
            _ => return Err(LinkFault::Unavailable(detail)),
        };
        Ok(Answer::Refused(refusal, detail))
    }
}

/// The settings of the environment, below those of the file. Credentials are searched in the order
/// of the AWS tools.
async fn builder(
    bucket: &BucketSettings,
    secret: Option<&Secret>,
) -> Result<AmazonS3Builder, LinkFault> {
    let mut builder = AmazonS3Builder::from_env();
    let has = |key| builder.get_config_value(&key).is_some();
    if let Some(((key_id, _), secret)) = bucket.key.as_ref().zip(secret) {
        // A session token of the environment belongs to another key.
        let credential = object_store::aws::AwsCredential {
            key_id: key_id.clone(),
            secret_key: secret.expose().to_owned(),
            token: None,
        };
        let provider = object_store::StaticCredentialProvider::new(credential);
        builder = builder.with_credentials(Arc::new(provider));
    } else if !has(ConfigKey::AccessKeyId) && !has(ConfigKey::WebIdentityTokenFile) {
        let reading = tokio::task::spawn_blocking(|| credentials::with_shared_file(builder));
        builder = reading.await.map_err(LinkFault::unavailable)?;
    }
    if let Some(endpoint) = &bucket.endpoint {
        builder = builder.with_config(ConfigKey::S3Endpoint, endpoint);
    }
    if let Some(region) = &bucket.region {
        builder = builder.with_region(region);
    }
    Ok(builder)
}

/// The response behind `error`, or the reason why there is none.
fn response(error: &object_store::Error) -> Result<ErrorResponse, LinkFault> {
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    for cause in causes {
        if let Some(fault) = cause.downcast_ref::<LinkFault>() {
            return Err(fault.clone());
        }
        if let Some(failed) = cause.downcast_ref::<RetryError>()
            && let Some(status) = failed.status()
        {
            let body = failed.body().unwrap_or_default();
            return Ok(ErrorResponse::new(status.as_u16(), body));
        }
    }
    Err(LinkFault::unavailable(error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i35_only_errors_about_the_key_of_an_object_are_answers() {
        let meaning = |status, code| {
            let body = format!("<Error><Code>{code}</Code><Message>Words</Message></Error>");
            ErrorResponse::new(status, &body).into_answer()
        };
        let denied = Answer::Refused(Refusal::Forbidden, "403 AccessDenied: Words".into());
        assert_eq!(meaning(403, "AccessDenied"), Ok(denied));
        assert!(matches!(
            meaning(503, "SlowDown"),
            Err(LinkFault::Overloaded { .. })
        ));
        for (status, code) in [
            (400, "ExpiredToken"),
            (400, "EntityTooLarge"),
            (403, "RequestTimeTooSkewed"),
            (403, "SignatureDoesNotMatch"),
            (404, "NoSuchBucket"),
            (500, "InternalError"),
        ] {
            let meaning = meaning(status, code);
            assert!(matches!(meaning, Err(LinkFault::Unavailable(_))), "{code}");
        }
    }
}
