//! Compiles an expression, and runs it on a message.

use std::collections::BTreeSet;
use std::fmt;
use std::mem::take;
use std::time::Duration;

use bridge_core::{InvalidStep, StepInput};
use jaq_core::compile::Undefined;
use jaq_core::load::lex::{StrPart, Tok, Token};
use jaq_core::load::parse::Def;
use jaq_core::load::{self, Arena, File, Lexer, Loader};
use jaq_core::{Compiler, Ctx, Exn, ValR, ValT as _, Vars};
use jaq_json::{Num, Val};

use super::builtins::{DEFINITIONS, functions};
use super::conditions;
use super::rewrite::{ParsedTerm, UnboundedPath, read_payload_lazily, rewrite};
use super::table_use::{looked_up, looked_up_columns};
use super::value::{Metered, MeteredJq, MeteredTerms};
use crate::failure::{Failure, MAX_BYTES, MAX_DEPTH};
use crate::guard;

/// The longest expression, in bytes.
const MAX_SOURCE_BYTES: usize = 8 * 1024;

/// The name under which the expression is compiled.
const MAIN: &str = "_expression";

type Variable = (&'static str, fn(&StepInput<'_>) -> ValR<Metered>);

#[expect(clippy::cast_precision_loss, reason = "a time in jq is a float")]
const VARIABLES: [Variable; 7] = [
    ("$topic", |input| Ok(Metered::text(input.topic.as_str()))),
    ("$levels", |input| {
        Ok(input.topic.levels().map(Metered::text).collect())
    }),
    ("$headers", |input| {
        // Of two headers with one name the first one counts, as in a template.
        let mut seen = BTreeSet::new();
        let headers = input.headers.iter().filter(|(name, _)| {
            guard::charge(20);
            seen.insert(*name)
        });
        Metered::from_map(headers.map(|(name, value)| (Metered::text(name), Metered::text(value))))
    }),
    ("$received", |input| {
        Ok((input.received.time.as_millis() as f64 / 1000.0).into())
    }),
    ("$time", |input| {
        let time = Duration::from_nanos(input.time().as_nanos());
        Ok(if time.subsec_nanos().is_multiple_of(1_000_000) {
            (time.as_millis() as f64 / 1000.0).into()
        } else {
            // A float would lose the last digits.
            let digits = format!("{}.{:09}", time.as_secs(), time.subsec_nanos());
            Metered(Val::Num(Num::Dec(
                digits.trim_end_matches('0').to_owned().into(),
            )))
        })
    }),
    ("$text", |input| {
        Ok(Metered::text(&String::from_utf8_lossy(raw_payload(input))))
    }),
    ("$bytes", |input| {
        Ok(raw_payload(input)
            .iter()
            .map(|byte| Metered::from(usize::from(*byte)))
            .collect())
    }),
];

/// A compiled expression. It may only run inside of [`guard::run`](crate::guard::run).
pub(crate) struct Program {
    source: String,
    filter: jaq_core::Filter<MeteredJq>,
    /// Only those that the expression names are made for a message.
    variables: Vec<Variable>,
}

fn raw_payload<'a>(input: &StepInput<'a>) -> &'a [u8] {
    match input.payload.bytes() {
        bytes if bytes.len() > MAX_BYTES => guard::stop(Failure::PayloadTooLarge(bytes.len())),
        bytes => bytes,
    }
}

// === impl Program ===

impl Program {
    pub(crate) fn compile(source: &str) -> Result<Self, InvalidStep> {
        Self::compile_as(source, false)
    }

    /// Compiles an expression for [`Self::holds`].
    pub(crate) fn compile_condition(source: &str) -> Result<Self, InvalidStep> {
        Self::compile_as(source, true)
    }

    fn compile_as(source: &str, is_condition: bool) -> Result<Self, InvalidStep> {
        if source.len() > MAX_SOURCE_BYTES {
            return Err(InvalidStep::new(
                "the expression is longer than 8 KiB",
                "divide it into several steps",
            ));
        }
        let mut variables = VARIABLES.to_vec();
        variables.retain(|(name, _)| source.contains(name));
        let filter = stacker::grow(compiler_stack(source), || {
            compile(source, &variables, is_condition)
        })?;
        Ok(Self {
            source: source.to_owned(),
            filter,
            variables,
        })
    }

