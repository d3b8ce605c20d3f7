//! The rows that store the number which [`Read::history`] returns.
//!
//! A restore, a recovery or a rebuild sets the number for the whole group, and an import sets it for one account's data
//! in one service. Both kinds of row start with the history number as eight bytes, big-endian.

use super::account_key::KEY;
use super::keys::RowKey;
use super::value::Value;
use super::{Op, Scope};
use crate::{Read, Result, Tx};
use bytes::Bytes;

/// The key of the row that holds the group's [history number](Read::history). `cluster::runtime::begin_history` writes
/// this row in the format of a fencing mark, with the number as the mark's epoch.
pub const GROUP_ROW: &[u8] = b"\0~history";

/// Returns the key of the row that holds an account's history number. It is in the same table as the account's imported
/// key, which is also stored in every group.
fn account_row(scope: &Scope) -> RowKey {
    RowKey::entity(&scope.account, scope.service, KEY, "").row(b"history")
}

pub(crate) fn read(rows: &(impl Read + ?Sized)) -> Result<i64> {
    let of_group = rows.raw_get(&RowKey::raw(GROUP_ROW))?;
    let of_account = rows.raw_get(&account_row(rows.scope()))?.map(|row| Value::decode(KEY, row)).transpose()?;
    let number = |row: Option<Bytes>| row.and_then(|row| row.first_chunk().copied()).map_or(0, i64::from_be_bytes);
    Ok(number(of_group).max(number(of_account.map(|row| row.payload))))
}

/// Sets the [history number](Read::history) of the command's account and service to the current time, in the command's
/// group.
pub fn begin(tx: &mut Tx) {
    let number = tx.now().0 / 1000;
    let (key, value) = (account_row(tx.scope()).into_bytes(), Value::encode(1, 0, &number.to_be_bytes()));
    tx.stage(Op::Put { key, value });
}
