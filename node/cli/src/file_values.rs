//! Takes the value of a request field from a file.
//!
//! `--FIELD-file PATH` works for any field. A field of bytes also takes `--FIELD @PATH`, because base64 never starts with
//! `@`. A text field does not: a script that passes a user's text must not be made to upload a file.

use crate::vcard_photos;
use node_command::output;
use node_server::upload::field_value;
use node_server::upload::vcard::is_vcard;
use sdk::describe::{Field, field};
use serde_json::Value;
use std::fs::File;
use std::io::{self, BufReader, Read};

/// No request may be larger than this.
pub const REQUEST_BYTES_MAX: u64 = 16 << 20;

/// Returns the value of the flag `--FIELD value`. `path` is the field's name, followed by the names of nested fields.
pub fn resolve(schema: &Value, path: &[String], value: String) -> Result<String, String> {
    let holds_bytes = || find(&field::of(schema), path).is_some_and(|field| field.kind == "base64 string");
    match value.strip_prefix('@') {
        Some(file) if holds_bytes() => from_file(schema, path, file),
        _ => Ok(value),
    }
}

/// Returns a file's content as base64 or as decoded text, whichever the field takes.
pub fn from_file(schema: &Value, path: &[String], file: &str) -> Result<String, String> {
    let content = read(schema, file).map_err(|why| format!("cannot read {file}: {why}"))?;
    Ok(field_value(schema, &path.join("."), &content, None))
}

fn find<'a>(fields: &'a [Field], path: &[String]) -> Option<&'a Field> {
    let (name, rest) = path.split_first()?;
    let field = fields.iter().find(|field| field.name == *name)?;
    if rest.is_empty() { Some(field) } else { find(&field.fields, rest) }
}

fn read(schema: &Value, file: &str) -> io::Result<Vec<u8>> {
    let (mut content, mut rest) = (vec![], File::open(file)?);
    rest.by_ref().take(REQUEST_BYTES_MAX + 1).read_to_end(&mut content)?;
    // Allow only half of the request limit, because JSON escaping makes the content larger.
    if content.len() as u64 > REQUEST_BYTES_MAX / 2 && schema["title"] == vcard_photos::REQUEST && is_vcard(&content) {
        output::remark("the photos are not sent, so line numbers in the reply refer to the file without them");
        content = vcard_photos::shorten(BufReader::new(content.as_slice().chain(rest)), REQUEST_BYTES_MAX)?;
    }
    if content.len() as u64 > REQUEST_BYTES_MAX {
        return Err(io::Error::other(format!("it is larger than {} MiB", REQUEST_BYTES_MAX >> 20)));
    }
    Ok(content)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::WeighRequest;

    /// Parses flags for a request with the byte field `file` and the text field `label`.
    fn request(flag: &str, value: &str) -> Result<Value, String> {
        let schema = (wire::Endpoint::of::<WeighRequest>().request)();
        Ok(crate::fields::parse(&schema, crate::fields::Author::BuiltIn, &[flag.into(), value.into()], || {
            Ok(String::new())
        })?
        .request)
    }

    #[test]
    fn files_become_base64_or_decoded_text() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_str().unwrap();
        std::fs::write(&file, b"\xff\xfeh\0\xe9\0").unwrap();
        assert_eq!(request("--file", &format!("@{path}")).unwrap()["file"], "//5oAOkA");
        assert_eq!(request("--file-file", path).unwrap()["file"], "//5oAOkA");
        assert_eq!(request("--label-file", path).unwrap()["label"], "hé");
        file.as_file().set_len(REQUEST_BYTES_MAX + 1).unwrap();
        assert!(request("--label-file", path).unwrap_err().ends_with("larger than 16 MiB"));
        assert!(request("--file", "@missing").unwrap_err().starts_with("--file: cannot read missing: "));
    }

    #[test]
    fn a_text_value_is_never_treated_as_a_file_name() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for text in ["@ada", "@", &format!("@{}", file.path().display())] {
            assert_eq!(request("--label", text).unwrap()["label"], text);
        }
    }
}
