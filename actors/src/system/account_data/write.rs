//! The steps that write. Each is a command of the shard that owns the rows, and is ordered with its other commands.

use super::{ImportRequest, account_call, holding, paused, portable_service, replies};
use crate::call::Call;
use crate::groups::view::no_leader;
use crate::protocol::AccountStep;
use crate::shard::RunCommand;
use crate::system::System;
use crate::system::walk::walk;
use bytes::Bytes;
use sdk::Error;
use sdk::runtime::account_key::AccountKey;
use sdk::runtime::portable::{AccountData, due_key};
use sdk::runtime::{Op, Rows, keys};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use wire::endpoint::{decode, encode};
use wire::ids::GroupId;
use wire::rpc::RequestId;

/// The keys that one service has to delete.
#[derive(Default)]
struct Deletions {
    own: Vec<Bytes>,
    /// Keys of shared entities, which may belong to another account by the time the command runs.
    shared: Vec<Bytes>,
}

/// Erases the rows under `prefixes`, and the account's rows in shared entities.
pub(super) async fn erase(
    system: &System,
    group: GroupId,
    call: &Call,
    prefixes: &[Vec<u8>],
    from: &[u8],
    until: Instant,
) -> Result<AccountStep, Error> {
    let System { services, local, .. } = system;
    let ((step, deletions), _) =
        local.read(group, call, until, |rows, _| find_deletions(system, rows, call, prefixes.to_vec(), from)).await?;
    for (name, Deletions { own, shared }) in deletions {
        // No shard writes the rows of a service that this binary lacks, so any shard may delete them.
        let service = services.get(&name).map(Arc::as_ref).or_else(|| services.iter().next()).ok_or_else(no_leader)?;
        let holding = holding(system, service, call);
        let run: RunCommand = Arc::new(move |tx, _| {
            own.iter().for_each(|key| tx.stage(Op::Delete { key: key.clone() }));
            shared.iter().try_for_each(|key| holding.erase_shared(tx, key))?;
            Ok(vec![])
        });
        let mut command = account_call(service, call, "Erase")?;
        command.endpoint.frees = true;
        local.command(service, group, command, "".into(), run).await?;
    }
    Ok(step)
}

/// Finds the keys to delete. Rows are deleted one by one and not as a range, because a row's index entries can be found
/// only from the row. Those entries must be deleted too, because their keys contain account data such as names.
fn find_deletions(
    system: &System,
    rows: &dyn Rows,
    call: &Call,
    mut prefixes: Vec<Vec<u8>>,
    from: &[u8],
) -> Result<(AccountStep, BTreeMap<String, Deletions>), Error> {
    let mut holdings = BTreeMap::new();
    for service in system.services.iter() {
        for table in AccountData::shared(&service.definition) {
            prefixes.push(table.as_bytes().to_vec());
            holdings.insert(service.name(), holding(system, service, call));
        }
    }
    let (mut step, mut deletions) = (AccountStep::default(), BTreeMap::<String, Deletions>::new());
    step.next = walk(rows, prefixes, from, &mut |key, value| {
        let service = keys::service_of(&key).unwrap_or_default();
        let is_shared = keys::parse(&key).is_some_and(|at| at.account.is_empty());
        match holdings.get(service.as_str()).filter(|_| is_shared) {
            Some(holding) if !holding.owns(&key, value.clone())? => return Ok(0),
            Some(_) => deletions.entry(service.clone()).or_default().shared.push(key.clone()),
            None => {
                let keys = due_key(&service, &key, &value).into_iter().chain([key.clone()]);
                deletions.entry(service.clone()).or_default().own.extend(keys);
            }
        }
        step.count(service, 1, value.len() as u64);
        Ok(key.len())
    })?;
    Ok((step, deletions))
}

/// Writes the rows and their index entries, except for the entries of paused timers.
pub(super) async fn import(
    system: &System,
    group: GroupId,
    call: &Call,
    request: &ImportRequest,
    id: &str,
    is_paused: bool,
) -> Result<AccountStep, Error> {
    let service = portable_service(system, &request.service)?;
    let left_out = if is_paused { paused::index_entries(request) } else { vec![] };
    let records = replies::import(system, group, call, request).await?;
    let (holding, dry_run) = (holding(system, service, call), request.dry_run);
    let key = (!request.key.0.is_empty() && !dry_run).then(|| decode::<AccountKey>(&request.key.0)).transpose()?;
    let rows = request
        .rows
        .iter()
        .filter(|row| !replies::is_of_shard(row))
        .map(|row| Ok((row.entity.clone(), holding.prepare(row)?)));
    let rows = rows.collect::<Result<Vec<_>, Error>>()?;
    let run: RunCommand = Arc::new(move |tx, _| {
        if let Some(key) = &key {
            key.install(tx)?;
            // Callers may have seen version numbers that are newer than the export. Raising the history number, above
            // which such counters continue, keeps those version numbers from being used again.
            sdk::runtime::history::begin(tx);
        }
        let mut taken = vec![];
        for (entity, row) in &rows {
            if holding.is_taken(tx, row)? {
                taken.push(entity.clone());
            } else if !dry_run {
                row.write(tx);
            }
        }
        left_out.iter().for_each(|key| tx.stage(Op::Delete { key: key.clone() }));
        records.iter().cloned().for_each(|op| tx.stage(op));
        encode(&taken)
    });
    let request_id = if dry_run { RequestId::None } else { RequestId::Caller(id.into()) };
    let command = Call { request_id, body: call.body.clone(), ..account_call(service, call, "~Import")? };
    let taken = decode(&system.local.command(service, group, command, "".into(), run).await?)?;
    Ok(AccountStep { taken, ..AccountStep::default() })
}
