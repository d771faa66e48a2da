//! Repairs the frames that `lapin` would take for a broken connection (I28). No I/O.
//!
//! Publishers may put any bytes into a routing key or a correlation id, and RabbitMQ passes them on.
//! `lapin` needs UTF-8 there, so one such message would end each connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bridge_transport_kit::headers;
use bytes::{BufMut as _, BytesMut};
use lapin::types::parsing::parse_field_table;

use crate::MAX_NAME;

pub(crate) const MESSAGE_TOO_LARGE: &str = "which is more than `max_message_size`";
const METHOD: u8 = 1;
const HEADER: u8 = 2;
/// The type, the channel and the size of a frame (AMQP 0-9-1 §4.2.3).
const HEAD_BYTES: usize = 7;
/// A larger frame is not collected.
const MAX_FRAME_BYTES: usize = 1 << 20;
/// The header of a message whose headers cannot be read. It has the first bytes of their table.
const UNREADABLE: &str = "amqp-unreadable-headers";
const UNREADABLE_BYTES: usize = 4 << 10;

/// Takes the bytes of a server in any pieces.
#[derive(Debug)]
pub(crate) struct FrameRepair {
    /// `lapin` collects a message of any size (I34).
    max_message_size: Arc<AtomicUsize>,
    /// The beginning of a frame.
    incomplete: Vec<u8>,
    /// The missing bytes of a frame that needs no repair. They are passed on as they come.
    unchanged: usize,
}

/// What `lapin` must not read.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TooLarge {
    #[error("a message has {0} bytes, {MESSAGE_TOO_LARGE}")]
    Message(u64),
    #[error("the server has sent a frame of {0} bytes")]
    Frame(usize),
}

#[derive(Clone, Copy)]
enum Field {
    Bytes(usize),
    ShortString,
    Table,
}

impl FrameRepair {
    pub(crate) const fn new(max_message_size: Arc<AtomicUsize>) -> Self {
        Self {
            max_message_size,
            incomplete: Vec::new(),
            unchanged: 0,
        }
    }

    pub(crate) fn push(&mut self, mut input: &[u8], output: &mut BytesMut) -> Result<(), TooLarge> {
        let max_message_size = self.max_message_size.load(Ordering::Relaxed);
        while !input.is_empty() {
            let missing = match self.unchanged {
                0 => frame_length(&self.incomplete) - self.incomplete.len(),
                unchanged => unchanged,
            };
            let (part, rest) = input.split_at(missing.min(input.len()));
            input = rest;
            if self.unchanged > 0 {
                self.unchanged -= part.len();
                output.extend_from_slice(part);
                continue;
            }
            self.incomplete.extend_from_slice(part);
            let (frame, length) = (&self.incomplete, frame_length(&self.incomplete));
            let has_texts = matches!(frame.first(), Some(&(METHOD | HEADER)));
            // An answer with the version of another protocol is no frame, and `lapin` reports it.
            if length > MAX_FRAME_BYTES + max_message_size && !frame.starts_with(b"AMQP") {
                return Err(TooLarge::Frame(length));
            }
            if let Some(size) = body_size(frame).filter(|size| *size > max_message_size as u64) {
                return Err(TooLarge::Message(size));
            }
            if frame.len() == length {
                output.extend_from_slice(repair(frame).as_ref().unwrap_or(frame));
            } else if frame.len() == HEAD_BYTES && (!has_texts || length > MAX_FRAME_BYTES) {
                output.extend_from_slice(frame);
                self.unchanged = length - HEAD_BYTES;
            } else {
                continue;
            }
            self.incomplete.clear();
        }
        Ok(())
    }
}

/// The size of the message whose header begins with `frame` (AMQP 0-9-1 §4.2.6.1).
fn body_size(frame: &[u8]) -> Option<u64> {
    let size = frame.strip_prefix(&[HEADER])?.get(HEAD_BYTES + 3..)?;
    Some(u64::from_be_bytes(*size.first_chunk()?))
}

/// The length of the frame that begins with `bytes`; of its head, if that is incomplete.
fn frame_length(bytes: &[u8]) -> usize {
    match bytes.first_chunk::<HEAD_BYTES>() {
        Some(&[_, _, _, size @ ..]) => {
            (u32::from_be_bytes(size) as usize).saturating_add(HEAD_BYTES + 1)
        }
        None => HEAD_BYTES,
    }
}

