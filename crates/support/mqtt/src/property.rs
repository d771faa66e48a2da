//! Reads the properties of MQTT 5 packets, §2.2.2.

use crate::wire::PacketReader;

/// The largest part of a broker's text that is kept, in bytes. People read no more of a reason, and
/// a broker may send 64 KiB with each refusal.
const MAX_REASON_STRING: usize = 512;

/// The value of a property.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PropertyValue<'a> {
    Number(u32),
    Text(&'a [u8]),
    Pair(&'a [u8], &'a [u8]),
}

/// The identifiers of the properties that are used here.
pub(crate) mod id {
    pub(crate) const PAYLOAD_FORMAT: u8 = 0x01;
    pub(crate) const MESSAGE_EXPIRY: u8 = 0x02;
    pub(crate) const CONTENT_TYPE: u8 = 0x03;
    pub(crate) const RESPONSE_TOPIC: u8 = 0x08;
    pub(crate) const CORRELATION_DATA: u8 = 0x09;
    pub(crate) const SUBSCRIPTION_ID: u8 = 0x0B;
    pub(crate) const SESSION_EXPIRY: u8 = 0x11;
    pub(crate) const ASSIGNED_CLIENT_ID: u8 = 0x12;
    pub(crate) const SERVER_KEEP_ALIVE: u8 = 0x13;
    pub(crate) const AUTHENTICATION_METHOD: u8 = 0x15;
    pub(crate) const AUTHENTICATION_DATA: u8 = 0x16;
    pub(crate) const WILL_DELAY: u8 = 0x18;
    pub(crate) const SERVER_REFERENCE: u8 = 0x1C;
    pub(crate) const REASON_STRING: u8 = 0x1F;
    pub(crate) const RECEIVE_MAXIMUM: u8 = 0x21;
    pub(crate) const TOPIC_ALIAS_MAXIMUM: u8 = 0x22;
    pub(crate) const TOPIC_ALIAS: u8 = 0x23;
    pub(crate) const MAXIMUM_QOS: u8 = 0x24;
    pub(crate) const RETAIN_AVAILABLE: u8 = 0x25;
    pub(crate) const USER_PROPERTY: u8 = 0x26;
    pub(crate) const MAXIMUM_PACKET_SIZE: u8 = 0x27;
    pub(crate) const WILDCARDS_AVAILABLE: u8 = 0x28;
    pub(crate) const SUBSCRIPTION_IDS_AVAILABLE: u8 = 0x29;
    pub(crate) const SHARED_AVAILABLE: u8 = 0x2A;
}

/// Iterates over the properties of one packet. It stops at an unknown property, because its length
/// is unknown too.
#[derive(Debug)]
pub(crate) struct PropertyIter<'a> {
    rest: PacketReader<'a>,
    /// A property could not be read.
    pub(crate) is_malformed: bool,
}

impl<'a> PropertyIter<'a> {
    /// Removes the properties from the front of `rest`. If `rest` is empty there are no properties,
    /// because the standard lets brokers leave out the length at the end of some packets. If the
    /// length is too long, all of `rest` is consumed.
    pub(crate) fn split(rest: &mut PacketReader<'a>) -> Self {
        if rest.0.is_empty() {
            return Self::of(&[]);
        }
        let Some(properties) = rest.section() else {
            rest.0 = &[];
            return Self {
                is_malformed: true,
                ..Self::of(&[])
            };
        };
        Self::of(properties)
    }

    /// The properties in `bytes`, without the leading length.
    pub(crate) const fn of(bytes: &'a [u8]) -> Self {
        Self {
            rest: PacketReader(bytes),
            is_malformed: false,
        }
    }

