//! The two brokers of a two-way route.

use std::ops::{Index, IndexMut};

/// One of the two brokers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PairSide {
    /// The session in `from` of the route.
    From,
    /// The session of its binding.
    To,
}

/// One value for each broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct BySide<T> {
    from: T,
    to: T,
}

impl PairSide {
    /// Both sides.
    pub const BOTH: [Self; 2] = [Self::From, Self::To];

    /// The other broker.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::From => Self::To,
            Self::To => Self::From,
        }
    }
}

impl<T> BySide<T> {
    /// Calls `value` for each side.
    pub fn new(mut value: impl FnMut(PairSide) -> T) -> Self {
        Self {
            from: value(PairSide::From),
            to: value(PairSide::To),
        }
    }

    /// `own` for `side`, and `other` for the other side.
    pub fn at(side: PairSide, own: T, other: T) -> Self {
        let (from, to) = match side {
            PairSide::From => (own, other),
            PairSide::To => (other, own),
        };
        Self { from, to }
    }

    /// Both values.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        [&self.from, &self.to].into_iter()
    }

    /// The side whose value meets `condition`, if that of the other side does not.
    pub fn only(&self, condition: impl Fn(&T) -> bool) -> Option<PairSide> {
        match (condition(&self.from), condition(&self.to)) {
            (true, false) => Some(PairSide::From),
            (false, true) => Some(PairSide::To),
            _ => None,
        }
    }
}

impl<T> Index<PairSide> for BySide<T> {
    type Output = T;

    fn index(&self, side: PairSide) -> &T {
        match side {
            PairSide::From => &self.from,
            PairSide::To => &self.to,
        }
    }
}

impl<T> IndexMut<PairSide> for BySide<T> {
    fn index_mut(&mut self, side: PairSide) -> &mut T {
        match side {
            PairSide::From => &mut self.from,
            PairSide::To => &mut self.to,
        }
    }
}
