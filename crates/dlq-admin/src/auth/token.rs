//! The tokens of the admin API, of which only digests are kept.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use bridge_config::file::{ReadFileError, secret_in};
use bridge_net::keys::{FileContents, Reloading};
use data_encoding::HEXLOWER;
use ring::digest::{Context, SHA256, digest};
use ring::hmac;
use subtle::ConstantTimeEq as _;

use super::role::AccessRole;
use crate::error::{FileError, InvalidToken, MAX_TOKEN_LENGTH, MIN_TOKEN_LENGTH};

/// The tokens in the README, the tutorial and the samples up to 0.3.0. Everybody knows them (I43).
const PUBLISHED: [&str; 3] = [
    "choose-a-long-password",
    "only-for-first-steps",
    "only-for-this-sample",
];

/// The token that a file has now, or why it has none.
pub(super) type WatchedToken = Reloading<Result<Arc<Token>, FileError>, !>;

/// A token; its text is not kept.
#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    digest: [u8; 32],
    fingerprint: [u8; 3],
}

/// A token of the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedToken {
    /// The name of its owner in the log and in the trail.
    pub name: String,
    /// What the token allows.
    pub role: AccessRole,
    /// Where the token comes from.
    pub origin: TokenOrigin,
}

/// Where the token comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TokenOrigin {
    /// The configuration.
    Text(Token),
    /// A file, which is read again when it changes. A newline at its end is not a part of the
    /// token. While the file has no valid token, it lets nobody in.
    File(PathBuf),
}

impl Token {
    /// Checks a token, and forgets its text.
    ///
    /// # Errors
    /// If the text is too short or too long, or has a character that is not visible ASCII.
    pub fn parse(text: &str) -> Result<Self, InvalidToken> {
        if text.len() > MAX_TOKEN_LENGTH {
            return Err(InvalidToken::TooLong);
        }
        let length = text.chars().count();
        if length < MIN_TOKEN_LENGTH {
            return Err(InvalidToken::TooShort(length));
        }
        if !text.chars().all(|c| c.is_ascii_graphic()) {
            return Err(InvalidToken::Character);
        }
        Ok(Self::of(text))
    }

    fn of(text: &str) -> Self {
        // The fingerprint has its own hash, so the log shows nothing of the digest that is
        // compared.
        let mut context = Context::new(&SHA256);
        context.update(b"fingerprint of an admin token\0");
        context.update(text.as_bytes());
        let mut fingerprint = [0; 3];
        for (to, from) in fingerprint.iter_mut().zip(context.finish().as_ref()) {
            *to = *from;
        }
        Self {
            digest: digest_of(text),
            fingerprint,
        }
    }

    /// Whether `presented` is this token. The time that this takes reveals nothing about the token.
    pub(crate) fn is(&self, presented: &str) -> bool {
        // A text that is longer than any token is not even hashed.
        presented.len() <= MAX_TOKEN_LENGTH && bool::from(self.digest.ct_eq(&digest_of(presented)))
    }

    /// Whether this is the token of a published example.
    pub(crate) fn is_published(&self) -> bool {
        PUBLISHED.iter().any(|known| self.is(known))
    }

    /// The key with which the cookies of this token are signed.
    pub(super) fn signing_key(&self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, &self.digest)
    }

    /// The name of the token in the audit log. It is too short to find the token, but long enough
    /// to tell two tokens apart.
    pub(crate) fn fingerprint(&self) -> String {
        HEXLOWER.encode(&self.fingerprint)
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Token({})", self.fingerprint())
    }
}

impl TokenOrigin {
    /// Reads the token. A file without a valid token is a value too, so the old token ends with its file.
    pub(super) fn open(&self) -> WatchedToken {
        let paths = match self {
            Self::Text(_) => Vec::new(),
            Self::File(path) => vec![path.clone()],
        };
        let origin = self.clone();
        let Ok(token) = Reloading::open(paths, move |files| Ok(origin.read(files).map(Arc::new)));
        token
    }

    fn read(&self, files: &FileContents) -> Result<Token, FileError> {
        let token = self.parse(files)?;
        if token.is_published() {
            return Err(FileError::PublishedToken);
        }
        Ok(token)
    }

    fn parse(&self, files: &FileContents) -> Result<Token, FileError> {
        let path = match self {
            Self::Text(token) => return Ok(token.clone()),
            Self::File(path) => path,
        };
        let text = match secret_in(files.of(path)?) {
            Ok(text) => text,
            Err(ReadFileError::Empty) => "",
            Err(_) => return Err(FileError::Token(InvalidToken::Character)),
        };
        Token::parse(text).map_err(FileError::Token)
    }
}

fn digest_of(text: &str) -> [u8; 32] {
    let mut bytes = [0; 32];
    for (to, from) in bytes
        .iter_mut()
        .zip(digest(&SHA256, text.as_bytes()).as_ref())
    {
        *to = *from;
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_long_and_fits_into_a_header() {
        assert_eq!(Token::parse("short"), Err(InvalidToken::TooShort(5)));
        assert_eq!(
            Token::parse(&"x".repeat(15)),
            Err(InvalidToken::TooShort(15))
        );
        assert!(Token::parse(&"x".repeat(16)).is_ok());
        assert_eq!(Token::parse(&"x".repeat(5_000)), Err(InvalidToken::TooLong));
        for text in [
            "0123456789 abcdef",
            "0123456789abcdéfgh",
            "0123456789abcdef\n",
        ] {
            assert_eq!(Token::parse(text), Err(InvalidToken::Character), "{text:?}");
        }
    }

    #[test]
    fn a_token_file_is_read_as_an_editor_saves_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}correct-horse-battery\r\n\r\n").unwrap();
        let token = TokenOrigin::File(file.path().to_owned()).open().current();
        assert!(Result::as_ref(&token).unwrap().is("correct-horse-battery"));
    }

    #[test]
    fn a_token_matches_only_its_exact_text_and_debug_hides_it() {
        let text = "correct-horse-battery";
        let token = Token::parse(text).unwrap();
        assert!(token.is(text));
        for other in [
            "",
            "correct-horse-batter",
            "correct-horse-battery ",
            "Correct-horse-battery",
        ] {
            assert!(!token.is(other), "{other:?}");
        }
        let shown = format!("{token:?}");
        assert!(!shown.contains("horse") && shown.contains(&token.fingerprint()));
        assert_ne!(
            token.fingerprint(),
            Token::parse("correct-horse-batterz").unwrap().fingerprint()
        );
    }
}
