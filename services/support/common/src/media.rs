//! Media type detection. The first bytes decide. A file name or a declared type only chooses among text types.

/// How many bytes at the start are examined.
const SNIFFED_BYTES: usize = 8192;
/// The types that a file extension stands for.
const TYPES: &[(&str, &str)] = &[
    ("css", "text/css"),
    ("csv", "text/csv"),
    ("htm", "text/html"),
    ("html", "text/html"),
    ("ics", "text/calendar"),
    ("js", "text/javascript"),
    ("json", "application/json"),
    ("map", "application/json"),
    ("md", "text/markdown"),
    ("mjs", "text/javascript"),
    ("svg", "image/svg+xml"),
    ("ttf", "font/ttf"),
    ("txt", "text/plain"),
    ("vtt", "text/vtt"),
    ("wasm", "application/wasm"),
    ("webmanifest", "application/manifest+json"),
    ("woff", "font/woff"),
    ("woff2", "font/woff2"),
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
    let by_claim = TYPES.iter().map(|(_, known)| *known).find(|known| known.eq_ignore_ascii_case(claimed));
    let is_of_text = |known: &&str| !known.starts_with("font/") && *known != "application/wasm";
    by_claim.into_iter().chain(by_name(name)).find(is_of_text).unwrap_or("text/plain")
}

/// Returns the media type that a file's extension stands for, if it is one that browsers require exactly.
pub fn by_name(name: &str) -> Option<&'static str> {
    let (_, extension) = name.rsplit_once('.')?;
    TYPES.iter().find(|(known, _)| known.eq_ignore_ascii_case(extension)).map(|(_, known)| *known)
}

/// Returns whether `head` has no unusual control characters. Those are the same in UTF-8 and the legacy encodings.
fn is_text(head: &[u8]) -> bool {
    charset::decode(head, Some(charset::UTF_8)).chars().all(|c| c >= ' ' || "\t\n\x0c\r\x1b".contains(c))
}
