//! Conditions: the one list of what is wrong now (I32).
//!
//! ```text
//!   bindings, sources ──diagnosis──► symptoms ──┐
//!                                               ├─ one entry for one cause ─► conditions ─► every view
//!   store, lease, file, certificates ─► symptoms┘
//! ```
//!
//! For the design see `docs/dev/design-operators.md#conditions`.

mod condition_type;
mod list;
mod symptom;

pub use self::condition_type::{ConditionType, Severity};
pub use self::list::Condition;
pub(crate) use self::list::{
    ConditionChange, ConditionKey, ConditionList, LoggedCondition, RECENT,
};
pub(crate) use self::symptom::BINDINGS;
pub use self::symptom::Symptom;
