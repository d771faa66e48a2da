//! Finds a text in a message.

use bridge_core::{Message, Properties};
use memchr::memmem::Finder;

/// A text that the topic, the value of a header or the payload of a message contains. ASCII letters
/// match in upper and in lower case.
#[derive(Debug, Clone)]
pub struct TextSearch {
    finder: Box<Finder<'static>>,
    has_letters: bool,
}

impl TextSearch {
    /// A search for `text`.
    pub fn new(text: &str) -> Self {
        Self {
            finder: Box::new(Finder::new(&text.to_ascii_lowercase()).into_owned()),
            has_letters: text.bytes().any(|byte| byte.is_ascii_alphabetic()),
        }
    }

    /// Whether `message` contains the text.
    pub fn matches(&self, message: &Message) -> bool {
        let topic = message.topic.as_str().as_bytes();
        self.is_in_parts(topic, &message.properties, &message.payload)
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

    pub(crate) fn is_in(&self, bytes: &[u8]) -> bool {
        if self.has_letters {
            self.finder.find(&bytes.to_ascii_lowercase()).is_some()
        } else {
            self.finder.find(bytes).is_some()
        }
    }
}
