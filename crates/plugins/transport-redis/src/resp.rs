//! The bytes of commands and replies in RESP2. No I/O.
//!
//! Source: <https://redis.io/docs/latest/develop/reference/protocol-spec/>

use std::io;

use bytes::{Buf as _, Bytes, BytesMut};
use redis::{Cmd, ServerError, Value};
use tokio_util::codec::Decoder;

/// The most bytes in an error, a status or a number.
const MAX_LINE: usize = 1 << 20;
/// The deepest nesting of arrays. The replies to the commands of the bridge have up to five.
const MAX_DEPTH: usize = 16;

/// The bytes of a command that the library has built.
pub(crate) fn packed(command: &Cmd) -> Bytes {
    command.get_packed_command().into()
}

/// Appends a command with these arguments; the first one is its name. Unlike a [`Cmd`], this copies a
/// payload only once.
pub(crate) fn encode(arguments: &[impl AsRef<[u8]>], out: &mut BytesMut) {
    let header = |kind: u8, number: usize, out: &mut BytesMut| {
        out.extend_from_slice(&[kind]);
        out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
        out.extend_from_slice(b"\r\n");
    };
    header(b'*', arguments.len(), out);
    for argument in arguments.iter().map(AsRef::as_ref) {
        header(b'$', argument.len(), out);
        out.extend_from_slice(argument);
        out.extend_from_slice(b"\r\n");
    }
}

/// Decodes replies. It reserves no memory for a length that the server only announces.
#[derive(Debug, Default)]
pub(crate) struct ReplyDecoder {
    /// The arrays that are not complete, the outermost first: their lengths and their values so far.
    arrays: Vec<(usize, Vec<Value>)>,
}

enum ReplyToken {
    Value(Value),
    /// The beginning of an array with this many values, at least one.
    Array(usize),
}

impl ReplyDecoder {
    /// Adds a value to the open arrays. Returns the reply if it is complete now.
    fn add(&mut self, mut value: Value) -> Option<Value> {
        while let Some((length, values)) = self.arrays.last_mut() {
            values.push(value);
            if values.len() < *length {
                return None;
            }
            value = Value::Array(self.arrays.pop()?.1);
        }
        Some(value)
    }
}

impl Decoder for ReplyDecoder {
    type Item = Value;
    type Error = io::Error;

    fn decode(&mut self, bytes: &mut BytesMut) -> io::Result<Option<Value>> {
        while let Some((token, size)) = first_token(bytes)? {
            bytes.advance(size);
            match token {
                ReplyToken::Array(_) if self.arrays.len() >= MAX_DEPTH => return Err(invalid()),
                ReplyToken::Array(length) => self.arrays.push((length, Vec::new())),
                ReplyToken::Value(value) => {
                    if let Some(reply) = self.add(value) {
                        return Ok(Some(reply));
                    }
                }
            }
        }
        Ok(None)
    }

    /// A reply that is cut off ends the stream like any other close.
    fn decode_eof(&mut self, bytes: &mut BytesMut) -> io::Result<Option<Value>> {
        self.decode(bytes)
    }
}

/// The first token and its size in bytes; `None` if it is not complete.
fn first_token(bytes: &[u8]) -> io::Result<Option<(ReplyToken, usize)>> {
    let (kind, rest) = match bytes {
        [] => return Ok(None),
        [kind @ (b'+' | b'-' | b':' | b'$' | b'*'), rest @ ..] => (kind, rest),
        _ => return Err(invalid()),
    };
    let end = rest.iter().take(MAX_LINE).position(|byte| *byte == b'\n');
    let (line, mut rest) = match end.and_then(|end| rest.split_at_checked(end + 1)) {
        Some((line, rest)) => (line.strip_suffix(b"\r\n").ok_or_else(invalid)?, rest),
        None if rest.len() < MAX_LINE => return Ok(None),
        None => return Err(invalid()),
    };
    let text = String::from_utf8_lossy(line);
    let number = || text.parse::<i64>().map_err(|_| invalid());
    let value = match kind {
        b'+' if line == b"OK" => Value::Okay,
        b'+' => Value::SimpleString(text.into_owned()),
        // Only the parser of the library can make its type for errors.
        b'-' => {
            redis::parse_redis_value(format!("-{text}\r\n").as_bytes()).map_err(|_| invalid())?
        }
        b':' => Value::Int(number()?),
        _ => match (kind, usize::try_from(number()?)) {
            (_, Err(_)) => Value::Nil,
            (b'*', Ok(0)) => Value::Array(Vec::new()),
            (b'*', Ok(length)) => {
                return Ok(Some((ReplyToken::Array(length), bytes.len() - rest.len())));
            }
            (_, Ok(length)) => {
                let Some((string, after @ [_, _, ..])) = rest.split_at_checked(length) else {
                    return Ok(None);
                };
                rest = after.strip_prefix(b"\r\n").ok_or_else(invalid)?;
                Value::BulkString(string.to_vec())
            }
        },
    };
    Ok(Some((ReplyToken::Value(value), bytes.len() - rest.len())))
}

