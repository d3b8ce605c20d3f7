//! Reads the XML declaration of a feed.

use charset::Encoding;

/// Returns the encoding that the declaration names. The header `Content-Type` is not consulted, because it often holds
/// a server's default.
pub fn encoding(body: &[u8]) -> Option<&'static Encoding> {
    let head = String::from_utf8_lossy(&body[..body.len().min(256)]).to_ascii_lowercase();
    let declaration = head.trim_start().strip_prefix("<?xml")?.split("?>").next()?;
    let label = declaration.split_once("encoding")?.1.split(['=', ' ', '"', '\'']).find(|part| !part.is_empty())?;
    // A declared UTF-16 counts as UTF-8, because the declaration itself was readable as ASCII.
    Encoding::for_label_no_replacement(label.as_bytes()).map(Encoding::output_encoding)
}
