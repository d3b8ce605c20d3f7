//! How end users are admitted to a table. They can use only the tables of a database, whose rules then decide.

use crate::api::{inner::Reader, *};
use crate::service::table::kind::{Kind, Target};
use sdk::EndUser;
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;

/// Returns the only error with which a database denies an end user access. It is the same whether the table, a rule or
/// a record is missing, or a rule forbids the access.
pub fn not_allowed() -> Error {
    NOT_ALLOWED.because("no rule of the table allows this, or the table or the record does not exist")
}

/// Replaces the error for a table that does not exist with the error for a table without rules.
pub fn hide_table(error: Error) -> Error {
    if error.is(&NO_TABLE) || error.is(&NO_DATABASE) { not_allowed() } else { error }
}

/// Resolves the name of a table for a caller. `user` is absent for an ordinary token.
pub fn table(user: Option<&EndUser>, name: String) -> Result<Target> {
    let table = Target::resolve(name)?;
    if user.is_some() && table.kind == Kind::Standalone {
        return Err(NOT_ALLOWED.because("table: end users can use only the tables of a database, such as shop/orders"));
    }
    Ok(table)
}

/// Converts an end user to the `Reader` that the requests of a database carry.
pub fn reader(user: &EndUser) -> Reader {
    Reader::default().user(user.id.clone()).email(user.proved_email.clone())
}
