//! Small files that are replaced as a whole. [`replace`] writes one, and [`StateFolder`] keeps the
//! documents of a bridge in them. Messages are never stored here.

mod replace;
mod state;

pub use replace::{create_folder, replace};
pub use state::StateFolder;
