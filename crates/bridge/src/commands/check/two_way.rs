//! What `check` says about two-way routes without `ordered_by`. It is no warning, because a file cannot
//! say who writes a topic.

use bridge_runtime::RouteSpec;
use bridge_service::Config;

/// The note for these routes, if there are any.
pub(super) fn note(config: &Config) -> Option<String> {
    let unordered = config.routes.iter().filter(|route| {
        route.ordered_by.is_none() && route.subscriptions.iter().any(|asked| asked.no_local)
    });
    let leads_to = |from: &RouteSpec, to: &RouteSpec| {
        from.source != to.source && from.bindings.iter().any(|it| it.sink == to.source)
    };
    let names: Vec<_> = (unordered.clone())
        .filter(|there| {
            unordered
                .clone()
                .any(|back| leads_to(there, back) && leads_to(back, there))
        })
        .map(|route| route.name.as_str())
        .collect();
    (!names.is_empty()).then(|| {
        format!(
            "{}: only one side may write each retained topic, or the brokers can stay different; \
             `ordered_by` at a route with `direction: both` lets both sides write",
            names.join(", ")
        )
    })
}
