//! Compiles the jq expressions of searches and exports, as the steps `filter` and `transform` do.

use std::sync::Arc;

use bridge_config::types::Expression;
use bridge_control::CompileExpression;
use bridge_core::{InvalidStep, Step};
use bridge_steps::{Filter, Tables, Transform, with_tables};
use parking_lot::RwLock;

use crate::config::Config;

/// Compiles the expressions of calls. They can read the tables of a configuration.
#[derive(Debug, Default)]
pub struct ExpressionCompiler(RwLock<Tables>);

impl ExpressionCompiler {
    /// A compiler with the tables of `config`, or without tables.
    pub fn new(config: Option<&Config>) -> Arc<Self> {
        let tables = config.map(|it| it.tables.content.clone());
        Arc::new(Self(RwLock::new(tables.unwrap_or_default())))
    }

    pub(crate) fn set_config(&self, config: &Config) {
        self.0.write().clone_from(&config.tables.content);
    }
}

impl CompileExpression for ExpressionCompiler {
    fn filter(&self, expression: &str) -> Result<Arc<dyn Step>, InvalidStep> {
        let filter = Filter::new(Expression(expression.to_owned()))?;
        with_tables(Arc::new(filter), &expression.into(), &self.0.read())
    }

    fn outputs(&self, expression: &str) -> Result<Arc<dyn Step>, InvalidStep> {
        // An error has to name a place in the expression as it was given.
        Transform::new(Expression(expression.to_owned()))?;
        // The line break ends a comment.
        let list = Transform::new(Expression(format!("[{expression}\n]")))?;
        with_tables(Arc::new(list), &expression.into(), &self.0.read())
    }
}
