//! The state that `commons push` has saved before each release, for a rollback.
//!
//! This is a reader instead of a step, because a step reaches one entity, and a saved release is compressed and cut
//! into several secrets.

use super::databases;
use serde_json::{Map, Value};

/// Gives a saved release from before format 8 the changes that the migration has made to the entries themselves. A
/// rollback therefore widens no rule and reopens no URL.
pub fn upgrade_saved_release(release: &mut Value) {
    let Some(entries) = release.get_mut("entries").and_then(Value::as_array_mut) else { return };
    // A project has no standalone tables, so a rollback leaves them as they are.
    entries.retain(|saved| saved["kind"] != "table");
    for saved in entries {
        let kind = saved["kind"].as_str().unwrap_or_default().to_string();
        if let Some(settings) = saved.get_mut("value").and_then(Value::as_object_mut) {
            upgrade_settings(&kind, settings);
        }
        if let Some(inside_installation) = saved.get_mut("inner") {
            upgrade_saved_release(inside_installation);
        }
    }
}

fn upgrade_settings(kind: &str, settings: &mut Map<String, Value>) {
    // The keys of other kinds can be chosen by users, as the prefixes of files are.
    if !["database", "function", "actor", "workflow", "app", "sign_in"].contains(&kind) {
        return;
    }
    let is_of_2026 = settings.shift_remove("edition").is_none_or(|edition| edition != 2027);
    if kind == "database" {
        settings.shift_remove("strict");
        if is_of_2026 {
            let part = |key: &str| settings.get(key).and_then(Value::as_object).cloned().unwrap_or_default();
            let (mut lookups, mut tables) = (part("lookups"), part("tables"));
            databases::translate(&mut lookups, &mut tables);
            settings.insert("lookups".into(), lookups.into());
            settings.insert("tables".into(), tables.into());
        }
    } else if kind == "function" && is_of_2026 && has_trigger(settings) {
        settings.insert("private".into(), true.into());
    }
}

fn has_trigger(code: &Map<String, Value>) -> bool {
    let text = |key: &str| code.get(key).and_then(Value::as_str).unwrap_or_default();
    !text("topic").is_empty() || !text("schedule").trim().is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn upgraded(kind: &str, value: &Value) -> Value {
        let saved = json!({"kind": kind, "name": ["a"], "value": value});
        let mut release = json!({"entries": [saved, {"kind": "service", "inner": {"entries": [saved]}}]});
        upgrade_saved_release(&mut release);
        assert_eq!(release["entries"][0], release["entries"][1]["inner"]["entries"][0]);
        release["entries"][0]["value"].take()
    }

    #[test]
    fn only_a_function_of_2026_with_a_trigger_becomes_private() {
        for (kind, saved, expected) in [
            ("function", json!({"topic": "t", "private": false}), json!({"topic": "t", "private": true})),
            ("function", json!({"schedule": "@daily"}), json!({"schedule": "@daily", "private": true})),
            ("function", json!({"topic": "", "private": false}), json!({"topic": "", "private": false})),
            ("function", json!({"topic": "t", "edition": 2027}), json!({"topic": "t"})),
            ("workflow", json!({"topic": "t"}), json!({"topic": "t"})),
            ("sign_in", json!({"guests": true, "edition": 2027}), json!({"guests": true})),
            ("files", json!({"edition": {"read": "users"}}), json!({"edition": {"read": "users"}})),
        ] {
            assert_eq!(upgraded(kind, &saved), expected, "{kind} {saved}");
        }
    }

    #[test]
    fn only_a_database_of_2026_is_translated() {
        let properties = json!({"level": {"type": "integer"}, "at": {"type": "string", "format": "date-time"}});
        let tables = json!({"t": {"schema": {"properties": properties}, "rules": {"read": "level == '1'"}}});
        let translated = upgraded("database", &json!({"strict": true, "lookups": {}, "tables": tables}));
        assert_eq!(translated["tables"]["t"]["rules"]["read"], "(false)");
        assert_eq!(translated["tables"]["t"]["schema"]["properties"]["at"], json!({"type": "string"}));
        assert_eq!(translated.get("strict"), None);
        let kept = upgraded("database", &json!({"strict": true, "edition": 2027, "tables": tables}));
        assert_eq!(kept, json!({"tables": tables}));
    }

    #[test]
    fn a_saved_release_loses_its_standalone_tables() {
        let entries = json!([{"kind": "table", "name": ["logs"], "value": {"rules": {"read": "true"}}}]);
        let mut older = json!({"entries": entries});
        upgrade_saved_release(&mut older);
        assert_eq!(older["entries"], json!([]));
    }
}
