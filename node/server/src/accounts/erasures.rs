//! Records when an account was erased, so that a node which keeps something of it outside the groups can find out later,
//! even if it was down at the time.

use super::api::Done;
use super::{ask, rows};
use actors::call::{Answer, Call, Dispatch};
use actors::router::Router;
use actors::system::account_data::EraseRequest;
use sdk::{Read, Result, Row, Service, Time, Tx, View};
use std::time::Instant;
use wire::{api_types, endpoints};

/// When `_.Erase` was last called for an account that still exists.
static ERASED: Row<Time> = Row::new("last_erasure");

endpoints! { account:
    frees Command RecordErasure(RecordErasureRequest) -> Done, key account;
    Query ReadErasure(ReadErasureRequest) -> Erasure, key account;
}

api_types! {
    /// Records that an account's data is about to be erased.
    pub struct RecordErasureRequest {
        /// The account.
        pub account: String,
    }

    /// Reads whether and when an account was erased.
    pub struct ReadErasureRequest {
        /// The account.
        pub account: String,
    }

    /// Says since when an account has had its present data.
    pub struct Erasure {
        /// Whether the account is deleted.
        pub is_deleted: bool,
        /// When it was created, unless it is built in or unknown.
        pub created: Option<Time>,
        /// When its data was last erased.
        pub erased: Option<Time>,
        /// The time in the cluster.
        pub now: Time,
    }
}

pub(super) fn declare(service: Service) -> Service {
    service.row(&ERASED).command(record_erasure).query(read_erasure)
}

fn record_erasure(tx: &mut Tx, _: RecordErasureRequest) -> Result<Done> {
    if rows::find(tx)?.is_some_and(|account| !account.deleted) {
        tx.put(&ERASED, &tx.now())?;
    }
    Ok(Done {})
}

fn read_erasure(view: &View, _: ReadErasureRequest) -> Result<Erasure> {
    let account = rows::find(view)?.unwrap_or_default();
    Ok(Erasure { is_deleted: account.deleted, created: account.created, erased: view.get(&ERASED)?, now: view.now() })
}

/// Answers `_.Erase`. The record comes first, so that an interrupted erasure has one too.
pub(crate) async fn erase(router: &Router, call: Call) -> Result<Answer> {
    let EraseRequest { account } = wire::endpoint::decode(&call.body)?;
    ask(router, &RecordErasureRequest { account }, call.deadline).await?;
    router.call(call).await
}

pub(crate) async fn read(router: &Router, account: &str, deadline: Instant) -> Result<Erasure> {
    ask(router, &ReadErasureRequest { account: account.into() }, deadline).await
}
