//! The description of the API, generated from its types and functions.

use utoipa::openapi::extensions::Extensions;
use utoipa::openapi::security::{ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::{Content, ObjectBuilder, RefOr, Schema, Type};
use utoipa::{Modify, OpenApi};

use crate::api::dead_letters::{self, export, import, redrive};
use crate::api::scope::{self, Scope};
use crate::api::{
    actions, configuration, delivery, explain, jobs, login, messages, queues, replicas, resend,
    state, tap, timeline,
};
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Json, Query};

#[derive(OpenApi)]
#[openapi(
    info(
        title = "mqtt-bridge",
        description = "The admin API of the bridge. It shows the state of the bridge, and manages \
                       messages and dead letters. A change with the cookie of a page session also \
                       needs the header `X-Bridge-Page`. Every error is an RFC 9457 problem. \
                       If replicas share their queue, `x-scope` says whether a call covers the whole \
                       `bridge` or one `process`. Without a shared queue, each call covers one replica. \
                       An answer that covers one replica names it in `only_replica` and in the header \
                       `Bridge-Replica`. A request with this header is refused with 421 by all other replicas.",
        license(name = "Apache-2.0", identifier = "Apache-2.0"),
    ),
    servers((url = "/", description = "This bridge")),
    paths(
        login::show,
        login::open,
        login::close,
        state::bridge,
        state::conditions,
        describe,
        configuration::show,
        configuration::reload,
        configuration::plan,
        state::sessions,
        state::routes,
        state::bindings,
        replicas::list,
        replicas::leave,
        timeline::history,
        timeline::incidents,
        messages::list,
        messages::topics::list,
        messages::export::export,
        messages::show,
        messages::try_now,
        messages::give_up,
        tap::tap,
        dead_letters::list,
        dead_letters::total,
        dead_letters::groups,
        dead_letters::show,
        export::export,
        import::import,
        redrive::redrive,
        actions::list,
        resend::resend,
        jobs::list,
        jobs::show,
        jobs::cancel,
        delivery::inject,
        explain::explain,
        delivery::pause,
        delivery::resume,
        delivery::reconnect,
        delivery::resync,
        queues::reassign,
        crate::api::delete::delete,
    ),
    security(("token" = []), ("page" = [])),
    modifiers(&Schemes, &Scopes),
    tags(
        (name = "session", description = "Page sessions"),
        (name = "state", description = "The state of the bridge"),
        (name = "messages", description = "Where messages are, and what became of them"),
        (name = "dead letters", description = "Messages that the bridge has given up"),
        (name = "actions", description = "Who did what"),
        (name = "jobs", description = "Resends, deletes, exports and long redrives"),
        (name = "delivery", description = "Paused bindings and test messages"),
    ),
)]
struct Api;

struct Schemes;

impl Modify for Schemes {
    fn modify(&self, api: &mut utoipa::openapi::OpenApi) {
        let components = api.components.get_or_insert_default();
        let token = HttpBuilder::new()
            .scheme(HttpAuthScheme::Bearer)
            .description(Some("The admin token"))
            .build();
        components.add_security_scheme("token", SecurityScheme::Http(token));
        let cookie = ApiKeyValue::with_description(
            "bridge",
            "Over TLS, its name is `__Host-bridge`. If the address has a port, the name ends with it, as in `bridge-8080`",
        );
        let cookie = SecurityScheme::ApiKey(ApiKey::Cookie(cookie));
        components.add_security_scheme("page", cookie);
    }
}

/// Adds the scope of each call, and the field that names a replica to each answer.
struct Scopes;

