//! Media type detection. The first bytes decide. A file name or a declared type only chooses among text types.

/// How many bytes at the start are examined.
const SNIFFED_BYTES: usize = 8192;
/// The text types, by file extension.
const TEXTS: &[(&str, &str)] = &[
    ("css", "text/css"),
    ("csv", "text/csv"),
    ("htm", "text/html"),
    ("html", "text/html"),
    ("ics", "text/calendar"),
    ("js", "text/javascript"),
    ("json", "application/json"),
    ("md", "text/markdown"),
    ("mjs", "text/javascript"),
    ("svg", "image/svg+xml"),
    ("txt", "text/plain"),
    ("vtt", "text/vtt"),
    ("xml", "application/xml"),
];

/// Returns the media type of a file that starts with `content`. `claimed` is the type that its sender declared, if any.
pub fn sniff(content: &[u8], name: &str, claimed: &str) -> &'static str {
    let head = &content[..content.len().min(SNIFFED_BYTES)];
    // Check for text before checking file signatures, because a text could start with a signature as short as "BM".
    if !is_text(head) || head.starts_with(b"%PDF-") {
        let known = infer::get(head).filter(|kind| kind.matcher_type() != infer::MatcherType::Text);
        return known.map_or("application/octet-stream", |kind| kind.mime_type());
    }
    let claimed = claimed.split(';').next().unwrap_or_default().trim();
    let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
    let by_claim = TEXTS.iter().find(|(_, known)| known.eq_ignore_ascii_case(claimed));
    let by_name = TEXTS.iter().find(|(known, _)| known.eq_ignore_ascii_case(extension));
    by_claim.or(by_name).map_or("text/plain", |(_, known)| known)
}

/// Returns whether `head` has no unusual control characters. Those are the same in UTF-8 and the legacy encodings.
fn is_text(head: &[u8]) -> bool {
    charset::decode(head, Some(charset::UTF_8)).chars().all(|c| c >= ' ' || "\t\n\x0c\r\x1b".contains(c))
}
