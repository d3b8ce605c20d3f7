//! `--FIELD @FILE` takes the value of a request field from a file.
//!
//! In a field that holds bytes or base64, `@` always names a file, because base64 has no such character. Text may
//! start with `@`, as `@ada` and `@daily` do. So a text field is read from a file only if what follows the `@` contains
//! a `.` or a `/` and exists, and the command then says so on stderr. `--FIELD=@text` is always taken literally.

use node_server::upload::field_value;
use sdk::describe::{Field, field};
use serde_json::Value;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// No request may be larger than this.
pub const REQUEST_BYTES_MAX: u64 = 16 << 20;

/// A flag that sets a field of the request.
pub struct Flag<'a> {
    /// The field's name, followed by the names of nested fields.
    pub path: &'a [String],
    pub value: String,
    /// Whether it was written as `--field=value`.
    pub is_inline: bool,
}

/// Returns the value for the flag's field in a request of `schema`, and adds what the user should know to `notes`.
pub fn resolve(schema: &Value, flag: Flag, notes: &mut Vec<String>) -> Result<String, String> {
    let Some(file) = flag.value.strip_prefix('@') else { return Ok(flag.value) };
    let fields = field::of(schema);
    let Some(field) = find(&fields, flag.path) else { return Ok(flag.value) };
    let name = flag.path.join(".");
    if field.kind != "base64 string" && field.name != "base64" {
        if field.kind != "string" || flag.is_inline || !file.contains(['.', '/']) {
            return Ok(flag.value);
        }
        if !Path::new(file).metadata().is_ok_and(|found| !found.is_dir()) {
            // The value is not repeated here, because it may be a password. A sentence is not a mistyped file name.
            if !file.contains(char::is_whitespace) {
                notes.push(format!("--{name}: no file has that name, so the value is sent as text"));
            }
            return Ok(flag.value);
        }
        notes.push(format!("--{name}: read from the file {file}"));
    }
    let content = read(file).map_err(|why| format!("cannot read {file}: {why}"))?;
    Ok(field_value(schema, &name, &content))
}

fn find<'a>(fields: &'a [Field], path: &[String]) -> Option<&'a Field> {
    let (name, rest) = path.split_first()?;
    let field = fields.iter().find(|field| field.name == *name)?;
    if rest.is_empty() { Some(field) } else { find(&field.fields, rest) }
}

fn read(file: &str) -> io::Result<Vec<u8>> {
    let mut content = vec![];
    File::open(file)?.take(REQUEST_BYTES_MAX + 1).read_to_end(&mut content)?;
    if content.len() as u64 > REQUEST_BYTES_MAX {
        return Err(io::Error::other(format!("it is larger than {} MiB", REQUEST_BYTES_MAX >> 20)));
    }
    Ok(content)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::WeighRequest;

    /// Returns the value of the byte field `file` or the text field `label`, and the number of notes.
    fn resolved(field: &str, value: &str, is_inline: bool) -> Result<(String, usize), String> {
        let (schema, mut notes) = ((wire::Endpoint::of::<WeighRequest>().request)(), vec![]);
        let value = resolve(&schema, Flag { path: &[field.into()], value: value.into(), is_inline }, &mut notes)?;
        Ok((value, notes.len()))
    }

    #[test]
    fn files_become_base64_or_decoded_text() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let flag = format!("@{}", file.path().display());
        std::fs::write(&file, b"\xff\xfeh\0\xe9\0").unwrap();
        assert_eq!(resolved("file", &flag, false), Ok(("//5oAOkA".into(), 0)));
        assert_eq!(resolved("label", &flag, false), Ok(("hé".into(), 1)));
        assert_eq!(resolved("label", &flag, true), Ok((flag.clone(), 0)));
        file.as_file().set_len(REQUEST_BYTES_MAX + 1).unwrap();
        assert!(resolved("file", &flag, false).unwrap_err().ends_with("larger than 16 MiB"));
    }

    #[test]
    fn text_that_only_starts_with_an_at_sign_is_kept() {
        for (text, notes) in [("@ada", 0), ("@", 0), ("@src", 0), ("@ada see you at 9.", 0), ("@example.com", 1)] {
            assert_eq!(resolved("label", text, false), Ok((text.into(), notes)));
        }
        assert!(resolved("file", "@missing", false).unwrap_err().starts_with("cannot read missing: "));
    }
}
