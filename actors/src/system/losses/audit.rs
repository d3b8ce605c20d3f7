//! The audit that follows a loss of writes. Calls go on while it runs, and each of its steps can be repeated.
//!
//! - A service that keeps an invariant between entities, as `wallet` does, has an internal handler `AuditLostWrites`.
//!   It is called for each account, repairs what it can, and returns its findings.
//! - Directories, unique names and imported keys are [reconciled](reconciliation).
//! - The two ends of every channel are compared, which finds the lost messages of all services.
//! - Sagas that wait for lost messages are ended, so that their callers get a reply.

use super::store::{AuditState, Store, Task};
use super::{Loss, delivery, reconciliation};
use crate::call::{Answer, Call, Pending};
use crate::clock::monotonic_now;
use crate::shard::{self, Gap};
use crate::system::System;
use cluster::meta::Meta;
use sdk::{Endpoint, Error, Service};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::rpc::RequestId;

/// The name of a service's audit handler. This crate does not depend on the services' types, so it calls the handler
/// with JSON.
const HANDLER: &str = "AuditLostWrites";
/// The time limit for auditing one account. Each call that the handler makes has a short limit of its own.
const ACCOUNT_TIMEOUT: Duration = Duration::from_secs(24 * 3600);
/// The wait between two readings of the outboxes.
const READ_AGAIN: Duration = Duration::from_millis(500);
/// A saga is ended once this many consecutive readings have found none of its messages. A single reading can miss a
/// chain of messages that moves between groups while they are being read.
const READINGS: u32 = 4;

/// Calls any endpoint, even an internal one.
pub(crate) type CallInternal<'a> = &'a (dyn Fn(Call) -> Pending + Sync);

/// Audits the losses that `meta` and the stored state indicate, and then records them as audited.
pub(crate) async fn run(system: &System, meta: &Meta, call: CallInternal<'_>) -> Result<(), Error> {
    let store = Store::new(system);
    let mut state = store.state().await?.unwrap_or_default();
    if !state.is_due(meta) {
        return Ok(());
    }
    tracing::info!(groups = ?state.lost(meta), "auditing the cluster after a loss of writes");
    state.add_emptied(meta);
    store.save(&state).await?;
    let find_losses = async {
        let mut result = Ok(());
        for service in system.services.iter() {
            let Some(handler) = handler(&service.definition) else { continue };
            let body = request(handler, meta, &state, false)?;
            result = result.and(audit_service(&store, handler, &body, call).await);
        }
        let earlier = store.channels().await?;
        let gaps = store.channels().await?.gaps(&earlier);
        store.record(&gaps.iter().map(gap_loss).collect::<Vec<_>>()).await.and(result)
    };
    let lost = state.lost(meta);
    let reconcile = reconciliation::run(system, &store, &lost);
    let (found, reconciled, ended) =
        futures::future::join3(find_losses, reconcile, end_lost_sagas(system, &store)).await;
    found.and(reconciled).and(ended)?;
    store.save(&AuditState::after_audit(meta, state.emptied)).await?;
    tracing::info!("the audit has finished; `commons losses` lists its findings");
    Ok(())
}

/// Returns the service's audit handler, if it has one.
pub(super) fn handler(service: &Service) -> Option<&Endpoint> {
    service.run(HANDLER).map(|(endpoint, _)| endpoint).filter(|it| it.internal && it.kind == wire::Kind::Handler)
}

pub(super) fn request(handler: &Endpoint, meta: &Meta, state: &AuditState, dry_run: bool) -> Result<Vec<u8>, Error> {
    // The handler numbers the serving groups from 1.
    let layout = meta.layout();
    let positions =
        |groups: &BTreeSet<GroupId>| groups.iter().filter_map(|it| layout.position(*it)).collect::<Vec<_>>();
    let (groups, lost, emptied) = (layout.count(), positions(&state.lost(meta)), positions(&state.emptied));
    (handler.request_from_json)(
        serde_json::json!({"groups": groups, "lost": lost, "emptied": emptied, "dry_run": dry_run}),
    )
}

