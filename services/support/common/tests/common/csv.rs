use proptest::prelude::*;
use service_support_common::csv::{COLUMNS_MAX, ROW_BYTES_MAX, Reader};
use std::io::BufReader;

/// Reads through a buffer of three bytes, so that quotes, line ends and characters lie across its ends.
fn read(text: &str) -> Result<Vec<(u64, Vec<String>)>, String> {
    let rows = Reader::new(BufReader::with_capacity(3, text.as_bytes()), b',');
    rows.map(|row| row.map(|row| (row.line, row.cells().map(String::from).collect())).map_err(|why| why.to_string()))
        .collect()
}

#[test]
fn quotes_that_people_type_are_read_as_they_mean_them() {
    let rows = read("a, \"b,c\" ,\"Bud\" Smith,5\" disk, d ,\n").unwrap();
    assert_eq!(rows, [(1, ["a", "b,c", "\"Bud\" Smith", "5\" disk", " d ", ""].map(String::from).to_vec())]);
}

#[test]
fn a_broken_row_is_refused_with_its_line() {
    let long = "x".repeat(ROW_BYTES_MAX + 1);
    for (text, error) in [
        ("a\n\n\"b\nc\n".to_string(), "line 3: a quote is never closed"),
        ("a\r\n\"b\r\nc,\"d\"\r\n".to_string(), "line 2: a quote is never closed"),
        (format!("a\n\"{long}\""), "line 2: a quote is never closed"),
        (format!("a\r{long}"), "line 2: the row is longer than 4 MiB"),
    ] {
        let refused = Reader::new(text.as_bytes(), b',').find_map(Result::err);
        assert_eq!(refused.unwrap().to_string(), error);
    }
    assert_eq!(Reader::of_text(&format!("\"{long}\""), b',').next().unwrap().unwrap().cell(0), long);
}

#[test]
fn the_last_cell_of_a_row_that_is_too_wide_holds_the_rest() {
    let rows = read(&format!("{}x,y,,", ",".repeat(2 * COLUMNS_MAX))).unwrap();
    assert_eq!((rows[0].1.len(), &*rows[0].1[COLUMNS_MAX]), (COLUMNS_MAX + 1, "xy"));
}

proptest! {
    #[test]
    fn written_rows_are_read_with_their_lines(
        rows in prop::collection::vec((prop::collection::vec("[aé ,;\"\n]{0,5}", 1..4), any::<bool>()), 0..6),
        end in prop::sample::select(&["\n", "\r\n", "\r"][..]),
    ) {
        let (mut text, mut expected, mut line) = (String::new(), vec![], 1);
        for (cells, quotes_all) in rows {
            let write = |cell: &String| match quotes_all || cell.contains([',', '"', '\n']) {
                true => format!("\"{}\"", cell.replace('"', "\"\"")),
                false => cell.clone(),
            };
            let row = Vec::from_iter(cells.iter().map(write)).join(",");
            if !cells.concat().trim().is_empty() {
                expected.push((line, cells));
            }
            line += 1 + row.matches('\n').count() as u64;
            text += &(row + end);
        }
        prop_assert_eq!(read(&text), Ok(expected));
    }
}
