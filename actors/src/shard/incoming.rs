//! Receives messages: each message of a channel is *taken* (processed) once and in order (P7, P8).
//!
//! The channel's high-water mark advances in the same log entry as the message's effects.

use super::batch::Batch;
use super::command::{CommandOutput, Execution, RunContext};
use super::outbox::{channel_prefix, decode, encode};
use super::outgoing::{EncodedMessages, IdGenerator};
use super::parked::{park, parked};
use super::saga::SagaReport;
use super::{Now, Shard};
use crate::messaging::{Invocation, Message, MessageKind, SagaLink, ShardAddress};
use crate::mutants::Mutant;
use crate::stored_name;
use sdk::Error;
use sdk::runtime::{Layered, Op, Rows, Run};
use std::sync::Arc;
use wire::error::reasons;

/// The key tag of the rows that hold each channel's high-water mark: the number of the last processed message.
pub(super) const HIGH_WATER_MARK: u8 = 7;

/// A message or timer whose command panics this many times is not tried again (P2).
pub(super) const PANICS_MAX: u32 = 3;

/// The final outcome of a message's command.
type FinalOutcome = Result<CommandOutput, Error>;

/// A message, its sender and its number in the channel.
#[derive(Clone, Copy)]
pub(super) struct Incoming<'a> {
    pub(super) from: &'a ShardAddress,
    /// A message that is delivered locally has no number.
    pub(super) n: Option<u64>,
    pub(super) message: &'a Message,
    /// Set while the disk is full: the error for messages that would use more space.
    pub(super) disk_full: Option<&'a Error>,
}

impl Shard {
    /// The number of the last message from `from` that this shard has processed, including uncommitted effects.
    pub(super) fn mark(&self, from: &ShardAddress, rows: &dyn Rows) -> Result<u64, Error> {
        let staged = Layered { base: rows, delta: &self.staged };
        let row = staged.get(&channel_prefix(HIGH_WATER_MARK, self.shard_id.service, from))?;
        row.map_or(Ok(0), |bytes| decode(&bytes))
    }

    /// Processes the next message of a channel, and adds its effects to `batch`. An error means that nothing happened
    /// and that the message must be delivered again later.
    pub(super) fn receive(
        &mut self,
        incoming: Incoming<'_>,
        on: RunContext<'_>,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        let sent = self.take(incoming, on, batch)?;
        self.dispatch(sent, on, incoming.disk_full, batch);
        Ok(())
    }

