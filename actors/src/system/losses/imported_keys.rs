//! Reads and writes one group's copies of the [keys](AccountKey) that accounts were imported with.

use crate::call::Call;
use crate::groups::view::no_leader;
use crate::protocol::AuditStep;
use crate::shard::RunCommand;
use crate::system::{System, shard_call};
use sdk::Error;
use sdk::runtime::account_key::{AccountKey, KEY};
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::{Order, Rows};
use std::sync::Arc;
use wire::Bytes;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;

/// How many pairs of an account and a service one step looks at.
const PAIRS_PER_STEP: usize = 256;

/// Lists some of the group's imported keys. A returned row has the encoded account and service, and the encoded key.
pub(super) fn list(rows: &dyn Rows, cluster_key: &[u8; 32], from: &[u8]) -> Result<AuditStep, Error> {
    let all = keys::rows_within(None);
    let (mut step, mut at, end) = (AuditStep::default(), from.max(&all).to_vec(), keys::successor(&all));
    for _ in 0..PAIRS_PER_STEP {
        let Some((first, _)) = rows.scan(&at, &end, Order::Ascending, 1)?.pop() else { return Ok(step) };
        let broken = || reasons::STORAGE.refuse("a row has a key that names no account");
        let (account, service, prefix) = keys::parse_service(&first).ok_or_else(broken)?;
        at = keys::successor(prefix);
        if rows.get(RowKey::entity(&account, &service, KEY, "").as_bytes())?.is_some() {
            let key = AccountKey::read(rows, cluster_key, &account, &service)?;
            step.rows.push((Bytes(encode(&(account, service))?), Bytes(encode(&key)?)));
        }
    }
    Ok(AuditStep { next: Some(Bytes(at)), ..step })
}

/// Returns the key that a group uses if it has no imported one.
pub(super) fn derived(cluster_key: &[u8; 32], account: &str, service: &str) -> Result<AccountKey, Error> {
    AccountKey::read(&NoRows, cluster_key, account, service)
}

pub(super) async fn install(
    system: &System,
    group: GroupId,
    call: &Call,
    (account, service): (String, String),
    key: &[u8],
) -> Result<AuditStep, Error> {
    let (service, key) = (&**system.services.require(&service)?, decode::<AccountKey>(key)?);
    let mut call = shard_call(call, service.definition.endpoints().next().ok_or_else(no_leader)?, "~Audit");
    (call.account, call.endpoint.shared) = (account.into(), false);
    let run: RunCommand = Arc::new(move |tx, _| key.install(tx).map(|()| vec![]));
    system.local.command(service, group, call, "".into(), run).await.map(|_| AuditStep::default())
}

struct NoRows;

impl Rows for NoRows {
    fn get(&self, _: &[u8]) -> Result<Option<bytes::Bytes>, Error> {
        Ok(None)
    }

    fn scan(&self, _: &[u8], _: &[u8], _: Order, _: usize) -> Result<Vec<(bytes::Bytes, bytes::Bytes)>, Error> {
        Ok(vec![])
    }
}
