//! Takes a message from its arrival at a binding until it has settled.
//!
//! A [`binding`] has one [`lane`], which decides, and one [`worker`], which talks to the sink and the
//! store. The lane keeps its messages in [`order`], and asks its [`policy`] for each decision.

pub(crate) mod binding;
mod eviction;
pub(crate) mod lane;
pub(crate) mod order;
pub(crate) mod poison;
pub(crate) mod policy;
pub(crate) mod queues;
pub(crate) mod refusals;
pub(crate) mod session;
pub(crate) mod worker;
