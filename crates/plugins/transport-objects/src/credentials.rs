//! The shared credentials file of the AWS tools. `object_store` reads all other sources.

use std::env;
use std::path::PathBuf;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};

/// Adds the keys of the profile `AWS_PROFILE`, or of `default`. Without a file, nothing changes.
/// This blocks.
pub(crate) fn with_shared_file(builder: AmazonS3Builder) -> AmazonS3Builder {
    let path = env::var_os("AWS_SHARED_CREDENTIALS_FILE").map(PathBuf::from);
    let path = path.or_else(|| Some(env::home_dir()?.join(".aws/credentials")));
    let text = path.and_then(|path| std::fs::read_to_string(path).ok());
    let profile = env::var("AWS_PROFILE").unwrap_or_else(|_| "default".to_owned());
    keys(&text.unwrap_or_default(), &profile).fold(builder, |builder, (key, value)| {
        builder.with_config(key, value)
    })
}

fn keys<'a>(text: &'a str, profile: &str) -> impl Iterator<Item = (AmazonS3ConfigKey, &'a str)> {
    let heading = format!("[{profile}]");
    let lines = text.lines().map(str::trim);
    let section = lines.skip_while(move |line| *line != heading).skip(1);
    let section = section.take_while(|line| !line.starts_with('['));
    section.filter_map(|line| {
        let (name, value) = line.split_once('=')?;
        let key = match name.trim() {
            "aws_access_key_id" => AmazonS3ConfigKey::AccessKeyId,
            "aws_secret_access_key" => AmazonS3ConfigKey::SecretAccessKey,
            "aws_session_token" => AmazonS3ConfigKey::Token,
            _ => return None,
        };
        Some((key, value.trim()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_keys_of_the_profile_are_read() {
        let text = "[default]\naws_access_key_id = a\n\n[plant]\n# aws_access_key_id = old\n\
                    aws_access_key_id=b\r\naws_session_token = c==\n[other]\naws_access_key_id = d";
        let values = |profile| keys(text, profile).map(|it| it.1).collect::<Vec<_>>();
        assert_eq!(values("plant"), ["b", "c=="]);
        assert!(values("missing").is_empty());
    }
}
