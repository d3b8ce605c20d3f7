//! Steps that only read: any replica takes them.

use super::Step;
use super::walk::walk;
use crate::call::Call;
use crate::router::Router;
use crate::shard::account_rows;
use sdk::Error;
use sdk::runtime::Rows;
use sdk::runtime::account_key::{AccountKey, KEY};
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::portable::Holding;
use std::time::Instant;
use wire::ids::GroupId;

pub(super) fn count(rows: &dyn Rows, account: &str, from: &[u8]) -> Result<Step, Error> {
    let mut step = Step::default();
    step.next = walk(rows, keys::stored_by(account).into(), from, &mut |key, value| {
        // An imported key lies in every group, and is nothing that the account has stored.
        if keys::parse(&key).is_none_or(|at| at.table != KEY) {
            step.count(keys::service_of(&key).unwrap_or_default(), 1, (key.len() + value.len()) as u64);
        }
        Ok(0)
    })?;
    Ok(step)
}

pub(super) fn kept(rows: &dyn Rows, account: &str, from: &[u8]) -> Result<Step, Error> {
    let mut step = Step::default();
    step.next = walk(rows, vec![keys::once_of(account)], from, &mut |key, value| {
        step.count(String::new(), 1, (key.len() + value.len()) as u64);
        Ok(0)
    })?;
    Ok(step)
}

pub(super) fn messages(rows: &dyn Rows, account: &str, service: &str, from: &[u8]) -> Result<Step, Error> {
    let mut step = Step::default();
    step.next = walk(rows, vec![account_rows::MESSAGES.into()], from, &mut |key, value| {
        if account_rows::is_message_of(account, service, &key, &value)? {
            step.count(service.into(), 1, value.len() as u64);
        }
        Ok(0)
    })?;
    Ok(step)
}

impl Router {
    pub(super) async fn export_in(
        &self,
        group: GroupId,
        call: &Call,
        service: &str,
        from: &[u8],
        until: Instant,
    ) -> Result<Step, Error> {
        let seat = self.travelling(service)?;
        let holding = self.holding(seat, call);
        // Rows expire by the clock of their own service.
        let call = &super::write::in_shard(seat, call, "Export")?;
        let look = |rows: &dyn Rows, now: sdk::Time| {
            let key = AccountKey::read(rows, &self.inner.key, &call.account, service)?;
            let mut step = Step { key: wire::Bytes(wire::endpoint::encode(&key)?), now, ..Step::default() };
            let tables = Holding::shared(&seat.service).chain([RowKey::service(&call.account, service)]);
            step.next =
                walk(rows, tables.map(|table| table.as_bytes().to_vec()).collect(), from, &mut |key, value| {
                    let Some(row) = holding.export(&key, value, now.0)? else { return Ok(0) };
                    let shown = row.key_json.len() + row.value_json.len();
                    step.rows.push(row);
                    Ok(shown)
                })?;
            Ok(step)
        };
        Ok(self.read(group, call, until, look).await?.0)
    }
}
