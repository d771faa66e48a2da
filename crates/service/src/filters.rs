//! Compiles the jq expression of a search, as the step `filter` does.

use std::sync::Arc;

use bridge_config::types::Expression;
use bridge_control::CompileFilter;
use bridge_core::{InvalidStep, Step};
use bridge_steps::{Filter, Tables, with_tables};
use parking_lot::RwLock;

use crate::config::Config;

/// Compiles the expressions of searches. They can read the tables of a configuration.
#[derive(Debug, Default)]
pub struct FilterCompiler(RwLock<Tables>);

impl FilterCompiler {
    /// A compiler with the tables of `config`, or without tables.
    pub fn new(config: Option<&Config>) -> Arc<Self> {
        let tables = config.map(|it| it.tables.content.clone());
        Arc::new(Self(RwLock::new(tables.unwrap_or_default())))
    }

    pub(crate) fn set_config(&self, config: &Config) {
        self.0.write().clone_from(&config.tables.content);
    }
}

impl CompileFilter for FilterCompiler {
    fn compile(&self, expression: &str) -> Result<Arc<dyn Step>, InvalidStep> {
        let filter = Filter::new(Expression(expression.to_owned()))?;
        with_tables(Arc::new(filter), &expression.into(), &self.0.read())
    }
}
