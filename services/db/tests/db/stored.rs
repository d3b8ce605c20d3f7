//! Changes stored rows directly, to give a test the rows that an earlier format has left.

use super::*;
use sdk::prelude::*;
use sha2::{Digest, Sha256};
use std::cell::Cell;
use wire::endpoint::kind;

type Edit = Box<dyn FnOnce(&mut Tx) -> Result<()>>;

thread_local! {
    static EDIT: Cell<Option<Edit>> = Cell::default();
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct EditRequest {
    entity: String,
}

impl sdk::Request for EditRequest {
    type Response = inner::Done;
    type Kind = kind::Command;
    const SERVICE: &'static str = "db";
    const ENDPOINT: &'static str = "Edit";
    const KEY: &'static str = "entity";
    const INTERNAL: bool = true;

    fn key(&self) -> sdk::Key {
        sdk::Key::Entity(self.entity.clone())
    }
}

pub fn run_edit(tx: &mut Tx, _: EditRequest) -> Result<inner::Done> {
    EDIT.take().expect("an edit is waiting")(tx).map(|()| inner::Done {})
}

pub fn edit(sandbox: &Sandbox, entity: &str, change: impl FnOnce(&mut Tx) -> Result<()> + 'static) {
    EDIT.set(Some(Box::new(change)));
    sandbox.call(EditRequest { entity: entity.into() }).unwrap();
}

/// Edits every part of the default table.
pub fn edit_parts(sandbox: &Sandbox, change: fn(&mut Tx) -> Result<()>) {
    let head = sandbox.call(inner::FindRequest::default()).unwrap().table;
    let others = sandbox.call(inner::LookRequest { part: head.clone() }).unwrap().others;
    others.into_iter().map(|other| other.part).chain([head]).for_each(|part| edit(sandbox, &part, change));
}

/// Replaces the schema of the database `app` without a review and without touching a record, as a migration does.
pub fn replace_schema(sandbox: &Sandbox, source: Value) {
    edit(sandbox, "app/", move |tx| {
        tx.put(&database::catalog::DATABASE, &Sha256::digest(source.to_string()).into())?;
        tx.put(&database::catalog::SCHEMA, &source.to_string())
    });
}
