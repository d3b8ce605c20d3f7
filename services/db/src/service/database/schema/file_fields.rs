//! The `files` of a table's definition. [`files`](crate::service::database::files) keeps the files themselves.

use super::syntax::bad;
use crate::api::FILE_BYTES_MAX;
use sdk::prelude::*;
use serde_json::Value;

const FORM: &str = "Write { max = 50, max_bytes = 20000000, types = [\"image/*\"] }";
const FILES_MAX: usize = 1000;
const TYPES_MAX: usize = 32;
const DEFAULT_BYTES_MAX: i64 = 20_000_000;
/// What `image/*` stands for. Every browser shows these formats, they have thumbnails, and they keep no position.
const PICTURES: [&str; 5] = ["image/jpeg", "image/png", "image/webp", "image/gif", "image/bmp"];
const ANY_PICTURE: &str = "image/*";

/// The declaration of one file field.
#[derive(PartialEq, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object, which may have the keys `max`, `max_bytes` and `types`")]
pub struct FileField {
    /// The most files in the field, which is then a list. Without it, the field holds one file.
    pub max: Option<usize>,
    #[serde(default = "default_bytes_max")]
    pub max_bytes: i64,
    /// Media types such as `application/pdf` or `image/*`. An empty list admits all.
    #[serde(default)]
    types: Vec<String>,
}

fn default_bytes_max() -> i64 {
    DEFAULT_BYTES_MAX
}

impl FileField {
    pub fn parse(place: &str, written: &Value) -> Result<FileField> {
        let mut field = FileField::deserialize(written).map_err(|why| bad(place, format!("{why}. {FORM}")))?;
        if field.max.is_some_and(|max| !(1..=FILES_MAX).contains(&max)) {
            return Err(bad(&format!("{place}.max"), format!("must be from 1 to {FILES_MAX}")));
        }
        if !(1..=FILE_BYTES_MAX).contains(&field.max_bytes) {
            return Err(bad(&format!("{place}.max_bytes"), format!("must be from 1 to {FILE_BYTES_MAX}")));
        }
        if field.types.len() > TYPES_MAX || !field.types.iter().all(|pattern| is_type_pattern(pattern)) {
            let why = format!("must be up to {TYPES_MAX} media types, such as \"application/pdf\" or \"image/*\"");
            return Err(bad(&format!("{place}.types"), why));
        }
        if let Some(at) = field.types.iter().position(|pattern| pattern.eq_ignore_ascii_case(ANY_PICTURE)) {
            field.types.splice(at..=at, PICTURES.map(String::from));
        }
        Ok(field)
    }

    /// Says why the field does not take a file of this size, if that is so.
    pub fn size_problem(&self, size: i64) -> Option<String> {
        (size > self.max_bytes).then(|| format!("has {size} bytes, but the field takes at most {}", self.max_bytes))
    }

    /// Says why the field does not take a file of this type, if that is so.
    pub fn type_problem(&self, content_type: &str) -> Option<String> {
        let matches = |pattern: &String| match pattern.strip_suffix('*') {
            Some(start) => content_type.starts_with(&start.to_ascii_lowercase()),
            None => pattern.eq_ignore_ascii_case(content_type),
        };
        let is_taken = self.types.is_empty() || self.types.iter().any(matches);
        (!is_taken).then(|| format!("has the type {content_type}, but the field takes {}", self.types.join(", ")))
    }
}

fn is_type_pattern(pattern: &str) -> bool {
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c));
    pattern.split_once('/').is_some_and(|(kind, subtype)| is_word(kind) && (subtype == "*" || is_word(subtype)))
}
