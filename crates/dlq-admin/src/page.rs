//! The web page: its files are part of the program, and no other file can be read.
//!
//! The page is a client of the API like any other, with the cookie of a page session. Its files are
//! written by hand, and served unchanged from the folder `page`. It loads nothing from elsewhere,
//! and the security headers enforce this.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, Response, StatusCode, header};
use axum::routing::get;
use data_encoding::BASE64URL_NOPAD;
use ring::digest::{SHA256, digest};

use crate::app::AppState;

/// One file of the page.
#[derive(Debug, Clone, Copy)]
struct Asset {
    path: &'static str,
    media: &'static str,
    content: &'static str,
}

macro_rules! asset {
    ($path:expr, $file:literal, $media:expr) => {
        Asset {
            path: $path,
            media: $media,
            content: include_str!(concat!("../page/", $file)),
        }
    };
}

macro_rules! script {
    ($file:literal) => {
        asset!(
            concat!("/page/", $file),
            $file,
            "text/javascript; charset=utf-8"
        )
    };
}

const ASSETS: [Asset; 29] = [
    asset!("/", "index.html", "text/html; charset=utf-8"),
    asset!("/page/style.css", "style.css", "text/css; charset=utf-8"),
    asset!("/page/icon.svg", "icon.svg", "image/svg+xml"),
    script!("act.js"),
    script!("alarms.js"),
    script!("api.js"),
    script!("app.js"),
    script!("conditions.js"),
    script!("dom.js"),
    script!("export.js"),
    script!("flow.js"),
    script!("format.js"),
    script!("inject.js"),
    script!("jobs.js"),
    script!("letter.js"),
    script!("letters.js"),
    script!("messages.js"),
    script!("model.js"),
    script!("overview.js"),
    script!("period.js"),
    script!("replicas.js"),
    script!("resend.js"),
    script!("routes.js"),
    script!("sessions.js"),
    script!("tail.js"),
    script!("timeline.js"),
    script!("topics.js"),
    script!("totals.js"),
    script!("unbound.js"),
];

/// Every file at its path. The files need no login, because they contain no data.
pub(crate) fn routes() -> Router<Arc<AppState>> {
    ASSETS.iter().fold(Router::new(), |router, asset| {
        let tag = tag(asset.content);
        router.route(
            asset.path,
            get(async move |headers: HeaderMap| answer(*asset, &tag, &headers)),
        )
    })
}

/// A browser may keep a file, but asks each time whether it is still current. So after an update of
/// the bridge, the browser does not mix old and new files.
fn answer(asset: Asset, tag: &HeaderValue, headers: &HeaderMap) -> Response<Body> {
    let known = headers.get_all(header::IF_NONE_MATCH).into_iter();
    let known = known
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .any(|known| known.trim().trim_start_matches("W/").as_bytes() == tag.as_bytes());
    let mut response = Response::new(Body::empty());
    if known {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
    } else {
        *response.body_mut() = Body::from(asset.content);
    }
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(asset.media));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.insert(header::ETAG, tag.clone());
    response
}

/// The `ETag`, which changes with the content.
fn tag(content: &str) -> HeaderValue {
    let digest = digest(&SHA256, content.as_bytes());
    let mut text = BASE64URL_NOPAD.encode(digest.as_ref());
    text.truncate(22);
    // Letters, digits, `-` and `_` are always valid in a header.
    HeaderValue::from_str(&format!("\"{text}\""))
        .unwrap_or_else(|_| HeaderValue::from_static("\"\""))
}

#[cfg(test)]
mod tests;
