//! Splits a stream into lines.

/// Puts lines together from pieces that can end anywhere.
#[derive(Debug, Default)]
pub(crate) struct LineBuffer(Vec<u8>);

impl LineBuffer {
    /// Adds a piece, and calls `each` with every complete line. Stops and returns false when `each`
    /// returns false.
    pub(crate) fn feed(
        &mut self,
        piece: &[u8],
        mut each: impl FnMut(&[u8]) -> anyhow::Result<bool>,
    ) -> anyhow::Result<bool> {
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            self.0.extend_from_slice(part);
            if self.0.ends_with(b"\n") {
                let wants_more = each(&self.0)?;
                self.0.clear();
                if !wants_more {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Whether there is an incomplete line.
    pub(crate) fn has_partial_line(&self) -> bool {
        !self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn complete_lines_are_put_together_from_pieces() {
        let mut lines = LineBuffer::default();
        let mut seen = Vec::new();
        for piece in [&b"{\"a"[..], b"\":1}\n{}\n{\"b\"", b"", b":2}\n"] {
            let wants_more = lines.feed(piece, |line| {
                seen.push(String::from_utf8(line.to_vec()).unwrap());
                Ok(true)
            });
            assert!(wants_more.unwrap());
        }
        assert_eq!(seen, ["{\"a\":1}\n", "{}\n", "{\"b\":2}\n"]);
        assert!(!lines.has_partial_line());
        assert!(lines.feed(b"{", |_| Ok(true)).unwrap());
        assert!(lines.has_partial_line());
    }
}
