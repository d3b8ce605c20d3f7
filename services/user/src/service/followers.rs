//! What `user` does for its *followers*, which are the databases that have a table whose ids are users.

use super::reservations::PENDING;
use super::users::ACCOUNT;
use super::{erasure, keys};
use crate::api::{internal::ShowRequest, internal_erasure::*, *};
use sdk::prelude::*;
use service_support_common::inner;
use service_support_common::user_tables::*;

/// The keys of the followers' entities. The table belongs to the entity `settings`.
static FOLLOWERS: Table<String, ()> = Table::new("followers");

const READS_AT_ONCE: usize = 50;

/// Adds the rows and endpoints of this module and of [`erasure`] to the service.
pub fn register(service: Service) -> Service {
    service
        .table(&FOLLOWERS)
        .table(&erasure::ERASURES)
        .command(list)
        .command(erasure::listed)
        .command(erasure::retry)
        .command(check_record)
        .command(follow)
        .command(record_created)
        .command(erasure::erased)
        .handler(find_missing)
}

fn follow(tx: &mut Tx, req: FollowDeletionsRequest) -> Result<Noted> {
    if req.follows {
        tx.put_at(&FOLLOWERS, &req.database, &())?
    } else {
        tx.delete_at(&FOLLOWERS, &req.database)?
    }
    Ok(Noted::default())
}

fn list(tx: &mut Tx, ListFollowersRequest { attempt, after }: ListFollowersRequest) -> Result<Done> {
    let page = tx.scan(&FOLLOWERS).after(&after).take(FOLLOWERS_MAX)?;
    let databases = page.into_iter().map(|(database, ())| database).collect();
    tx.send(FollowersListedRequest { attempt, databases })?.or_parked();
    Ok(Done {})
}

/// Passes the message on, because `db` cannot derive the key of a user's entity.
fn record_created(tx: &mut Tx, RecordCreatedRequest { database, id, .. }: RecordCreatedRequest) -> Result<Noted> {
    tx.send(CheckRecordRequest { database, id })?.or_parked();
    Ok(Noted::default())
}

fn check_record(tx: &mut Tx, req: CheckRecordRequest) -> Result<Done> {
    if tx.get(&ACCOUNT)?.is_none() && tx.get(&PENDING)?.is_none() {
        erasure::ask(tx, &req.id, &req.database)?;
    }
    Ok(Done {})
}

async fn find_missing(cx: Cx, req: FindMissingRequest) -> Result<MissingUsers> {
    let mut missing = MissingUsers::default();
    for ids in req.ids.chunks(READS_AT_ONCE) {
        let reads: Vec<_> = ids.iter().map(|id| ShowRequest { key: keys::of_id(id), name: String::new() }).collect();
        for (id, reply) in ids.iter().zip(cx.call_all(&reads).await) {
            match reply {
                // The key ignores spaces around an id, but a table does not.
                Ok(AccountResponse { account }) if account.id == *id => {
                    missing.reused.extend((account.created > req.point.0 / 1_000_000_000).then_some(account.id));
                }
                Err(error) if !error.is(&NOT_FOUND) => return Err(inner::as_own(error)),
                _ => missing.ids.push(id.clone()),
            }
        }
    }
    Ok(missing)
}
