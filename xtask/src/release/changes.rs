//! Finds changes of a description (`OpenAPI` or JSON Schema) that can break a program or a file of
//! a user.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

/// The texts for people in a description. They may change at any time.
const TEXTS: [&str; 6] = [
    "description",
    "summary",
    "title",
    "example",
    "default",
    "version",
];

/// The places at which `new` no longer allows something that `old` promises: a removed field, call
/// or value, another type, a field that a request now has to have, or an answer may no longer have.
pub(super) fn breaking(old: &Value, new: &Value) -> Vec<String> {
    let mut comparison = Comparison {
        requested: requested(new),
        found: Vec::new(),
    };
    comparison.compare(old, new, "");
    comparison.found
}

struct Comparison {
    /// The schemas that requests use.
    requested: BTreeSet<String>,
    found: Vec<String>,
}

impl Comparison {
    fn compare(&mut self, old: &Value, new: &Value, place: &str) {
        // A client that reads a value or `null` also reads an answer that always has the value.
        if self.is_answer(place)
            && let Some(value) = without_null(old)
            && without_null(new).is_none()
        {
            self.compare(&value, new, place);
            return;
        }
        // A file or a request that has the old form stays valid.
        if !self.is_answer(place) && only_adds_forms(old, new) {
            return;
        }
        let word = place.rsplit('/').next().unwrap_or_default();
        match (old, new) {
            (Value::Object(old), Value::Object(new)) => self.compare_objects(old, new, place),
            (Value::Array(old), Value::Array(new)) => {
                for (at, value) in old.iter().enumerate() {
                    // Objects without a name are told apart by their position.
                    let name = name_of(value);
                    let same = match name {
                        Some(_) => new.iter().find(|new| name_of(new) == name),
                        None => new.get(at),
                    };
                    match same {
                        Some(new) => self.compare(value, new, &format!("{place}/{at}")),
                        None => self
                            .found
                            .push(format!("{place}: {} is gone", name.unwrap_or(value))),
                    }
                }
            }
            (old, new) if old != new => {
                let (before, now) = (old.as_f64(), new.as_f64());
                let is_wider = (word.starts_with("max") && now > before)
                    || (word.starts_with("min") && now < before);
                if !is_wider {
                    self.found.push(format!("{place}: {old} became {new}"));
                }
            }
            _ => {}
        }
    }

    fn compare_objects(&mut self, old: &Map<String, Value>, new: &Map<String, Value>, place: &str) {
        // Below these, the keys are names of fields and calls, and not words of the description.
        let has_names = ["/properties", "/paths", "/schemas", "/$defs"];
        let has_names = has_names.iter().any(|end| place.ends_with(end));
        let counts = |key: &String| has_names || (!TEXTS.contains(&&**key) && key != "required");
        for (key, value) in old.iter().filter(|(key, _)| counts(key)) {
            match new.get(key) {
                Some(new) => self.compare(value, new, &format!("{place}/{key}")),
                // A `$comment` has the range of a duration or a size.
                None if !has_names && (is_limit(key) || key == "$comment") => {}
                None => self.found.push(format!("{place}/{key} is gone")),
            }
        }
        if has_names {
            return;
        }
        let added = new
            .keys()
            .filter(|key| is_limit(key) && !old.contains_key(*key));
        self.found
            .extend(added.map(|key| format!("{place}/{key} is new")));
        let [before, now] = [old, new].map(|object| names(object.get("required")));
        let (changed, how) = if self.is_answer(place) {
            (before.difference(&now), "is not always there now")
        } else {
            (now.difference(&before), "is required now")
        };
        self.found
            .extend(changed.map(|name| format!("{place}: `{name}` {how}")));
    }

    /// Whether only the bridge sends what is described here.
    fn is_answer(&self, place: &str) -> bool {
        let schema = place.strip_prefix("/components/schemas/");
        let schema = schema.and_then(|rest| rest.split('/').next());
        schema.is_some_and(|name| !self.requested.contains(name)) || place.contains("/responses/")
    }
}

