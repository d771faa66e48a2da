//! What both directions of a two-way route know about retained values.

pub(crate) mod echoes;
pub(crate) mod ordering;
