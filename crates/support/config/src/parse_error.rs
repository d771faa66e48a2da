//! Errors of the file itself, of its YAML and of its variables.

/// How the parser begins to quote a control character.
const CONTROL: &str = "`\\u{";

/// Why a text cannot be read, whatever settings it has.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ParseError {
    #[error("the file cannot be read: {0}")]
    CannotRead(String),
    #[error("the environment variable `{0}` is not set")]
    NoVariable(String),
    #[error("this is a directory, not a file")]
    Directory,
    #[error("the file {0}")]
    Unusable(String),
    #[error("the file is not valid UTF-8")]
    NotUtf8,
    #[error("the file is empty")]
    Empty,
    #[error("this is not valid YAML: {0}")]
    Syntax(String),
    #[error("this line is indented by {spaces} space{}, and the others by steps of {step}", if *spaces == 1 { "" } else { "s" })]
    Indentation { spaces: usize, step: usize },
    #[error("this line is indented more than line {line}, which already has a value")]
    TooDeep { line: usize },
    #[error("this line is indented with a tab")]
    TabIndent,
    #[error("this looks like a space, but is the character U+{:04X}", u32::from(*.0))]
    OtherSpace(char),
    #[error("this line is the fence of a code block")]
    CodeFence,
    #[error("this line has no `:` after its name")]
    NoColon,
    #[error("a second document begins here")]
    ManyDocuments,
    #[error(
        "the values and aliases in this file expand to too much data: the limit is 4 MiB and 100,000 values"
    )]
    TooManyNodes,
    #[error("this alias refers to a value that contains it")]
    AliasOfItself,
    #[error("tags are not supported")]
    Tag,
    #[error("a key must be text, not a list or a map")]
    KeyNotText,
    #[error("a value that begins with `{0}` needs quotes")]
    NeedsQuotes(char),
    #[error("the environment variable `{0}` is not set")]
    VariableUnset(String),
    #[error("the environment variable `{0}` is not valid UTF-8")]
    VariableNotUtf8(String),
    #[error("`${{` without a closing `}}`")]
    VariableUnclosed,
    #[error("this is not the name of a variable")]
    VariableName,
    #[error("the variables in this file expand to too much data: the limit is 4 MiB")]
    VariablesTooLarge,
}

impl ParseError {
    /// An error of the YAML parser, without the printable character that it quotes: a password may begin with it.
    pub(crate) fn syntax(info: String) -> Self {
        const UNEXPECTED: &str = "unexpected character";
        if info.starts_with(UNEXPECTED) && !info.contains(CONTROL) {
            return Self::Syntax(UNEXPECTED.to_owned());
        }
        Self::Syntax(info)
    }

    /// How to correct the error; empty if the message says it.
    pub(crate) fn remedy(&self) -> String {
        let text = match self {
            Self::CannotRead(_) => {
                "name the file with -c or BRIDGE_CONFIG; the default is ./bridge.yaml, else /etc/mqtt-bridge/bridge.yaml"
            }
            Self::NoVariable(_) => "set it to the text of the configuration",
            Self::Directory => "name the file in it, for example `bridge.yaml`",
            Self::NotUtf8 => "save it as UTF-8",
            Self::Empty => "begin with config/minimal.yaml, or see `mqtt-bridge schema`",
            Self::OtherSpace(_) => {
                "type a plain space in its place; web pages and chats put such characters into a text"
            }
            Self::CodeFence => "remove the lines with three backticks",
            Self::TabIndent => "indent with spaces: YAML allows no tabs there",
            Self::Syntax(info) if info.contains("mapping values") => {
                "a value that contains `: ` needs quotes; or this line is indented wrongly"
            }
            // Quotes repair neither a control character nor deep nesting.
            Self::Syntax(info) if info.contains(CONTROL) || info.contains("recursion limit") => "",
            Self::Syntax(_) => {
                "write `name: 'value'`, with a space after the colon, and with single quotes around a value that has special characters; also look for an unclosed quote or bracket above"
            }
            Self::Indentation { .. } => "indent it like the lines that belong to the same section",
            Self::NoColon => "add it; or indent the next line like this one",
            Self::TooDeep { .. } => "indent both lines alike if they belong to the same section",
            Self::NeedsQuotes(_) => "put the whole value in quotes",
            Self::ManyDocuments => "keep one document per file: remove what follows `---`",
            Self::TooManyNodes => "write the values instead of the aliases",
            Self::Tag => {
                "remove the tag, which begins with `!`; if it is a part of the value, put the value in single quotes"
            }
            Self::VariableUnset(name) => {
                &format!("set it, or give a default: `${{{name}:-…}}`; `$${{` is the text `${{`")
            }
            Self::VariableUnclosed | Self::VariableName => {
                "write `${NAME}` or `${NAME:-default}`; `$${` is the text `${`"
            }
            _ => "",
        };
        text.to_owned()
    }
}