/// The error for a reply that is not valid. It omits the reply, which may contain a payload.
pub(crate) fn invalid() -> io::Error {
    io::Error::other("the server has sent an answer that Redis does not send")
}

/// An error as the server has sent it.
pub(crate) fn describe(error: &ServerError) -> String {
    format!("{} {}", error.code(), error.details().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// The replies in `bytes`, if they arrive in pieces of `size` bytes.
    fn decode(bytes: &[u8], size: usize) -> io::Result<Vec<Value>> {
        let (mut decoder, mut buffer) = (ReplyDecoder::default(), BytesMut::new());
        let mut replies = Vec::new();
        for piece in bytes.chunks(size) {
            buffer.extend_from_slice(piece);
            while let Some(reply) = decoder.decode(&mut buffer)? {
                replies.push(reply);
            }
        }
        Ok(replies)
    }

    /// The bytes of a valid reply.
    fn reply() -> impl Strategy<Value = Vec<u8>> {
        let string = vec(prop_oneof![Just(b'\r'), Just(b'\n'), any::<u8>()], 0..20);
        let with_header = |header: String, body: Vec<u8>| [header.into_bytes(), body].concat();
        let single = prop_oneof![
            "(\\+OK|\\+[a-zé ]*|-(ERR|OOM|NOPERM)( [a-z ]*)?|\\$-1|\\*-1)\r\n"
                .prop_map(String::into_bytes),
            any::<i64>().prop_map(|number| format!(":{number}\r\n").into_bytes()),
            string.prop_map(move |bytes| with_header(
                format!("${}\r\n", bytes.len()),
                [bytes, b"\r\n".into()].concat()
            )),
        ];
        single.prop_recursive(5, 40, 4, move |inner| {
            vec(inner, 0..4).prop_map(move |values| {
                with_header(format!("*{}\r\n", values.len()), values.concat())
            })
        })
    }

    proptest! {
        #[test]
        fn a_command_has_the_same_bytes_as_in_the_library(arguments in vec(vec(any::<u8>(), 0..300), 1..12)) {
            let mut bytes = BytesMut::new();
            encode(&arguments, &mut bytes);
            prop_assert_eq!(bytes, redis::Cmd::new().arg(arguments).get_packed_command());
        }

        #[test]
        fn replies_have_the_same_values_as_in_the_library(replies in vec(reply(), 1..5), size in 1..50_usize) {
            let expected: Vec<_> = replies.iter().map(|bytes| redis::parse_redis_value(bytes).unwrap()).collect();
            prop_assert_eq!(decode(&replies.concat(), size).unwrap(), expected);
        }

        #[test]
        fn the_size_of_the_pieces_does_not_matter_for_damaged_replies(bytes in "([-+:$*x]-?[0-3]?\r?\n){0,9}") {
            prop_assert_eq!(decode(bytes.as_bytes(), 1).ok(), decode(bytes.as_bytes(), 100).ok());
        }
    }

    #[test]
    fn what_redis_does_not_send_is_an_error() {
        let endless = format!("+{}", "a".repeat(MAX_LINE));
        let deep = "*1\r\n".repeat(MAX_DEPTH + 1);
        for bytes in [
            "HTTP/1.1 400",
            "+a\n",
            ":a\r\n",
            "$\r\n",
            "$1\r\nab\r\n",
            &endless,
            &deep,
        ] {
            assert!(decode(bytes.as_bytes(), 1 << 16).is_err(), "{bytes:.20}");
        }
    }

    #[test]
    fn an_announced_length_reserves_no_memory() {
        let bytes = format!("*{0}\r\n${0}\r\n", i64::MAX);
        assert_eq!(decode(bytes.as_bytes(), 100).unwrap(), []);
    }
}
