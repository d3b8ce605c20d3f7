//! Refuses a form on the routes that take a file's raw bytes, which would store the form's envelope as the file.

use super::bad;
use wire::Error;

const RULE: &str = "the body is a form, but this URL takes the file itself. Send `body: file` instead of a FormData, \
    or use `curl -T FILE` instead of -F";
/// The starts of the media types under which a file may really hold the text of a form.
const ANY_TEXT: &[&str] = &["text/", "message/", "application/octet-stream", "application/x-www-form-urlencoded"];
/// The first line of a form is its boundary, which has at most 70 characters.
const HEAD_BYTES: usize = 128;

/// Fails if a body is a form. `start` is its first piece, and is empty if the body has not been read yet.
pub fn refuse_form(content_type: &str, start: &[u8]) -> Result<(), Error> {
    let content_type = content_type.trim().to_ascii_lowercase();
    let is_declared = content_type.starts_with("multipart/form-data") && content_type.contains("boundary=");
    // A page that sets `Content-Type` to the type of its file hides that it sends a form.
    let may_be_text = content_type.is_empty() || ANY_TEXT.iter().any(|start| content_type.starts_with(start));
    if is_declared || (!may_be_text && starts_like_a_form(start)) { Err(bad(RULE)) } else { Ok(()) }
}

fn starts_like_a_form(start: &[u8]) -> bool {
    let head = String::from_utf8_lossy(&start[..start.len().min(HEAD_BYTES)]).to_ascii_lowercase();
    let is_part = |(boundary, rest): (&str, &str)| {
        boundary.starts_with("--") && rest.starts_with("content-disposition: form-data")
    };
    head.split_once("\r\n").is_some_and(is_part)
}
