//! Which fields of a file have a secret, judged by their names.

pub(crate) fn names_a_secret(key: &str) -> bool {
    let key = key.to_ascii_lowercase();
    if key.ends_with("file") || key.ends_with("files") {
        return false;
    }
    [
        "pass",
        "pwd",
        "secret",
        "token",
        "credential",
        "header",
        "authoriz",
        "cookie",
        "properties",
        "query",
        "access_key",
        "accesskey",
        "accountkey",
    ]
    .iter()
    .any(|word| key.contains(word))
        && ![
            "allow_plaintext_credentials",
            "access_key_id",
            "forward_headers",
        ]
        .contains(&key.as_str())
        || strsim::osa_distance(&key, "password") <= 3
        || strsim::osa_distance(&key, "headers") <= 2
        || strsim::osa_distance(&key, "token") <= 1
        || strsim::osa_distance(&key, "secret") <= 1
}
