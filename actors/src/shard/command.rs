//! Running one command: once, over the staged view, with nothing half done.

use super::batch::Batch;
use super::idempotency::{self, Decided, IdempotencyRecord};
use super::outgoing::IdGenerator;
use super::sessions::SessionVerdict;
use super::{Mutant, Now, ReplyTo, Shard, saga};
use crate::call::log_panic;
use crate::invariants::{never_early, own_rows};
use bytes::Bytes;
use sdk::runtime::{Due, Effects, Layered, Op, Outgoing, Rows, Scope};
use sdk::{Endpoint, Error, Time, Tx};
use sha2::{Digest, Sha256};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Instant;
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The most one command may change: an entry must fit into a batch of the log, or it would stop the node.
pub const EFFECTS_BYTES_MAX: usize = 4 << 20;

/// The erased function of a command endpoint.
pub type RunCommand = Arc<dyn Fn(&mut Tx, &[u8]) -> Result<Vec<u8>, Error> + Send + Sync>;

/// A command on its way to its entity.
pub struct Command {
    pub account: Arc<str>,
    pub entity: Arc<str>,
    pub endpoint: Endpoint,
    pub run: RunCommand,
    pub request_id: RequestId,
    pub body: Bytes,
    pub deadline: Instant,
    /// Why it may not run, unless it has already: it would make a full disk fuller.
    pub no_room: Option<Error>,
    pub reply: ReplyTo,
}

impl Command {
    /// What it counts for in a queue's budget.
    pub fn size_bytes(&self) -> usize {
        self.body.len() + self.entity.len() + 256
    }

    /// Of account and entity.
    pub fn entity_hash(&self) -> u64 {
        xxh3_64_with_seed(self.entity.as_bytes(), xxh3_64(self.account.as_bytes()))
    }
}

impl Shard {
    /// Runs `command` and adds its effects and reply to `batch`. What can be said without looking at rows is said at once.
    pub(super) fn run_one(&mut self, command: Command, rows: &dyn Rows, now: Now, seed: [u8; 32], batch: &mut Batch) {
        command.reply.taken(now.instant);
        if let Err(error) = self.admit(&command, now) {
            return command.reply.send(Err(error));
        }
        let once = idempotency::key(&command)
            .map(|key| IdempotencyKey { hash: idempotency::hash(&command, &self.cipher), key });
        if let Some(IdempotencyKey { key, hash }) = &once {
            match self.find_record(&command, key, rows, now) {
                Ok(None) => {}
                Ok(Some(record)) if record.is_of(*hash) && record.saga().is_some() => {
                    return self.hold(record.saga().unwrap_or_default(), command.reply, batch);
                }
                // Found staged or committed: the answer waits for this batch, so it is never told before it holds.
                Ok(Some(record)) => {
                    return match record.replay(key, *hash, &self.cipher) {
                        Ok(decided) => batch.replies.push_replayed(command.reply, decided),
                        Err(refused) => batch.replies.push(command.reply, Err(refused)),
                    };
                }
                Err(error) => return command.reply.send(Err(error)),
            }
        }
        // Behind what is kept: whoever asks again hears what became of the first try.
        if let Some(error) = command.no_room.clone() {
            return command.reply.send(Err(error));
        }
        match self.execute(Execution::of(&command), rows, now, seed) {
            Ok(done) => self.finish(command, once, done, now, seed, batch),
            Err(error) => command.reply.send(Err(error)),
        }
    }

    /// What is kept under the command's id: its own reply, or the tombstone of the id.
    fn find_record(
        &self,
        command: &Command,
        key: &[u8],
        rows: &dyn Rows,
        now: Now,
    ) -> Result<Option<IdempotencyRecord>, Error> {
        if let RequestId::Session { client, n, .. } = command.request_id
            && !self.sessions.holds(&command.account, client, n)
        {
            // The index knows every row of a session: nearly every call is new, and spares the disk's rows a look.
            return Ok(None);
        }
        let staged = Layered { base: rows, delta: &self.staged };
        let own = idempotency::find(&staged, key, now.time)?;
        match (own, idempotency::tombstone_key(command)) {
            (None, Some(tombstone)) if !self.mutants.has(Mutant::NoTombstone) => {
                idempotency::find(&staged, &tombstone, now.time)
            }
            (own, _) => Ok(own),
        }
    }

