//! Runs a call through its [`Shortcut`].

use crate::accounts::{self, quota::Share};
use actors::call::{Answer, Call, Dispatch};
use sdk::shortcut::{Attempt, Shortcut};
use std::sync::Arc;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Key, Kind};

/// Sends the query that replaces `call`, which has been admitted as a query, and then runs the handler that finishes it
/// if that is needed.
pub(super) async fn run(
    dispatcher: &Arc<dyn Dispatch>,
    share: Option<&mut Share>,
    (shortcut, key, body): (Arc<Shortcut>, Key, Vec<u8>),
    call: Call,
) -> Result<Answer, Error> {
    let Call { account, deadline, trace, .. } = call;
    let call_to = |endpoint: Endpoint, body: Vec<u8>| {
        let (account, request_id) = (account.clone(), RequestId::None);
        Call { account, endpoint, request_id, deadline, trace, body: body.into(), stale_ok: false }
    };
    let as_own = |error: Error| Error { id: String::new(), ..error };
    let answer = dispatcher.call_with_key(call_to(shortcut.query.clone(), body), key).await.map_err(as_own)?;
    let (Answer::Reply(reply) | Answer::Stale(reply)) = answer else { unreachable!("a query is not a stream") };
    let Attempt { rows, is_unfinished, body, .. } = wire::endpoint::decode(&reply)?;
    drop(reply);
    sdk::trace::note_rows(rows);
    if !is_unfinished {
        return Ok(Answer::Reply(body.0.into()));
    }
    let mut dispatcher = dispatcher.clone();
    if let Some(share) = share {
        // This returns the query's fairness permit, because each further step takes one of its own.
        share.take_turn(Kind::Handler, deadline).await;
        dispatcher = share.for_handler(dispatcher, None);
    }
    dispatcher.call(call_to(accounts::callable(shortcut.finish.clone()), body.0)).await.map_err(as_own)
}
