//! Answers the other listed nodes while this node belongs to no cluster.
//!
//! The first node of the list may create a cluster based on the answer "I belong to no cluster". That answer is
//! therefore given only while this node has no join request in flight. Otherwise an admission could already be on its
//! way, and the node would join a cluster after reporting that it had none. [`Turn`] is the lock that is held during a
//! join request. Answers to the other nodes need no lock, because those nodes never create a cluster. The first node
//! never sends a request to itself, so there is no deadlock.

use super::list::{List, shown};
use super::messages::{Answer, Ask};
use bytes::Bytes;
use cluster::member::kind;
use cluster::meta::request::MetaResponse as Meta;
use cluster::transport::Inbound;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc::Receiver;
use wire::Error;
use wire::error::reasons;
use wire::ids::NodeId;

/// The most nodes that are remembered for having a different `--join` list, so that each is logged only once.
const REMEMBERED: usize = 64;

/// This node's progress in forming a cluster. It stays locked while the node has a formation or join request in flight.
#[derive(Default)]
pub struct Turn {
    /// The node has been admitted to a cluster or is creating one.
    pub over: bool,
    /// The id of the process that this node last found at the first address of the list.
    pub first: Option<u64>,
}

/// A node that belongs to no cluster. Clones share the same state.
#[derive(Clone)]
pub struct Waiting {
    /// The addresses of the nodes that form the cluster. It is `None` without `--expect`, and the node then joins any
    /// cluster that admits it.
    pub list: Option<Arc<List>>,
    /// A random id that identifies this process.
    pub life: u64,
    pub turn: Arc<tokio::sync::Mutex<Turn>>,
    told: Arc<Mutex<BTreeSet<String>>>,
}

impl Waiting {
    pub fn new(list: Option<List>) -> Waiting {
        Waiting { list: list.map(Arc::new), life: rand::random(), turn: Arc::default(), told: Arc::default() }
    }

    async fn answer(&self, ask: &Ask) -> Answer {
        let Some(list) = &self.list else { return Answer::Joining };
        if ask.list != *list.addresses() {
            let (theirs, ours) = (shown(&ask.list), shown(list.addresses()));
            let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
            if told.len() < REMEMBERED && told.insert(ask.from.clone()) {
                tracing::error!(
                    from = ask.from,
                    theirs,
                    ours,
                    "refused a node with a different address list; all nodes need the same --expect and --join"
                );
            }
            return Answer::Refused(format!(
                "different lists in --join: that node has {ours}, but this node has {theirs}; all need the same list"
            ));
        }
        let turn = if ask.from == list.first() { Some(self.turn.lock().await) } else { self.turn.try_lock().ok() };
        match turn {
            Some(turn) if turn.over => Answer::Entering,
            turn => Answer::Forming { at: list.own().into(), life: self.life, first: turn.and_then(|turn| turn.first) },
        }
    }
}

#[async_trait::async_trait]
impl Inbound for Waiting {
    fn raft(&self, _: NodeId, _: Bytes) {}

    async fn call(&self, _: NodeId, what: u8, body: Bytes, _: Duration) -> Result<Bytes, Error> {
        let answer = match what {
            kind::FORM => {
                let ask = wire::codec::decode(&body);
                let ask: Ask = ask.map_err(|why| reasons::BAD_BODY.refuse(format!("bad formation request: {why}")))?;
                wire::codec::encode(&self.answer(&ask).await)
            }
            kind::META => wire::codec::encode(&Meta::NotYet(match &self.list {
                Some(list) => format!("it is still waiting to form a cluster of {}", shown(list.addresses())),
                None => "it is still waiting to join a cluster itself".into(),
            })),
            _ => return Err(reasons::NO_LEADER.refuse("this node belongs to no cluster yet").retry_after_ms(500)),
        };
        answer.map(Bytes::from).map_err(|why| reasons::BAD_BODY.refuse(why.to_string()))
    }

    async fn snapshot(
        &self,
        _: NodeId,
        _: Bytes,
        _: Receiver<Bytes>,
        _: tokio::sync::watch::Sender<Option<u64>>,
    ) -> Result<(), String> {
        Err("this node belongs to no cluster yet".into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    fn waiting(own: &str) -> Waiting {
        Waiting::new(Some(List::of(2, &["a:1".into(), "b:1".into()], own).unwrap()))
    }

    fn ask(from: &str) -> Ask {
        Ask { list: ["a:1", "b:1"].map(String::from).into(), from: from.into() }
    }

    #[test]
    fn the_first_node_gets_no_answer_while_this_node_has_a_request_in_flight() {
        let node = waiting("b:1");
        let mut turn = node.turn.try_lock().unwrap();
        turn.first = Some(5);
        let asked = ask("a:1");
        let mut answer = Box::pin(node.answer(&asked));
        assert_eq!((&mut answer).now_or_never(), None);
        drop(turn);
        let life = node.life;
        assert_eq!(answer.now_or_never(), Some(Answer::Forming { at: "b:1".into(), life, first: Some(5) }));
    }

    #[test]
    fn an_admitted_node_never_again_reports_that_it_has_no_cluster() {
        let node = waiting("b:1");
        node.turn.try_lock().unwrap().over = true;
        assert_eq!(node.answer(&ask("a:1")).now_or_never(), Some(Answer::Entering));
    }

    #[test]
    fn a_different_address_list_is_refused_unless_the_node_was_started_without_expect() {
        let other = Ask { list: ["a:1", "c:1"].map(String::from).into(), from: "c:1".into() };
        let Some(Answer::Refused(why)) = waiting("a:1").answer(&other).now_or_never() else { panic!() };
        assert!(why.contains("a:1, b:1") && why.contains("a:1, c:1"), "{why}");
        assert_eq!(Waiting::new(None).answer(&other).now_or_never(), Some(Answer::Joining));
    }
}