    /// Whether the expression can read the time of arrival of `input`.
    pub(crate) fn reads_arrival(&self, input: &StepInput<'_>) -> bool {
        let mut names = self.variables.iter().map(|(name, _)| *name);
        names.any(|name| name == "$received" || (name == "$time" && !input.has_own_time()))
    }

    /// The outputs for the message, each computed when it is asked for.
    pub(crate) fn outputs(
        &self,
        input: &StepInput<'_>,
    ) -> Result<impl Iterator<Item = Result<Val, Failure>>, Failure> {
        let variables = self.variables.iter().map(|(_, make)| make(input));
        let variables = variables.collect::<ValR<Vec<_>, _>>();
        let variables = Vars::new(variables.map_err(|error| failure(error.into()))?);
        let context = Ctx::<MeteredJq>::new(MeteredTerms(&self.filter.lut), variables);
        let outputs = self.filter.id.run((context, Metered(Val::Null)));
        Ok(outputs.map(|output| output.map(|value| value.0).map_err(failure)))
    }

    /// The only output, which has to be `true` or `false`.
    pub(crate) fn holds(&self, input: &StepInput<'_>) -> Result<bool, Failure> {
        match self.output(input)? {
            Val::Bool(holds) => Ok(holds),
            other => Err(Failure::NotBoolean(super::type_name(&other))),
        }
    }

    /// The only output. No output is a failure too, because jq gives none for many mistakes.
    pub(crate) fn output(&self, input: &StepInput<'_>) -> Result<Val, Failure> {
        let mut outputs = self.outputs(input)?;
        let output = outputs.next().ok_or(Failure::NoOutput)??;
        match outputs.next().transpose()? {
            None => Ok(output),
            Some(_) => Err(Failure::SeveralOutputs),
        }
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Program").field(&self.source).finish()
    }
}

/// The parser and the compiler of jaq may recurse once for each byte, also in the built-in definitions. Only the part
/// of this stack that they use becomes memory.
const fn compiler_stack(source: &str) -> usize {
    (source.len() + 512) * 16 * 1024
}

/// The tables that `source` reads; none if it is no expression.
pub(crate) fn table_names(source: &str) -> BTreeSet<String> {
    if !source.contains("lookup") {
        return BTreeSet::new();
    }
    let names = read_parsed(source, looked_up);
    names.into_iter().flatten().map(str::to_owned).collect()
}

/// The tables that `source` reads, each with a column that it takes from the row.
pub(crate) fn table_columns(source: &str) -> Vec<(&str, &str)> {
    read_parsed(source, looked_up_columns)
}

/// What `read` finds in `source`; the default if that is no expression.
fn read_parsed<'s, T: Default>(source: &'s str, read: impl FnOnce(&mut ParsedTerm<'s>) -> T) -> T {
    if source.len() > MAX_SOURCE_BYTES {
        return T::default();
    }
    stacker::grow(compiler_stack(source), || {
        let term = load::parse(source, |parser| parser.term());
        term.map_or_default(|mut term| read(&mut term))
    })
}

fn failure(exception: Exn<'_, Metered>) -> Failure {
    let message = exception.get_err().ok();
    let message = message.map(|error| error.into_val().into_string());
    let message = message.as_ref().and_then(|text| text.as_str().ok());
    let message = message.unwrap_or("the expression failed");
    Failure::Expression(message.chars().take(200).collect())
}

