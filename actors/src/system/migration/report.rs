//! `_.UpgradeReport`, `_.DismissUpgradeReport` and `_.ReviewUpgrade`.

use super::group::{self, Task};
use super::{DismissUpgradeReportResponse, ReviewUpgradeRequest, UpgradeReportRequest, UpgradeReportResponse};
use super::{UpgradeFinding, declared};
use crate::call::{Answer, Call, Pending};
use crate::system::System;
use sdk::Error;
use sdk::migration::{ReviewRequest, ReviewResponse};
use sdk::runtime::{cursor, keys};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Instant;
use wire::Bytes;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::rpc::RequestId;

/// Returns the next page that has findings. Its cursor is a group's position and a key.
pub(crate) async fn read(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: UpgradeReportRequest = decode(&call.body)?;
    let task = Task::Report(Some(request.account).filter(|account| !account.is_empty()));
    let (mut nth, mut from): (usize, Bytes) = read_cursor(&request.cursor)?;
    while let Some(group) = system.cluster.data_groups().nth(nth) {
        let page = group::run(system, group, &task, from, call.deadline).await?;
        (nth, from) = page.next.map_or((nth + 1, Bytes::default()), |next| (nth, next));
        if !page.findings.is_empty() {
            let cursor = cursor::write(&encode(&(nth, from))?);
            let findings = page.findings.into_iter().map(|(account, finding)| UpgradeFinding::of(&account, finding));
            return encode(&UpgradeReportResponse { findings: findings.collect(), cursor });
        }
    }
    encode(&UpgradeReportResponse::default())
}

pub(crate) async fn dismiss(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    for group in system.cluster.data_groups().collect::<Vec<_>>() {
        group::run(system, group, &Task::Dismiss, Bytes::default(), call.deadline).await?;
    }
    encode(&DismissUpgradeReportResponse {})
}

/// Where a review continues.
#[derive(Default, Serialize, Deserialize)]
struct ReviewPosition {
    /// The position among the migration's reviews.
    nth: usize,
    /// The key from which the next account is searched.
    accounts: Bytes,
    /// The review's own cursor within that account.
    within: String,
}

/// Calls one review for one page of one account. `dispatch` reaches internal endpoints.
pub(crate) async fn review(
    system: &System,
    call: Call,
    dispatch: impl FnOnce(Call) -> Pending,
) -> Result<Vec<u8>, Error> {
    let mut at: ReviewPosition = read_cursor(&decode::<ReviewUpgradeRequest>(&call.body)?.cursor)?;
    let Some(endpoint) = (declared(system)?.reviews)().into_iter().nth(at.nth) else {
        return encode(&UpgradeReportResponse::default());
    };
    let mut findings = vec![];
    match first_account(system, endpoint.service, &at.accounts, call.deadline).await? {
        None => at = ReviewPosition { nth: at.nth + 1, ..ReviewPosition::default() },
        Some(account) => {
            let request = serde_json::to_value(ReviewRequest { cursor: at.within }).map_err(unreadable)?;
            let body = (endpoint.request_from_json)(request)?.into();
            let (owner, request_id) = (account.as_str().into(), RequestId::None);
            let call = Call { account: owner, endpoint: endpoint.clone(), request_id, body, ..call };
            let Answer::Reply(reply) = dispatch(call).await? else { return Err(unreadable("it is a stream")) };
            let page: ReviewResponse =
                serde_json::from_value((endpoint.response_to_json)(&reply)?).map_err(unreadable)?;
            findings.extend(page.findings.into_iter().map(|finding| UpgradeFinding::of(&account, finding)));
            if page.cursor.is_empty() {
                at.accounts = Bytes(keys::successor(&keys::rows_within(Some(&account))));
            }
            at.within = page.cursor;
        }
    }
    encode(&UpgradeReportResponse { findings, cursor: cursor::write(&encode(&at)?) })
}

/// Returns the first account from the key `from` on that has rows of `service` in any group.
async fn first_account(
    system: &System,
    service: &str,
    from: &Bytes,
    deadline: Instant,
) -> Result<Option<String>, Error> {
    let (task, mut accounts) = (Task::FirstAccount(service.into()), vec![]);
    for group in system.cluster.data_groups().collect::<Vec<_>>() {
        let mut next = Some(from.clone());
        while let Some(from) = next {
            let page = group::run(system, group, &task, from, deadline).await?;
            accounts.extend(page.account);
            next = page.next;
        }
    }
    Ok(accounts.into_iter().min())
}

fn read_cursor<T: Default + DeserializeOwned>(given: &str) -> Result<T, Error> {
    match given {
        "" => Ok(T::default()),
        given => decode(&cursor::read(given)?).map_err(|_| cursor::foreign()),
    }
}

fn unreadable(why: impl std::fmt::Display) -> Error {
    reasons::PANICKED.refuse(format!("a review of the migration has the wrong form: {why}"))
}
