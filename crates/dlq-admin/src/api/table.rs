//! Gives each call its least role and its scope.

use std::sync::Arc;

use axum::Router;
use axum::middleware::{from_fn, from_fn_with_state};
use axum::routing::MethodRouter;

use super::scope::{self, Scope};
use crate::access::{authorize, hide_content, record_quotations};
use crate::app::AppState;
use crate::auth::AccessRole;
use crate::concurrency::limit_concurrency;

/// The calls of the API. It takes no call without its least role and its scope.
#[derive(Default)]
pub(crate) struct CallTable(Vec<(&'static str, Scope, MethodRouter<Arc<AppState>>)>);

impl CallTable {
    pub(crate) fn route(
        mut self,
        path: &'static str,
        (least, scope): (AccessRole, Scope),
        call: MethodRouter<Arc<AppState>>,
    ) -> Self {
        let call = call.route_layer(from_fn_with_state(scope, scope::apply));
        let call = call.route_layer(from_fn(hide_content));
        let call = call.route_layer(from_fn_with_state(least, record_quotations));
        let call = call.route_layer(from_fn_with_state(
            scope == Scope::Forwarded,
            limit_concurrency,
        ));
        let call = call.route_layer(from_fn_with_state(least, authorize));
        self.0.push((path, scope, call));
        self
    }

    /// Only the calls that one replica can pass to another.
    pub(crate) fn forwarded(mut self) -> Self {
        self.0.retain(|(_, scope, _)| *scope == Scope::Forwarded);
        self
    }

    /// The scope of each path.
    pub(crate) fn scopes(&self) -> impl Iterator<Item = (&'static str, Scope)> {
        self.0.iter().map(|(path, scope, _)| (*path, *scope))
    }

    pub(crate) fn into_router(self) -> Router<Arc<AppState>> {
        let calls = self.0.into_iter();
        calls.fold(Router::new(), |router, (path, _, call)| {
            router.route(path, call)
        })
    }
}
