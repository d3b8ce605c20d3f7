//! The endpoints `Serve`, `Reply` and `Workers`.

use super::hub::Hub;
use super::link::{Message, Note};
use super::pool::{lost, within};
use super::ticket::Ticket;
use crate::api::*;
use futures::StreamExt;
use futures::future::{Either, select};
use guest::gateway::SharedGateway;
use sdk::prelude::*;
use std::pin::pin;
use std::time::Duration;
use wire::error::reasons::BAD_FIELD;

const HEARTBEAT: Duration = Duration::from_secs(5);
/// How long a node waits for another to confirm a `Reply`.
const FORWARD_WAIT: Duration = Duration::from_secs(2);
/// How long `Workers` waits for a further node's list. A node without workers may send none.
const LIST_WAIT: Duration = Duration::from_millis(500);

pub async fn serve(cx: Cx, req: ServeRequest, mut out: Sink<ServeResponse>) -> Result<()> {
    if let Some(name) = req.endpoints.iter().find(|name| !is_endpoint(name)) {
        let why = "must have only letters and digits, and start with a capital letter";
        return Err(BAD_FIELD.refuse(format!("endpoints: {name:?} {why}")));
    }
    let hub = Hub::of(&cx);
    let name = req.name.clone();
    let mut worker = hub.pool.register(req);
    let heartbeat = ServeResponse::default().ticket(worker.ticket.print(&name));
    // Only a sandbox has no deadline. It has no concurrent callers either, so the stream would wait for ever.
    while out.send(heartbeat.clone()).await.is_ok() && cx.time_left().is_some() {
        let mut next_heartbeat = pin!(check_later(&cx));
        loop {
            match out.unless_closed(select(&mut next_heartbeat, worker.items.next())).await {
                Ok(Either::Left((checked, _))) => break checked?,
                Ok(Either::Right((Some(item), _))) => {
                    if out.send(item).await.is_err() {
                        return Ok(());
                    }
                }
                Ok(Either::Right((None, _))) | Err(_) => return Ok(()),
            }
        }
        worker.review();
    }
    Ok(())
}

/// Waits for the next heartbeat, and fails if the installation is then removed or erased. A new installation of the same
/// name has another account, which the worker finds only by reconnecting.
async fn check_later(cx: &Cx) -> Result<()> {
    // tidy: sleep because heartbeats are periodic
    cx.sleep(HEARTBEAT).await;
    let Some(gateway) = cx.node_context().resource::<SharedGateway>() else { return Ok(()) };
    // A removal is reported before a missing grant.
    let checked = gateway.0.check_grant(cx.account(), String::new()).await;
    checked.err().filter(sdk::is_account_blocked).map_or(Ok(()), Err)
}

pub async fn reply(cx: Cx, req: ReplyRequest) -> Result<ReplyResponse> {
    let ticket = Ticket::parse(&req.ticket)?;
    let hub = Hub::of(&cx);
    if ticket.node == cx.node_context().node() {
        return hub.pool.reply(ticket, req);
    }
    let mut conversation = hub.link.begin();
    conversation.send(ticket.node, Note::Reply(req));
    match within(&cx, FORWARD_WAIT, conversation.next()).await {
        Some(Message { note: Note::Replied(result), .. }) => result,
        _ => Err(lost("the node of the ticket's stream does not answer: repeat the reply while that stream is open")),
    }
}

pub async fn list(cx: Cx, _: WorkersRequest) -> Result<WorkersResponse> {
    let mut workers = connected(&cx, |_| false).await;
    workers.sort_by(|a, b| (&a.label, a.node).cmp(&(&b.label, b.node)));
    Ok(WorkersResponse { workers })
}

/// Collects the workers of all nodes, or only until they are enough.
pub async fn connected(cx: &Cx, is_enough: impl Fn(&[Worker]) -> bool) -> Vec<Worker> {
    let hub = Hub::of(cx);
    let mut conversation = hub.link.begin();
    conversation.broadcast(Note::List);
    let mut workers = hub.pool.list();
    while !is_enough(&workers)
        && let Some(Message { note: Note::Listed(more), .. }) = within(cx, LIST_WAIT, conversation.next()).await
    {
        workers.extend(more);
    }
    workers
}
