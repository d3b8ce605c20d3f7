//! Gives a call to one worker, and waits for its answer. A free worker of this node is preferred.

use super::hub::Hub;
use super::link::{Conversation, Message, Note};
use super::pool::{SLOT_WAIT, Slot, Work, lost, within};
use crate::api::*;
use futures::future::{Either, select};
use guest::http::HttpResponse;
use sdk::prelude::*;
use std::pin::pin;
use std::time::Duration;

/// The part of the caller's time limit that is kept for storing the answer and replying.
const REPLY_TIME: Duration = Duration::from_millis(300);
/// The search is repeated, because a worker may have connected to a node that had none.
const FIND_EVERY: Duration = Duration::from_millis(250);
const CHECK_EVERY: Duration = Duration::from_millis(500);
/// After this many intervals without a note from the worker's node, the call counts as lost.
const SILENT_MAX: u32 = 6;

enum Place {
    Here(Slot),
    Elsewhere(u64, Conversation),
}

/// Returns the checked answer of a worker, which gets at most `timeout` for it.
pub async fn run(cx: &Cx, mut work: Work, timeout: Duration) -> Result<HttpResponse> {
    let hub = Hub::of(cx);
    let began = cx.node_context().now();
    let time = cx.time_left().map_or(SLOT_WAIT + timeout, |left| left.saturating_sub(REPLY_TIME).max(left / 2));
    loop {
        let place = match hub.pool.try_reserve(&work.item.endpoint) {
            Some(slot) => Place::Here(slot),
            None => Box::pin(find(cx, &hub, &work.item.endpoint, began.plus(SLOT_WAIT.min(time)))).await?,
        };
        work.item.time_ms = cx.node_context().now().until(began.plus(time)).min(timeout).as_millis() as u32;
        match place {
            Place::Here(slot) => {
                if let Some(result) = slot.hand_over(cx, &mut work) {
                    return result.await;
                }
            }
            Place::Elsewhere(node, conversation) => {
                if let Some(result) = Box::pin(run_elsewhere(cx, &hub, node, conversation, &work)).await {
                    return result;
                }
            }
        }
    }
}

/// Waits for the first free slot on any node.
async fn find(cx: &Cx, hub: &Hub, endpoint: &str, until: Time) -> Result<Place> {
    let no_worker = || NO_WORKER.refuse(format!("no worker for {endpoint} is connected and free")).retry_after_ms(100);
    let now = cx.node_context().now();
    if now >= until {
        return Err(no_worker());
    }
    let mut conversation = hub.link.begin();
    if let Some(node) = hub.node_with_room(endpoint, now) {
        return Ok(Place::Elsewhere(node, conversation));
    }
    let found = {
        let here = pin!(hub.pool.reserve(endpoint));
        let elsewhere = pin!(first_offer(cx, &mut conversation, endpoint));
        within(cx, now.until(until), select(here, elsewhere)).await.map(|found| match found {
            Either::Left((slot, _)) => Either::Left(slot),
            Either::Right((node, _)) => Either::Right(node),
        })
    };
    Ok(match found.ok_or_else(no_worker)? {
        Either::Left(slot) => Place::Here(slot),
        Either::Right(node) => Place::Elsewhere(node, conversation),
    })
}

/// Frees the slots that other nodes hold for a search, however that ends.
struct Search<'a> {
    conversation: &'a mut Conversation,
    chosen: Option<u64>,
}

impl Drop for Search<'_> {
    fn drop(&mut self) {
        self.conversation.broadcast(Note::Withdraw { except: self.chosen });
    }
}

async fn first_offer(cx: &Cx, conversation: &mut Conversation, endpoint: &str) -> u64 {
    let mut search = Search { conversation, chosen: None };
    loop {
        search.conversation.broadcast(Note::Find { endpoint: endpoint.into() });
        if let Some(Message { from, note: Note::Offer, .. }) = within(cx, FIND_EVERY, search.conversation.next()).await
        {
            return *search.chosen.insert(from);
        }
    }
}

/// Sends the work to another node. Returns `None` if that node has given it to no worker.
async fn run_elsewhere(
    cx: &Cx,
    hub: &Hub,
    node: u64,
    mut conversation: Conversation,
    work: &Work,
) -> Option<Result<HttpResponse>> {
    conversation.send(node, Note::Run { item: work.item.clone(), declaration: work.declared.comparable.clone() });
    let mut silent = 0;
    let (result, has_room) = loop {
        match within(cx, CHECK_EVERY, conversation.next()).await.map(|message| message.note) {
            Some(Note::Done { result, has_room }) => break (Some(result), has_room),
            Some(Note::Declined) => break (None, false),
            Some(Note::Running) => silent = 0,
            Some(_) => {}
            None if silent + 1 == SILENT_MAX => return Some(Err(lost("the worker's node has stopped answering"))),
            None => {
                silent += 1;
                conversation.send(node, Note::Check);
            }
        }
    };
    hub.set_node_with_room(&work.item.endpoint, has_room.then_some(node), cx.node_context().now());
    result
}