/// Compiles with only the definitions that the expression needs: all of them would take much more
/// memory for each step. Each round adds those that the compiler has missed.
fn compile(
    source: &str,
    variables: &[Variable],
    is_condition: bool,
) -> Result<jaq_core::Filter<MeteredJq>, InvalidStep> {
    check_tokens(source, &Lexer::new(source).lex().unwrap_or_default())?;
    let arena = Arena::default();
    let load = |definitions: Vec<_>, code| {
        let modules = Loader::new(definitions).load(&arena, File { code, path: () });
        modules.map_err(|errors| syntax_error(source, errors.first().map(|(_, error)| error)))
    };
    load(Vec::new(), source)?;
    let mut body =
        load::parse(source, |parser| parser.term()).ok_or_else(|| syntax_error(source, None))?;
    conditions::check(&mut body, is_condition)?;
    // An unknown name is the better hint, so this error has to wait.
    let result = is_condition.then(|| conditions::check_result(&body));
    if looked_up(&mut body).contains(&None) {
        return Err(InvalidStep::new(
            "`lookup` needs the name of a table in double quotes, and a key",
            "write it as in `lookup(\"customers\"; .meter)`",
        ));
    }
    rewrite(&mut body).map_err(|UnboundedPath| {
        InvalidStep::new(
            "a path of an assignment, or of `del`, `path` or `pick`, has a loop, too many parts, or a function that gives no path",
            "make it of fields, indexes, `.[]`, `..`, `select`, `first`, `last`, `getpath` and `if`",
        )
    })?;
    read_payload_lazily(&mut body);
    // jaq compiles only a text, or definitions.
    let main = Def {
        name: MAIN,
        args: Vec::new(),
        body,
    };
    let mut needed = BTreeSet::new();
    loop {
        let definitions = DEFINITIONS.iter().filter(|d| needed.contains(d.name));
        let modules = load(definitions.cloned().chain([main.clone()]).collect(), MAIN)?;
        let compiled = Compiler::<_, MeteredJq>::default()
            .with_funs(functions())
            .with_global_vars(variables.iter().map(|(name, _)| *name))
            .compile(modules);
        let files = match compiled {
            Ok(filter) => return result.transpose().map(|_| filter),
            Err(files) => files,
        };
        let known = needed.len();
        needed.extend(files.iter().flat_map(|(_, errors)| errors).map(|e| e.0));
        if needed.len() == known {
            let errors = files.iter().flat_map(|(_, errors)| errors);
            let errors =
                errors.filter(|e| source.as_bytes().as_ptr_range().contains(&e.0.as_ptr()));
            return Err(undefined(source, errors.min_by_key(|e| e.0.as_ptr())));
        }
    }
}

/// Refuses what the guard cannot see while it runs:
/// - a recursive `def` can build a chain of closures whose drop overflows the stack,
/// - jaq panics on the variable of an `import`,
/// - jaq recurses for each part of a path such as `.a[0].b`, and calls none of our code meanwhile.
fn check_tokens(source: &str, tokens: &[Token<&str>]) -> Result<(), InvalidStep> {
    check_precedence(source, tokens)?;
    let mut path_parts = 0;
    for (index, Token(text, kind)) in tokens.iter().enumerate() {
        let refuse = |message: String, remedy| {
            Err(InvalidStep::new(message, remedy).at(load::span(source, text)))
        };
        // As the name of a field, these words are followed by a symbol.
        let next = tokens.get(index + 1).map(|next| &next.1);
        if matches!(*text, "def" | "import" | "include")
            && matches!(next, Some(Tok::Word | Tok::Fmt | Tok::Str(_)))
        {
            let remedy = "write the expression without definitions and modules";
            return refuse(format!("`{text}` is not available"), remedy);
        }
        if *text == MAIN {
            return refuse(format!("`{text}` is not available"), "use another name");
        }
        if text.starts_with(['.', '[']) {
            path_parts += 1;
        } else if matches!(kind, Tok::Sym) && *text != "?" {
            path_parts = 0;
        }
        if path_parts > MAX_DEPTH {
            return refuse("the path has too many parts".into(), "divide it with `|`");
        }
        match kind {
            Tok::Block(inner) => check_tokens(source, inner)?,
            Tok::Str(parts) => parts.iter().try_for_each(|part| match part {
                StrPart::Term(inner) => check_tokens(source, std::slice::from_ref(inner)),
                _ => Ok(()),
            })?,
            _ => {}
        }
    }
    Ok(())
}