/// The frame with valid texts. `None` if it has none, or if it is malformed.
fn repair(frame: &[u8]) -> Option<Vec<u8>> {
    let (&[kind, ..], mut rest) = frame.split_first_chunk::<HEAD_BYTES>()?;
    let mut repaired = Vec::with_capacity(frame.len());
    repaired.extend_from_slice(frame.get(..HEAD_BYTES)?);
    for field in fields(kind, rest)? {
        match field {
            Field::Bytes(count) => repaired.extend_from_slice(rest.split_off(..count)?),
            Field::ShortString => {
                let length = *rest.split_off_first()?;
                let bytes = rest.split_off(..length.into())?;
                match std::str::from_utf8(bytes) {
                    Ok(text) => put_short(&mut repaired, text),
                    Err(_) => put_short(&mut repaired, &as_text(bytes)),
                }
            }
            Field::Table => {
                let length = u32::from_be_bytes(*rest.first_chunk()?) as usize;
                let table = rest.split_off(..length.checked_add(4)?)?;
                if parse_field_table(table).is_ok() {
                    repaired.extend_from_slice(table);
                } else {
                    let kept = table.get(..UNREADABLE_BYTES).unwrap_or(table);
                    repaired.put_u32(u32::try_from(UNREADABLE.len() + 6 + kept.len()).ok()?);
                    put_short(&mut repaired, UNREADABLE);
                    repaired.put_u8(b'x');
                    repaired.put_u32(u32::try_from(kept.len()).ok()?);
                    repaired.extend_from_slice(kept);
                }
            }
        }
    }
    repaired.extend_from_slice(rest);
    let size = u32::try_from(repaired.len().checked_sub(HEAD_BYTES + 1)?).ok()?;
    repaired
        .get_mut(3..HEAD_BYTES)?
        .copy_from_slice(&size.to_be_bytes());
    Some(repaired)
}

/// The fields of a frame, up to the last one that publishers can influence.
fn fields(kind: u8, payload: &[u8]) -> Option<Vec<Field>> {
    use Field::{Bytes, ShortString as Text, Table};
    Some(match (kind, payload) {
        // basic.deliver: the consumer tag, the exchange and the routing key.
        (METHOD, [0, 60, 0, 60, ..]) => vec![Bytes(4), Text, Bytes(9), Text, Text],
        // channel.close: RabbitMQ may cut its text within a character.
        (METHOD, [0, 20, 0, 40, ..]) => vec![Bytes(6), Text],
        // The flags say which properties follow, beginning with the highest bit.
        (HEADER, [0, 60, _, _, _, _, _, _, _, _, _, _, high, low, ..]) => {
            let (flags, byte, time) = (u16::from_be_bytes([*high, *low]), Bytes(1), Bytes(8));
            let all = [
                Text, Text, Table, byte, byte, Text, Text, Text, Text, time, Text, Text, Text, Text,
            ];
            let present = (0..)
                .zip(all)
                .filter(|(bit, _)| flags & (0x8000 >> bit) != 0);
            [Bytes(14)]
                .into_iter()
                .chain(present.map(|(_, field)| field))
                .collect()
        }
        _ => return None,
    })
}

/// The bytes as in other [headers], or with replacement characters if that is too long.
fn as_text(bytes: &[u8]) -> String {
    let text = Some(headers::to_base64(bytes)).filter(|text| text.len() <= MAX_NAME);
    text.unwrap_or_else(|| String::from_utf8_lossy(bytes).into_owned())
}

fn put_short(output: &mut Vec<u8>, text: &str) {
    let text = text
        .get(..text.floor_char_boundary(MAX_NAME))
        .unwrap_or_default();
    output.put_u8(u8::try_from(text.len()).unwrap_or(u8::MAX));
    output.extend_from_slice(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, payload: &[u8]) -> Vec<u8> {
        let size = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&[kind, 0, 1], &size[..], payload, &[0xce]].concat()
    }

    fn repaired(input: &[u8], piece: usize) -> BytesMut {
        let (mut repair, mut output) = (
            FrameRepair::new(Arc::new((1 << 20).into())),
            BytesMut::new(),
        );
        input
            .chunks(piece)
            .for_each(|it| repair.push(it, &mut output).unwrap());
        output
    }

    proptest::proptest! {
        #[test]
        fn only_an_invalid_text_changes_in_whatever_pieces_the_frames_come(body: Vec<u8>, piece in 1_usize..99) {
            let message = |key: &[u8], id: &[u8]| {
                let short = |text: &[u8]| [&[u8::try_from(text.len()).unwrap()], text].concat();
                let deliver = [&[0, 60, 0, 60, 1, b't'], &[0; 10][..], &short(key)].concat();
                let header = [&[0, 60], &[0; 10][..], &[0x14, 0, 2], &short(id)].concat();
                [frame(METHOD, &deliver), frame(HEADER, &header), frame(3, &body), frame(8, &[])].concat()
            };
            let good = message("é".as_bytes(), b"=?base64?/w==?=");
            assert_eq!(repaired(&good, piece), good);
            assert_eq!(repaired(&message("é".as_bytes(), b"\xff"), piece), good);
        }

        #[test]
        fn i25_no_frame_causes_a_panic(kind in 1_u8..4, start in 0_usize..3, rest: Vec<u8>) {
            let start = [&[0, 60, 0, 60][..], &[0, 20, 0, 40], &[]][start];
            let (mut repair, mut output) = (FrameRepair::new(Arc::new((1 << 20).into())), BytesMut::new());
            let input = [frame(kind, &[start, &rest].concat()), rest].concat();
            // A frame that is too large is an error.
            let _ = input.chunks(5).try_for_each(|it| repair.push(it, &mut output));
        }
    }
}
