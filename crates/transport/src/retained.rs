//! What both directions of a two-way route know about retained messages.

pub(crate) mod echoes;
pub(crate) mod ordering;