/// Refuses the operators that the versions of jq and jaq group in different ways. The parsed expression no
/// longer shows where parentheses were.
fn check_precedence(source: &str, tokens: &[Token<&str>]) -> Result<(), InvalidStep> {
    /// What has come since the last operator that ends its reach.
    #[derive(Default)]
    struct Open {
        alternative: bool,
        assignment: bool,
        operator: bool,
    }
    let (mut open, mut outer) = (Open::default(), Vec::new());
    for (index, Token(text, kind)) in tokens.iter().enumerate() {
        let is_field = matches!(tokens.get(index + 1), Some(Token(":", _)));
        let is_assignment = matches!(kind, Tok::Sym)
            && text.ends_with('=')
            && !matches!(*text, "==" | "!=" | "<=" | ">=");
        let remedy = match *text {
            _ if is_assignment && open.alternative => {
                Some("write `(.a // .b) = c` or `.a // (.b = c)`")
            }
            "//" if open.assignment => Some("write `.a = (.b // c)` or `(.a = .b) // c`"),
            "as" if open.operator && !is_field => {
                Some("write `(a + b) as $x` or `a + (b as $x | c)`")
            }
            _ => None,
        };
        if let Some(remedy) = remedy {
            let message = format!(
                "`{text}` needs parentheses here, because the versions of jq group it in different ways"
            );
            return Err(InvalidStep::new(message, remedy).at(load::span(source, text)));
        }
        match *text {
            "|" | "," | ";" | ":" | "then" | "elif" | "else" => open = Open::default(),
            "if" | "reduce" | "foreach" => outer.push((*text, take(&mut open))),
            "try" if !is_field => open.operator = true,
            "end" | "as" => {
                let ended = outer.pop_if(|(word, _)| (*word == "if") == (*text == "end"));
                open = ended.map_or(open, |(_, before)| before);
            }
            "*" | "/" | "%" | "+" | "-" | "<" | "<=" | ">" | ">=" | "==" | "!=" | "and" | "or" => {
                open.operator = true;
            }
            "//" => (open.alternative, open.operator) = (true, true),
            _ if is_assignment => (open.assignment, open.operator) = (true, true),
            _ => {}
        }
    }
    Ok(())
}

fn syntax_error(source: &str, error: Option<&load::Error<&str>>) -> InvalidStep {
    let remedy = "correct the jq expression";
    let first = match error {
        // The lexer gives the whole rest of the text.
        Some(load::Error::Lex(errors)) => errors.first().map(|(expected, rest)| {
            let length = rest.chars().next().map_or(0, char::len_utf8);
            (expected.as_str(), rest.split_at(length).0)
        }),
        Some(load::Error::Parse(errors)) => errors.first().map(|(e, found)| (e.as_str(), *found)),
        _ => None,
    };
    let Some((expected, found)) = first else {
        return InvalidStep::new("this is not a jq expression", remedy);
    };
    if expected == "associative operator" {
        let message = format!("`{found}` follows another comparison");
        return InvalidStep::new(message, "write `(a < b) == c`, or `a < b and b < c`")
            .at(load::span(source, found));
    }
    let message = match (expected, found) {
        (_, "") => format!("the expression ends too early: expected {expected}"),
        ("nothing" | "token", _) => format!("unexpected `{found}`"),
        _ => format!("expected {expected}, found `{found}`"),
    };
    let range = match found {
        "" => source.len()..source.len(),
        _ => load::span(source, found),
    };
    InvalidStep::new(message, remedy).at(range)
}

fn undefined(source: &str, error: Option<&(&str, Undefined)>) -> InvalidStep {
    let functions = "the chapter \"Steps\" of the book lists the functions";
    let Some((name, kind)) = error else {
        return InvalidStep::new("a built-in function is incomplete", functions);
    };
    let invalid = match kind {
        Undefined::Filter(0) if *name == "now" => InvalidStep::new(
            "`now` is not available",
            "use `$received`, the time at which the bridge received the message",
        ),
        Undefined::Filter(0) => InvalidStep::new(
            format!("there is no function `{name}` without arguments"),
            format!("a field is `.{name}`, and a string is `\"{name}\"`; {functions}"),
        ),
        Undefined::Filter(count) => InvalidStep::new(
            format!("there is no function `{name}` with {count} argument(s)"),
            format!("arguments are separated by `;`; {functions}"),
        ),
        _ => InvalidStep::new(
            format!("there is no {} `{name}`", kind.as_str()),
            "the variables are `$topic`, `$levels`, `$headers`, `$received`, `$time`, `$text` and `$bytes`",
        ),
    };
    invalid.at(load::span(source, name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_definition_finds_the_functions_that_it_calls() {
        assert!(DEFINITIONS.iter().any(|d| d.name == "@csv"));
        for definition in DEFINITIONS.iter() {
            let call = match definition.args.len() {
                0 => definition.name.to_owned(),
                count => format!("{}({})", definition.name, vec!["."; count].join(";")),
            };
            assert_eq!(
                Program::compile(&call).err().map(|e| e.message),
                None,
                "{call}"
            );
        }
    }
}
