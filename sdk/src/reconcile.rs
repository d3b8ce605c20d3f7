//! Reconciliation, which makes a service's entities agree again after some groups have lost writes (P31).

use crate::{Result, Service, Tx};

/// A table's name, and the command that runs on each entity with rows in that table.
pub(crate) type Step = (&'static str, fn(&mut Tx) -> Result<Vec<String>>);

impl Service {
    /// Adds a step to the audit that follows a loss of writes. `command` runs on every entity that has rows in `table`,
    /// and sends again what other entities may have lost, such as its entry in a directory. It returns a sentence for
    /// each problem that an operator must correct.
    ///
    /// Steps run in the order of their registration, each after the messages of the previous one have arrived. Calls
    /// go on meanwhile, so the rows may be gone when the command runs. A step can be repeated, and must do no harm if
    /// nothing was lost.
    pub fn reconcile(mut self, table: &'static str, command: fn(&mut Tx) -> Result<Vec<String>>) -> Service {
        assert!(self.tables().iter().any(|declared| declared.name == table), "declare table {table} first");
        self.reconciliation.push((table, command));
        self
    }

    #[doc(hidden)]
    pub fn reconciliation(&self) -> &[Step] {
        &self.reconciliation
    }
}
