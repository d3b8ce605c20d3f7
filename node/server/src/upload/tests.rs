//! Tests of charset detection, and of which fields receive text.

use super::*;
use encoding_rs::{GBK, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01";

#[test]
fn unicode_is_read_with_and_without_a_byte_order_mark() {
    for text in ["name,note\r\nBjörn Süß,Café 😀\r\n", "名前\t会社\n山田一郎\t東京商事\n", "a"] {
        for marked in [text.to_string(), format!("\u{feff}{text}")] {
            let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for file in [marked.as_bytes(), &little, &big] {
                assert_eq!(decode_text(file).as_deref(), Some(text), "{file:?}");
            }
        }
    }
    assert_eq!(decode_text(b"").as_deref(), Some(""));
}

#[test]
fn legacy_charsets_are_detected() {
    for (encoding, text) in [
        (WINDOWS_1252, "name,note\r\nBjörn Süß,Café\r\n"),
        (WINDOWS_1252, "name;note\r\nFrançois Noël;5 € “payé”\r\n"),
        (WINDOWS_1252, "name\nJosé\n"),
        (WINDOWS_1252, "name,email\nSøren Åberg,s@example.org\nMuñoz,m@example.org"),
        (WINDOWS_1250, "name\nŁukasz Wąsowski\nMałgorzata Żółć\n"),
        (WINDOWS_1251, "name\nИван Петров\nОльга Смирнова\n"),
        (SHIFT_JIS, "name,note\n山田太郎,よろしくお願いします\n"),
        (GBK, "name,note\n王小明,北京市朝阳区的朋友\n"),
    ] {
        assert_eq!(decode_text(&encoding.encode(text).0).as_deref(), Some(text), "{}", encoding.name());
    }
}

#[test]
fn one_broken_sequence_does_not_garble_the_rest() {
    assert_eq!(decode_text(b"NOTE:Caf\xc3\r\n \xa9\r\n").unwrap(), "NOTE:Café\r\n");
    assert_eq!(decode_text(&["Иван Петров ".as_bytes(), b"\xd0"].concat()).unwrap(), "Иван Петров \u{fffd}");
}

#[test]
fn binary_files_have_no_text() {
    for file in [PNG, b"\xff\xd8\xff\xe0\0\x10JFIF\0\x01", b"PK\x03\x04\x14\0\0\0", b"\0\x01", b"\xff\x01"] {
        assert_eq!(decode_text(file), None, "{file:?}");
    }
}

#[test]
fn only_byte_fields_and_base64_fields_get_a_text_file_as_base64() {
    let catalogue = crate::ingress::Catalogue::new(&services::all());
    for (service, endpoint, path, value) in [
        ("contact", "Import", "content", "abc"),
        ("file", "Save", "file.content", "abc"),
        ("cache", "Set", "value", "abc"),
        ("space", "Create", "object", "YWJj"),
        ("image", "Upload", "file", "YWJj"),
        ("image", "Upload", "base64", "YWJj"),
        ("qr", "Generate", "logo", "YWJj"),
    ] {
        let schema = (catalogue.exact(service, endpoint).unwrap().endpoint.request)();
        assert_eq!(field_value(&schema, path, b"abc"), value, "{service}.{endpoint} {path}");
        assert_eq!(field_value(&schema, path, PNG), STANDARD.encode(PNG));
    }
}
