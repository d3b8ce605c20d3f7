//! `[files."PREFIX"]` and `[images."PREFIX"]` for the rules of `space` and `image`, and `[spam]`.
//!
//! A service replaces all its rules at once, and projects can share an account. So the rules of one service are one
//! entry, whose note lists the prefixes that belong to the project.

use super::tables::check_keys;
use super::{BASE, Context, Entry, Kind, Live, each, fields_of, number};
use crate::function::text;
use crate::project::api::{Api, detail, items, strings};
use crate::project::diff::without_defaults;
use crate::project::file::dotted;
use crate::project::{Object, Result};
use serde_json::{Value, json};

const RULES: Kind = Kind { sections: &[&["*"]], prepare, apply, ..BASE };

pub static FILES: Kind = Kind {
    id: "files",
    path: &["files"],
    endpoints: &["space.SetRules"],
    read: |api, names| each(names, |_| read(api, "space.ReadRules")),
    ..RULES
};

pub static IMAGES: Kind = Kind {
    id: "images",
    path: &["images"],
    endpoints: &["image.SetRules"],
    read: |api, names| each(names, |_| read(api, "image.ReadRules")),
    ..RULES
};

/// Returns the keys of a rule, apart from its prefix, that do not have their default.
fn settings(rule: &Value) -> Value {
    let fields =
        [("read", rule["read"].clone()), ("write", rule["write"].clone()), ("max_bytes", number(&rule["max_bytes"]))];
    let fields = fields.into_iter().map(|(key, value)| (key.to_string(), value)).collect();
    without_defaults(fields, &Value::Null).into()
}

fn read(api: &Api, endpoint: &str) -> Result<Option<Live>> {
    let rule = |rule: &Value| (text(rule, "prefix"), settings(rule));
    let value: Object = items(&api.call(endpoint, json!({}))?["rules"]).map(rule).collect();
    Ok(Some(Live { value, ..Live::default() }))
}

fn prepare(entry: &mut Entry, context: &Context) -> Result<()> {
    for (prefix, rule) in &entry.value {
        check_keys(&format!("{prefix:?}"), rule, &["read", "write", "max_bytes"])?;
    }
    let pushed = strings(entry.note.memo.get("prefixes").unwrap_or(&Value::Null));
    let mut own: Vec<String> = entry.value.keys().cloned().collect();
    // The project takes ownership of a rule that already exists in the account only when a push changes that rule.
    own.retain(|prefix| pushed.contains(prefix) || *entry.old(prefix) != settings(entry.get(prefix)));
    for (prefix, rule) in entry.live.iter().flat_map(|live| live.value.clone()) {
        let is_own = pushed.contains(&prefix);
        if entry.value.contains_key(&prefix) || (is_own && context.prune) {
            continue;
        }
        if is_own {
            entry.kept.push(dotted(std::slice::from_ref(&prefix)));
            own.push(prefix.clone());
        }
        entry.value.insert(prefix, rule);
    }
    entry.note.memo.insert("prefixes".into(), own.into());
    Ok(())
}

fn apply(api: &Api, entry: &mut Entry) -> Result<()> {
    let rule = |(prefix, rule): (&String, &Value)| {
        let mut rule = rule.clone();
        rule["prefix"] = prefix.as_str().into();
        rule
    };
    let (endpoint, rules) = (entry.kind.endpoints[0], entry.value.iter().map(rule).collect::<Vec<_>>());
    // In a rehearsal, try each rule on its own first, so that an error can name the invalid rule.
    for rule in rules.iter().filter(|_| api.is_rehearsal()) {
        let named = |why| super::mistake(format!("{}: {}", rule["prefix"], detail(&why)));
        api.call(endpoint, json!({ "rules": [rule] })).or_else(named)?;
    }
    api.call(endpoint, json!({ "rules": rules })).map(drop)
}

pub static SPAM: Kind = Kind {
    id: "spam",
    path: &["spam"],
    endpoints: &["spam.SetLists"],
    keys: || fields_of("spam.SetLists", &[], &[]),
    read: |api, names| each(names, |_| Ok(Some(Live::of(&api.call("spam.Read", json!({}))?, &(SPAM.keys)())))),
    apply: |api, entry| api.call("spam.SetLists", entry.value.clone()).map(drop),
    ..BASE
};
