//! Finds the headers that a route names. Of a source whose headers carry logins, the intake keeps no
//! others, so they reach neither a queue nor the archive (I43).

use bridge_core::{OrderBy, Template};
use bridge_trail::TrailKey;
use serde_json::Value;

use crate::{BindingSpec, RouteSpec};

/// Stands for all headers, as in `forward_headers`.
const ALL: &str = "*";

/// The names in the form of `forward_headers`. Those of steps count too, because a redrive and a resend
/// run the steps again.
pub(super) fn of_route(route: &RouteSpec) -> Vec<String> {
    let mut names = Vec::new();
    if let Some(TrailKey::Header(name)) = &route.trail_key {
        names.push(name.to_string());
    }
    for binding in &route.bindings {
        match &binding.envelope.forward_headers {
            Some(listed) => names.extend_from_slice(listed),
            None => names.push(ALL.to_owned()),
        }
        for template in templates(binding) {
            names.extend(template.header_names().map(str::to_owned));
        }
        for step in route.steps_of(binding) {
            add_from_expressions(&step.settings, &mut names);
        }
    }
    names
}

fn templates(binding: &BindingSpec) -> Vec<&Template> {
    let envelope = &binding.envelope;
    let mut all = vec![&binding.topic];
    let named = envelope.headers.iter().chain(&envelope.parameters);
    all.extend(named.map(|(_, template)| template));
    if let Some(OrderBy::Template(template)) = &envelope.order_by {
        all.push(template);
    }
    all
}

/// Any text in the `settings` of a step may be an expression. One that does more with `$headers` than to
/// read a fixed name needs all headers.
fn add_from_expressions(settings: &Value, names: &mut Vec<String>) {
    match settings {
        Value::String(text) => {
            for rest in text.split("$headers").skip(1) {
                names.push(fixed_name(rest).unwrap_or(ALL).to_owned());
            }
        }
        Value::Array(items) => {
            for item in items {
                add_from_expressions(item, names);
            }
        }
        Value::Object(fields) => {
            for field in fields.values() {
                add_from_expressions(field, names);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// The name, if `text` begins with `.name`, `."name"` or `["name"]`.
fn fixed_name(text: &str) -> Option<&str> {
    let name = if let Some(rest) = text.strip_prefix("[\"") {
        rest.split_once("\"]")?.0
    } else if let Some(rest) = text.strip_prefix(".\"") {
        rest.split_once('"')?.0
    } else {
        let is_end = |it: char| !it.is_ascii_alphanumeric() && it != '_';
        text.strip_prefix('.')?.split(is_end).next()?
    };
    let is_fixed = !name.is_empty() && !name.contains(['"', '\\']);
    is_fixed.then_some(name)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_expression_needs_the_headers_that_it_names_or_else_all() {
        for (expression, expected) in [
            (".headers.unit", ""),
            ("$headers.unit == $headers.x_1", "unit x_1"),
            (r#"[$headers["x-a"], $headers."x-b"]"#, "x-a x-b"),
            ("$headers", "*"),
            ("$headers | keys", "*"),
            ("$headers[.name]", "*"),
            ("$headers.[]", "*"),
            (r#"$headers["x-" + "a"]"#, "*"),
            (r#"$headers["a", "b"]"#, "*"),
            (r#"$headers."x-\(.name)""#, "*"),
        ] {
            let mut names = Vec::new();
            add_from_expressions(&json!({ "keys": [expression] }), &mut names);
            assert_eq!(names.join(" "), expected, "{expression}");
        }
    }
}
