//! Tables without borders, indented by two spaces.

use bridge_core::escape::escape;
use comfy_table::{CellAlignment, ColumnConstraint, Width, presets};

/// A longer cell does not widen the other rows.
const MAX_KEPT_WIDTH: u16 = 72;
/// A longer cell is cut. comfy-table counts widths in 16 bits, and panics on the longest topics.
const MAX_CELL_CHARS: usize = 2_000;
/// The spaces before each cell.
const PADDING: u16 = 2;

/// The heading and the alignment of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Column {
    Left(&'static str),
    Right(&'static str),
}

/// A table that can be printed in parts. Only the first part has headings, and later parts keep the
/// widths of the columns.
#[derive(Debug)]
pub(crate) struct Table<const N: usize> {
    columns: [Column; N],
    /// Empty before the first part.
    widths: Vec<u16>,
}

impl<const N: usize> Table<N> {
    pub(crate) const fn new(columns: [Column; N]) -> Self {
        Self {
            columns,
            widths: Vec::new(),
        }
    }

    /// The text for the next rows, or nothing if there are none. Cells are escaped, and a column
    /// without any content is left out.
    pub(crate) fn render(&mut self, rows: impl IntoIterator<Item = [String; N]>) -> String {
        let mut rows: Vec<[String; N]> = rows
            .into_iter()
            .map(|row| row.map(|text| cell(&text)))
            .collect();
        if rows.is_empty() {
            return String::new();
        }
        let is_used = |index: usize| {
            rows.iter()
                .filter_map(|row| row.get(index))
                .any(|cell| !cell.is_empty())
        };
        let used: [bool; N] = std::array::from_fn(is_used);
        if self.widths.is_empty() {
            let headings = self
                .columns
                .map(|(Column::Left(name) | Column::Right(name))| name.to_owned());
            rows.insert(0, headings);
            self.widths = vec![0; N];
        }
        let needed = borderless(&rows).column_max_content_widths();
        for (width, needed) in self.widths.iter_mut().zip(needed) {
            *width = needed.min(MAX_KEPT_WIDTH).max(*width);
        }
        let fits = |row: &[String; N]| row.iter().all(|cell| cell.len() <= MAX_KEPT_WIDTH.into());
        let groups = rows.chunk_by(|one, next| fits(one) && fits(next));
        groups.map(|rows| self.aligned(rows, used)).collect()
    }

    fn aligned(&self, rows: &[[String; N]], used: [bool; N]) -> String {
        let mut table = borderless(rows);
        let columns = table.column_iter_mut().zip(self.columns).zip(used);
        for (((column, style), is_used), width) in columns.zip(&self.widths) {
            column.set_padding((PADDING, 0)).set_constraint(if is_used {
                ColumnConstraint::LowerBoundary(Width::Fixed(*width + PADDING))
            } else {
                ColumnConstraint::Hidden
            });
            if matches!(style, Column::Right(_)) {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
        table.trim_fmt() + "\n"
    }
}

fn borderless<const N: usize>(rows: &[[String; N]]) -> comfy_table::Table {
    let mut table = comfy_table::Table::new();
    table.load_style(presets::NOTHING);
    table.add_rows(rows);
    table
}

fn cell(text: &str) -> String {
    let mut cell = escape(text);
    if let Some((end, _)) = cell.char_indices().nth(MAX_CELL_CHARS) {
        cell.replace_range(end.., "…");
    }
    cell
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(name: &str, count: &str) -> [[String; 2]; 1] {
        [[name.to_owned(), count.to_owned()]]
    }

    #[test]
    fn a_later_part_has_no_headings_and_keeps_the_widths() {
        let mut table = Table::new([Column::Left("name"), Column::Right("count")]);
        assert_eq!(table.render([]), "");
        assert_eq!(
            table.render(row("a\tbcd", "1")),
            "  name    count\n  a\\tbcd      1\n"
        );
        assert_eq!(table.render(row("日本", "22")), "  日本       22\n");
    }

    #[test]
    fn the_longest_topic_is_cut_and_does_not_widen_other_rows() {
        let mut table = Table::new([Column::Left("name"), Column::Right("count")]);
        let shown = table.render([row("a", "1"), row(&"\u{1}".repeat(65_535), "1")].concat());
        assert!(
            shown.lines().take(2).all(|line| line.len() < 100),
            "{shown}"
        );
        assert!(shown.ends_with("…      1\n"), "{shown}");
        assert!(table.render(row("a", "1")).len() < 100);
    }
}
