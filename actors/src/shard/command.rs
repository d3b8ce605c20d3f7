//! Runs one command on the speculative state: at most once for each request id, and with all of its effects or none.

use super::batch::Batch;
use super::idempotency::{self, CommandResult, Hashed, IdempotencyRecord, Place};
use super::outgoing::IdGenerator;
use super::queued::{Command, RunCommand};
use super::retries::EarlierCall;
use super::sessions::{SessionVerdict, sessions_full};
use super::{Now, ReplyTo, Shard, saga};
use crate::call::log_panic;
use crate::invariants::{never_early, own_rows};
use crate::mutants::Mutant;
use bytes::Bytes;
use sdk::runtime::{Due, Effects, Layered, Op, Outgoing, Rows, Scope};
use sdk::trace::{self, Trace};
use sdk::{Endpoint, Error, Time, Tx};
use sha2::{Digest, Sha256};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;

/// The maximum size of one command's effects. An entry that does not fit into a log batch would stop the node.
pub const EFFECTS_BYTES_MAX: usize = 4 << 20;

/// The rows, time and random seed with which a command runs.
#[derive(Clone, Copy)]
pub(super) struct RunContext<'a> {
    pub(super) rows: &'a dyn Rows,
    pub(super) now: Now,
    pub(super) seed: [u8; 32],
}

impl Shard {
    /// Runs `command` and adds its effects and reply to `batch`. An error that depends on no row is returned at once.
    pub(super) fn run_one(
        &mut self,
        mut command: Command,
        rows: &dyn Rows,
        now: Now,
        seed: [u8; 32],
        batch: &mut Batch,
    ) {
        command.reply.taken(now.instant);
        if let Err(error) = self.admit(&command, now) {
            return command.reply.send(Err(error));
        }
        let place = match command.request_id {
            RequestId::Session { client, n, low } => Some(self.sessions.place(&command.account, client, n, low)),
            RequestId::None | RequestId::Caller(_) => None,
        };
        let key = idempotency::key(&command, place);
        // Skip the lookup for a session's new call. It has no record, but its key may still hold the record of an
        // earlier call that the client no longer waits for.
        if let Some(key) = key.as_ref().filter(|_| place.is_none_or(|at| at.is_taken)) {
            match self.earlier_call(&command, key, rows, now.time) {
                Ok(None) => {}
                Ok(Some(EarlierCall { key, record, is_same })) => {
                    if let Some(saga) = record.saga().filter(|_| is_same) {
                        return self.hold(saga, command.reply, batch);
                    }
                    // The record may not be committed yet, so the reply waits for this batch and is never sent before
                    // the record is durable.
                    return match record.replay(&key, is_same, &self.cipher) {
                        Ok(result) => batch.replies.push_replayed(command.reply, result),
                        Err(refused) => batch.replies.push(command.reply, Err(refused)),
                    };
                }
                Err(error) => return command.reply.send(Err(error)),
            }
        }
        // This comes after the lookup, so that a retry gets the result of the first attempt even on a full disk.
        if let Some(error) = command.disk_full.clone() {
            return command.reply.send(Err(error));
        }
        let on = RunContext { rows, now, seed };
        let once = key.map(|key| self.prepare_record(&mut command, key, place, &on)).transpose();
        match once.and_then(|once| Ok((once, self.execute(Execution::of(&command), rows, now, seed)?))) {
            Ok((once, output)) => self.finish(command, once, output, on, batch),
            Err(error) => command.reply.send(Err(error)),
        }
    }

    /// Computes the hash for a command's record, and moves a command that creates an entity to that entity.
    fn prepare_record(
        &self,
        command: &mut Command,
        key: Bytes,
        place: Option<Place>,
        on: &RunContext<'_>,
    ) -> Result<IdempotencyKey, Error> {
        let created = self.new_entity(command, on)?;
        let named = created.as_deref().filter(|_| place.is_none());
        let hash = self.hash(command, named.unwrap_or(&command.entity), None);
        let hashed = named.map(|entity| Hashed { entity: entity.into(), key: None });
        if let Some(entity) = created {
            command.entity = entity;
        }
        Ok(IdempotencyKey { key, hash, hashed, place })
    }

    /// Runs the admission checks that do not need to read any row.
    fn admit(&self, command: &Command, now: Now) -> Result<(), Error> {
        if command.deadline <= now.instant || command.reply.is_gone() {
            return Err(reasons::DEADLINE.refuse("the call's deadline passed before it ran"));
        }
        if let Some(rest) = self.quarantine.remaining(&command.account, &command.entity, now.instant) {
            let error = reasons::OVERLOADED.refuse("this entity is quarantined because calls to it failed repeatedly");
            return Err(error.retry_after_ms(rest.as_millis() as u32 + 1));
        }
        if let RequestId::Session { client, n, .. } = command.request_id {
            match self.sessions.verdict(&command.account, client, n) {
                SessionVerdict::Accept => {}
                SessionVerdict::Answered => {
                    let error = reasons::ID_REUSED.refuse("this is a late duplicate of an already answered call");
                    // The record is gone, so it is unknown whether the call ran.
                    return Err(error.with_outcome(Outcome::Unknown));
                }
                SessionVerdict::Full => return Err(sessions_full()),
            }
        }
        Ok(())
    }