    /// Refusals that depend on no row.
    fn admit(&self, command: &Command, now: Now) -> Result<(), Error> {
        if command.deadline <= now.instant || command.reply.is_gone() {
            return Err(reasons::DEADLINE.refuse("the call's time was over before it ran"));
        }
        if let Some(rest) = self.quarantine.remaining(&command.account, &command.entity, now.instant) {
            let error = reasons::OVERLOADED.refuse("calls to this entity failed again and again: it rests");
            return Err(error.retry_after_ms(rest.as_millis() as u32 + 1));
        }
        if let RequestId::Session { client, n, .. } = command.request_id {
            match self.sessions.verdict(&command.account, client, n) {
                SessionVerdict::Accept => {}
                SessionVerdict::Answered => {
                    let error = reasons::ID_REUSED.refuse("a late copy of a call that was answered");
                    // Whether it ran, the rows no longer say.
                    return Err(error.with_outcome(Outcome::Unknown));
                }
                SessionVerdict::Full => {
                    return Err(reasons::OVERLOADED.refuse("too many clients").retry_after_ms(1000));
                }
            }
        }
        Ok(())
    }

    /// What a command decided: its effects and its reply, which become true together. Or an error: it did not decide,
    /// nothing happened and nothing is kept.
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
        let mut tx = Tx::new(scope, &staged, seed);
        if let Some(due) = command.fired {
            never_early(due.due, self.due_by(now.time)).map_err(|violation| command.violation_error(&violation))?;
            tx.fire(due);
        }
        // The command's own overlay is all it can touch: a panic takes that with it and nothing else (P2).
        match catch_unwind(AssertUnwindSafe(|| (command.run)(&mut tx, command.body))) {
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
                        Ok(CommandOutput { ops, outgoing, launches, decided: Ok(reply.into()), until })
                    }
                    bytes => {
                        let id = command.endpoint.id();
                        let detail = format!("{id} would change {bytes} bytes at once, of {EFFECTS_BYTES_MAX}");
                        Err(reasons::TOO_LARGE.refuse(detail).at(&id))
                    }
                }
            }
            Ok(Err(error)) if error.is_refusal() && !self.mutants.has(Mutant::RefuseAtOnce) => {
                Ok(CommandOutput { decided: Err(error.at(&command.endpoint.id())), ..CommandOutput::default() })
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
                        decided: Err(error),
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
        done: CommandOutput,
        now: Now,
        seed: [u8; 32],
        batch: &mut Batch,
    ) {
        let CommandOutput { mut ops, outgoing, launches, decided, until } = done;
        let account = command.account.clone();
        let mut id_generator = IdGenerator::new(seed);
        let settles = command.endpoint.settles && !self.mutants.has(Mutant::SettleAtOnce);
        let saga = (settles && !outgoing.is_empty()).then(|| id_generator.next());
        let me = self.shard_id.end();
        let encoded =
            self.encode_messages(&command.account, &outgoing, saga.map(|saga| (&me, saga)), now, &mut id_generator);
        let encoded = match encoded {
            Ok(encoded) => encoded,
            Err(error) => return command.reply.send(Err(error)),
        };
        if let (Some(saga), Ok(reply)) = (saga, &decided) {
            let once = once.as_ref().map(|once| &once.key);
            let what = saga::Saga::of(encoded.ids.clone(), reply, command.endpoint.id(), once);
            match saga::row(self.shard_id.service, saga, &what) {
                Ok(row) => ops.push(row),
                Err(error) => return command.reply.send(Err(error)),
            }
        }
        if let Some(IdempotencyKey { key, hash }) = once {
            let record = match saga {
                Some(saga) => IdempotencyRecord::pending(&command, hash, saga),
                None => IdempotencyRecord::of(&command, &key, hash, &decided, &self.cipher, || nonce(seed)),
            };
            // What is pending stays until its end is known, however long that takes.
            let due = if saga.is_some() { None } else { idempotency::due(&command, now.time, until) };
            match idempotency::store(command.endpoint.service, key, &record, due) {
                Ok(rows) if self.mutants.has(Mutant::DeferRequestRow) => {
                    rows.iter().for_each(|op| self.staged.stage(batch.n, op.clone()));
                    self.deferred.extend(rows);
                }
                Ok(rows) => ops.extend(rows),
                Err(error) => return command.reply.send(Err(error)),
            }
            if let RequestId::Session { client, n, low } = command.request_id {
                for old in self.sessions.insert(command.account.clone(), client, n, low, now.time) {
                    ops.push(Op::Delete {
                        key: idempotency::session_key(command.endpoint.service, &command.account, client, old),
                    });
                }
            }
        }
        self.enqueue(encoded, &mut ops);
        batch.launch(&account, launches);
        self.stage(batch, ops);
        match saga {
            Some(saga) => self.hold(saga, command.reply, batch),
            None => batch.replies.push(command.reply, decided),
        }
    }

    /// The answer comes when `chain` has ended; until then its caller hears at most that it ran.
    fn hold(&mut self, saga: u64, reply: ReplyTo, batch: &mut Batch) {
        batch.replies.note(reply.progress());
        self.settling.entry(saga).or_default().push(reply);
    }
}

