//! Running one command: once, over the staged view, with nothing half done.

use super::batch::Batch;
use super::kept::{self, Decided, Kept};
use super::post::Numbers;
use super::sessions::Place;
use super::{Mutant, Now, ReplyTo, Shard, chains};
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
        let once = kept::key(&command).map(|key| Once { hash: kept::hash(&command, &self.seal), key });
        if let Some(Once { key, hash }) = &once {
            match self.find_kept(&command, key, rows, now) {
                Ok(None) => {}
                Ok(Some(kept)) if kept.is_of(*hash) && kept.chain().is_some() => {
                    return self.hold(kept.chain().unwrap_or_default(), command.reply, batch);
                }
                // Found staged or committed: the answer waits for this batch, so it is never told before it holds.
                Ok(Some(kept)) => {
                    return match kept.again(key, *hash, &self.seal) {
                        Ok(decided) => batch.replies.push_kept(command.reply, decided),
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
        match self.execute(Work::of(&command), rows, now, seed) {
            Ok(done) => self.finish(command, once, done, now, seed, batch),
            Err(error) => command.reply.send(Err(error)),
        }
    }

    /// What is kept under the command's id: its own reply, or the tombstone of the id.
    fn find_kept(&self, command: &Command, key: &[u8], rows: &dyn Rows, now: Now) -> Result<Option<Kept>, Error> {
        if let RequestId::Session { client, n, .. } = command.request_id
            && !self.sessions.holds(&command.account, client, n)
        {
            // The index knows every row of a session: nearly every call is new, and spares the disk's rows a look.
            return Ok(None);
        }
        let staged = Layered { base: rows, delta: &self.staged };
        let own = kept::find(&staged, key, now.time)?;
        match (own, kept::tombstone_key(command)) {
            (None, Some(tombstone)) if !self.mutants.has(Mutant::NoTombstone) => {
                kept::find(&staged, &tombstone, now.time)
            }
            (own, _) => Ok(own),
        }
    }

    /// Refusals that depend on no row.
    fn admit(&self, command: &Command, now: Now) -> Result<(), Error> {
        if command.deadline <= now.instant || command.reply.is_gone() {
            return Err(reasons::DEADLINE.refuse("the call's time was over before it ran"));
        }
        if let Some(rest) = self.quarantine.rests(&command.account, &command.entity, now.instant) {
            let error = reasons::OVERLOADED.refuse("calls to this entity failed again and again: it rests");
            return Err(error.retry_after_ms(rest.as_millis() as u32 + 1));
        }
        if let RequestId::Session { client, n, .. } = command.request_id {
            match self.sessions.place(&command.account, client, n) {
                Place::Fine => {}
                Place::Answered => {
                    let error = reasons::ID_REUSED.refuse("a late copy of a call that was answered");
                    // Whether it ran, the rows no longer say.
                    return Err(error.with_outcome(Outcome::Unknown));
                }
                Place::Full => return Err(reasons::OVERLOADED.refuse("too many clients").retry_after_ms(1000)),
            }
        }
        Ok(())
    }

    /// What a command decided: its effects and its reply, which become true together. Or an error: it did not decide,
    /// nothing happened and nothing is kept.
    pub(super) fn execute(
        &mut self,
        command: Work<'_>,
        rows: &dyn Rows,
        now: Now,
        seed: [u8; 32],
    ) -> Result<Done, Error> {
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
            never_early(due.due, self.due_by(now.time)).map_err(|violation| command.broke(&violation))?;
            tx.fire(due);
        }
        // The command's own overlay is all it can touch: a panic takes that with it and nothing else (P2).
        match catch_unwind(AssertUnwindSafe(|| (command.run)(&mut tx, command.body))) {
            Ok(Ok(reply)) => {
                let Effects { delta, outgoing, launches, reply_until: until } = tx.into_effects();
                let ops = delta.into_ops();
                own_rows(command.account, &ops).map_err(|violation| command.broke(&violation))?;
                self.quarantine.ran_well(command.account, command.entity);
                if !command.follows {
                    self.outbox
                        .room(self.receivers(command.account, &outgoing))
                        .map_err(|e| e.at(&command.endpoint.id()))?;
                }
                let sent = outgoing.iter().map(sent_bytes).sum::<usize>();
                match ops.iter().map(size_bytes).sum::<usize>() + sent + reply.len() {
                    0..=EFFECTS_BYTES_MAX => Ok(Done { ops, outgoing, launches, decided: Ok(reply.into()), until }),
                    bytes => {
                        let id = command.endpoint.id();
                        let detail = format!("{id} would change {bytes} bytes at once, of {EFFECTS_BYTES_MAX}");
                        Err(reasons::TOO_LARGE.refuse(detail).at(&id))
                    }
                }
            }
            Ok(Err(error)) if error.is_refusal() && !self.mutants.has(Mutant::RefuseAtOnce) => {
                Ok(Done { decided: Err(error.at(&command.endpoint.id())), ..Done::default() })
            }
            Ok(Err(error)) => Err(error.at(&command.endpoint.id())),
            Err(panic) => {
                let what = panic_text(panic.as_ref());
                tracing::error!(
                    endpoint = command.endpoint.id(),
                    account = &**command.account,
                    panic = what,
                    "a command panicked"
                );
                self.quarantine.panicked(command.account.clone(), command.entity.clone(), now.instant);
                let error = reasons::PANICKED.refuse(format!("{} failed; nothing was changed", command.endpoint.id()));
                let error = error.at(&command.endpoint.id());
                if self.mutants.has(Mutant::PanicKeepsOverlay) {
                    return Ok(Done {
                        ops: tx.into_effects().delta.into_ops(),
                        decided: Err(error),
                        ..Done::default()
                    });
                }
                Err(error)
            }
        }
    }

    fn finish(
        &mut self,
        command: Command,
        once: Option<Once>,
        done: Done,
        now: Now,
        seed: [u8; 32],
        batch: &mut Batch,
    ) {
        let Done { mut ops, outgoing, launches, decided, until } = done;
        let account = command.account.clone();
        let mut numbers = Numbers::new(seed);
        let settles = command.endpoint.settles && !self.mutants.has(Mutant::SettleAtOnce);
        let chain = (settles && !outgoing.is_empty()).then(|| numbers.next());
        let me = self.seat.end();
        let posted = self.letters(&command.account, &outgoing, chain.map(|chain| (&me, chain)), now, &mut numbers);
        let posted = match posted {
            Ok(posted) => posted,
            Err(error) => return command.reply.send(Err(error)),
        };
        if let (Some(chain), Ok(reply)) = (chain, &decided) {
            let once = once.as_ref().map(|once| &once.key);
            let what = chains::Chain::of(posted.ids.clone(), reply, command.endpoint.id(), once);
            match chains::row(self.seat.service, chain, &what) {
                Ok(row) => ops.push(row),
                Err(error) => return command.reply.send(Err(error)),
            }
        }
        if let Some(Once { key, hash }) = once {
            let kept = match chain {
                Some(chain) => Kept::pending(&command, hash, chain),
                None => Kept::of(&command, &key, hash, &decided, &self.seal, || nonce(seed)),
            };
            // What is pending stays until its end is known, however long that takes.
            let due = if chain.is_some() { None } else { kept::due(&command, now.time, until) };
            match kept::keep(command.endpoint.service, key, &kept, due) {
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
                        key: kept::session_key(command.endpoint.service, &command.account, client, old),
                    });
                }
            }
        }
        self.post(posted, &mut ops);
        batch.launch(&account, launches);
        self.stage(batch, ops);
        match chain {
            Some(chain) => self.hold(chain, command.reply, batch),
            None => batch.replies.push(command.reply, decided),
        }
    }

    /// The answer comes when `chain` has ended; until then its caller hears at most that it ran.
    fn hold(&mut self, chain: u64, reply: ReplyTo, batch: &mut Batch) {
        batch.replies.note(reply.progress());
        self.settling.entry(chain).or_default().push(reply);
    }
}