impl Modify for Scopes {
    fn modify(&self, api: &mut utoipa::openapi::OpenApi) {
        let mut answers = Vec::new();
        for (path, scope) in crate::api::calls().scopes() {
            let name = if scope == Scope::Process {
                "process"
            } else {
                "bridge"
            };
            let item = api.paths.paths.get_mut(path).into_iter();
            let calls = item.flat_map(|item| [&mut item.get, &mut item.post, &mut item.delete]);
            for call in calls.flatten() {
                call.extensions = Some(Extensions::from_iter([("x-scope", name)]));
                let responses = call.responses.responses.values();
                let contents = responses.filter_map(|response| match response {
                    RefOr::T(response) => Some(&response.content),
                    RefOr::Ref(_) => None,
                });
                let objects = contents
                    .flatten()
                    .filter(|(media, _)| !media.ends_with("ndjson"));
                answers.extend(objects.filter_map(|(_, content)| match content {
                    RefOr::T(Content {
                        schema: Some(RefOr::Ref(schema)),
                        ..
                    }) => Some(schema.ref_location.clone()),
                    _ => None,
                }));
            }
        }
        let field = ObjectBuilder::new().schema_type(Type::String);
        let field = field.description(Some(
            "The replica that has answered, if the answer covers no other.",
        ));
        let field = field.build();
        for (name, schema) in &mut api.components.get_or_insert_default().schemas {
            if !answers.contains(&format!("#/components/schemas/{name}")) {
                continue;
            }
            match schema {
                RefOr::T(Schema::Object(object)) => {
                    object
                        .properties
                        .insert(scope::FIELD.to_owned(), field.clone().into());
                }
                RefOr::T(Schema::AllOf(parts)) => {
                    let object = ObjectBuilder::new().property(scope::FIELD, field.clone());
                    parts.items.push(object.into());
                }
                _ => {}
            }
        }
    }
}

/// The description of the API in `OpenAPI` 3.1. `cargo xtask spec` writes it to `spec/openapi.yaml`.
pub fn openapi() -> utoipa::openapi::OpenApi {
    Api::openapi()
}

/// Show this description of the API, in `OpenAPI` 3.1.
#[utoipa::path(
    get, path = "/api/v1/openapi.json", tag = "state", operation_id = "description",
    responses(
        (status = 200, description = "The description", body = Object),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn describe(query: Query) -> Result<Json<utoipa::openapi::OpenApi>, Problem> {
    query.end()?;
    Ok(Json(openapi()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::Value;

    fn openapi() -> Value {
        serde_json::to_value(super::openapi()).unwrap()
    }

    #[test]
    fn the_committed_openapi_file_is_up_to_date() {
        let written = include_str!("../../../../spec/openapi.yaml");
        assert!(
            serde_saphyr::from_str::<Value>(written).unwrap() == openapi(),
            "spec/openapi.yaml is out of date: run `cargo xtask spec`"
        );
    }

    #[test]
    fn every_path_is_described_and_every_described_path_is_there() {
        let api = openapi();
        let paths = api.get("paths").and_then(Value::as_object).unwrap();
        let described: BTreeSet<&str> = paths.keys().map(String::as_str).collect();
        // Paths in the list of routes are the only texts of that file that begin like this.
        let source = include_str!("../api.rs");
        let texts = source.split('"').skip(1).step_by(2);
        let routed: BTreeSet<&str> = texts.filter(|text| text.starts_with("/api/")).collect();
        assert_eq!(described, routed);
    }

    #[test]
    fn every_call_has_a_name_of_its_own_and_says_what_goes_wrong() {
        let api = openapi();
        let paths = api.get("paths").and_then(Value::as_object).unwrap();
        let mut names = BTreeSet::new();
        for (path, methods) in paths {
            for (method, call) in methods.as_object().unwrap() {
                let name = call.get("operationId").and_then(Value::as_str).unwrap();
                assert!(names.insert(name), "{name} is there twice");
                let problem = call.pointer("/responses/default/content/application~1problem+json");
                assert!(problem.is_some(), "{method} {path}");
                assert!(
                    call.get("x-scope").is_some(),
                    "{method} {path} has no scope"
                );
            }
        }
        assert!(names.len() > 5);
    }
}
