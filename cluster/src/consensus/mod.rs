//! The Raft state machines of all replicas of one node, combined in one pure [`Core`].
//!
//! The core has no I/O, clock or threads, and its only randomness comes from a seed. A *driver* (the runtime or the
//! simulator) passes it [`Input`]s and the current time, and carries out the [`Effect`]s that it returns. One such call
//! is a *turn*. The rules of `docs/internals/raft.md` are implemented here and cited by section. No code outside this
//! module names the underlying library, raft-rs 0.7.0. A panic in this module must end the process, because the library
//! panics instead of continuing in a state that it does not understand.
//!
//! A driver must keep this contract:
//! - It collects the inputs of a turn first and reads the clock afterwards (Raft §1.1).
//! - It carries out effects of the same kind in order. The `Append`s of all groups go through one queue. It reports
//!   `Synced(id)` in that order, and only when that batch and all earlier ones are on disk.
//! - It carries out a group's `Apply`s in order, and writes the rows in one batch with the applied index, its term and
//!   any new [`Conf`]. Then it reports `Applied`. It reports `Flushed` only when that state is on disk.
//! - For a `Flip`, it waits for the group's earlier applies, makes the generation live, syncs, and reports `Flipped`.
//! - It stops the node if [`Core::rolled_back`] returns a value after a turn.

mod archive;
mod commits;
mod convert;
mod copied;
mod copy_state;
mod core;
mod delayed;
mod effect;
mod failover;
mod holds;
mod in_progress;
mod input;
mod install;
mod log_tail;
mod logger;
mod membership;
mod memory;
mod mutants;
mod outgoing;
mod proposals;
mod read_queue;
mod reads;
mod ready;
mod recent_commit;
mod replica;
mod restart;
mod retention;
mod role;
mod rollback;
mod seed;
mod settings;
mod short_rounds;
mod shrink;
mod snapshot;
mod step;
#[cfg(test)]
mod tests;
mod unsynced;
mod view;
mod windows;

pub use self::core::Core;
pub use copy_state::CopyView;
pub use effect::{ChangeRejection, Committed, Effect, EntryPayload, Outcome, Sync};
pub use failover::FailedDial;
pub use input::{BatchId, Change, Generation, Input, SnapshotHandle, SnapshotId, StagedSnapshot, Ticket};
pub use log_tail::{LogTail, unapplied_tail};
pub use mutants::{Mutant, Mutants};
pub use recent_commit::CAUGHT_UP_WITHIN;
pub use role::Role;
pub use seed::{Conf, Damage, LogHealth, LogSeed, ReplicaSeed, StateSeed};
pub use settings::Settings;
pub use step::brings_entries;
pub use view::{GroupView, PeerState, PeerView};
