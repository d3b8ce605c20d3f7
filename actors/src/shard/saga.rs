//! Replies held until everything a call has sent, and what that has sent, has ended (P9).
//!
//! A chain's row counts by names, not by number: what a message reports as sent may have ended, and said so, before that
//! report arrives. `open` are those known of that have not ended, `early` those that ended and were not known of yet.

use super::idempotency::Decided;
use super::outbox::{decode, encode, prefix};
use super::{Now, ReplyTo, Shard};
use bytes::Bytes;
use sdk::Error;
use sdk::runtime::{Layered, Op, Rows, value::Value};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Tag of a chain's row.
const SAGA: u8 = 9;

/// A chain's row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Saga {
    open: BTreeSet<u64>,
    early: BTreeSet<u64>,
    /// The first refusal told of.
    refused: Option<Error>,
    /// What the call answers unless something of it was refused.
    reply: wire::Bytes,
    /// `wallet.transfer`
    endpoint: String,
    /// Where the reply is kept under the call's request id.
    once: Option<wire::Bytes>,
}

/// A message that ended, as its receiver tells.
pub(super) struct SagaReport {
    pub(super) saga: u64,
    pub(super) done: u64,
    pub(super) more: Vec<u64>,
    pub(super) refused: Option<Error>,
}

/// Who waited for a chain, and what they hear.
pub(super) type SagaResult = (Vec<ReplyTo>, Decided);

impl Saga {
    pub(super) fn of(sent: Vec<u64>, reply: &Bytes, endpoint: String, once: Option<&Bytes>) -> Saga {
        let (open, once) = (sent.into_iter().collect(), once.map(|key| wire::Bytes(key.to_vec())));
        Saga { open, early: BTreeSet::new(), refused: None, reply: wire::Bytes(reply.to_vec()), endpoint, once }
    }

    /// Whether that was the last of it.
    fn on_report(&mut self, SagaReport { done, more, refused, .. }: SagaReport) -> bool {
        if self.refused.is_none() {
            self.refused = refused;
        }
        for sent in more {
            if !self.early.remove(&sent) {
                self.open.insert(sent);
            }
        }
        if !self.open.remove(&done) {
            self.early.insert(done);
        }
        self.open.is_empty()
    }

    fn decided(&self) -> Decided {
        match &self.refused {
            None => Ok(self.reply.0.clone().into()),
            // Of the call that its caller made, not of a message it never heard of.
            Some(refused) => Err(Error { id: self.endpoint.clone(), ..refused.clone() }),
        }
    }
}

/// The row of a chain.
pub(super) fn row(service: &str, saga: u64, what: &Saga) -> Result<Op, Error> {
    Ok(Op::Put { key: key(service, saga), value: encode(what)? })
}

fn key(service: &str, saga: u64) -> Bytes {
    let mut key = prefix(SAGA, service);
    key.extend_from_slice(&saga.to_be_bytes());
    key.into()
}

impl Shard {
    /// A message of a chain kept here has ended: the effects of that, and if it was the last, who waits and for what.
    pub(super) fn on_saga_report(
        &mut self,
        report: SagaReport,
        rows: &dyn Rows,
        now: Now,
    ) -> Result<(Vec<Op>, Option<SagaResult>), Error> {
        let (service, number) = (self.service.name(), report.saga);
        let staged = Layered { base: rows, delta: &self.staged };
        let Some(bytes) = staged.get(&key(service, number))? else {
            tracing::error!(service, saga = number, "a message reports to a chain that is not there");
            return Ok((vec![], None));
        };
        let mut saga: Saga = decode(&bytes)?;
        if !saga.on_report(report) {
            return Ok((vec![row(service, number, &saga)?], None));
        }
        let decided = saga.decided();
        let mut ops = vec![Op::Delete { key: key(service, number) }];
        if let Some(once) = saga.once.map(|key| Bytes::from(key.0))
            && let Some(row) = staged.get(&once)?
        {
            // One that belongs to another call is left alone.
            let record = super::idempotency::decode(&Value::decode("~once", row)?.payload)?;
            if record.saga() == Some(number) {
                let due = super::idempotency::settled_due(&once, now.time);
                ops.extend(super::idempotency::store(service, once, &record.settled(&decided), due)?);
            }
        }
        let waiting = self.settling.remove(&number).unwrap_or_default();
        Ok((ops, Some((waiting, decided))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(done: u64, more: &[u64]) -> SagaReport {
        SagaReport { saga: 1, done, more: more.to_vec(), refused: None }
    }

    #[test]
    fn a_chain_ends_with_the_last_of_it_in_whatever_order_that_is_told() {
        // 1 sends 3 and 4, 3 sends 5.
        let reports = [(1, vec![3, 4]), (2, vec![]), (3, vec![5]), (4, vec![]), (5, vec![])];
        let mut orders: Vec<Vec<usize>> = vec![vec![]];
        for _ in 0..reports.len() {
            let longer = |order: &Vec<usize>| -> Vec<Vec<usize>> {
                let left = (0..reports.len()).filter(|i| !order.contains(i));
                left.map(|i| [order.as_slice(), &[i]].concat()).collect()
            };
            orders = orders.iter().flat_map(longer).collect();
        }
        assert_eq!(orders.len(), 120);
        for order in orders {
            let mut saga = Saga::of(vec![1, 2], &Bytes::new(), "e".into(), None);
            let finished: Vec<bool> =
                order.iter().map(|i| saga.on_report(report(reports[*i].0, &reports[*i].1))).collect();
            assert!(finished[4] && !finished[..4].contains(&true), "{order:?}: {finished:?}");
        }
    }
}