    /// Runs the command's function. Its effects and its result take effect together. An `Err` means that the command
    /// reached no result, so nothing happens and no record is stored.
    pub(super) fn execute(
        &mut self,
        command: Execution<'_>,
        rows: &dyn Rows,
        now: Now,
        seed: [u8; 32],
    ) -> Result<CommandOutput, Error> {
        let wrong = self.mutants.has(Mutant::WrongAccount).then(|| "another".into());
        let scope = Scope {
            account: wrong.unwrap_or_else(|| Scope::space(command.endpoint, command.account)),
            caller: command.account.clone(),
            service: command.endpoint.service,
            entity: command.entity.clone(),
            now: now.time,
            public_url: self.public_url.clone(),
            key: self.key,
            tables: self.tables.clone(),
        };
        let staged = Layered { base: rows, delta: &self.staged };
        let mut tx = Tx::new(scope, &staged, seed).with_format(self.format);
        if let Some(due) = command.fired {
            never_early(due.due, self.due_by(now.time)).map_err(|violation| command.violation_error(&violation))?;
            tx.fire(due);
        }
        // The command can touch only its own overlay, so a panic loses that and nothing else (P2).
        match catch_unwind(AssertUnwindSafe(|| trace::with(command.trace, || (command.run)(&mut tx, command.body)))) {
            Ok(Ok(reply)) => {
                let Effects { delta, outgoing, launches, reply_until: until } = tx.into_effects();
                let ops = delta.into_ops();
                own_rows(command.account, &ops).map_err(|violation| command.violation_error(&violation))?;
                self.quarantine.succeeded(command.account, command.entity);
                if !command.from_message {
                    self.outbox
                        .check_capacity(self.receivers(command.account, &outgoing))
                        .map_err(|e| e.at(&command.endpoint.id()))?;
                }
                let sent = outgoing.iter().map(sent_bytes).sum::<usize>();
                match ops.iter().map(size_bytes).sum::<usize>() + sent + reply.len() {
                    0..=EFFECTS_BYTES_MAX => {
                        Ok(CommandOutput { ops, outgoing, launches, result: Ok(reply.into()), until })
                    }
                    bytes => {
                        let id = command.endpoint.id();
                        let detail = format!("{id} would change {bytes} bytes; the limit is {EFFECTS_BYTES_MAX}");
                        Err(reasons::TOO_LARGE.refuse(detail).at(&id))
                    }
                }
            }
            Ok(Err(error)) if error.is_refusal() && !self.mutants.has(Mutant::RefuseAtOnce) => {
                Ok(CommandOutput { result: Err(error.at(&command.endpoint.id())), ..CommandOutput::default() })
            }
            Ok(Err(error)) => Err(error.at(&command.endpoint.id())),
            Err(panic) => {
                log_panic("a command", &command.endpoint.id(), command.account, panic.as_ref());
                self.quarantine.panicked(command.account.clone(), command.entity.clone(), now.instant);
                let error = reasons::PANICKED.refuse(format!("{} failed; nothing was changed", command.endpoint.id()));
                let error = error.at(&command.endpoint.id());
                if self.mutants.has(Mutant::PanicKeepsOverlay) {
                    return Ok(CommandOutput {
                        ops: tx.into_effects().delta.into_ops(),
                        result: Err(error),
                        ..CommandOutput::default()
                    });
                }
                Err(error)
            }
        }
    }

