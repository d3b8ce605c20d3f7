//! Reads the timestamps of Firestore, and the users of `firebase auth:export`.

use super::parsed::{Parsed, Record};
use jiff::Timestamp;
use serde_json::Value;

const USER_KEYS: [(&str, &str); 7] = [
    ("localId", "id"),
    ("emailVerified", "verified"),
    ("disabled", "suspended"),
    ("displayName", "name"),
    ("phoneNumber", "phone"),
    ("photoUrl", "profile.picture"),
    ("createdAt", "created"),
];

const NO_PASSWORD: &str =
    "Firebase's hashes cannot be checked here, so the user must reset the password or sign in with a magic link";

/// Returns the time in `{"_seconds": …, "_nanoseconds": …}`, which some tools wrap in another object.
pub fn timestamp(value: &Value) -> Option<String> {
    let parts = if value["__datatype__"] == "timestamp" { &value["value"] } else { value };
    let part = |name: &str| parts.get(format!("_{name}")).or(parts.get(name))?.as_i64();
    let time = Timestamp::new(part("seconds")?, part("nanoseconds")?.try_into().ok()?).ok()?;
    Some(super::dates::print(time))
}

/// Gives a user of Firebase the keys that `commons user import` knows. A key that `--map` names is not `is_plain`.
pub fn rename_user_keys(user: &mut Record, is_plain: impl Fn(&str) -> bool, row: &mut Parsed) {
    if !user.contains_key("localId") {
        return;
    }
    let milliseconds = user.get("createdAt").and_then(|time| time.as_i64().or_else(|| time.as_str()?.parse().ok()));
    // Firebase did not exist in 1973, so a smaller number has already been converted to seconds.
    if let Some(milliseconds) = milliseconds.filter(|number| *number > 100_000_000_000 && is_plain("createdAt")) {
        user.insert("createdAt".into(), (milliseconds / 1000).into());
    }
    for (theirs, ours) in USER_KEYS {
        if !user.contains_key(ours)
            && user.contains_key(theirs)
            && is_plain(theirs)
            && let Some(value) = user.shift_remove(theirs)
        {
            user.insert(ours.into(), value);
        }
    }
    let is_foreign = user.get("passwordHash").and_then(Value::as_str).is_some_and(|hash| !hash.starts_with('$'));
    if is_foreign && is_plain("passwordHash") {
        user.shift_remove("passwordHash");
        row.warn("passwordHash", NO_PASSWORD);
    }
    // This takes effect only for a user without an address.
    user.entry("guest").or_insert(true.into());
}
