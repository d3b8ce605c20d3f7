//! `_.ImportTimers` and `_.ResumeTimers`, which keep the timers of a restored account from firing until it is resumed.
//!
//! A timer is a row and an entry in the timer index, and shards find due timers only through the index. A *paused*
//! timer has no entry. Commands can read, replace and cancel it as usual, and it costs other accounts nothing.

use super::{AccountTasks, ImportRequest, ImportResponse, NAME, Portable, ROWS, Task};
use super::{account_call, checked_request, partly_done};
use crate::call::Call;
use crate::protocol::AccountStep;
use crate::shard::RunCommand;
use crate::system::System;
use crate::system::walk::walk;
use bytes::Bytes;
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::portable::due_key;
use sdk::runtime::{Op, Order, Rows, TIMERS};
use sdk::{Error, Read, Tx};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use wire::api_types;
use wire::endpoint::encode;
use wire::ids::GroupId;

crate::system_endpoints! {
    "ImportTimers": ImportTimersRequest => ImportResponse {
        const SENSITIVE: bool = true;
        const BODY_BYTES_MAX: usize = 2 << 20;
    };
    "ResumeTimers": ResumeTimersRequest => ResumeTimersResponse;
}

api_types! {
    /// Writes the timers of an export like `Import`, but they do not fire before `ResumeTimers`.
    pub struct ImportTimersRequest {
        /// The account that will own the timers.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// The service.
        #[schemars(transform = NAME.on())]
        pub service: String,
        /// The timers, as they were exported.
        #[schemars(transform = ROWS.on())]
        pub rows: Vec<Portable>,
    }

    /// Lets the paused timers of a restored account fire. After an error, call again.
    pub struct ResumeTimersRequest {
        /// The account.
        #[schemars(transform = NAME.on())]
        pub account: String,
    }

    /// The result of resuming. The account has no paused timers left.
    pub struct ResumeTimersResponse {
        /// The number of timers that were paused.
        pub timers: u64,
    }
}

pub(in crate::system) async fn import_timers(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let ImportTimersRequest { account, service, rows } = checked_request(&call)?;
    crate::system::losses::check_import(system, &call).await?;
    let tasks = AccountTasks::new(system, call, &account)?;
    encode(&tasks.import(ImportRequest { account, service, rows, ..Default::default() }, Task::ImportPaused).await?)
}

pub(in crate::system) async fn resume_timers(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: ResumeTimersRequest = checked_request(&call)?;
    let resumed = AccountTasks::new(system, call, &request.account)?.run_everywhere(Task::ResumeTimers).await;
    encode(&ResumeTimersResponse { timers: resumed.map_err(partly_done)?.total_rows() })
}

/// Returns the keys of the index entries that importing `rows` writes for timers.
pub(super) fn index_entries(ImportRequest { account, service, rows, .. }: &ImportRequest) -> Vec<Bytes> {
    let entry = |row: &Portable| {
        keys::timer(
            service,
            row.due_ns,
            RowKey::entity(account, service, TIMERS, &row.entity).row(&row.key.0).as_bytes(),
        )
    };
    rows.iter().filter(|row| row.table == TIMERS).map(entry).collect()
}

/// Takes one step of [`Task::ResumeTimers`].
pub(super) async fn resume(
    system: &System,
    group: GroupId,
    call: &Call,
    from: &[u8],
    until: Instant,
) -> Result<AccountStep, Error> {
    let ((step, mut paused), _) =
        system.local.read(group, call, until, |rows, _| find(system, rows, call, from)).await?;
    for service in system.services.iter() {
        let Some(timers) = paused.remove(service.name()) else { continue };
        let run: RunCommand = Arc::new(move |tx, _| timers.iter().try_for_each(|key| index(tx, key)).map(|()| vec![]));
        system.local.command(service, group, account_call(service, call, "ResumeTimers")?, "".into(), run).await?;
    }
    Ok(step)
}

/// Finds the keys of paused timers, by service.
fn find(
    system: &System,
    rows: &dyn Rows,
    call: &Call,
    from: &[u8],
) -> Result<(AccountStep, BTreeMap<String, Vec<Bytes>>), Error> {
    let tables = system.services.iter().map(|service| RowKey::table(&call.account, service.name(), TIMERS));
    let (mut step, mut paused) = (AccountStep::default(), BTreeMap::<String, Vec<Bytes>>::new());
    step.next = walk(rows, tables.map(|table| table.as_bytes().to_vec()).collect(), from, &mut |key, value| {
        let service = keys::service_of(&key).unwrap_or_default();
        if let Some(entry) = due_key(&service, &key, &value)
            && rows.get(&entry)?.is_none()
        {
            step.count(service.clone(), 1, 0);
            paused.entry(service).or_default().push(key);
        }
        Ok(0)
    })?;
    Ok((step, paused))
}

/// Writes a timer's index entry. The timer is read again, because a command may have changed it since it was found.
fn index(tx: &mut Tx, key: &[u8]) -> Result<(), Error> {
    for (_, stored) in tx.raw_scan(key, &[key, &[0]].concat(), Order::Ascending, 1)? {
        if let Some(key) = due_key(tx.scope().service, key, &stored) {
            tx.stage(Op::Put { key, value: Bytes::new() });
        }
    }
    Ok(())
}
