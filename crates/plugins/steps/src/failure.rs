//! Why a step fails on a message, and the limits that a message can reach.

use bridge_core::MAX_PARTS;

/// The largest payload that an expression reads, and the most that it writes, in bytes.
pub(crate) const MAX_BYTES: usize = 1 << 20;
/// How many arrays and objects may be nested.
pub(crate) const MAX_DEPTH: usize = 128;
/// The most characters of a number.
pub(crate) const MAX_DIGITS: usize = 300;

/// The error in a dead letter. It is also logged, so it names the type of a value, not the value.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error(
        "the payload is not JSON: {error} at byte {offset}; `$text` or the step `decode` can read other payloads"
    )]
    NotJson {
        error: hifijson::Error,
        offset: usize,
    },
    #[error("the payload has {0} bytes, and an expression reads at most 1 MiB")]
    PayloadTooLarge(usize),
    #[error("the output is larger than 1 MiB")]
    OutputTooLarge,
    #[error("a value is nested more than {MAX_DEPTH} levels deep")]
    TooDeep,
    #[error("a number has more than {MAX_DIGITS} digits")]
    TooManyDigits,
    #[error("the steps need too much work for this message")]
    OutOfFuel,
    #[error("the expression needs too much stack for this message")]
    OutOfStack,
    #[error("the output has a string that is not UTF-8")]
    NotUtf8,
    #[error("{0}")]
    Expression(String),
    #[error(
        "the expression gave no output; a field may be missing or have another type, or `select` is used where a `filter` is needed"
    )]
    NoOutput,
    #[error("the expression gave more than one output; collect them with `[…]`, or use `split`")]
    SeveralOutputs,
    #[error("the expression gave more than {MAX_PARTS} outputs")]
    TooManyParts,
    #[error(
        "the update of `reduce` or `foreach`, or a replacement, gave no output or several; use `if … else . end` in place of `select`"
    )]
    NotOneUpdate,
    #[error(
        "`\\w`, `\\b`, `\\d`, `\\s` and the flag `i` know only ASCII, and this text or pattern has other letters or spaces; list the characters, as in `[^ ,]` or `[üÜ]`"
    )]
    NotAscii,
    #[error("`$` cannot be used on a text that ends with a line break; use `rtrim` first")]
    FinalLineBreak,
    #[error(
        "a pattern cannot have `\\<`, `\\>`, `++`, `*+` or `?+`; write `<` and `>` without a backslash"
    )]
    OtherMeaning,
    #[error("the condition gave {0}, not true or false; use a comparison such as `!= null`")]
    NotBoolean(&'static str),
    #[error("`{0}` gave null; a field is probably missing")]
    NullKey(&'static str),
    #[error("`{0}` gave more than 1 KiB")]
    KeyTooLong(&'static str),
    #[error("`{field}` gave {got}, not {wanted}")]
    WrongType {
        field: &'static str,
        got: &'static str,
        wanted: &'static str,
    },
    #[error("the time {0}")]
    Time(&'static str),
    #[error("InfluxDB cannot store this: {0}")]
    Influx(&'static str),
}
