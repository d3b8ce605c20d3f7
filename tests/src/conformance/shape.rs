//! Compares a reply with the documented one.

use anyhow::{Result, bail, ensure};
use serde_json::Value;

/// Checks that every documented field is present with a value of the documented type. `free` lists the paths whose keys
/// the caller chooses.
pub fn same(ours: &Value, documented: &Value, free: &[String]) -> Result<()> {
    at("", ours, documented, free)
}

fn at(path: &str, ours: &Value, documented: &Value, free: &[String]) -> Result<()> {
    match (ours, documented) {
        (Value::Object(ours), Value::Object(theirs)) => {
            if free.iter().any(|free| free == path) {
                return Ok(());
            }
            for (name, documented) in theirs {
                let inner = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                let Some(ours) = ours.get(name) else { bail!("{inner} is missing") };
                at(&inner, ours, documented, free)?;
            }
            Ok(())
        }
        // The documented list is truncated. List items are checked under the list's own path, without an index.
        (Value::Array(ours), Value::Array(theirs)) => {
            let Some(documented) = theirs.first() else { return Ok(()) };
            // A nationwide holiday has no regions, as in the original service.
            ensure!(!ours.is_empty() || path == "holidays.regions", "{path} is empty: nothing to compare");
            ours.iter().try_for_each(|ours| at(path, ours, documented, free))
        }
        _ => {
            ensure!(
                std::mem::discriminant(ours) == std::mem::discriminant(documented),
                "{path} is {ours}, but the example has {documented}"
            );
            Ok(())
        }
    }
}

/// Returns whether the reply has the documented value. Added fields, and list items beyond the documented ones, are
/// ignored.
pub fn has_value(ours: &Value, documented: &Value) -> bool {
    match (ours, documented) {
        (Value::Object(ours), Value::Object(theirs)) => {
            theirs.iter().all(|(name, documented)| ours.get(name).is_some_and(|ours| has_value(ours, documented)))
        }
        (Value::Array(ours), Value::Array(theirs)) => {
            ours.len() >= theirs.len() && ours.iter().zip(theirs).all(|(ours, documented)| has_value(ours, documented))
        }
        // In JSON, 1.0 equals 1.
        (Value::Number(ours), Value::Number(theirs)) if ours.is_f64() => ours.as_f64() == theirs.as_f64(),
        (ours, documented) => ours == documented,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_reply_may_add_fields_but_not_omit_them_or_change_their_type() {
        let documented = json!({"a": "1", "list": [{"n": 1}], "map": {"x": 1}});
        let free = ["map".to_string()];
        let same = |ours: Value| same(&ours, &documented, &free).map_err(|error| error.to_string());
        assert_eq!(same(json!({"a": "", "list": [{"n": 2}, {"n": 3}], "map": {"y": 2}, "more": 1})), Ok(()));
        assert_eq!(same(json!({"list": [{"n": 1}], "map": {}})), Err("a is missing".into()));
        assert_eq!(
            same(json!({"a": 1, "list": [{"n": 1}], "map": {}})),
            Err("a is 1, but the example has \"1\"".into())
        );
        assert_eq!(same(json!({"a": "", "list": [{"n": 1}, {}], "map": {}})), Err("list.n is missing".into()));
        assert_eq!(same(json!({"a": "", "list": [], "map": {}})), Err("list is empty: nothing to compare".into()));
    }

    #[test]
    fn only_the_documented_items_of_a_list_are_compared() {
        assert!(has_value(&json!({"l": [1, 2, 3], "more": 1}), &json!({"l": [1, 2]})));
        assert!(
            !has_value(&json!({"l": [1]}), &json!({"l": [1, 2]}))
                && !has_value(&json!({"l": [2, 1]}), &json!({"l": [1]}))
        );
    }
}