/// Converts the reply of an audit handler.
pub(super) fn findings(handler: &Endpoint, account: &str, reply: &[u8]) -> Result<Vec<Loss>, Error> {
    #[derive(Deserialize)]
    struct Reply {
        findings: Vec<Finding>,
    }
    #[derive(Deserialize)]
    struct Finding {
        id: String,
        what: String,
        repaired: bool,
    }
    let malformed = |why| reasons::BAD_BODY.refuse(format!("the reply of {} is malformed: {why}", handler.id()));
    let reply: Reply = serde_json::from_value((handler.response_to_json)(reply)?).map_err(malformed)?;
    let loss = |Finding { id, what, repaired }| {
        let kind = if repaired { Loss::REPAIRED } else { Loss::UNREPAIRED };
        Loss::new(kind, account, &format!("{} {id}", handler.service), what)
    };
    Ok(reply.findings.into_iter().map(loss).collect())
}

pub(super) fn gap_loss(gap: &Gap) -> Loss {
    let Gap { from, to, mark, lost_by_receiver, lost_by_sender } = gap;
    let ends = format!("{} {} {} {}", from.service, from.group.0, to.service, to.group.0);
    Loss::new(Loss::MESSAGES, "", &format!("{ends} {mark} {lost_by_receiver} {lost_by_sender}"), gap.to_string())
}

/// An account whose audit fails does not keep the others from being repaired.
async fn audit_service(
    store: &Store<'_>,
    handler: &Endpoint,
    body: &[u8],
    call: CallInternal<'_>,
) -> Result<(), Error> {
    // A group that was rebuilt after losing writes resends the messages in its outbox. Wait for them, because the
    // handler must see their effects.
    delivery::drain(store, handler.service).await?;
    let accounts: BTreeSet<String> = store.accounts(handler.service).await?.into_iter().map(|(_, name)| name).collect();
    let mut result = Ok(());
    for account in accounts {
        let audited = call(Call {
            account: account.as_str().into(),
            endpoint: handler.clone(),
            request_id: RequestId::None,
            deadline: monotonic_now() + ACCOUNT_TIMEOUT,
            trace: Default::default(),
            body: body.to_vec().into(),
            stale_ok: false,
        });
        let losses = match audited.await {
            Ok(Answer::Reply(reply)) => findings(handler, &account, &reply),
            Ok(_) => Err(reasons::PANICKED.refuse(format!("{} returned a stream or a stale reply", handler.id()))),
            Err(error) => Err(error),
        };
        match losses {
            Ok(losses) => store.record(&losses).await?,
            Err(error) => result = Err(error),
        }
    }
    result
}

/// Watches the sagas that exist now until each has ended, and ends those that have no message left in any outbox. If a
/// saga were ended by mistake, its caller would lose the result, but nothing else would change.
async fn end_lost_sagas(system: &System, store: &Store<'_>) -> Result<(), Error> {
    let mut watched: Option<BTreeMap<_, u32>> = None;
    loop {
        let (mut sagas, mut alive) = (BTreeMap::new(), BTreeSet::new());
        let add_saga = |group, key: &[u8], _: &[u8]| {
            let (service, number) = shard::parse_saga_key(key)?;
            let saga = (number, service, group);
            let misses = watched.as_ref().map_or(Some(0), |watched| watched.get(&saga).copied());
            // The sagas of a service that this binary lacks have no callers.
            sagas.extend(misses.filter(|_| system.services.get(&saga.1).is_some()).map(|misses| (saga, misses)));
            Ok(())
        };
        store.read_all(Task::Scan(vec![vec![shard::SAGA]]), add_saga).await?;
        if sagas.is_empty() {
            return Ok(());
        }
        let add_message = |_, _: &[u8], row: &[u8]| shard::saga_of_message(row).map(|saga| alive.extend(saga));
        store.read_all(Task::Scan(vec![shard::account_rows::MESSAGES.into()]), add_message).await?;
        let mut lost = vec![];
        for ((number, service, group), misses) in &mut sagas {
            *misses = if alive.contains(number) { 0 } else { *misses + 1 };
            if *misses >= READINGS {
                lost.push((*group, Task::AbandonSaga(service.clone(), *number)));
            }
        }
        for (group, task) in lost {
            store.write(group, task).await?;
        }
        watched = Some(sagas);
        pause().await;
    }
}

async fn pause() {
    // tidy: sleep because there is no notification when messages in other groups have been delivered
    tokio::time::sleep(READ_AGAIN).await;
}