/// A command, whoever wants it run.
#[derive(Clone, Copy)]
pub(super) struct Execution<'a> {
    pub(super) account: &'a Arc<str>,
    pub(super) entity: &'a Arc<str>,
    pub(super) endpoint: &'a Endpoint,
    pub(super) run: &'a RunCommand,
    pub(super) body: &'a [u8],
    /// The timer that wants it run.
    pub(super) fired: Option<&'a Due>,
    /// A message wants it run: what it sends has room however many wait, or two full lanes would wait for each other for ever.
    pub(super) from_message: bool,
}

impl Execution<'_> {
    fn of(command: &Command) -> Execution<'_> {
        let Command { account, entity, endpoint, run, body, .. } = command;
        Execution { account, entity, endpoint, run, body, fired: None, from_message: false }
    }

    /// What its caller hears of a broken invariant.
    fn violation_error(&self, violation: &str) -> Error {
        let endpoint = self.endpoint.id();
        tracing::error!(endpoint, violation, "a command is discarded");
        reasons::PANICKED.refuse(format!("{violation}; nothing was changed")).at(&endpoint)
    }
}

/// What a command that decided wants to happen.
pub(super) struct CommandOutput {
    pub(super) ops: Vec<Op>,
    pub(super) outgoing: Vec<Outgoing>,
    pub(super) launches: Vec<sdk::runtime::Letter>,
    pub(super) decided: Decided,
    /// When what is kept of the reply goes, if the command says so.
    until: Option<Time>,
}

impl Default for CommandOutput {
    fn default() -> CommandOutput {
        CommandOutput { ops: vec![], outgoing: vec![], launches: vec![], decided: Ok(Bytes::new()), until: None }
    }
}

fn sent_bytes(out: &Outgoing) -> usize {
    let of = |letter: &sdk::runtime::Letter| letter.body.len() + letter.entity.len() + 256;
    of(&out.letter) + out.undo.as_ref().map_or(0, of)
}

/// Of the same seed as the command's randomness, and telling nothing of it.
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

/// Where the command's reply is kept, and for which call.
struct IdempotencyKey {
    key: Bytes,
    hash: [u8; 16],
}
