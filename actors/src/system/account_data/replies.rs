//! `_.ExportReplies`, which reads an account's idempotency records and parked messages, `_.ForgetReplies`, and the part
//! of `_.Import` that writes such rows.

use super::{AccountTasks, ImportRequest, ImportResponse, NAME, Portable, REPLIES, ROWS, Task};
use super::{account_call, checked_request, portable_service};
use crate::call::Call;
use crate::protocol::AccountStep;
use crate::shard::portable::{Home, Records, export_cipher, is_tombstone};
use crate::shard::{RunCommand, parked};
use crate::system::System;
use crate::system::walk::walk;
use sdk::runtime::account_key::AccountKey;
use sdk::runtime::{Op, Rows, keys};
use sdk::{Error, Time};
use std::sync::Arc;
use std::time::Instant;
use wire::api_types;
use wire::endpoint::encode;
use wire::error::reasons::BAD_FIELD;
use wire::ids::GroupId;

crate::system_endpoints! {
    "ExportReplies": ExportRepliesRequest => ExportRepliesResponse {
        const SENSITIVE: bool = true;
    };
    "ForgetReplies": ForgetRepliesRequest => ImportResponse {
        const SENSITIVE: bool = true;
        const BODY_BYTES_MAX: usize = 2 << 20;
    };
}

api_types! {
    /// Reads a page of the replies and fences that one service stores under an account's request ids. Read them before
    /// the service's rows, so that every reply has its effects in the export. `Import` accepts them like other rows.
    /// The service's parked messages come with them.
    pub struct ExportRepliesRequest {
        /// The account.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// The service.
        #[schemars(transform = NAME.on())]
        pub service: String,
        /// The cursor of the previous page.
        pub cursor: String,
    }

    /// Deletes stored replies, so that retries of their calls run again. Only `commons restore` should use it.
    pub struct ForgetRepliesRequest {
        /// The account.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// The service.
        #[schemars(transform = NAME.on())]
        pub service: String,
        /// The replies, as they were exported.
        #[schemars(transform = ROWS.on())]
        pub rows: Vec<Portable>,
    }

    /// A page of stored replies.
    pub struct ExportRepliesResponse {
        /// The rows. There may be none even though more pages follow.
        pub rows: Vec<Portable>,
        /// Pass it to get the next page. It is empty on the last page.
        pub cursor: String,
        /// Services that store replies of the account. All pages together name every such service.
        pub services: Vec<String>,
    }
}

pub(in crate::system) async fn export_replies(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let ExportRepliesRequest { account, service, cursor } = checked_request(&call)?;
    let (step, cursor) = AccountTasks::new(system, call, &account)?.page(Task::ExportReplies(service), &cursor).await?;
    encode(&ExportRepliesResponse { rows: step.rows, cursor, services: step.counted.into_keys().collect() })
}

pub(in crate::system) async fn forget_replies(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let ForgetRepliesRequest { account, service, rows } = checked_request(&call)?;
    if rows.iter().any(|row| row.table != REPLIES) {
        return Err(BAD_FIELD.refuse("rows: each row must be a stored reply"));
    }
    let tasks = AccountTasks::new(system, call, &account)?;
    let request = ImportRequest { account, service, rows, ..Default::default() };
    encode(&tasks.import(request, |request, _| Task::ForgetReplies(request)).await?)
}

/// Runs [`Task::ForgetReplies`], which deletes the keys that an import of the same rows would write.
pub(super) async fn forget(
    system: &System,
    group: GroupId,
    call: &Call,
    request: &ImportRequest,
) -> Result<AccountStep, Error> {
    let (service, writes) = (portable_service(system, &request.service)?, import(system, group, call, request).await?);
    let run: RunCommand = Arc::new(move |tx, _| {
        for write in &writes {
            if let Op::Put { key, .. } = write {
                tx.stage(Op::Delete { key: key.clone() });
            }
        }
        Ok(vec![])
    });
    system.local.command(service, group, account_call(service, call, "ForgetReplies")?, "".into(), run).await?;
    Ok(AccountStep::default())
}

