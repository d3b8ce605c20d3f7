//! Checks that an interface is valid.

use crate::api::*;
use guest::limit;
use sdk::prelude::*;
use serde_json::Value;
use service_db::json_schema::{Measure, PatternBudget, Validator, unknown_keywords};
use std::collections::BTreeSet;

const INTERFACE_BYTES_MAX: usize = 256 << 10;
const NAME_BYTES_MAX: usize = 64;
const PATTERNS_MAX: usize = 64;
/// The most mistakes that one refusal lists.
const LISTED_MAX: usize = 10;

/// Like [`check`], but also refuses the parts of the schemas that have no effect. A stored interface may have some.
pub fn check_new(interface: &Interface) -> Result<()> {
    check(interface)?;
    let mut mistakes = vec![];
    for (name, endpoint) in &interface.endpoints {
        for (side, schema) in [("request", &endpoint.request), ("response", &endpoint.response)] {
            unknown_keywords(&format!("endpoints.{name}.{side}"), &Value::Object(schema.0.clone()), &mut mistakes);
        }
    }
    mistakes.truncate(LISTED_MAX);
    if mistakes.is_empty() { Ok(()) } else { Err(BAD_INTERFACE.because(mistakes.join("; "))) }
}

pub fn check(interface: &Interface) -> Result<()> {
    if wire::endpoint::encode(interface)?.len() > INTERFACE_BYTES_MAX {
        return Err(bad("interface", &format!("it may have at most {INTERFACE_BYTES_MAX} bytes")));
    }
    if interface.timeout != 0 && !interface.workers {
        return Err(bad("timeout", "it applies only to workers"));
    }
    let (mut names, mut patterns, mut budget) = (BTreeSet::new(), BTreeSet::new(), PatternBudget::default());
    for (name, endpoint) in &interface.endpoints {
        let place = format!("endpoints.{name}");
        if !is_endpoint(name) || name.len() > NAME_BYTES_MAX {
            let why = format!("a name has up to {NAME_BYTES_MAX} letters and digits, and starts with a capital letter");
            return Err(bad(&place, &why));
        }
        if !names.insert(name.to_ascii_lowercase()) {
            return Err(bad(&place, "another endpoint's name differs only in case"));
        }
        if endpoint.stream && interface.workers {
            return Err(bad(&format!("{place}.stream"), "workers cannot serve a stream"));
        }
        limit::check(&endpoint.limit).map_err(|why| bad(&format!("{place}.limit"), &why))?;
        for (reason, status) in &endpoint.errors {
            check_error(reason, *status).map_err(|why| bad(&format!("{place}.errors.{reason}"), why))?;
        }
        for (side, schema) in [("request", &endpoint.request), ("response", &endpoint.response)] {
            let (place, schema) = (format!("{place}.{side}"), Value::Object(schema.0.clone()));
            if schema.get("type").is_some_and(|kind| kind != "object") {
                return Err(bad(&place, "its type must be \"object\", or be left out"));
            }
            let measure = Measure::of(&schema).map_err(|why| bad(&place, &why))?;
            patterns.extend(measure.patterns.iter().cloned());
            if patterns.len() > PATTERNS_MAX {
                return Err(bad(&place, &format!("a package has at most {PATTERNS_MAX} different patterns")));
            }
            measure.patterns.iter().try_for_each(|pattern| budget.add(pattern)).map_err(|why| bad(&place, &why))?;
            Validator::new(&schema).map_err(|why| bad(&place, &why))?;
        }
    }
    Ok(())
}

fn check_error(reason: &str, status: u16) -> Result<(), &'static str> {
    let is_word = reason.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'_');
    if !is_word || !reason.starts_with(|c: char| c.is_ascii_lowercase()) || reason.len() > NAME_BYTES_MAX {
        return Err("a reason has up to 64 lower-case letters, digits and underscores, and starts with a letter");
    }
    if (400..500).contains(&status) { Ok(()) } else { Err("the status must be from 400 to 499") }
}

fn bad(place: &str, why: &str) -> Error {
    BAD_INTERFACE.because(format!("{place}: {why}"))
}