/// What identifies an item of a list: the name of a parameter, the value of a choice, or a plain value.
fn name_of(item: &Value) -> Option<&Value> {
    match item {
        Value::Object(object) => object.get("name").or_else(|| object.get("const")),
        plain => Some(plain),
    }
}

/// The schema of the value, if `schema` allows either one kind of value or `null`.
fn without_null(schema: &Value) -> Option<Value> {
    if let Some(choices) = schema.get("oneOf") {
        return other_of_two(choices, &json!({ "type": "null" })).cloned();
    }
    let kind = other_of_two(schema.get("type")?, &json!("null"))?;
    let mut schema = schema.as_object()?.clone();
    schema.insert("type".to_owned(), kind.clone());
    Some(Value::Object(schema))
}

/// The other item of a list that has `item` and one more.
fn other_of_two<'a>(list: &'a Value, item: &Value) -> Option<&'a Value> {
    match list.as_array()?.as_slice() {
        [other, same] | [same, other] if same == item => Some(other),
        _ => None,
    }
}

/// Whether `new` is a choice between exactly `old` and further forms.
fn only_adds_forms(old: &Value, new: &Value) -> bool {
    let Some(Value::Array(forms)) = new.get("anyOf") else {
        return false;
    };
    let old = without_texts(old);
    without_texts(new).len() == 1 && forms.iter().any(|form| without_texts(form) == old)
}

fn without_texts(schema: &Value) -> Map<String, Value> {
    let mut words = schema.as_object().cloned().unwrap_or_default();
    words.retain(|word, _| !TEXTS.contains(&word.as_str()));
    words
}

/// Whether this word of a description restricts values.
fn is_limit(word: &str) -> bool {
    word == "pattern" || word.starts_with("max") || word.starts_with("min")
}

fn names(list: Option<&Value>) -> BTreeSet<&str> {
    let list = list.and_then(Value::as_array);
    list.into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}

/// The names of all schemas that requests refer to, also through other schemas.
fn requested(api: &Value) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut open = Vec::new();
    references(api, false, &mut open);
    while let Some(name) = open.pop() {
        let schema = api.pointer(&format!("/components/schemas/{name}"));
        if found.insert(name)
            && let Some(schema) = schema
        {
            references(schema, true, &mut open);
        }
    }
    found
}

