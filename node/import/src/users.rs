//! `commons user import FILE` creates a user for each row of a file. It also knows the names of PocketBase's and
//! Supabase's columns.

use super::batches::{self, Batch, Row, Tally};
use super::file::FileArgs;
use super::file::fields::Fields;
use clap::Args;
use client::Client;
use jiff::Timestamp;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, text};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The columns, by their type.
const COLUMNS: [(&str, &[&str]); 4] = [
    ("string", &["email", "username", "name", "password_hash", "password", "encrypted_password", "phone"]),
    ("boolean", &["verified", "suspended"]),
    ("object", &["profile", "raw_user_meta_data"]),
    ("date-time", &["created", "created_at", "email_confirmed_at", "banned_until", "deleted_at"]),
];

/// The limits of a user's profile.
const PROFILE_ENTRIES_MAX: usize = 64;
const PROFILE_NAME_CHARS_MAX: usize = 64;
const PROFILE_VALUE_BYTES_MAX: usize = 1024;

const TOO_LARGE: &str =
    "it is left out: a profile has up to 64 entries, with 64 characters in a name and 1,024 bytes in a value";
const NO_ADDRESS: &str = "a user without an address is imported as a guest without a password, and cannot sign in yet";
const DELETED: &str = "the user has been deleted since an earlier import, and is skipped without --restore-deleted";

#[derive(Args)]
pub struct Import {
    #[command(flatten)]
    source: FileArgs,
    /// Also create the users who have been deleted since an earlier import
    #[arg(long)]
    restore_deleted: bool,
}

pub async fn import(
    client: &Client,
    Import { source, restore_deleted }: Import,
    format: Format,
) -> Result<(), Failure> {
    let mut fields = Fields::of(&columns(), source.map.clone());
    fields.are_users = true;
    let (mut batches, mut progress) = batches::read(source, fields, false)?;
    let mut unused = BTreeSet::new();
    let ended = async {
        while let Some(batch) = batches.receiver.recv().await {
            let (Batch { rows, mut tally }, mut users) = (batch?, vec![]);
            for row in rows {
                let line = row.line;
                match user(row, Timestamp::now(), &mut unused, &mut tally) {
                    Ok(user) => users.push((line, user)),
                    Err(why) => tally.fail(line, why),
                }
            }
            if !users.is_empty() {
                let listed: Vec<&Value> = users.iter().map(|(_, user)| user).collect();
                let request = json!({ "users": listed, "skip_deleted": !restore_deleted });
                let reply = client.call_json("user", "Import", &request).await?;
                for ((line, _), result) in users.iter().zip(reply["results"].as_array().into_iter().flatten()) {
                    match result["status"].as_str() {
                        Some("created") => tally.imported += 1,
                        Some("exists") => tally.existing += 1,
                        Some("deleted") => {
                            tally.existing += 1;
                            tally.warnings.push((*line, "id".into(), DELETED));
                        }
                        _ => tally.fail(*line, text(result, "detail")),
                    }
                }
            }
            progress.add(tally);
        }
        Ok(())
    };
    let ended = ended.await;
    if !unused.is_empty() {
        let names = unused.into_iter().collect::<Vec<_>>().join(", ");
        output::remark(&output::one_line(&format!("ignored columns: {names}; --map COLUMN=profile.NAME keeps one")));
    }
    progress.finish(format, ended)
}

/// Returns the known columns in the form of a `db` table definition, so that the file reader can convert their values.
fn columns() -> Value {
    let schema =
        |kind: &str| if kind == "date-time" { json!({ "format": kind }) } else { json!({ "type": [kind, "null"] }) };
    let properties = COLUMNS.iter().flat_map(|(kind, names)| names.iter().map(|name| (name.to_string(), schema(kind))));
    json!({ "schema": { "properties": properties.collect::<Map<_, _>>(), "additionalProperties": true } })
}

