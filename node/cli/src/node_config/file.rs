//! Reads the TOML file of `commons start --config`. Its keys are the names of flags.

use super::{Setting, name};
use clap::{Arg, ArgAction};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::Read;
use std::path::Path;
use toml::{Table, Value};

const BYTES_MAX: u64 = 1 << 20;

/// Returns the file's settings by the name of their flag.
pub fn read(path: &Path, flags: &[&Arg]) -> Result<BTreeMap<String, Setting>, String> {
    let file = path.display();
    let mut settings = BTreeMap::new();
    for (key, value) in parse(path).map_err(|why| format!("{file}: {why}"))? {
        let source = format!("{file}: {key}");
        if value.is_table() {
            return Err(format!(
                "{source}: this file has no tables or dotted keys. Its keys are the flags of `commons start`; cluster \
                 settings are made with `commons config set`"
            ));
        }
        let wanted = key.to_lowercase().replace('_', "-");
        let Some(flag) = flags.iter().find(|flag| name(flag) == wanted) else {
            let nearest = flags.iter().map(|flag| name(flag)).min_by_key(|name| distance(name, &wanted));
            return Err(format!("{file}: unknown key {key:?}; did you mean {}?", nearest.unwrap_or_default()));
        };
        let values = values(flag, value).map_err(|why| format!("{source}: {why}"))?;
        if settings.insert(wanted.clone(), Setting { source, values }).is_some() {
            return Err(format!("{file}: {wanted} is set twice"));
        }
    }
    Ok(settings)
}

/// A name that contains the key, or is a part of it, comes before names that only look similar.
fn distance(name: &str, key: &str) -> (bool, usize) {
    (!name.contains(key) && !key.contains(name), strsim::damerau_levenshtein(name, key))
}

fn parse(path: &Path) -> Result<Table, String> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(|why| format!("cannot read the configuration file: {why}"))? as u64 > BYTES_MAX {
        return Err("a configuration file holds at most 1 MiB".into());
    }
    let text = charset::read_from(&bytes[..]).map_err(|why| why.to_string())?;
    // Do not show the parser's own message. It quotes the line, which may hold a secret if the path names the wrong
    // file.
    text.parse().map_err(|error: toml::de::Error| {
        let before = text.bytes().take(error.span().map_or(0, |span| span.start));
        format!("line {}: {}", 1 + before.filter(|byte| *byte == b'\n').count(), error.message())
    })
}

fn values(flag: &Arg, value: Value) -> Result<Vec<OsString>, String> {
    match value {
        Value::Array(items) if matches!(flag.get_action(), ArgAction::Append) => items.into_iter().map(text).collect(),
        Value::Array(_) => Err("takes one value, not a list".into()),
        value => Ok(vec![text(value)?]),
    }
}

fn text(value: Value) -> Result<OsString, String> {
    match value {
        Value::String(text) if text.trim().is_empty() => Err("is empty; give a value or remove the key".into()),
        Value::String(text) => Ok(text.trim().into()),
        Value::Integer(number) => Ok(number.to_string().into()),
        Value::Boolean(is_set) => Ok(is_set.to_string().into()),
        other => Err(format!("expected a string or a whole number, found a TOML {}", other.type_str())),
    }
}
