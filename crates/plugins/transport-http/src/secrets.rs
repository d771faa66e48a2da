//! Removes the secrets of a session from the body of an error: many servers repeat the request.

use bridge_core::secrets::mask;
use data_encoding::BASE64;
use hyper::header::HeaderValue;

use crate::settings::HttpSettings;

pub(crate) fn hide(text: &str, settings: &HttpSettings, login: Option<&HeaderValue>) -> String {
    let login = login.and_then(|login| str::from_utf8(login.as_bytes()).ok());
    let basic = login.and_then(|login| login.strip_prefix("Basic "));
    let basic = basic.and_then(|text| String::from_utf8(BASE64.decode(text.as_bytes()).ok()?).ok());
    let password = basic
        .as_deref()
        .and_then(|text| Some(text.split_once(':')?.1));
    let of_headers = settings
        .options
        .headers
        .iter()
        .map(|(_, value)| value.expose());
    // The last word is the token without its scheme.
    let tokens = of_headers
        .clone()
        .chain(login)
        .filter_map(|value| value.rsplit(' ').next());
    let of_url = settings.url.path.expose().split(['/', '?', '&', '=']);
    let secrets = of_headers.chain(tokens).chain(of_url).chain(password);
    mask(text, secrets)
}
