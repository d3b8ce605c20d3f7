//! Hands out the commands of one round of a shard, and ends an entity's share of the round by time.
//!
//! A command cannot be interrupted, so each entity runs at least one. An entity that has the shard to itself is not
//! limited, because larger rounds make larger batches.

use super::Mailbox;
use crate::clock::monotonic_now;
use crate::shard::Command;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

/// The commands that were taken out of a mailbox. Those that have not run go back when this is dropped.
pub(super) struct Round<'a> {
    mailbox: &'a Mailbox,
    commands: VecDeque<Command>,
    left_over: Vec<Command>,
    /// The entity whose command was handed out last, and when.
    running: Option<(u64, Instant)>,
    /// How long each entity's commands have run.
    spent: BTreeMap<u64, Duration>,
    /// Whether several entities have had commands in this round or in the mailbox. It never changes back, which keeps
    /// the order of an entity's commands.
    is_shared: bool,
}

impl Round<'_> {
    pub(super) fn new(mailbox: &Mailbox, commands: VecDeque<Command>) -> Round<'_> {
        let first = commands.front().map(Command::entity_hash);
        let is_shared = commands.iter().skip(1).any(|command| Some(command.entity_hash()) != first);
        Round { mailbox, commands, left_over: Vec::new(), running: None, spent: BTreeMap::new(), is_shared }
    }

    fn must_yield(&mut self, entity: u64) -> bool {
        if self.spent.get(&entity).is_none_or(|spent| *spent < self.mailbox.share_time) {
            return false;
        }
        self.is_shared = self.is_shared || self.mailbox.lock().entities.keys().any(|other| *other != entity);
        self.is_shared
    }
}

impl Iterator for Round<'_> {
    type Item = Command;

    fn next(&mut self) -> Option<Command> {
        let now = monotonic_now();
        if let Some((entity, began)) = self.running.take() {
            *self.spent.entry(entity).or_default() += now - began;
        }
        while let Some(command) = self.commands.pop_front() {
            let entity = command.entity_hash();
            if !self.must_yield(entity) {
                self.running = Some((entity, now));
                return Some(command);
            }
            self.left_over.push(command);
        }
        None
    }
}

impl Drop for Round<'_> {
    fn drop(&mut self) {
        self.left_over.extend(self.commands.drain(..));
        let overdrawn = self.spent.iter().filter(|(_, spent)| **spent >= self.mailbox.share_time);
        let overdrawn = overdrawn.map(|(entity, _)| *entity).collect();
        self.mailbox.lock().end_round(std::mem::take(&mut self.left_over), overdrawn);
    }
}
