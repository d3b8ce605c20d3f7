//! Turns the records of PocketBase's auth collections into users. Their other fields stay in a table of users.

use super::Collection;
use crate::database::model::{Catalog, Table};
use crate::database::reader::{Reader, quoted, text};
use jiff::Timestamp;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const USERNAME_BYTES_MAX: usize = 64;

/// Returns the users, as `user.Import` takes them.
pub fn read(reader: &Reader, collections: &[Collection], catalog: &mut Catalog) -> Result<Vec<Value>, String> {
    let (mut all, mut usernames) = (vec![], BTreeSet::new());
    for collection in collections.iter().filter(|collection| collection.row["type"] == "auth") {
        let Some(table) = catalog.tables.iter_mut().find(|table| table.source == collection.name) else { continue };
        let mut users = users_of(reader, collection, table)?;
        if let Some(name) = first_repeat(users.iter()) {
            return Err(format!("two users of {} have {name}, apart from its case: change one", collection.name));
        }
        // An account has one set of users, and merging two would give one of them the other's records.
        if first_repeat(all.iter().chain(&users)).is_some() {
            let why = "another collection has some of their ids or addresses. They become ordinary records";
            table.omissions.push(format!("its users and their passwords, because {why}"));
            continue;
        }
        let mut renamed = 0;
        for user in users.iter_mut().filter(|user| user["username"] != "") {
            let name = text(user, "username").to_lowercase();
            let is_word = name.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter));
            if !is_word || name.len() > USERNAME_BYTES_MAX || !usernames.insert(name) {
                user["username"] = "".into();
                renamed += 1;
            }
        }
        let guests = users.iter().filter(|user| user["guest"] == true).count();
        for (count, what) in [
            (renamed, "the usernames that are taken or not valid here, which stay only in the records"),
            (guests, "the passwords of users without an address, who become guests and cannot sign in yet"),
            (
                provider_links(reader, collection)?,
                "the links to providers, whose users need a password or a magic link",
            ),
        ] {
            table.omissions.extend((count > 0).then(|| format!("{what} ({count})")));
        }
        if let Some(rule) = collection.options["authRule"].as_str().filter(|rule| !rule.is_empty()) {
            table.omissions.push(format!("the authRule {rule}, so suspend the users whom it keeps out"));
        }
        if collection.options["onlyVerified"] == true {
            table.omissions.push("that only verified users can sign in".into());
        }
        if collection.options["mfa"]["enabled"] == true {
            table.omissions.push("that signing in needs a second factor".into());
        }
        table.holds_users = true;
        table.remove("email");
        table.remove("verified");
        all.extend(users);
    }
    Ok(all)
}

fn users_of(reader: &Reader, collection: &Collection, table: &mut Table) -> Result<Vec<Value>, String> {
    let options = &collection.options;
    let (password, uses_passwords, is_locked) = if collection.is_before_0_23 {
        let uses_passwords = options["allowEmailAuth"] != false || options["allowUsernameAuth"] == true;
        ("passwordHash", uses_passwords, !uses_passwords && options["allowOAuth2Auth"] != true)
    } else {
        ("password", options["passwordAuth"]["enabled"] != false, options.get("authRule") == Some(&Value::Null))
    };
    if is_locked {
        table
            .remarks
            .push("nobody could sign in to this collection, so users who are made from it are suspended".into());
    }
    if !uses_passwords {
        table.omissions.push("the passwords, because signing in with them was turned off".into());
    }
    let mut columns = vec!["id", "email", "verified", password];
    columns.extend(["username", "created"].into_iter().filter(|name| table.column(name).is_some()));
    let user = |row: &Value| {
        let is_guest = text(row, "email").is_empty();
        // Early releases wrote no `Z`.
        let created = format!("{}Z", text(row, "created").trim_end_matches('Z')).parse();
        json!({
            "id": text(row, "id"),
            "email": text(row, "email"),
            "username": text(row, "username"),
            "password_hash": if uses_passwords && !is_guest { text(row, password) } else { String::new() },
            "verified": row["verified"] == 1 && !is_guest,
            "created": created.map_or(0, Timestamp::as_second),
            "suspended": is_locked,
            "guest": is_guest,
        })
    };
    Ok(reader.select(&columns.join(" "), &quoted(&collection.name), &[])?.iter().map(user).collect())
}

/// Names the first id or address that two users share.
fn first_repeat<'a>(users: impl Iterator<Item = &'a Value>) -> Option<String> {
    let mut seen = BTreeSet::new();
    let names = users.flat_map(|user| [("id", text(user, "id")), ("address", text(user, "email").to_lowercase())]);
    let mut names = names.filter(|(_, value)| !value.is_empty()).map(|(kind, value)| format!("the {kind} {value}"));
    names.find(|name| !seen.insert(name.clone()))
}

fn provider_links(reader: &Reader, collection: &Collection) -> Result<usize, String> {
    if reader.select("name", "pragma_table_list('_externalAuths')", &[])?.is_empty() {
        return Ok(0);
    }
    let column = if collection.is_before_0_23 { "collectionId" } else { "collectionRef" };
    Ok(reader.select(column, &format!("_externalAuths WHERE {column} = ?"), &[&collection.id])?.len())
}
