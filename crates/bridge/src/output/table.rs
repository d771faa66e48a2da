//! Tables without borders, indented by two spaces.

use comfy_table::{CellAlignment, ColumnConstraint, Width, presets};

use super::escape::escape;

/// A column stays at most this wide because of an earlier part of its table.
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
        let mut table = comfy_table::Table::new();
        table.load_style(presets::NOTHING);
        table.add_rows(rows.into_iter().map(|row| row.map(|text| cell(&text))));
        if table.is_empty() {
            return String::new();
        }
        let is_unused = |index| {
            table
                .column_cells_iter(index)
                .flatten()
                .all(|cell| cell.content().is_empty())
        };
        let unused: Vec<bool> = (0..N).map(is_unused).collect();
        if self.widths.is_empty() {
            table.set_header(
                self.columns
                    .map(|(Column::Left(name) | Column::Right(name))| name),
            );
            self.widths = vec![0; N];
        }
        let needed = table.column_max_content_widths();
        let columns = table.column_iter_mut().zip(self.columns).zip(unused);
        for (((column, style), is_unused), (width, needed)) in
            columns.zip(self.widths.iter_mut().zip(needed))
        {
            *width = needed.min(MAX_KEPT_WIDTH).max(*width);
            column
                .set_padding((PADDING, 0))
                .set_constraint(if is_unused {
                    ColumnConstraint::Hidden
                } else {
                    ColumnConstraint::LowerBoundary(Width::Fixed(*width + PADDING))
                });
            if matches!(style, Column::Right(_)) {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
        table.trim_fmt() + "\n"
    }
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
    fn the_longest_topic_is_cut_and_does_not_widen_later_parts() {
        let mut table = Table::new([Column::Left("name"), Column::Right("count")]);
        let shown = table.render(row(&"\u{1}".repeat(65_535), "1"));
        assert!(shown.ends_with("…      1\n"), "{shown}");
        assert!(table.render(row("a", "1")).len() < 100);
    }
}