/// Turns a row into a user of `user.Import`, and adds the columns that it has no use for to `unused`.
fn user(row: Row, now: Timestamp, unused: &mut BTreeSet<String>, tally: &mut Tally) -> Result<Value, String> {
    // If the row has no id, the service derives one from the email address, so that the id does not depend on the file.
    let (mut user, mut profile) = (json!({ "id": if row.has_own_id { &row.id } else { "" } }), Map::new());
    let has = |name: &str| row.record.get(name).is_some_and(|value| value.as_str() > Some(""));
    let is = |name: &str| row.record.get(name).is_some_and(|value| *value == true || *value == 1 || *value == "t");
    let is_guest = !has("email") && (is("guest") || is("is_anonymous") || has("phone"));
    for (name, value) in row.record {
        let time = || {
            let time =
                value.as_i64().map_or_else(|| value.as_str()?.parse().ok(), |at| Timestamp::from_second(at).ok());
            time.ok_or_else(|| {
                format!("{name}: must be the seconds since 1970, or a time with an offset or --time-zone")
            })
        };
        match (name.as_str(), &value) {
            ("id" | "guest" | "is_anonymous", _) | (_, Value::Null) => {}
            (_, Value::String(text)) if text.is_empty() => {}
            ("email" | "username", Value::String(_)) | ("verified", Value::Bool(_)) => user[&name] = value,
            ("password_hash" | "password" | "encrypted_password", Value::String(_)) => user["password_hash"] = value,
            ("created" | "created_at", _) => user["created"] = time()?.as_second().into(),
            ("email_confirmed_at", _) => user["verified"] = time().map(|_| true)?.into(),
            ("suspended", Value::Bool(false)) => {}
            ("suspended", Value::Bool(true)) => user["suspended"] = true.into(),
            ("banned_until", Value::String(end)) if end == "-infinity" => {}
            ("banned_until", Value::String(end)) if end == "infinity" || end.starts_with("9999-") => {
                user["suspended"] = true.into()
            }
            ("banned_until", _) if time()? <= now => {}
            ("banned_until", _) => user["suspended"] = true.into(),
            ("deleted_at", _) => return Err("the user has been deleted".into()),
            ("profile" | "raw_user_meta_data", Value::Object(entries)) => profile.extend(entries.clone()),
            ("name", _) => profile.extend([(name, value)]),
            ("phone", _) if is_guest => profile.extend([(name, value)]),
            ("phone", _) => unused.extend([name]),
            (known, _) if COLUMNS.iter().any(|(_, names)| names.contains(&known)) => {
                return Err(format!("{name}: the value has the wrong type"));
            }
            _ => match name.strip_prefix("profile.") {
                Some(entry) => profile.extend([(entry.into(), value)]),
                None if unused.len() < service_support_common::csv::COLUMNS_MAX => unused.extend([name]),
                None => {}
            },
        }
    }
    let as_text = |value: Value| value.as_str().map_or_else(|| wire::exact::print(value.to_string()), String::from);
    let mut kept = Map::new();
    for (name, value) in profile.into_iter().filter(|(_, value)| !value.is_null()) {
        let value = as_text(value);
        let fits = name.chars().count() <= PROFILE_NAME_CHARS_MAX && value.len() <= PROFILE_VALUE_BYTES_MAX;
        if fits && kept.len() < PROFILE_ENTRIES_MAX {
            kept.insert(name, value.into());
        } else {
            tally.warnings.push((row.line, format!("profile.{name:.PROFILE_NAME_CHARS_MAX$}"), TOO_LARGE));
        }
    }
    user["profile"] = kept.into();
    if is_guest {
        (user["guest"], user["password_hash"], user["verified"]) = (true.into(), "".into(), false.into());
        tally.warnings.push((row.line, "email".into(), NO_ADDRESS));
    }
    Ok(user)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_supabase_user_keeps_its_email_verification_and_ban_but_not_its_tokens() {
        let record = json!({
            "id": "u1", "email": "a@example.com", "encrypted_password": "$2a$10$x", "recovery_token": "secret",
            "email_confirmed_at": "2024-01-01T00:00:00Z", "created_at": "2024-01-01T00:00:01.5+00:00",
            "banned_until": "2030-01-01T00:00:00Z", "raw_user_meta_data": { "age": 3, "none": null }, "profile.zip": "01",
        });
        let row = |record: &Value| Row {
            line: 2,
            id: "u1".into(),
            has_own_id: true,
            record: record.as_object().unwrap().clone(),
            ..Row::default()
        };
        let user = |row, now, unused: &mut BTreeSet<String>| user(row, now, unused, &mut Tally::default());
        let (mut unused, now) = (BTreeSet::new(), "2029-01-01T00:00:00Z".parse().unwrap());
        let expected = json!({
            "id": "u1", "email": "a@example.com", "password_hash": "$2a$10$x", "verified": true, "created": 1704067201,
            "suspended": true, "profile": { "age": "3", "zip": "01" },
        });
        assert_eq!(user(row(&record), now, &mut unused), Ok(expected));
        assert_eq!(Vec::from_iter(unused.clone()), ["recovery_token"]);
        assert_eq!(user(row(&record), Timestamp::MAX, &mut unused).unwrap()["suspended"], Value::Null);
        assert!(user(row(&json!({ "deleted_at": "2024-01-01T00:00:00Z" })), now, &mut unused).is_err());
        assert!(user(row(&json!({ "verified": 2 })), now, &mut unused).is_err());
    }
}
