#[test]
fn content_decides_the_type_and_names_or_declared_types_only_choose_among_text_types() {
    let rows: [(&[u8], _, _, _); 11] = [
        (b"\x89PNG\r\n\x1a\n", "a.html", "text/html", "image/png"),
        (b"<html><script>", "a.png", "image/png", "text/plain"),
        (b"<html>\0", "a.html", "", "application/octet-stream"),
        (b"%PDF-1.4", "a", "", "application/pdf"),
        (b"BMW,1", "a.CSV", "", "text/csv"),
        (b"\xef\xbb\xbfa,b", "a.csv", "", "text/csv"),
        (b"\xff\xfea\0,\0b\0", "a.csv", "", "text/csv"),
        (b"Caf\xe9,b", "a.csv", "", "text/csv"),
        (b"{}", "a.txt", "application/json; charset=x", "application/json"),
        (b"a", "a", "text/x\r\nSet-Cookie: a", "text/plain"),
        (b"", "", "", "text/plain"),
    ];
    for (content, name, claimed, want) in rows {
        assert_eq!(service_support_common::media::sniff(content, name, claimed), want, "{name} {claimed}");
    }
}
