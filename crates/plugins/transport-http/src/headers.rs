//! The headers that the bridge sets itself.

use hyper::header::HeaderName;

/// Whether a header describes the connection or the framing of one request (RFC 9110 §7.6.1).
pub(crate) fn is_of_the_connection(name: &HeaderName) -> bool {
    const NAMES: [&str; 8] = [
        "connection",
        "content-length",
        "expect",
        "keep-alive",
        "te",
        "trailer",
        "transfer-encoding",
        "upgrade",
    ];
    NAMES.contains(&&*folded(name.as_str()))
}

/// A name as many servers read it: CGI, WSGI and PHP do not tell `-`, `_` and `.` apart, and
/// lighttpd reads all punctuation alike.
pub(crate) fn folded(name: &str) -> String {
    name.to_ascii_lowercase()
        .replace(|c: char| c.is_ascii_punctuation(), "-")
}

/// Whether a header belongs to the message. Other headers are neither stored nor sent for a
/// publisher, who could otherwise log in as somebody else or redirect the request.
pub(crate) fn is_of_the_message(name: &HeaderName) -> bool {
    const NAMES: [&str; 12] = [
        "accept-encoding",
        "api-key",
        "authorization",
        "cookie",
        "forwarded",
        "host",
        "user-agent",
        "x-api-key",
        "x-method-override",
        "x-original-url",
        "x-real-ip",
        "x-rewrite-url",
    ];
    const PREFIXES: [&str; 3] = ["proxy-", "x-forwarded-", "x-http-method"];
    let text = &*folded(name.as_str());
    !is_of_the_connection(name)
        && !NAMES.contains(&text)
        && !PREFIXES.iter().any(|prefix| text.starts_with(prefix))
}