/// Adds the schemas that `value` refers to: all of them, or those in requests.
fn references(value: &Value, all: bool, found: &mut Vec<String>) {
    match value {
        Value::Object(object) => {
            for (key, value) in object {
                let name = value.as_str().and_then(|to| to.rsplit('/').next());
                match (&**key, name) {
                    ("$ref", Some(name)) if all => found.push(name.to_owned()),
                    ("requestBody" | "parameters", _) => references(value, true, found),
                    _ => references(value, all, found),
                }
            }
        }
        Value::Array(list) => list.iter().for_each(|value| references(value, all, found)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn additions_new_words_and_wider_limits_break_nothing() {
        let old = json!({ "properties": { "a": { "type": "string", "description": "old" } } });
        let new =
            json!({ "properties": { "a": { "type": "string", "description": "new" }, "b": {} } });
        assert_eq!(breaking(&old, &new), Vec::<String>::new());
        let old = json!({ "parameters": [{ "name": "limit", "schema": { "maximum": 10 } }] });
        let new = json!({ "parameters": [{ "name": "x" }, { "name": "limit", "schema": { "maximum": 20 } }] });
        assert_eq!(breaking(&old, &new), Vec::<String>::new());
        assert_eq!(
            breaking(&new, &old).len(),
            2,
            "a removed parameter, and a lower limit"
        );
    }

    #[test]
    fn removed_fields_other_types_and_new_obligations_are_found() {
        let old = json!({
            "properties": { "a": { "type": "string" }, "b": { "enum": ["x", "y"] }, "c": {} },
            "required": ["b"],
        });
        let new = json!({
            "properties": { "a": { "type": "integer" }, "b": { "enum": ["x"] } },
            "required": ["a", "b"],
        });
        assert_eq!(
            breaking(&old, &new),
            [
                r#"/properties/a/type: "string" became "integer""#,
                r#"/properties/b/enum: "y" is gone"#,
                "/properties/c is gone",
                ": `a` is required now",
            ]
        );
    }

    #[test]
    fn a_choice_is_found_by_its_value_and_not_by_its_position() {
        let old = json!({ "oneOf": [{ "const": "a" }, { "const": "b" }] });
        let new = json!({ "oneOf": [{ "const": "b" }] });
        assert_eq!(breaking(&old, &new), [r#"/oneOf: "a" is gone"#]);
    }

    #[test]
    fn an_answer_may_get_fields_and_may_not_lose_them() {
        let api = |request: &[&str], answer: &[&str]| {
            json!({
                "paths": { "/x": { "post": {
                    "requestBody": { "schema": { "$ref": "#/components/schemas/Ask" } },
                    "responses": { "200": { "schema": { "$ref": "#/components/schemas/Told" } } },
                } } },
                "components": { "schemas": {
                    "Ask": { "required": request },
                    "Told": { "required": answer },
                } },
            })
        };
        let (few, more) = (api(&["a"], &["a"]), api(&["a"], &["a", "b"]));
        assert_eq!(breaking(&few, &more), Vec::<String>::new());
        assert_eq!(
            breaking(&more, &few),
            ["/components/schemas/Told: `b` is not always there now"]
        );
        assert_eq!(
            breaking(&few, &api(&["a", "b"], &["a"])),
            ["/components/schemas/Ask: `b` is required now"]
        );
    }

    #[test]
    fn only_a_field_of_an_answer_may_stop_being_null() {
        let api = |asked: &Value, told: &Value| {
            json!({
                "paths": { "/x": { "post": { "requestBody": { "$ref": "#/components/schemas/Ask" } } } },
                "components": { "schemas": {
                    "Ask": { "properties": { "a": asked } },
                    "Told": { "properties": { "a": told } },
                } },
            })
        };
        let role = json!({ "$ref": "#/components/schemas/Role" });
        let text = json!({ "type": "string" });
        let number = json!({ "type": "integer" });
        for (optional, always) in [
            (json!({ "oneOf": [role, { "type": "null" }] }), &role),
            (json!({ "oneOf": [{ "type": "null" }, role] }), &role),
            (json!({ "type": ["string", "null"] }), &text),
        ] {
            let old = api(&optional, &optional);
            let breaks = |new: &Value| !breaking(&old, new).is_empty();
            assert!(!breaks(&old), "nothing has changed: {optional}");
            assert!(!breaks(&api(&optional, always)), "an answer: {optional}");
            assert!(breaks(&api(always, &optional)), "a request: {optional}");
            assert!(breaks(&api(&optional, &number)), "another type: {optional}");
            let now_optional = breaking(&api(&optional, always), &old);
            assert!(!now_optional.is_empty(), "a new `null`: {optional}");
        }
    }

    #[test]
    fn a_setting_may_get_a_further_form_and_an_answer_may_not() {
        let old = json!({ "type": "string", "description": "a topic" });
        let off = json!({ "enum": ["off"] });
        let new = json!({ "anyOf": [{ "type": "string" }, off], "description": "or off" });
        assert_eq!(breaking(&old, &new), Vec::<String>::new());
        for narrower in [
            json!({ "anyOf": [{ "type": "integer" }, off] }),
            json!({ "anyOf": [{ "type": "string", "maxLength": 3 }, off] }),
            json!({ "anyOf": [{ "type": "string" }, off], "maxLength": 3 }),
        ] {
            assert!(!breaking(&old, &narrower).is_empty(), "{narrower}");
        }
        let answer = |schema: &Value| json!({ "components": { "schemas": { "Told": schema } } });
        assert_eq!(
            breaking(&answer(&old), &answer(&new)),
            ["/components/schemas/Told/type is gone"]
        );
    }
}
