//! Special keys, and how they are pressed.

use fantoccini::actions::{InputSource as _, KeyAction, KeyActions};

/// The tab key: moves to the next control.
pub const TAB: &str = "\u{e004}";
/// The tab key with shift: moves to the control before.
pub const SHIFT_TAB: &str = "\u{e008}\u{e004}";
/// The enter key.
pub const ENTER: &str = "\u{e007}";
/// The escape key.
pub const ESCAPE: &str = "\u{e00c}";
/// The backspace key.
pub const BACKSPACE: &str = "\u{e003}";
/// The space bar.
pub const SPACE: &str = " ";

const SHIFT: char = '\u{e008}';

/// Presses and releases each key. Shift stays pressed until the end.
pub(super) fn actions(keys: &str) -> KeyActions {
    let mut actions = KeyActions::new("keyboard".to_owned());
    for value in keys.chars() {
        actions = actions.then(KeyAction::Down { value });
        if value != SHIFT {
            actions = actions.then(KeyAction::Up { value });
        }
    }
    if keys.contains(SHIFT) {
        actions = actions.then(KeyAction::Up { value: SHIFT });
    }
    actions
}
