//! Sagas. A *saga* is the tree of messages that a `settles` command sends, directly or through other messages. The
//! command's reply is held until all of them have ended (P9).
//!
//! A saga's row tracks ids and not a count, because a message may report its end before the report arrives that
//! announces it. `open` holds the announced messages that have not ended, and `early` those that ended before they were
//! announced.

use super::batch::Batch;
use super::idempotency::CommandResult;
use super::outbox::{decode, encode, prefix};
use super::{Command, Now, ReplyTo, Shard};
use crate::messaging::{Message, MessageKind};
use bytes::Bytes;
use sdk::runtime::{Layered, Op, Rows, value::Value};
use sdk::{Error, Reason};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use wire::error::reasons;

/// The error for a call that ran, but whose saga's messages were lost together with a group's last writes.
pub const RESULT_LOST: Reason = Reason::internal("result_lost");

/// The tag of a saga's row.
pub(crate) const SAGA: u8 = 9;
/// The name of the runtime's command that ends a saga whose messages were lost (P31). Its body is the saga's number.
pub(crate) const ABANDON_SAGA: &str = "~AbandonSaga";

/// A saga's row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Saga {
    open: BTreeSet<u64>,
    early: BTreeSet<u64>,
    /// The first rejection that was reported.
    refused: Option<Error>,
    /// The call's reply, if no message is rejected.
    reply: wire::Bytes,
    /// The endpoint that started the saga, such as `wallet.transfer`.
    endpoint: String,
    /// The key of the call's idempotency record.
    once: Option<wire::Bytes>,
}

/// A receiver's report that a message has ended.
pub(super) struct SagaReport {
    pub(super) saga: u64,
    pub(super) done: u64,
    pub(super) more: Vec<u64>,
    pub(super) refused: Option<Error>,
}

/// The callers that waited for a saga, and their result.
pub(super) type SagaResult = (Vec<ReplyTo>, CommandResult);

impl Saga {
    pub(super) fn of(sent: Vec<u64>, reply: &Bytes, endpoint: String, once: Option<&Bytes>) -> Saga {
        let (open, once) = (sent.into_iter().collect(), once.map(|key| wire::Bytes(key.to_vec())));
        Saga { open, early: BTreeSet::new(), refused: None, reply: wire::Bytes(reply.to_vec()), endpoint, once }
    }

    /// Applies a report, and returns whether the saga has ended.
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

    fn result(&self) -> CommandResult {
        match &self.refused {
            None => Ok(self.reply.0.clone().into()),
            // The error names the endpoint that the client called, and not the internal one that rejected the message.
            Some(refused) => Err(Error { id: self.endpoint.clone(), ..refused.clone() }),
        }
    }
}

/// The effect that writes a saga's row.
pub(super) fn row(service: &str, saga: u64, what: &Saga) -> Result<Op, Error> {
    Ok(Op::Put { key: key(service, saga), value: encode(what)? })
}

fn key(service: &str, saga: u64) -> Bytes {
    let mut key = prefix(SAGA, service);
    key.extend_from_slice(&saga.to_be_bytes());
    key.into()
}

/// Returns the service and the number in the key of a saga's row.
pub(crate) fn parse_saga_key(key: &[u8]) -> Result<(String, u64), Error> {
    let number = key.last_chunk().copied().map(u64::from_be_bytes);
    let broken = || reasons::STORAGE.refuse("a saga's row has a malformed key");
    sdk::runtime::keys::service_of(key).zip(number).ok_or_else(broken)
}

/// Returns the number of the saga that an outbox message belongs to or reports to.
pub(crate) fn saga_of_message(row: &[u8]) -> Result<Option<u64>, Error> {
    Ok(match decode(row)? {
        Message { what: MessageKind::Report { saga, .. }, .. } => Some(saga),
        Message { link, .. } => link.map(|link| link.saga),
    })
}

impl Shard {
    /// Runs the command [`ABANDON_SAGA`].
    pub(super) fn abandon_saga(&mut self, command: Command, rows: &dyn Rows, now: Now, batch: &mut Batch) {
        let mut abandon = || {
            let (service, number) = (self.service.name(), wire::endpoint::decode(&command.body)?);
            let staged = Layered { base: rows, delta: &self.staged };
            let Some(row) = staged.get(&key(service, number))? else { return Ok(Bytes::new()) };
            let detail = "the call ran, but its result was lost together with a group's last writes; check whether it \
                          took effect before you repeat it under a new request id";
            let saga = Saga { refused: Some(RESULT_LOST.because(detail).by_cluster()), ..decode(&row)? };
            tracing::warn!(endpoint = saga.endpoint, "ended a call whose messages were lost");
            let (ops, (waiting, result)) = self.end_saga(number, saga, rows, now)?;
            self.stage(batch, ops);
            waiting.into_iter().for_each(|reply| batch.replies.push_replayed(reply, result.clone()));
            Ok(Bytes::new())
        };
        let result = abandon();
        batch.replies.push(command.reply, result);
    }

    /// Applies a report to a saga that this shard holds. Returns the effects and, if the saga has ended, its result.
    pub(super) fn on_saga_report(
        &mut self,
        report: SagaReport,
        rows: &dyn Rows,
        now: Now,
    ) -> Result<(Vec<Op>, Option<SagaResult>), Error> {
        let (service, number) = (self.service.name(), report.saga);
        let staged = Layered { base: rows, delta: &self.staged };
        let Some(bytes) = staged.get(&key(service, number))? else {
            // The saga was lost in a rebuild, or an audit has ended it.
            tracing::warn!(service, saga = number, "received a report for an unknown saga");
            return Ok((vec![], None));
        };
        let mut saga: Saga = decode(&bytes)?;
        if !saga.on_report(report) {
            return Ok((vec![row(service, number, &saga)?], None));
        }
        self.end_saga(number, saga, rows, now).map(|(ops, result)| (ops, Some(result)))
    }

    /// Returns the effects that delete a saga and store its result under its request id.
    fn end_saga(&mut self, number: u64, saga: Saga, rows: &dyn Rows, now: Now) -> Result<(Vec<Op>, SagaResult), Error> {
        let (service, staged) = (self.service.name(), Layered { base: rows, delta: &self.staged });
        let result = saga.result();
        let mut ops = vec![Op::Delete { key: key(service, number) }];
        if let Some(once) = saga.once.map(|key| Bytes::from(key.0))
            && let Some(row) = staged.get(&once)?
        {
            // A record that belongs to another call is left unchanged.
            let record = super::idempotency::decode(&Value::decode("~once", row)?)?;
            if record.saga() == Some(number) {
                let due = record.settled_due(&once, now.time);
                ops.extend(super::idempotency::store(service, once, &record.settled(&result), due)?);
            }
        }
        let waiting = self.settling.remove(&number).unwrap_or_default();
        Ok((ops, (waiting, result)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(done: u64, more: &[u64]) -> SagaReport {
        SagaReport { saga: 1, done, more: more.to_vec(), refused: None }
    }

    #[test]
    fn a_saga_ends_with_its_last_report_in_any_order() {
        // Message 1 sends messages 3 and 4, and message 3 sends message 5.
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