    /// Adds a message's effects to `batch`, and returns the messages that it sends, which the caller must dispatch. An
    /// error means that nothing happened.
    pub(super) fn take(
        &mut self,
        incoming: Incoming<'_>,
        on: RunContext<'_>,
        batch: &mut Batch,
    ) -> Result<EncodedMessages, Error> {
        let (Incoming { from, n, message, .. }, now) = (incoming, on.now);
        let mut id_generator = IdGenerator::new(on.seed);
        let saga = message.link.as_ref().map(|link| (&link.end, link.saga));
        let (mut ops, mut encoded, mut refused, mut waiting) = (vec![], EncodedMessages::default(), None, None);
        let mut done = None;
        match &message.what {
            MessageKind::Report { saga, done, more, refused } => {
                let report = SagaReport { saga: *saga, done: *done, more: more.clone(), refused: refused.clone() };
                (ops, waiting) = self.on_saga_report(report, on.rows, now)?;
            }
            MessageKind::Letter { letter, undo } => match self.run_invocation(incoming, letter, on)? {
                Ok(output) => done = Some(output),
                Err(error) => {
                    match undo {
                        Some(_) if self.mutants.has(Mutant::NoUndo) => {}
                        Some(undo) => {
                            let to = self.shard_id.shard_of(&message.account, &from.service, &undo.entity);
                            encoded.add(
                                to,
                                &message.account,
                                MessageKind::Undo(undo.clone()),
                                saga,
                                now,
                                &mut id_generator,
                            )?;
                        }
                        // The saga reports the error to its caller.
                        None if saga.is_some() => {}
                        None => ops.push(self.park(incoming, &error, now)?),
                    }
                    refused = Some(error);
                }
            },
            // An undo is allowed on a full disk, because it finishes work that has already begun.
            MessageKind::Undo(letter) => {
                match self.run_invocation(Incoming { disk_full: None, ..incoming }, letter, on)? {
                    Ok(output) => done = Some(output),
                    Err(error) => ops.push(self.park(incoming, &error, now)?),
                }
            }
        }
        let (mut to_report, mut launches) = (message.link.as_ref(), vec![]);
        if let Some(done) = done {
            // If this message sends exactly one further message, the new message inherits this message's id in the
            // saga, and one report covers both.
            let sent = done.outgoing.len();
            let hands_over = sent == 1 || (sent > 1 && self.mutants.has(Mutant::ShareSagaId));
            if let Some(link) = to_report.take_if(|_| hands_over) {
                (0..sent).for_each(|_| id_generator.reuse(link.id));
            }
            encoded = self.encode_messages(&message.account, &done.outgoing, saga, now, &mut id_generator)?;
            (ops, launches) = (done.ops, done.launches);
        }
        if let Some(n) = n {
            let key = channel_prefix(HIGH_WATER_MARK, self.shard_id.service, from).into();
            ops.push(Op::Put { key, value: encode(&n)? });
        }
        if let Some(SagaLink { end, saga, id }) = to_report {
            let (saga, done, more) = (*saga, *id, encoded.ids.clone());
            if self.shard_id.is(end) {
                // This shard holds the saga, so it is updated in this same entry.
                let (more, result) = self.on_saga_report(SagaReport { saga, done, more, refused }, on.rows, now)?;
                ops.extend(more);
                waiting = result;
            } else {
                let what = MessageKind::Report { saga, done, more, refused };
                encoded.add(end.clone(), &message.account, what, None, now, &mut id_generator)?;
            }
        }
        batch.launch(&message.account.as_str().into(), launches);
        self.stage(batch, ops);
        if let Some((waiting, result)) = waiting {
            waiting.into_iter().for_each(|reply| batch.replies.push_replayed(reply, result.clone()));
        }
        Ok(encoded)
    }

    /// Runs a message's command, even if its entity is quarantined. The outer error means that it cannot run yet.
    fn run_invocation(
        &mut self,
        incoming: Incoming<'_>,
        letter: &Invocation,
        on: RunContext<'_>,
    ) -> Result<FinalOutcome, Error> {
        let Incoming { message, disk_full, .. } = incoming;
        let service = self.service.clone();
        let Some((endpoint, Run::Command(run))) = stored_name::endpoint(&service, &letter.endpoint) else {
            // The endpoint is unknown here, but a node with a newer binary may become the leader and run the command.
            let id = format!("{}.{}", service.name(), letter.endpoint);
            return Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("this node's binary has no command {id}")));
        };
        if let Some(full) = disk_full.filter(|_| !endpoint.frees) {
            return Err(full.clone());
        }
        let (account, entity): (Arc<str>, Arc<str>) = (message.account.as_str().into(), letter.entity.as_str().into());
        let body = match sdk::runtime::Envelope::request(endpoint, &letter.body.0) {
            Ok(body) => body,
            Err(error) => return Ok(Err(error.at(&endpoint.id()))),
        };
        if let Err(error) = endpoint.check(&body) {
            return Ok(Err(error.at(&endpoint.id())));
        }
        let execution = Execution {
            account: &account,
            entity: &entity,
            endpoint,
            run,
            body: &body,
            trace: sdk::trace::of_body(&letter.body.0),
            fired: None,
            from_message: true,
        };
        // Retries are immediate, because waiting for an entity that panics would block all later messages of the
        // channel.
        self.execute_with_retries(execution, on.rows, on.now, on.seed)
    }

    fn park(&self, Incoming { from, n, message, .. }: Incoming<'_>, why: &Error, now: Now) -> Result<Op, Error> {
        // A parked message's id includes its number in the channel. A locally delivered message has no number, so it
        // fails here and goes through the outbox first.
        let n = n.ok_or_else(|| why.clone())?;
        tracing::warn!(service = self.shard_id.service, from = from.service, %why, "parked a rejected message");
        park(self.shard_id.service, self.shard_id.group, n, &parked(from, message.clone(), why.clone(), now.time))
    }
}
