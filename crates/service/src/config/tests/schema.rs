//! The JSON Schema and the reader agree.

#[path = "../../../../bridge/tests/cli/deployment/yaml.rs"]
mod yaml;

use super::*;

#[cfg(all(feature = "json-schema", feature = "postgres", feature = "protobuf"))]
#[test]
fn every_sample_is_good_and_matches_the_schema() {
    let schema = Registry::default().json_schema();
    let names = samples();
    assert!(names.len() >= 5, "{names:?}");
    for name in names {
        let text = sample(&name);
        let (config, report) = validate(&text);
        assert!(config.is_some(), "{}", report.render(ColorMode::Plain));
        assert_eq!(report.warnings().count(), 0, "{name}");
        let wrong = against(&schema, &yaml::document(&text), "");
        assert_eq!(wrong, Vec::<String>::new(), "{name}");
    }
}

#[test]
fn the_schema_refuses_what_the_reader_refuses() {
    let schema = Registry::default().json_schema();
    let minimal = sample("minimal.yaml");
    for (from, to) in [
        ("data_dir", "data_dri"),
        ("qos: 1", "qos: 3"),
        ("{ id: plant-7 }", "plant-7"),
        ("{ id: plant-7 }", "{ id: 7 }"),
        ("[\"sensors/#\"]", "[]"),
        ("[\"sensors/#\"]", "sensors/#"),
        ("client_id: plant-7-up", "client_id: up, keep_alive: 30"),
        ("client_id: plant-7-up", "client_id: up, keep_alive: \"30\""),
        (
            "client_id: plant-7-up",
            "client_id: up, max_in_flight: 65536",
        ),
        (
            "client_id: plant-7-up",
            "client_id: up, max_packet_size: 1mx",
        ),
        (
            "client_id: plant-7-up",
            "client_id: up, session_mode: clean",
        ),
        (
            "client_id: plant-7-up",
            "client_id: up, allow_plaintext_credentials: \"yes\"",
        ),
        (", client_id: plant-7-up", ""),
        ("  telemetry:", "  a b:"),
    ] {
        let minimal = minimal.replace(
            "topics: [\"sensors/#\"] }",
            "topics: [\"sensors/#\"], qos: 1 }",
        );
        assert!(minimal.contains(from), "{from}");
        let text = minimal.replace(from, to);
        assert!(validate(&text).0.is_none(), "{to} is read");
        assert!(
            !against(&schema, &yaml::document(&text), "").is_empty(),
            "{to} is valid"
        );
    }
}

/// Where `value` violates `schema`. This knows only the keywords that our schema uses, and fails
/// for any other keyword, so that none is overlooked.
pub(super) fn against(
    schema: &serde_json::Value,
    value: &serde_json::Value,
    path: &str,
) -> Vec<String> {
    let mut wrong = Vec::new();
    for (word, rule) in schema.as_object().unwrap() {
        let holds = match word.as_str() {
            "$schema" | "title" | "description" | "default" | "$comment" | "writeOnly" => true,
            "type" => match rule.as_str().unwrap() {
                "object" => value.is_object(),
                "array" => value.is_array(),
                "string" => value.is_string(),
                "boolean" => value.is_boolean(),
                "integer" => value.is_u64(),
                "number" => value.is_number(),
                other => panic!("type {other}"),
            },
            "enum" => rule.as_array().unwrap().contains(value),
            "minimum" => value.as_f64().is_some_and(|v| v >= rule.as_f64().unwrap()),
            "maximum" => value.as_f64().is_some_and(|v| v <= rule.as_f64().unwrap()),
            "pattern" => {
                let pattern = regex_lite::Regex::new(rule.as_str().unwrap()).unwrap();
                value.as_str().is_none_or(|text| pattern.is_match(text))
            }
            "minItems" => value.as_array().is_none_or(|v| !v.is_empty()),
            "minProperties" => value.as_object().is_none_or(|v| !v.is_empty()),
            "maxProperties" => value.as_object().is_none_or(|v| v.len() <= 1),
            "minLength" => value.as_str().is_none_or(|v| !v.is_empty()),
            "maxLength" => value.as_str().is_none_or(|v| v.len() <= 65_535),
            "anyOf" => {
                let mut rules = rule.as_array().unwrap().iter();
                rules.any(|rule| against(rule, value, path).is_empty())
            }
            "required" => {
                let mut names = rule.as_array().unwrap().iter();
                names.all(|name| value.get(name.as_str().unwrap()).is_some())
            }
            "items" => {
                for item in value.as_array().into_iter().flatten() {
                    wrong.extend(against(rule, item, &format!("{path}[]")));
                }
                true
            }
            "properties" => {
                for (name, value) in value.as_object().into_iter().flatten() {
                    if let Some(rule) = rule.get(name) {
                        wrong.extend(against(rule, value, &format!("{path}.{name}")));
                    }
                }
                true
            }
            // Our schema accepts any value for these names.
            "patternProperties" => rule
                .as_object()
                .unwrap()
                .values()
                .all(|rule| *rule == serde_json::json!({})),
            "propertyNames" => {
                for name in value
                    .as_object()
                    .into_iter()
                    .flatten()
                    .map(|(name, _)| name)
                {
                    let name = serde_json::Value::from(name.as_str());
                    wrong.extend(against(rule, &name, path));
                }
                true
            }
            "additionalProperties" => {
                let known = |name: &str| {
                    let named = schema.get("properties").and_then(|known| known.get(name));
                    let alike = schema.get("patternProperties");
                    let mut alike = alike
                        .and_then(|rules| rules.as_object())
                        .into_iter()
                        .flatten();
                    let like = |pattern: &str| regex_lite::Regex::new(pattern).unwrap();
                    named.is_some() || alike.any(|(pattern, _)| like(pattern).is_match(name))
                };
                for (name, value) in value.as_object().into_iter().flatten() {
                    if !known(name) {
                        if rule.is_boolean() {
                            wrong.push(format!("{path}.{name}: unknown"));
                        } else {
                            wrong.extend(against(rule, value, &format!("{path}.{name}")));
                        }
                    }
                }
                true
            }
            other => panic!("the schema has the word {other}"),
        };
        if !holds {
            wrong.push(format!("{path}: {word}"));
        }
    }
    wrong
}