/// Returns whether an exported row was written by a shard, and not by its service.
pub(super) fn is_of_shard(row: &Portable) -> bool {
    [REPLIES, parked::EXPORTED].contains(&row.table.as_str())
}

/// Takes one step of [`Task::ExportReplies`]. Records are ordered by request id, so it passes those of all services.
pub(super) async fn export(
    system: &System,
    group: GroupId,
    call: &Call,
    name: &str,
    from: &[u8],
    until: Instant,
) -> Result<AccountStep, Error> {
    let (service, cluster_key) = (portable_service(system, name)?, &system.local.key);
    let call = &account_call(service, call, "Export")?;
    let records = Records::new(&service.definition, &call.account, cluster_key);
    let exports_tombstones = system.cluster.data_groups().next() == Some(group);
    let read_step = |rows: &dyn Rows, now: Time| {
        let seal = export_cipher(&AccountKey::read(rows, cluster_key, &call.account, name)?)?;
        let mut step = AccountStep::default();
        let messages = system.services.iter().map(|service| parked::within(service.name(), &call.account));
        step.next = walk(rows, messages.chain([keys::once_of(&call.account)]).collect(), from, &mut |key, value| {
            if let Some((owner, message)) = parked::export(group, &key, &value)? {
                step.rows.extend((owner == name).then_some(message));
                step.count(owner, 1, 0);
                return Ok(0);
            }
            let owner = keys::service_of(&key).unwrap_or_default();
            if owner == name && (exports_tombstones || !is_tombstone(&key)) {
                step.rows.extend(records.export(&key, value, &seal, now)?);
            }
            step.count(owner, 1, 0);
            Ok(0)
        })?;
        Ok(step)
    };
    Ok(system.local.read(group, call, until, read_step).await?.0)
}

/// Checks an exported record, and returns the groups that must store it.
pub(super) fn groups_of(system: &System, request: &ImportRequest, row: &Portable) -> Result<Vec<GroupId>, Error> {
    let service = portable_service(system, &request.service)?;
    if row.table == parked::EXPORTED {
        let group = system.cluster.group_of(&request.account, service.name(), &row.entity);
        parked::import(service.name(), group, &request.account, row)?;
        return Ok(if request.dry_run { vec![] } else { vec![group] });
    }
    Ok(match Records::new(&service.definition, &request.account, &system.local.key).home(row)? {
        _ if request.dry_run => vec![],
        Home::Entity { space, entity } => vec![system.cluster.group_of(space, service.name(), &entity)],
        Home::EveryGroup => system.cluster.data_groups().collect(),
        Home::Nowhere => vec![],
    })
}

/// Returns the effects that store the records among the request's rows.
pub(super) async fn import(
    system: &System,
    group: GroupId,
    call: &Call,
    request: &ImportRequest,
) -> Result<Vec<Op>, Error> {
    let exported: Vec<&Portable> = request.rows.iter().filter(|row| is_of_shard(row)).collect();
    if exported.is_empty() {
        return Ok(vec![]);
    }
    let (service, cluster_key) = (portable_service(system, &request.service)?, &system.local.key);
    let records = Records::new(&service.definition, &call.account, cluster_key);
    let convert = |rows: &dyn Rows, _: Time| {
        let seal = export_cipher(&AccountKey::read(rows, cluster_key, &call.account, service.name())?)?;
        let effects = |row: &&Portable| match row.table.as_str() {
            REPLIES => records.import(row, &seal),
            _ => parked::import(service.name(), group, &call.account, row).map(|op| vec![op]),
        };
        exported.iter().map(effects).collect::<Result<Vec<_>, Error>>()
    };
    Ok(system.local.read(group, call, call.deadline, convert).await?.0.concat())
}
