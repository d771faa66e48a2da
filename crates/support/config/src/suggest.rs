//! Finds the name that was probably meant.

/// A text of this length or more also matches the beginning of a name, as `user` matches
/// `username`.
const BEGINNING: usize = 4;

/// Returns the entry of `known` that is closest to `wrong`, if it is close enough to be a typing
/// error.
pub(crate) fn nearest<'a, T: AsRef<str> + ?Sized>(
    wrong: &str,
    known: impl IntoIterator<Item = &'a T>,
) -> Option<&'a T> {
    let wrong = wrong.to_ascii_lowercase().replace('-', "_");
    let length = wrong.chars().count();
    if length < 3 {
        // Two short texts are always close to each other.
        return None;
    }
    let allowed = (length / 3).min(3);
    known
        .into_iter()
        .map(|name| {
            let plain = name.as_ref().to_ascii_lowercase().replace('-', "_");
            if length >= BEGINNING && plain != wrong && plain.starts_with(&wrong) {
                return (1, name);
            }
            (strsim::osa_distance(&wrong, &plain), name)
        })
        .filter(|(distance, _)| *distance <= allowed)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// The remedy for a name that is close to one of `known`.
pub fn did_you_mean<T: AsRef<str>>(wrong: &str, known: &[T]) -> Option<String> {
    nearest(wrong, known).map(|name| format!("did you mean `{}`?", name.as_ref()))
}

/// The names for a message: `a`, `b` and `c`.
pub fn listed<T: AsRef<str>>(names: &[T]) -> String {
    let quoted: Vec<String> = names.iter().map(|n| format!("`{}`", n.as_ref())).collect();
    match quoted.split_last() {
        None => String::new(),
        Some((last, [])) => last.clone(),
        Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_gets_a_suggestion_and_an_unrelated_word_gets_none() {
        let known = ["topics", "session", "qos", "max_in_flight", "client_id"];
        for (wrong, right) in [
            ("topic", Some("topics")),
            ("sesion", Some("session")),
            ("qso", Some("qos")),
            ("max-in-flight", Some("max_in_flight")),
            ("Client_ID", Some("client_id")),
            ("maxInFlight", Some("max_in_flight")),
            ("sess", Some("session")),
            ("clie", Some("client_id")),
            ("ses", None),
            ("password", None),
            ("", None),
            ("3", None),
        ] {
            assert_eq!(nearest(wrong, known.iter()).copied(), right, "{wrong}");
        }
    }
}
