//! The rows that a migration writes for itself. Their keys begin with [`TAG`] and the system service's name:
//!
//! | rest of the key | value |
//! |---|---|
//! | `m`, account, run, step, entity | A [`Mark`]. The marks are deleted when the run ends. |
//! | `e`, account, run | Empty. The run has ended in this group. The account of a cluster's run is empty. |
//! | `r`, account, step, entity, the step's cursor | The findings of one commit. |

use super::run::Run;
use crate::rows::read_row;
use crate::system::SERVICE;
use bytes::Bytes;
use sdk::migration::Finding;
use sdk::runtime::{Op, keys};
use sdk::{Error, Tx};
use serde::{Deserialize, Serialize};
use wire::endpoint::{decode, encode};

/// The first byte of the keys.
pub(crate) const TAG: u8 = 19;
const MARK: u8 = b'm';
const ENDED: u8 = b'e';
const REPORT: u8 = b'r';

/// How far a step has come on one entity.
#[derive(Serialize, Deserialize)]
pub(super) enum Mark {
    /// The step continues with this cursor.
    At(Vec<u8>),
    Done,
}

/// One step on one entity.
pub(super) struct Place<'a> {
    pub run: &'a Run,
    pub step: u32,
    pub account: &'a str,
    pub entity: &'a str,
}

impl Place<'_> {
    pub(super) fn mark(&self, tx: &Tx) -> Result<Mark, Error> {
        read_row(tx, &self.mark_key())?.map_or(Ok(Mark::At(vec![])), |row| decode(&row))
    }

    pub(super) fn set_mark(&self, tx: &mut Tx, mark: &Mark) -> Result<(), Error> {
        tx.stage(Op::Put { key: self.mark_key().into(), value: encode(mark)?.into() });
        Ok(())
    }

    /// Stores the findings of the commit that began at `cursor`.
    pub(super) fn report(&self, tx: &mut Tx, cursor: &[u8], findings: &[Finding]) -> Result<(), Error> {
        if !findings.is_empty() {
            let key = [&self.after(prefix(REPORT, Some(self.account))), cursor].concat();
            tx.stage(Op::Put { key: key.into(), value: encode(&findings)?.into() });
        }
        Ok(())
    }

    fn mark_key(&self) -> Vec<u8> {
        let mut key = prefix(MARK, Some(self.account));
        keys::escape(self.run.id.as_bytes(), &mut key);
        self.after(key)
    }

    fn after(&self, mut key: Vec<u8>) -> Vec<u8> {
        key.extend_from_slice(&self.step.to_be_bytes());
        keys::escape(self.entity.as_bytes(), &mut key);
        key
    }
}

/// Returns the prefix of one kind of row, for one account or for all.
fn prefix(kind: u8, account: Option<&str>) -> Vec<u8> {
    let mut key = [&[TAG], SERVICE.as_bytes(), &[0, kind]].concat();
    if let Some(account) = account {
        keys::escape(account.as_bytes(), &mut key);
    }
    key
}

/// Returns the prefixes of the rows that are erased with an account.
pub(crate) fn of_account(account: &str) -> [Vec<u8>; 3] {
    [MARK, ENDED, REPORT].map(|kind| prefix(kind, Some(account)))
}

fn ended_key(run: &Run) -> Vec<u8> {
    [prefix(ENDED, Some(run.account.as_deref().unwrap_or_default())), run.id.clone().into_bytes()].concat()
}

/// Whether the run has ended in this group. A command that arrives late must then do nothing, because the marks are
/// gone and services may have written rows of the new format.
pub(super) fn has_ended(tx: &Tx, run: &Run) -> Result<bool, Error> {
    Ok(read_row(tx, &ended_key(run))?.is_some())
}

pub(super) fn end(tx: &mut Tx, run: &Run) {
    delete_all(tx, prefix(MARK, run.account.as_deref()));
    tx.stage(Op::Put { key: ended_key(run).into(), value: Bytes::new() });
}

pub(super) fn report_prefix(account: Option<&str>) -> Vec<u8> {
    prefix(REPORT, account)
}

/// Whether `key` belongs to the report, which any group can hold.
pub(crate) fn is_report(key: &[u8]) -> bool {
    key.starts_with(&report_prefix(None))
}

/// Returns the account in the key of a report's row.
pub(super) fn reported_account(key: &[u8]) -> Option<String> {
    String::from_utf8(keys::unescape(key.strip_prefix(report_prefix(None).as_slice())?)?.0).ok()
}

pub(super) fn delete_all(tx: &mut Tx, prefix: Vec<u8>) {
    tx.stage(Op::DeleteRange { to: keys::successor(&prefix).into(), from: prefix.into() });
}
