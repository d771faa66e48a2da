//! Reports a key that is no field. YAML may have made this key of a password, so the error quotes only what was
//! meant as a name.

use serde_json::Value as Json;

use crate::cursor::Cursor;
use crate::schema::{keyword, properties};
use crate::secrets::{MASK, SEPARATORS};
use crate::suggest::{did_you_mean, listed, nearest};
use crate::yaml::{MapEntry, Value};

impl<'a> Cursor<'a> {
    /// Reports `entry`, which follows `before` in this section. Returns the one of the `known` fields that was
    /// probably meant.
    pub(super) fn report_unknown<'k>(
        &self,
        entry: &'a MapEntry,
        before: Option<&MapEntry>,
        schema: &Json,
        known: &'k [String],
    ) -> Option<&'k String> {
        let name = &entry.key;
        // In `pw:abc`, `pw=abc` and `pw abc`, the rest is a value.
        let first_word = name.split_inclusive(SEPARATORS).next().unwrap_or_default();
        if let Some(word) = first_word.strip_suffix(':')
            && let Some(meant) = known.iter().find(|field| *field == word)
        {
            let remedy = format!("put a space after the colon: `{meant}: …`");
            self.unknown_field(entry, first_word, &remedy);
            return Some(meant);
        }
        let possible = format!("the possible fields are {}", listed(known));
        if before.is_some_and(|before| self.may_be_rest_of(before, entry, schema)) {
            let remedy = format!(
                "if this is a part of the value before it, put that value in quotes; otherwise {possible}"
            );
            self.unknown_field(entry, "", &remedy);
        } else {
            let remedy = self
                .home_of(name, schema)
                .or_else(|| did_you_mean(name, known));
            self.unknown_field(entry, first_word, &remedy.unwrap_or(possible));
        }
        nearest(name, known)
    }

    /// Whether `entry` may be the rest of a secret in `before`. Within braces, a comma ends a value without quotes.
    fn may_be_rest_of(&self, before: &MapEntry, entry: &MapEntry, schema: &Json) -> bool {
        let source = &self.document.source;
        let between = source.text().get(before.key_span.end..entry.key_span.start);
        let is_on_same_line = between.is_some_and(|text| !text.contains('\n'));
        let is_unquoted = matches!(before.node.value, Value::Scalar { plain: true, .. });
        if !is_on_same_line || !is_unquoted {
            return false;
        }
        let field = keyword(keyword(schema, "properties"), &before.key);
        let is_secret = keyword(field, "writeOnly") == true || source.hides(&before.node.span);
        let is_unknown = field.is_null();
        // A key without a value was not meant as a field, as in `{ url: mqtt://user:a,b@host }`.
        is_secret || is_unknown || entry.node.is_null()
    }

    /// Reports the key of `entry`, and masks all of it but the beginning `shown`.
    fn unknown_field(&self, entry: &'a MapEntry, shown: &str, remedy: &str) {
        let mut name = shown.to_owned();
        if shown.len() < entry.key.len() {
            name.push_str(MASK);
            let mut hidden = entry.key_span.clone();
            // A key in quotes begins differently in the file.
            let in_file = self.document.source.text().get(hidden.clone());
            if in_file.is_some_and(|text| text.starts_with(shown)) {
                hidden.start += shown.len();
            }
            self.document.state.borrow_mut().secrets.push(hidden);
        }
        let field = self.child(&name, Some(entry));
        field.key_error(&format!("unknown field `{name}`"), remedy);
    }

    /// Says where a misplaced field belongs: in an outer section, or in an inner one.
    fn home_of(&self, name: &str, schema: &Json) -> Option<String> {
        let state = self.document.state.borrow();
        let mut outer = self.path.as_str();
        while !outer.is_empty() {
            outer = outer.rsplit_once('.').map_or("", |(outer, _)| outer);
            let mut fields = state.fields.get(outer).into_iter().flatten();
            if fields.any(|field| field == name) {
                return Some(match outer {
                    "" => "it belongs to the top level of the file: indent it less".to_owned(),
                    _ => format!("it belongs to `{outer}`: indent it less"),
                });
            }
        }
        let has_it = |section: &Json| properties(section).any(|(field, _)| field == name);
        let (inner, _) = properties(schema).find(|(_, section)| has_it(section))?;
        Some(format!("it belongs in `{inner}`"))
    }
}
