//! Lost entities, and the reconciliation that follows a loss of writes.

use super::Sandbox;
use crate::runtime::{Delta, Effects, keys};
use crate::{Result, Tx};
use std::collections::BTreeSet;

impl Sandbox {
    /// Deletes all rows of an entity and tells no other entity, as the loss of its group does.
    pub fn lose_entity(&self, entity: &str) -> Result<()> {
        ["", &*self.account].into_iter().try_for_each(|space| self.run_on(space, entity, |tx| tx.delete_all()))
    }

    /// Runs the steps of [`Service::reconcile`](crate::Service::reconcile), and returns the problems that they report.
    pub fn reconcile(&self) -> Result<Vec<String>> {
        let steps = self.lock().service.reconciliation().to_vec();
        let mut problems = vec![];
        for (table, command) in steps {
            for (space, entity) in self.entities_in(table) {
                problems.extend(self.run_on(&space, &entity, command)?);
            }
            self.release_messages()?;
        }
        Ok(problems)
    }

    /// Returns the account's entities and the shared entities that have rows in `table`.
    fn entities_in(&self, table: &str) -> BTreeSet<(String, String)> {
        let inner = self.lock();
        let rows = inner.rows.iter().filter_map(|(key, _)| keys::parse(key));
        let found = rows.filter(|at| at.table == table && (at.account.is_empty() || *at.account == *self.account));
        found.map(|at| (at.account, at.entity)).collect()
    }

    /// Runs `command` on an entity and commits its changes, for tests that need rows which no endpoint writes.
    #[doc(hidden)]
    pub fn change<T>(&self, entity: &str, command: impl FnOnce(&mut Tx) -> Result<T>) -> Result<T> {
        self.run_on(&self.account, entity, command)
    }

    fn run_on<T>(&self, space: &str, entity: &str, command: impl FnOnce(&mut Tx) -> Result<T>) -> Result<T> {
        let mut guard = self.lock();
        let inner = &mut *guard;
        let seed = inner.seed();
        let mut tx = Tx::new(inner.scope(&self.account, space, entity), &inner.rows, seed).with_format(inner.format);
        let result = command(&mut tx)?;
        let Effects { delta, outgoing, launches, .. } = tx.into_effects();
        inner.rows.apply(Delta::into_ops(delta));
        inner.jobs.launches.extend(launches.into_iter().map(|letter| (self.account.clone(), letter)));
        inner.leave(&self.account, entity, outgoing, false);
        Ok(result)
    }
}