    fn read(&mut self) -> Option<(u8, PropertyValue<'a>)> {
        let rest = &mut self.rest;
        let id = rest.u8()?;
        let value = match id {
            0x01 | 0x17 | 0x19 | 0x24 | 0x25 | 0x28..=0x2A => {
                PropertyValue::Number(rest.u8()?.into())
            }
            0x13 | 0x21..=0x23 => PropertyValue::Number(rest.u16()?.into()),
            0x02 | 0x11 | 0x18 | 0x27 => PropertyValue::Number(rest.u32()?),
            0x0B => PropertyValue::Number(u32::try_from(rest.length()?).ok()?),
            0x03 | 0x08 | 0x09 | 0x12 | 0x15 | 0x16 | 0x1A | 0x1C | 0x1F => {
                PropertyValue::Text(rest.text()?)
            }
            id::USER_PROPERTY => PropertyValue::Pair(rest.text()?, rest.text()?),
            _ => return None,
        };
        Some((id, value))
    }

    /// The reason string; other properties are ignored.
    pub(crate) fn reason_string(mut self, flawed: &mut bool) -> Option<String> {
        let mut found = None;
        for (id, value) in &mut self {
            if let (id::REASON_STRING, PropertyValue::Text(text)) = (id, value) {
                found = Some(text);
            }
        }
        *flawed |= self.is_malformed;
        found.map(|text| lossy_text(text, flawed))
    }

    /// The topic alias; other properties are ignored.
    pub(crate) fn topic_alias(self) -> Option<u16> {
        let aliases = self.filter_map(|property| match property {
            (id::TOPIC_ALIAS, PropertyValue::Number(alias)) => u16::try_from(alias).ok(),
            _ => None,
        });
        aliases.last()
    }
}

impl<'a> Iterator for PropertyIter<'a> {
    type Item = (u8, PropertyValue<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.0.is_empty() || self.is_malformed {
            return None;
        }
        let property = self.read();
        self.is_malformed = property.is_none();
        property
    }
}

/// A text from a broker, for people: invalid UTF-8 becomes replacement characters, and a long text
/// is cut off.
pub(crate) fn lossy_text(text: &[u8], flawed: &mut bool) -> String {
    *flawed |= std::str::from_utf8(text).is_err();
    let shown = text.get(..MAX_REASON_STRING).unwrap_or(text);
    let mut detail = String::from_utf8_lossy(shown).into_owned();
    if shown.len() < text.len() {
        // The cut may have split a character.
        detail.truncate(detail.trim_end_matches(char::REPLACEMENT_CHARACTER).len());
        detail.push('…');
    }
    detail
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> (Vec<(u8, PropertyValue<'_>)>, bool) {
        let mut properties = PropertyIter::split(&mut PacketReader(bytes));
        let all = properties.by_ref().collect();
        (all, properties.is_malformed)
    }

    #[test]
    fn properties_before_an_unknown_one_are_read() {
        let (all, flawed) = read(&[6, 0x21, 0, 5, 0x77, 1, 2]);
        assert_eq!(
            (all, flawed),
            (vec![(0x21, PropertyValue::Number(5))], true)
        );
        assert_eq!(read(&[]), (vec![], false));
        assert_eq!(read(&[9, 0x21, 0]), (vec![], true));
        let mut rest = PacketReader(&[9, 0x21, 0, 5]);
        PropertyIter::split(&mut rest);
        assert!(rest.0.is_empty(), "the end of the properties is unknown");
    }

    #[test]
    fn invalid_utf_8_is_replaced_and_a_long_text_is_cut() {
        let said = |text: &[u8]| {
            let mut flawed = false;
            (lossy_text(text, &mut flawed), flawed)
        };
        assert_eq!(said(b"no"), ("no".to_owned(), false));
        assert_eq!(said(b"no\xC3"), ("no\u{FFFD}".to_owned(), true));
        let long = format!("a{}", "ü".repeat(30_000));
        let (cut, flawed) = said(long.as_bytes());
        assert!(!flawed && cut.ends_with("ü…") && cut.len() < MAX_REASON_STRING + 10);
    }
}
