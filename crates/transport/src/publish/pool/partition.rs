//! Chooses the connection of a topic.

/// The index of the connection for `topic`, below `connections`. It is the same in every process.
///
/// The busiest connection decides how long a backlog takes. A plain hash gives it about 18 of 100
/// topics with 8 connections. But topics often differ only in a number. So each number is divided by
/// `connections`: the quotient is hashed, and the remainder is added to the hash. Consecutive numbers
/// then take the connections in turn.
pub(super) fn partition(topic: &str, connections: usize) -> usize {
    let count = connections.max(1) as u64;
    let (mut hash, mut remainders) = (0, 0);
    let parts = (topic.as_bytes()).chunk_by(|a, b| a.is_ascii_digit() && b.is_ascii_digit());
    for part in parts {
        let value = match part {
            [byte] if !byte.is_ascii_digit() => u64::from(*byte),
            digits => {
                let number = digits.iter().fold(0_u64, |number, digit| {
                    number
                        .wrapping_mul(10)
                        .wrapping_add(u64::from(digit - b'0'))
                });
                remainders += number % count;
                number / count
            }
        };
        hash = mix(hash ^ value);
    }
    usize::try_from((hash % count + remainders) % count).unwrap_or_default()
}

/// Lets each bit of the result depend on many bits of `value`.
const fn mix(value: u64) -> u64 {
    let product = value.wrapping_mul(0x9E37_79B9_7F4A_7C15);
    product ^ (product >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of these topics the busiest of eight connections has.
    fn busiest(topics: impl Iterator<Item = String>) -> u32 {
        let mut counts = [0; 8];
        for topic in topics {
            *counts.get_mut(partition(&topic, 8)).unwrap() += 1;
        }
        counts.into_iter().max().unwrap()
    }

    #[test]
    fn numbered_topics_take_the_connections_in_turn() {
        assert_eq!(busiest((0..100).map(|n| format!("t/{n}"))), 13);
        assert!(busiest((1..=100).map(|n| format!("plant-7/m{n:04}/l1"))) <= 14);
        assert!(busiest((0..100).map(|n| format!("{}/{}", n / 10, n % 10))) <= 14);
    }

    #[test]
    fn other_topics_are_spread_by_chance() {
        assert!(busiest((0..8_000).map(|n| format!("t/{}", n * 1_000))) < 1_150);
        assert!(busiest((0..8_000).map(|n| format!("{:x}{}", mix(n), u128::MAX))) < 1_150);
    }
}
