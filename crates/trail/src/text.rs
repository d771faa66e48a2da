//! Finds a text in a message.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use bridge_core::{Message, Properties};
use memchr::memmem::Finder;

/// A text that the topic, the value of a header or the payload of a message contains. ASCII letters
/// match in upper and in lower case. With other letters, the text matches as it is, in lower case, in upper case, and
/// with a capital at the start of each word. The text also matches with the escapes of JSON, such as `M\u00fcller`.
#[derive(Debug, Clone)]
pub struct TextSearch {
    /// One for each spelling.
    finders: Vec<Finder<'static>>,
    has_letters: bool,
}

impl TextSearch {
    /// A search for `text`.
    pub fn new(text: &str) -> Self {
        let small = text.to_lowercase();
        // Each word as it is in a name: Иван Петров.
        let words = small.split_inclusive(|it: char| !it.is_alphanumeric());
        let capitalized = words.flat_map(|word| {
            let mut letters = word.chars();
            letters.next().map(capital).into_iter().chain(letters)
        });
        let cases = [
            text.to_owned(),
            small.clone(),
            text.chars().map(capital).collect(),
            capitalized.collect(),
        ];
        let escaped = |text: String| [in_json(&text, false), in_json(&text, true), text];
        let spellings = cases.into_iter().flat_map(escaped);
        let spellings: BTreeSet<_> = spellings.map(|it| it.to_ascii_lowercase()).collect();
        Self {
            finders: spellings
                .iter()
                .map(|it| Finder::new(it).into_owned())
                .collect(),
            has_letters: spellings
                .iter()
                .flat_map(|it| it.bytes())
                .any(|byte| byte.is_ascii_alphabetic()),
        }
    }

    /// Whether `message` contains the text.
    pub fn matches(&self, message: &Message) -> bool {
        self.matches_with(message, &message.payload)
    }

    /// Whether `message` contains the text if it has this payload.
    pub fn matches_with(&self, message: &Message, payload: &[u8]) -> bool {
        let topic = message.topic.as_str().as_bytes();
        self.is_in_parts(topic, &message.properties, payload)
    }

    pub(crate) fn is_in_parts(
        &self,
        topic: &[u8],
        properties: &Properties,
        payload: &[u8],
    ) -> bool {
        let mut headers = properties.user_properties.iter();
        self.is_in(payload)
            || self.is_in(topic)
            || headers.any(|(_, value)| self.is_in(value.as_bytes()))
    }

    /// How often `bytes` have the text, in all its spellings.
    pub fn count_in(&self, bytes: &[u8]) -> usize {
        let lowered = bytes.to_ascii_lowercase();
        self.finders
            .iter()
            .map(|it| it.find_iter(&lowered).count())
            .sum()
    }

    pub(crate) fn is_in(&self, bytes: &[u8]) -> bool {
        let lowered = self.has_letters.then(|| bytes.to_ascii_lowercase());
        let bytes = lowered.as_deref().unwrap_or(bytes);
        self.finders
            .iter()
            .any(|finder| finder.find(bytes).is_some())
    }
}

/// A letter stays as it is if its capital is written with ASCII letters. Otherwise `Groß` would find `gross`.
fn capital(letter: char) -> char {
    let mut capitals = letter.to_uppercase();
    match (capitals.next(), capitals.next()) {
        (Some(capital), None) if !capital.is_ascii() => capital,
        _ => letter,
    }
}

/// `text` as it is inside a string of JSON. Many programs write only ASCII, such as Python by default.
fn in_json(text: &str, only_ascii: bool) -> String {
    let mut escaped = String::new();
    for character in text.chars() {
        match character {
            '"' | '\\' => escaped.extend(['\\', character]),
            _ if character.is_ascii() || !only_ascii => escaped.push(character),
            _ => {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    let _ = write!(escaped, "\\u{unit:04x}");
                }
            }
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_matches_in_the_capitals_of_any_alphabet() {
        for (text, payload) in [
            ("Müller", "MÜLLER"),
            ("ΝΊΚΟΣ", "Νίκος"),
            ("MÜLLER", r"m\u00fcller"),
            ("иван петров", "Иван Петров"),
            ("Öztürk-Ünal", "öztürk-ünal"),
        ] {
            assert!(TextSearch::new(text).is_in(payload.as_bytes()), "{text}");
        }
        assert!(!TextSearch::new("Groß").is_in(b"gross"));
    }

    #[test]
    fn a_text_matches_with_the_escapes_of_json() {
        let search = TextSearch::new("\"Müller\" 😀");
        for payload in [
            "\"müller\" 😀",
            r#"\"Müller\" 😀"#,
            r#"\"M\u00FCller\" \ud83d\ude00"#,
        ] {
            assert!(search.is_in(payload.as_bytes()), "{payload}");
        }
        assert!(!search.is_in("\"Muller\" 😀".as_bytes()));
    }
}
