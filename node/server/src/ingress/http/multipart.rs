//! Parses `multipart/form-data` into an object of strings. [`crate::upload`] decides whether a file becomes text or
//! base64.

use super::query::Pairs;
use crate::upload;
use axum::http::{HeaderMap, header};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use charset::Encoding;
use serde_json::Value;
use std::convert::Infallible;
use wire::{Error, error::reasons};

/// The size limit of a multipart body. The endpoint's own limit is checked separately.
pub const BYTES_MAX: usize = 10 << 20;

/// Returns the form as an object of strings. `schema` is the JSON schema of the request.
pub async fn parse(headers: &HeaderMap, body: Bytes, schema: &Value) -> Result<Value, Error> {
    let named = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let boundary = multer::parse_boundary(named)
        .map_err(|_| reasons::BAD_BODY.refuse("Content-Type: multipart/form-data must name its boundary"))?;
    let whole = futures::stream::iter([Ok::<_, Infallible>(body)]);
    let mut parts = multer::Multipart::new(whole, boundary);
    let mut pairs = Pairs::default();
    // Files are converted last, because a later part may choose their encoding.
    let mut files = vec![];
    while let Some(part) = parts.next_field().await.map_err(broken)? {
        let name = part.name().map(str::to_string);
        let name = name.ok_or_else(|| reasons::BAD_BODY.refuse("a part of the form has no name"))?;
        let is_text = part.content_type().is_none_or(|kind| kind.type_() == "text" || kind.subtype() == "json");
        let is_file = part.file_name().is_some() || !is_text;
        let label = part.content_type().and_then(|kind| kind.get_param("charset"));
        let declared = label.and_then(|label| Encoding::for_label_no_replacement(label.as_str().as_bytes()));
        let bytes = part.bytes().await.map_err(broken)?;
        match is_file {
            true => {
                pairs.add_once(&name, String::new())?;
                files.push((name, bytes, declared));
            }
            false => pairs.add(&name, text(&name, &bytes)?)?,
        }
    }
    let mut form = Value::from(pairs);
    for (name, bytes, declared) in files {
        let path = name.trim();
        let mut steps = path.split('.');
        let field = steps.next_back().unwrap_or_default();
        let parent = steps.fold(&mut form, |object, step| &mut object[step]);
        if parent[field] != "" {
            return Err(reasons::BAD_BODY.refuse(format!("{path}: a file field must not be repeated")));
        }
        let asks_for_base64 = parent["encoding"] == "base64";
        let value =
            if asks_for_base64 { STANDARD.encode(bytes) } else { upload::field_value(schema, path, &bytes, declared) };
        parent[field] = value.into();
    }
    Ok(form)
}

fn text(name: &str, bytes: &[u8]) -> Result<String, Error> {
    let text = std::str::from_utf8(bytes).map(str::to_string);
    text.map_err(|_| reasons::BAD_BODY.refuse(format!("{name}: must be UTF-8 text, or a part with a filename")))
}

fn broken(why: multer::Error) -> Error {
    reasons::BAD_BODY.refuse(format!("broken multipart/form-data: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn schema() -> Value {
        json!({"properties": {"file": {"format": "byte"}, "blob": {"format": "byte"}, "note": {"type": "string"}}})
    }

    async fn parsed(body: impl AsRef<[u8]>) -> Result<Value, Error> {
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_TYPE, "multipart/form-data; boundary=\"b 1\"".parse().unwrap());
        parse(&headers, Bytes::copy_from_slice(body.as_ref()), &schema()).await
    }

    fn part(head: &str, body: &str) -> String {
        format!("--b 1\r\nContent-Disposition: form-data; {head}\r\n\r\n{body}\r\n")
    }

    #[tokio::test]
    async fn text_parts_may_be_nested_or_repeated_and_files_become_base64() {
        let body = [
            part("name=\"id\"", "Jörg"),
            part("name=\"tags\"", "a"),
            part("name=\"tags\"", "b"),
            part("name=\"part.n\"", "1"),
            part("name=\"file\"; filename=\"x.bin\"", "\u{0}\u{1}"),
            part("name=\"blob\"\r\nContent-Type: application/octet-stream", "xyz"),
            part("name=\"note\"\r\nContent-Type: text/plain; charset=utf-8", ""),
            "--b 1--\r\n".into(),
        ];
        let want = json!({"id": "Jörg", "tags": "a,b", "part": {"n": "1"}, "file": "AAE=", "blob": "eHl6", "note": ""});
        assert_eq!(parsed(body.concat()).await.unwrap(), want);
    }

    #[tokio::test]
    async fn a_file_for_a_text_field_is_text_unless_the_form_asks_for_base64() {
        let (file, end) = (part("name=\"part.note\"; filename=\"a.txt\"", "xyz"), "--b 1--\r\n");
        assert_eq!(parsed(format!("{file}{end}")).await.unwrap(), json!({"part": {"note": "xyz"}}));
        let encoding = part("name=\"part.encoding\"", "base64");
        assert_eq!(parsed(format!("{file}{encoding}{end}")).await.unwrap()["part"]["note"], "eHl6");
    }

    #[tokio::test]
    async fn a_declared_character_set_replaces_the_guess_for_a_file_that_is_not_utf8() {
        let files: [(&str, &[u8], &str); 4] = [
            ("windows-1252", b"H\xe9l\xe8ne", "Hélène"),
            ("windows-1250", b"H\xe9l\xe8ne", "Hélčne"),
            ("ISO-8859-1", "Hélène".as_bytes(), "Hélène"),
            ("utf-8", b"Gr\xfc\xdfe aus M\xfcnchen", "Grüße aus München"),
        ];
        for (label, file, text) in files {
            let head = part(&format!("name=\"note\"; filename=\"a\"\r\nContent-Type: text/csv; charset={label}"), "");
            let body = [head.strip_suffix("\r\n").unwrap().as_bytes(), file, b"\r\n--b 1--\r\n"].concat();
            assert_eq!(parsed(body).await.unwrap()["note"], text, "{label}");
        }
    }

    #[tokio::test]
    async fn a_malformed_form_is_rejected() {
        let end = "--b 1--\r\n";
        let file = part("name=\"file\"; filename=\"x\"", "1");
        let not_text = [part("name=\"id\"", "?").replace('?', "\u{1}").as_bytes(), end.as_bytes()].concat();
        let not_text: Vec<u8> = not_text.into_iter().map(|byte| if byte == 1 { 0xff } else { byte }).collect();
        let rows: [Vec<u8>; 6] = [
            b"hello".to_vec(),
            file.clone().into_bytes(),
            [file.clone(), file, end.into()].concat().into_bytes(),
            [part("filename=\"x\"", "1"), end.into()].concat().into_bytes(),
            [part("name=\"a\"", "1"), part("name=\"a.b\"", "2"), end.into()].concat().into_bytes(),
            not_text,
        ];
        for body in rows {
            let error = parsed(&body).await.unwrap_err();
            assert!(error.is(&reasons::BAD_BODY), "{:?}: {error:?}", String::from_utf8_lossy(&body));
        }
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_TYPE, "multipart/form-data".parse().unwrap());
        assert_eq!(parse(&headers, Bytes::new(), &schema()).await.unwrap_err().code, 400);
    }
}
