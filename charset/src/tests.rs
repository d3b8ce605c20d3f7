use super::*;
use encoding_rs::{GBK, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

/// Checks that a file gives `text` as a whole and as a stream.
fn assert_reads_as(file: &[u8], text: &str) {
    assert!(decode(file, None) == text, "{text:.80}");
    assert!(read_from(file).unwrap() == text, "{text:.80}");
}

#[test]
fn unicode_is_read_in_every_form_with_a_byte_order_mark() {
    for text in ["name,note\r\nBjörn Süß,Café 😀\r\n", "名前\t会社\n山田一郎\t東京商事\n", "a", ""] {
        let marked = format!("\u{feff}{text}");
        let utf_16 = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for file in [text.as_bytes(), marked.as_bytes(), &utf_16(u16::to_le_bytes), &utf_16(u16::to_be_bytes)] {
            assert_reads_as(file, text);
        }
    }
}

#[test]
fn legacy_encodings_are_guessed() {
    for (encoding, text) in [
        (WINDOWS_1252, "name,note\r\nBjörn Süß,Café\r\n"),
        (WINDOWS_1252, "name;note\r\nFrançois Noël;5 € “payé”\r\n"),
        (WINDOWS_1252, "name\nJosé"),
        (WINDOWS_1252, "name,email\nSøren Åberg,s@example.org\nMuñoz,m@example.org"),
        (WINDOWS_1250, "name\nŁukasz Wąsowski\nMałgorzata Żółć\n"),
        (WINDOWS_1251, "name\nИван Петров\nОльга Смирнова\n"),
        (SHIFT_JIS, "name,note\n山田太郎,よろしくお願いします\n"),
        (GBK, "name,note\n王小明,北京市朝阳区的朋友\n"),
    ] {
        assert_reads_as(&encoding.encode(text).0, text);
    }
}

#[test]
fn the_result_does_not_depend_on_where_a_chunk_or_the_sample_ends() {
    for ascii in SAMPLE_BYTES - 3..=SAMPLE_BYTES + 1 {
        let text = format!("{}Björn Süß{} Müller", " ".repeat(ascii), " ".repeat(ascii - 12));
        assert_reads_as(text.as_bytes(), &text);
        assert_reads_as(&WINDOWS_1252.encode(&text).0, &text);
    }
}

#[test]
fn a_declared_encoding_wins_over_the_guess_and_a_mark_wins_over_both() {
    for (file, text) in [(&b"Caf\xe9"[..], "Cafй"), ("\u{feff}Café".as_bytes(), "Café")] {
        assert_eq!(decode(file, Some(WINDOWS_1251)), text);
        assert_eq!(io::read_to_string(Reader::new(file, Some(WINDOWS_1251))).unwrap(), text);
    }
}

#[test]
fn the_marks_of_concatenated_files_are_removed() {
    assert_eq!(read_from("\u{feff}a\r\n\u{feff}b".as_bytes()).unwrap(), "a\r\nb");
}

#[test]
fn a_file_that_is_binary_or_damaged_is_refused() {
    for (file, why) in [
        (&b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"[..], "this is binary data"),
        (b"\xff\x01", "this is binary data"),
        (b"a\0b\0", "this is binary data, or UTF-16 without a byte order mark"),
        (b"\xff\xfea\0b", "the text is not valid UTF-16LE"),
        (b"\xef\xbb\xbfCaf\xe9\n", "the text is not valid UTF-8"),
    ] {
        let error = read_from(file).unwrap_err();
        assert!(error.kind() == io::ErrorKind::InvalidData && error.to_string().starts_with(why), "{file:?}: {error}");
    }
}
