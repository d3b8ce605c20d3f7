//! The definition of the `secret` service: its rows, endpoints, errors and examples.

pub mod commands;
pub mod json;
mod path;

use crate::api::*;
use commands::{FLOOR, NOTE, SECRET};
use sdk::Service;
use wire::Rfc3339;

/// Returns the `secret` service.
pub fn service() -> Service {
    let (key, path) = (|| "smtp".to_string(), || "login/password".to_string());
    let note = || format!("{NOTE_PREFIX}example");
    let (started, login) = (Rfc3339(0), r#"{"host":"mx.example.com","login":{"user":"ada","password":"s3cret"}}"#);
    Service::new("secret", "Encrypted store for tokens, passwords and configuration")
        .category("storage")
        .display_name("Secrets")
        .hints(HINTS)
        .row(&SECRET)
        .row(&FLOOR)
        .row(&NOTE)
        .query(|view, req| commands::get(view, &SECRET, req))
        .command(|tx, req| commands::set(tx, &SECRET, req))
        .command(|tx, req| commands::delete(tx, &SECRET, req))
        .gather(commands::list())
        .query(commands::get_note)
        .command(commands::set_note)
        .command(commands::delete_note)
        .gather(commands::list_notes())
        .refuses::<GetNoteRequest>(&[MISSING_KEY, BAD_KEY, NOT_FOUND])
        .refuses::<SetNoteRequest>(&[MISSING_KEY, BAD_KEY, CONTRADICTION, NOT_ABSENT, OTHER_VERSION, VALUE_TOO_BIG])
        .refuses::<DeleteNoteRequest>(&[MISSING_KEY, BAD_KEY])
        .refuses::<GetRequest>(&[MISSING_KEY, BAD_KEY, BAD_PATH, NOT_FOUND])
        .refuses::<SetRequest>(&[
            MISSING_KEY,
            BAD_KEY,
            BAD_PATH,
            CONTRADICTION,
            NOT_ABSENT,
            OTHER_VERSION,
            NOT_AN_OBJECT,
            VALUE_TOO_BIG,
        ])
        .refuses::<DeleteRequest>(&[MISSING_KEY, BAD_KEY, BAD_PATH, NOT_AN_OBJECT])
        .example(
            "Store a token",
            SetRequest { key: "github/token".into(), value: "ghp_16C7e42F292c".into(), ..Default::default() },
            SetResponse {},
        )
        .example(
            "Store JSON for a day",
            SetRequest { key: key(), value: login.into(), ttl: 86_400, ..Default::default() },
            SetResponse {},
        )
        .example(
            "Read one part of a JSON secret",
            GetRequest { key: key(), path: path() },
            GetResponse {
                key: key(),
                path: path(),
                value: "s3cret".into(),
                created: started,
                updated: started,
                version: 1,
                ttl: 86_400,
            },
        )
        .example(
            "Change one part if the version still matches",
            SetRequest { key: key(), path: path(), value: "n3w".into(), if_version: 1, ..Default::default() },
            SetResponse {},
        )
        .example(
            "Read a whole secret",
            GetRequest { key: key(), ..Default::default() },
            GetResponse {
                key: key(),
                value: login.replace("s3cret", "n3w"),
                created: started,
                updated: started,
                version: 2,
                ttl: 86_400,
                ..Default::default()
            },
        )
        .example("Delete one part of a JSON secret", DeleteRequest { key: key(), path: path() }, DeleteResponse {})
        .example(
            "List the keys",
            ListRequest::default(),
            ListResponse { keys: vec!["github/token".into(), key()], cursor: String::new() },
        )
        .example("Delete a secret", DeleteRequest { key: key(), ..Default::default() }, DeleteResponse {})
        .example(
            "Store a note",
            SetNoteRequest { key: note(), value: "example".into(), ..Default::default() },
            SetResponse {},
        )
        .example(
            "Read a note",
            GetNoteRequest { key: note() },
            GetResponse {
                key: note(),
                value: "example".into(),
                created: started,
                updated: started,
                version: 1,
                ..Default::default()
            },
        )
        .example(
            "List the notes",
            ListNotesRequest::default(),
            ListNotesResponse { keys: vec![note()], cursor: String::new() },
        )
        .example("Delete a note", DeleteNoteRequest { key: note() }, DeleteResponse {})
}
