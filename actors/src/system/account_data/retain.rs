//! `_.~Retain`, which extends the request ids of failed work. See [`sdk::retain`].
//!
//! Nothing lists the entities that a piece of work has written to, because that would burden the work that succeeds.
//! Every group is therefore searched, in one round for each level of nested calls.

use super::{AccountTasks, Task, read, shard_call};
use crate::call::Call;
use crate::groups::view::no_leader;
use crate::protocol::AccountStep;
use crate::shard::{RunCommand, retention};
use crate::system::System;
use crate::system::walk::walk;
use bytes::Bytes;
use futures::future::try_join_all;
use sdk::retain::{RetainRequest, unmarked};
use sdk::runtime::{Rows, keys};
use sdk::{Error, Service};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;
use wire::endpoint::{decode, encode};
use wire::ids::GroupId;
use wire::installation;

/// How many prefixes a group looks up in one step.
const PREFIXES_MAX: usize = 256;
/// How many commands a step has in flight.
const COMMANDS_MAX: usize = 64;

/// A record to extend, or an entity that the request names.
pub struct Extension {
    pub service: String,
    pub entity: String,
    account: Arc<str>,
    record: Option<Bytes>,
    keeps_refusals: bool,
}

impl Extension {
    pub fn of_entity(account: &Arc<str>, (service, entity): (String, String)) -> Extension {
        Extension { service, entity, account: account.clone(), record: None, keeps_refusals: false }
    }

    /// Finds some of a group's records under `prefixes`, in the host of `account` and in all its installations. Returns
    /// them with the key at which the search continues.
    pub fn find(
        rows: &dyn Rows,
        account: &str,
        prefixes: &[String],
        from: &[u8],
    ) -> Result<(Vec<Extension>, Option<wire::Bytes>), Error> {
        let host = installation::host(account);
        let installed = read::installations_under(rows, keys::once_of(host))?;
        let accounts = installed.iter().map(|id| installation::account(host, id)).chain([host.to_string()]);
        let accounts: BTreeMap<Vec<u8>, Arc<str>> = accounts.map(|name| (keys::once_of(&name), name.into())).collect();
        // A request id contains no zero byte, so it needs no escaping.
        let ranges =
            accounts.keys().flat_map(|start| prefixes.iter().map(move |id| [start, unmarked(id).as_bytes()].concat()));
        let mut found = vec![];
        let next = walk(rows, ranges.collect(), from, &mut |key, stored| {
            if let Some(entity) = retention::entity_of(&key, stored)?
                && let Some((_, account)) = accounts.range(..key.to_vec()).next_back()
            {
                let service = keys::service_of(&key).unwrap_or_default();
                // Only a prefix without a mark matches here.
                let keeps_refusals = keys::once_id(&key).is_some_and(|id| prefixes.iter().any(|it| id.starts_with(it)));
                found.push(Extension { service, entity, account: account.clone(), record: Some(key), keeps_refusals });
            }
            Ok(0)
        })?;
        Ok((found, next))
    }

    /// Returns the prefix under which the record was found.
    pub fn prefix<'a>(&self, prefixes: &'a [String]) -> Option<&'a String> {
        let id = keys::once_id(self.record.as_ref()?)?;
        prefixes.iter().find(|prefix| id.starts_with(unmarked(prefix)))
    }

    /// Returns the command for the shard of `service`. Its reply is a list of further prefixes.
    pub fn command(
        &self,
        service: &Arc<Service>,
        call: &Call,
        request: &RetainRequest,
        cluster_key: &[u8; 32],
    ) -> Result<(Call, RunCommand), Error> {
        let mut call = shard_call(call, service.endpoints().next().ok_or_else(no_leader)?, "~Retain");
        call.account = self.account.clone();
        call.endpoint.shared = false;
        // The command adds no row, and a full disk may be the reason why the work has failed.
        call.endpoint.frees = true;
        let RetainRequest { until, has_new_input, .. } = *request;
        let terms = retention::Terms { until, has_new_input, keeps_refusals: self.keeps_refusals };
        Ok((call, retention::command(service.clone(), self.record.clone(), terms, cluster_key)))
    }
}

pub(in crate::system) async fn retain(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    call.endpoint.check_format(system.cluster.meta().active)?;
    let RetainRequest { mut prefixes, entities, until, has_new_input } = decode(&call.body)?;
    let account = call.account.clone();
    let tasks = AccountTasks::new(system, Call { trace: sdk::trace::NONE, ..call }, &account)?;
    let nothing = RetainRequest { until, has_new_input, ..RetainRequest::default() };
    let mut by_group: BTreeMap<GroupId, RetainRequest> = BTreeMap::new();
    for (service, entity) in entities {
        let group = system.cluster.group_of(&account, &service, &entity);
        by_group.entry(group).or_insert_with(|| nothing.clone()).entities.push((service, entity));
    }
    let named = by_group.into_iter().map(|(group, request)| (group, Task::Retain(request))).collect();
    let mut pending = tasks.run(named).await?.taken;
    pending.extend(prefixes.iter().cloned());
    let (mut searched, mut found) = (BTreeSet::new(), BTreeSet::new());
    while !pending.is_empty() {
        let mut round = std::mem::take(&mut pending);
        round.retain(|prefix| searched.insert(prefix.clone()));
        for chunk in round.chunks(PREFIXES_MAX) {
            let task = Task::Retain(RetainRequest { prefixes: chunk.to_vec(), ..nothing.clone() });
            let sum = tasks.run_everywhere(task).await?;
            found.extend(sum.counted.into_keys());
            pending.extend(sum.taken);
        }
    }
    prefixes.retain(|prefix| found.contains(prefix));
    encode(&prefixes)
}

/// Takes one step of [`Task::Retain`].
pub(super) async fn step(
    system: &System,
    group: GroupId,
    call: &Call,
    request: &RetainRequest,
    from: &[u8],
    until: Instant,
) -> Result<AccountStep, Error> {
    let find = |rows: &dyn Rows, _| Extension::find(rows, &call.account, &request.prefixes, from);
    let (mut extensions, next) = system.local.read(group, call, until, find).await?.0;
    extensions.extend(request.entities.iter().map(|named| Extension::of_entity(&call.account, named.clone())));
    let mut step = AccountStep { next, ..AccountStep::default() };
    for prefix in extensions.iter().filter_map(|extension| extension.prefix(&request.prefixes)) {
        step.count(prefix.clone(), 1, 0);
    }
    for chunk in extensions.chunks(COMMANDS_MAX) {
        let mut commands = vec![];
        for extension in chunk {
            // The calls of a service that this binary lacks cannot be repeated.
            let Some(service) = system.services.get(&extension.service) else { continue };
            let (call, run) = extension.command(&service.definition, call, request, &system.local.key)?;
            commands.push(system.local.command(service, group, call, extension.entity.as_str().into(), run));
        }
        for reply in try_join_all(commands).await? {
            step.taken.extend(decode::<Vec<String>>(&reply)?);
        }
    }
    Ok(step)
}