    fn finish(
        &mut self,
        command: Command,
        once: Option<IdempotencyKey>,
        output: CommandOutput,
        on: RunContext<'_>,
        batch: &mut Batch,
    ) {
        let RunContext { now, seed, .. } = on;
        let CommandOutput { mut ops, outgoing, launches, result, until } = output;
        let account = command.account.clone();
        let mut id_generator = IdGenerator::new(seed);
        let settles = command.endpoint.settles && !self.mutants.has(Mutant::SettleAtOnce);
        let saga = (settles && !outgoing.is_empty()).then(|| id_generator.next());
        let me = self.shard_id.end();
        let encoded =
            self.encode_messages(&command.account, &outgoing, saga.map(|saga| (&me, saga)), now, &mut id_generator);
        let mut encoded = match encoded {
            Ok(encoded) => encoded,
            Err(error) => return command.reply.send(Err(error)),
        };
        if let (Some(saga), Ok(reply)) = (saga, &result) {
            let once = once.as_ref().map(|once| &once.key);
            let what = saga::Saga::of(encoded.ids.clone(), reply, command.endpoint.id(), once);
            match saga::row(self.shard_id.service, saga, &what) {
                Ok(row) => ops.push(row),
                Err(error) => return command.reply.send(Err(error)),
            }
        }
        if let Some(IdempotencyKey { key, hash, hashed, place }) = once {
            let record = match saga {
                Some(saga) => IdempotencyRecord::pending(&command, hash, saga),
                None => {
                    IdempotencyRecord::of(command.endpoint.sensitive, &key, hash, &result, &self.cipher, || nonce(seed))
                }
            };
            let low = idempotency::flags(&command, now.time, until);
            let record = IdempotencyRecord { hashed, low, ..record };
            // A pending record stays until its saga has ended, however long that takes.
            let due = if saga.is_some() { None } else { idempotency::due(&command, now.time, until) };
            match idempotency::store(command.endpoint.service, key, &record.at(place), due) {
                Ok(rows) if self.mutants.has(Mutant::DeferRequestRow) => {
                    rows.iter().for_each(|op| self.staged.stage(batch.n, op.clone()));
                    self.deferred.extend(rows);
                }
                Ok(rows) => ops.extend(rows),
                Err(error) => return command.reply.send(Err(error)),
            }
            if let Some(place) = place {
                for slot in self.sessions.insert(command.account.clone(), place, now.time) {
                    let key = idempotency::session_key(command.endpoint.service, &command.account, place.client, slot);
                    ops.push(Op::Delete { key });
                }
            }
        }
        if command.endpoint.frees {
            // A command that frees space is not told whether the disk is full, so its messages, which may need space,
            // always go through the outbox.
            self.enqueue(std::mem::take(&mut encoded), &mut ops);
        }
        batch.launch(&account, launches);
        self.stage(batch, ops);
        match saga {
            Some(saga) => self.hold(saga, command.reply, batch),
            None => batch.replies.push(command.reply, result),
        }
        self.dispatch(encoded, on, None, batch);
    }

    /// Holds the reply until `saga` has ended. Until then the caller can learn only that the command ran.
    fn hold(&mut self, saga: u64, reply: ReplyTo, batch: &mut Batch) {
        batch.replies.note(reply.progress());
        self.settling.entry(saga).or_default().push(reply);
    }
}

/// A command to run, whether it comes from a call, a message or a timer.
#[derive(Clone, Copy)]
pub(super) struct Execution<'a> {
    pub(super) account: &'a Arc<str>,
    pub(super) entity: &'a Arc<str>,
    pub(super) endpoint: &'a Endpoint,
    pub(super) run: &'a RunCommand,
    pub(super) body: &'a [u8],
    pub(super) trace: Trace,
    /// The timer that triggered the command, if any.
    pub(super) fired: Option<&'a Due>,
    /// Whether the command comes from a message. Such a command may send messages even if the outbox is at its limit,
    /// because two shards with full channels to each other would otherwise deadlock.
    pub(super) from_message: bool,
}

impl Execution<'_> {
    fn of(command: &Command) -> Execution<'_> {
        let Command { account, entity, endpoint, run, body, .. } = command;
        Execution {
            account,
            entity,
            endpoint,
            run,
            body,
            trace: command.reply.trace(),
            fired: None,
            from_message: false,
        }
    }

    /// Logs a violated invariant, and returns the error for the caller.
    fn violation_error(&self, violation: &str) -> Error {
        let endpoint = self.endpoint.id();
        tracing::error!(endpoint, violation, "discarded a command that violated an invariant");
        reasons::PANICKED.refuse(format!("{violation}; nothing was changed")).at(&endpoint)
    }
}

/// The effects and the result of a command.
pub(super) struct CommandOutput {
    pub(super) ops: Vec<Op>,
    pub(super) outgoing: Vec<Outgoing>,
    pub(super) launches: Vec<sdk::runtime::Envelope>,
    pub(super) result: CommandResult,
    /// When the idempotency record expires, if the command set a time.
    until: Option<Time>,
}

impl Default for CommandOutput {
    fn default() -> CommandOutput {
        CommandOutput { ops: vec![], outgoing: vec![], launches: vec![], result: Ok(Bytes::new()), until: None }
    }
}

fn sent_bytes(out: &Outgoing) -> usize {
    let of = |letter: &sdk::runtime::Envelope| letter.body.len() + letter.entity.len() + 256;
    of(&out.letter) + out.undo.as_ref().map_or(0, of)
}

/// A nonce that is derived from the command's seed and reveals nothing about the command's random values.
fn nonce(seed: [u8; 32]) -> [u8; 12] {
    *Sha256::new().chain_update("nonce").chain_update(seed).finalize().first_chunk().expect("SHA-256 has 32 bytes")
}

fn size_bytes(op: &Op) -> usize {
    match op {
        Op::Put { key, value } => key.len() + value.len(),
        Op::Delete { key } => key.len(),
        Op::DeleteRange { from, to } => from.len() + to.len(),
    }
}

/// The key of a command's idempotency record, and the hash of the call that it belongs to.
struct IdempotencyKey {
    key: Bytes,
    hash: [u8; 16],
    hashed: Option<Hashed>,
    place: Option<Place>,
}
