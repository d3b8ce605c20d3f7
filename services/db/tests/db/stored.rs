//! Changes stored rows directly, to give a test the rows that an earlier format has left.

use super::*;
use sdk::prelude::*;
use sha2::{Digest, Sha256};

/// Edits every part of the default table.
pub fn edit_parts(sandbox: &Sandbox, change: fn(&mut Tx) -> Result<()>) {
    let head = sandbox.call(inner::FindRequest::default()).unwrap().table;
    let others = sandbox.call(inner::LookRequest { part: head.clone() }).unwrap().others;
    for part in others.into_iter().map(|other| other.part).chain([head]) {
        sandbox.change(&part, change).unwrap();
    }
}

/// Replaces the schema of the database `app` without a review and without touching a record, as a migration does.
pub fn replace_schema(sandbox: &Sandbox, source: Value) {
    let replace = |tx: &mut Tx| {
        tx.put(&database::schema::catalog::DATABASE, &Sha256::digest(source.to_string()).into())?;
        tx.put(&database::schema::catalog::SCHEMA, &source.to_string())
    };
    sandbox.change("app/", replace).unwrap();
}
