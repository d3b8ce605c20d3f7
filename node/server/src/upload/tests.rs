//! Tests of which fields receive text.

use super::*;

const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01";

#[test]
fn a_vcard_that_is_folded_inside_a_character_keeps_its_accents() {
    let card = b"BEGIN:VCARD\r\nFN:Zo\xc3\xab\r\nNOTE:Caf\xc3\r\n \xa9\r\n";
    assert_eq!(field_value(&Value::Null, "content", card, None), "BEGIN:VCARD\r\nFN:Zoë\r\nNOTE:Café\r\n");
}

#[test]
fn binary_files_have_no_text() {
    for file in [PNG, b"\xff\xd8\xff\xe0\0\x10JFIF\0\x01", b"PK\x03\x04\x14\0\0\0", b"\0\x01", b"\xff\x01"] {
        assert_eq!(field_value(&Value::Null, "content", file, None), STANDARD.encode(file));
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
        assert_eq!(field_value(&schema, path, b"abc", None), value, "{service}.{endpoint} {path}");
        assert_eq!(field_value(&schema, path, PNG, None), STANDARD.encode(PNG));
    }
}

#[test]
fn only_a_secret_of_one_line_loses_its_line_end() {
    let catalogue = crate::ingress::Catalogue::new(&services::all());
    for (service, file, value) in
        [("secret", "key\r\n", "key"), ("secret", "a\nb\n", "a\nb\n"), ("cache", "a\n", "a\n")]
    {
        let schema = (catalogue.exact(service, "Set").unwrap().endpoint.request)();
        assert_eq!(field_value(&schema, "value", file.as_bytes(), None), value);
    }
}
