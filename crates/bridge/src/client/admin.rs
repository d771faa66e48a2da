//! Sends the typed calls of the admin API, and reads their responses.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use bridge_dlq_admin::client::{Body, Call, JsonLines};
use futures_util::future::LocalBoxFuture;
use hyper::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::error::{ClientError, Target};
use super::http::{ApiConnection, ApiResponse, ResponseStream};
use super::lines::LineBuffer;
use crate::output::{self, FolderStatus};

/// Asks one bridge or one data folder.
pub(crate) struct AdminClient {
    pub(super) http: ApiConnection,
    /// The state of the data folder, if this client reads a snapshot of one.
    pub(crate) folder: Option<FolderStatus>,
}

impl AdminClient {
    /// The bridge or the folder that this client asks.
    pub(crate) const fn target(&self) -> &Target {
        self.http.target()
    }

    /// Whether the admin API is inside this process, so that its jobs end with this process.
    pub(crate) const fn is_local(&self) -> bool {
        self.http.is_in_process()
    }

    /// See [`ApiConnection::choose_replica_anew`].
    pub(crate) fn choose_replica_anew(&self) {
        self.http.choose_replica_anew();
    }

    /// Sends a call, and returns its response.
    pub(crate) async fn call<T: DeserializeOwned>(&self, call: Call<T>) -> Result<T, ClientError> {
        self.decode(
            &self
                .send(&call.path, call.body, call.extra_time)
                .await?
                .body,
        )
    }

    /// Sends a call, and prints its response: unchanged with `json`, else as the text of `render`.
    /// The exit status is 1 if the bridge has not done everything.
    pub(crate) async fn print<T: DeserializeOwned, R: AsRef<str>>(
        &self,
        call: Call<T>,
        json: bool,
        render: impl FnOnce(T) -> R,
    ) -> anyhow::Result<ExitCode> {
        self.print_response(&self.response(call).await?, json, render)
    }

    /// Sends a call, and returns its response as JSON, with its status.
    pub(crate) async fn response<T>(&self, call: Call<T>) -> Result<ApiResponse, ClientError> {
        self.send(&call.path, call.body, call.extra_time).await
    }

    /// The second half of [`Self::print`].
    pub(crate) fn print_response<T: DeserializeOwned, R: AsRef<str>>(
        &self,
        response: &ApiResponse,
        json: bool,
        render: impl FnOnce(T) -> R,
    ) -> anyhow::Result<ExitCode> {
        if json {
            output::write_json(&response.body)?;
        } else {
            output::write_stdout(render(self.decode(&response.body)?))?;
        }
        Ok(response.exit_code())
    }

    /// Sends a call, and returns its response piece by piece.
    pub(crate) async fn stream(
        &self,
        call: &Call<JsonLines>,
    ) -> Result<ResponseStream<'_>, ClientError> {
        self.http.stream(&call.path).await
    }

    /// Sends a call, and gives each line of its response to `each`. Stops and returns false when
    /// `each` returns false.
    pub(crate) async fn for_each_line(
        &self,
        call: &Call<JsonLines>,
        mut each: impl FnMut(&[u8]) -> anyhow::Result<bool>,
    ) -> anyhow::Result<bool> {
        let mut stream = self.stream(call).await?;
        let mut lines = LineBuffer::default();
        while let Some(piece) = stream.next().await? {
            if !lines.feed(&piece, &mut each)? {
                return Ok(false);
            }
        }
        if lines.has_partial_line() {
            let (target, why) = (
                self.target().clone(),
                "it ends in the middle of a line".to_owned(),
            );
            return Err(ClientError::UnexpectedResponse { target, why }.into());
        }
        Ok(true)
    }

    /// Reads a response, or a part of it. An error means that the bridge has another version.
    pub(crate) fn decode<T: DeserializeOwned>(&self, value: &Value) -> Result<T, ClientError> {
        self.http.decode(value)
    }

    async fn send(
        &self,
        path: &str,
        body: Body,
        extra_time: Duration,
    ) -> Result<ApiResponse, ClientError> {
        match body {
            Body::None => self.http.get(path).await,
            Body::Json(body) => self.http.post(path, &body, extra_time).await,
            Body::Ndjson(lines) => {
                let body = Some(("application/x-ndjson", lines));
                self.http.change(Method::POST, path, body, extra_time).await
            }
            Body::Yaml(file) => self.http.plan(file).await,
        }
    }
}

/// Runs the requests of one command on this thread.
pub(crate) fn block_on<T>(requests: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    // With one type for all commands, tokio's code is compiled once.
    let requests: LocalBoxFuture<'_, _> = Box::pin(requests);
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime
        .enable_all()
        .build()
        .context("cannot start the HTTP client")?
        .block_on(requests)
}