/// A command, whoever wants it run.
#[derive(Clone, Copy)]
pub(super) struct Work<'a> {
    pub(super) account: &'a Arc<str>,
    pub(super) entity: &'a Arc<str>,
    pub(super) endpoint: &'a Endpoint,
    pub(super) run: &'a RunCommand,
    pub(super) body: &'a [u8],
    /// The timer that wants it run.
    pub(super) fired: Option<&'a Due>,
    /// A message wants it run: what it sends has room however many wait, or two full lanes would wait for each other for ever.
    pub(super) follows: bool,
}

impl Work<'_> {
    fn of(command: &Command) -> Work<'_> {
        let Command { account, entity, endpoint, run, body, .. } = command;
        Work { account, entity, endpoint, run, body, fired: None, follows: false }
    }

    /// What its caller hears of a broken invariant.
    fn broke(&self, violation: &str) -> Error {
        let endpoint = self.endpoint.id();
        tracing::error!(endpoint, violation, "a command is discarded");
        reasons::PANICKED.refuse(format!("{violation}; nothing was changed")).at(&endpoint)
    }
}

/// What a command that decided wants to happen.
pub(super) struct Done {
    pub(super) ops: Vec<Op>,
    pub(super) outgoing: Vec<Outgoing>,
    pub(super) launches: Vec<sdk::runtime::Letter>,
    pub(super) decided: Decided,
    /// When what is kept of the reply goes, if the command says so.
    until: Option<Time>,
}

impl Default for Done {
    fn default() -> Done {
        Done { ops: vec![], outgoing: vec![], launches: vec![], decided: Ok(Bytes::new()), until: None }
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
struct Once {
    key: Bytes,
    hash: [u8; 16],
}

/// What a panic said.
pub(crate) fn panic_text(panic: &(dyn std::any::Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("a panic without words")
}
