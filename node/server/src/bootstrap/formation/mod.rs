//! Cluster formation with `--expect N`: N nodes that start in any order become one cluster, and never two (P20).
//!
//! Every node gets the same address list. The first node in string order creates the cluster, and the others join it as
//! they would join any cluster. [`decide`] holds the rule and its proof, [`waiting`] answers other nodes meanwhile, and
//! this file holds the loop.

mod decide;
mod list;
mod messages;
pub mod waiting;

pub use list::{List, ListError};
pub use messages::Answer;

use crate::bootstrap::join::{Joined, Joiner, Refused, said_by};
use cluster::member::kind;
use cluster::trust::Keyring;
use decide::{Next, Round, next};
use futures::future::join_all;
use messages::Ask;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::time::sleep_until;
use waiting::Waiting;

const EVERY: Duration = Duration::from_millis(100);

/// The result of formation for a node that had no cluster.
pub enum Formed {
    /// This node must create the cluster.
    Founds,
    Joined(Box<Joined>),
}

/// Polls the listed nodes until this node may create the cluster, or an existing cluster admits it.
pub async fn form(list: &List, waiting: &Waiting, keyring: &Keyring) -> Result<Formed, Refused> {
    let others: Vec<String> = list.others().cloned().collect();
    let mut joiner = Joiner::new(&others, keyring);
    let mut before = Round::new();
    loop {
        let mut turn = waiting.turn.lock().await;
        let now = round(list, keyring).await;
        if let Some(Ok(Answer::Forming { life, .. })) = now.get(list.first()) {
            turn.first = Some(*life);
        }
        let waits = match next(list, waiting.life, &before, &now) {
            Next::Refused { by, why } => return Err(Refused { by, why }),
            Next::Found => {
                turn.over = true;
                return Ok(Formed::Founds);
            }
            Next::Join => match joiner.ask().await? {
                Ok(joined) => {
                    turn.over = true;
                    return Ok(Formed::Joined(Box::new(joined)));
                }
                Err(waits) => waits,
            },
            Next::Wait(waits) => waits,
        };
        drop(turn);
        joiner.check_rejections(now.values().filter_map(|heard| heard.as_ref().err()), others.len())?;
        joiner.say(&waits, || {
            let (founds, command) = (list.first(), list.command());
            format!(
                "waiting for all listed nodes before {founds} creates the cluster; start the missing ones: {command}"
            )
        });
        before = now;
        sleep_until((Instant::now() + EVERY).into()).await;
    }
}

/// Asks all other listed nodes for their state, concurrently.
async fn round(list: &List, keyring: &Keyring) -> Round {
    let ask = Ask { list: list.addresses().clone(), from: list.own().into() };
    let body = bytes::Bytes::from(wire::codec::encode(&ask).unwrap_or_default());
    let asked = list.others().map(|address| {
        let body = body.clone();
        async move { (address.clone(), said_by(address, keyring, kind::FORM, &body).await) }
    });
    join_all(asked).await.into_iter().collect::<BTreeMap<_, _>>()
}

/// Returns the answer that a cluster member gives to every formation request.
pub fn member() -> Result<bytes::Bytes, wire::Error> {
    let answer = wire::codec::encode(&Answer::Member);
    answer.map(bytes::Bytes::from).map_err(|why| wire::error::reasons::BAD_BODY.refuse(why.to_string()))
}
