//! The part of an audit that restores what one group can learn again from the others: the imported keys, and the
//! directories, names and registrations of [services](Service::reconcile).

use super::entities::{Reconcile, is_shared};
use super::store::{Store, Task};
use super::{Loss, delivery, imported_keys};
use crate::system::System;
use futures::future::{join, join_all};
use sdk::runtime::account_key::AccountKey;
use sdk::{Error, Service};
use std::collections::{BTreeMap, BTreeSet};
use wire::Bytes;
use wire::endpoint::{decode, encode};
use wire::ids::GroupId;

/// The length of the chains of messages that a step waits for, such as a question, its answer and a confirmation.
const CHAIN_LENGTH: usize = 3;

/// `lost` are the groups that may have lost writes. A service that fails does not stop the others.
pub(super) async fn run(system: &System, store: &Store<'_>, lost: &BTreeSet<GroupId>) -> Result<(), Error> {
    let services: Vec<_> = system.services.iter().map(|service| reconcile(store, &service.definition)).collect();
    let (keys, services) = join(unify_keys(system, store, lost), join_all(services)).await;
    services.into_iter().chain([keys]).collect()
}

async fn reconcile(store: &Store<'_>, service: &Service) -> Result<(), Error> {
    let tables: Vec<&str> = service.reconciliation().iter().map(|(table, _)| *table).collect();
    for (step, table) in tables.into_iter().enumerate() {
        let places = places(store, service, table).await?;
        if places.is_empty() {
            continue;
        }
        for (group, account) in places {
            let mut losses = vec![];
            let add = |problem: &[u8], _: &[u8]| {
                let what = String::from_utf8_lossy(problem).into_owned();
                losses.push(Loss::new(Loss::UNREPAIRED, &account, &format!("{} {what}", service.name()), what));
                Ok(())
            };
            let task = Task::Reconcile(Reconcile { account: account.clone(), service: service.name().into(), step });
            store.read(group, &task, add).await?;
            store.record(&losses).await?;
        }
        for _ in 0..CHAIN_LENGTH {
            delivery::drain(store, service.name()).await?;
        }
    }
    Ok(())
}

/// Returns the groups and accounts that may have rows in `table`.
async fn places(store: &Store<'_>, service: &Service, table: &str) -> Result<Vec<(GroupId, String)>, Error> {
    let (shared, own): (Vec<_>, Vec<_>) =
        store.accounts(service.name()).await?.into_iter().partition(|(_, account)| account.is_empty());
    if !is_shared(service, table) {
        return Ok(own);
    }
    // The owner of a shared entity may have lost all its other rows in this service.
    let mut owners: BTreeSet<String> = store.accounts("").await?.into_iter().map(|(_, account)| account).collect();
    owners.remove("");
    Ok(shared.into_iter().flat_map(|(group, _)| owners.iter().map(move |owner| (group, owner.clone()))).collect())
}

/// Gives all groups the same key for each account and service. It decrypts what any of them has encrypted.
async fn unify_keys(system: &System, store: &Store<'_>, lost: &BTreeSet<GroupId>) -> Result<(), Error> {
    let mut imported: BTreeMap<(String, String), BTreeMap<GroupId, AccountKey>> = BTreeMap::new();
    let add = |group, owner: &[u8], key: &[u8]| {
        imported.entry(decode(owner)?).or_default().insert(group, decode(key)?);
        Ok(())
    };
    store.read_all(Task::ImportedKeys, add).await?;
    imported.retain(|(_, service), _| system.services.get(service).is_some());
    for (owner, copies) in imported {
        let derived = imported_keys::derived(&system.local.key, &owner.0, &owner.1)?;
        // The first key goes on encrypting, so it comes from a group that has lost nothing if there is one.
        let mut groups: Vec<GroupId> = system.cluster.data_groups().collect();
        groups.sort_by_key(|group| (lost.contains(group), !copies.contains_key(group)));
        let merged = groups.iter().map(|group| copies.get(group).unwrap_or(&derived).clone()).reduce(AccountKey::merge);
        let Some(merged) = merged else { continue };
        groups.retain(|group| copies.get(group) != Some(&merged));
        for group in groups.into_iter().rev() {
            store.write(group, Task::InstallKey(owner.clone(), Bytes(encode(&merged)?))).await?;
        }
    }
    Ok(())
}
