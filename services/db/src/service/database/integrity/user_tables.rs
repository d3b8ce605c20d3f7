//! Tables whose ids are users: what their schema may say, and which records end users may create in them.
//!
//! [`user_erasure`](crate::service::database::deletion::user_erasure) deletes the records of deleted users.

use super::references;
use crate::api::inner::Reader;
use crate::service::access::not_allowed;
use crate::service::database::schema::syntax::bad;
use crate::service::database::schema::{OnDelete, Schema, TableSchema, catalog};
use crate::service::query::rule::User;
use sdk::prelude::*;
use service_support_common::user_tables::{FollowDeletionsRequest, RecordCreatedRequest};

/// This row exists in the section of a table of users. Unlike the definition, it stays while the table is left out.
pub static IDS_ARE_USERS: Row<()> = Row::new("ids_are_users");

/// Checks and records the tables of users of a schema that is being set.
pub fn declare(tx: &mut Tx, schema: &Schema) -> Result<()> {
    for table in schema.tables.values() {
        if table.ids_are_users {
            check(tx, schema, table)?;
            tx.section(&table.name).put(&IDS_ARE_USERS, &())?;
        } else if tx.read_section(&table.name).get(&IDS_ARE_USERS)?.is_some() {
            tx.section(&table.name).delete(&IDS_ARE_USERS)?;
        }
    }
    follow_deletions(tx, schema)
}

fn check(tx: &Tx, schema: &Schema, table: &TableSchema) -> Result<()> {
    let place = format!("tables.{}.ids", table.name);
    if wire::installation::split(&tx.scope().caller).is_some() {
        return Err(bad(&place, "a package has no users of its own: offer an endpoint that deletes a user's records"));
    }
    let mut referrers = references::reach(schema, &table.name).into_iter().flat_map(|name| schema.referrers(name));
    match referrers.find(|(.., to)| to.on_delete == OnDelete::Restrict) {
        Some((child, field, to)) => Err(bad(
            &format!("tables.{}.references.{field}", child.name),
            format!(
                "deleting a user deletes records of {0}, which no reference may prevent: write \"{0} cascade\" or \
                 \"{0} unset\"",
                to.table
            ),
        )),
        None => Ok(()),
    }
}

/// Returns the names of the tables of users, including those that are left out of the schema.
pub fn names<'a>(rows: &impl Read, schema: &'a Schema) -> Result<Vec<&'a str>> {
    let mut found = vec![];
    for name in schema.names() {
        found.extend(rows.read_section(name).get(&IDS_ARE_USERS)?.map(|()| name));
    }
    Ok(found)
}

/// Asks to be told of deleted users, if the database has a table of users.
pub fn follow_deletions(tx: &mut Tx, schema: &Schema) -> Result<()> {
    if !names(tx, schema)?.is_empty() {
        let request = FollowDeletionsRequest::default().database(tx.key().into()).follows(true);
        tx.send(request)?.or_parked();
    }
    Ok(())
}

/// Asks again after a loss of writes.
pub fn reconcile(tx: &mut Tx) -> Result<Vec<String>> {
    if tx.get(&catalog::RESTORE)?.is_none()
        && let Some(schema) = catalog::stored(tx)?
    {
        follow_deletions(tx, &schema)?;
    }
    Ok(vec![])
}

/// Returns the id for an end user's new record that has none, if the table is one of users.
pub fn own_id(table: &TableSchema, user: Option<&Reader>) -> Option<String> {
    user.filter(|reader| table.ids_are_users && !reader.user.is_empty()).map(|reader| reader.user.clone())
}

/// Refuses an end user's new record in a table of users, unless it is their own.
///
/// A node trusts a token for a moment after its user's deletion, and a call can be slow. The record may therefore
/// arrive after the deletion has passed, so `user` is asked to check it.
pub fn admit(tx: &mut Tx, table: &TableSchema, id: &str, user: Option<&User>) -> Result<()> {
    let Some(user) = user.filter(|_| table.ids_are_users) else { return Ok(()) };
    if user.id != id {
        return Err(not_allowed());
    }
    let request = RecordCreatedRequest::default().database(tx.key().into()).id(id.into());
    tx.send(request)?.or_parked();
    Ok(())
}
