//! The operator who asks for regroupings, and the check of what they leave behind (P45).

use super::world::World;
use cluster::runtime::Phase;
use wire::ids::GroupId;

impl World {
    /// Begins the next regrouping, unless one is going on.
    pub(super) fn spread(&mut self) {
        self.script(|meta| {
            meta.begin_regrouping(meta.layout());
            Ok(())
        });
    }

    /// Returns the phase that a group's applied entries have given it.
    pub(super) fn phase(&self, group: GroupId) -> Option<Phase> {
        self.checkers.history.model(group)?.phase
    }

    /// Says what is wrong with a group, in a cluster that is not regrouping.
    pub(super) fn wrong_phase(&self, group: GroupId) -> Option<String> {
        let (meta, phase) = (self.newest_meta()?, self.phase(group));
        if let Some(next) = meta.layouts.as_ref()?.next_phase(group, phase) {
            return Some(format!("{group} is {phase:?}, and must become {next:?}"));
        }
        let has_rows = self.checkers.history.model(group)?.rows.keys().any(|key| key[0] != 0);
        let is_idle = group != GroupId::META && !meta.layout().contains(group);
        (is_idle && has_rows).then(|| format!("{group} does not serve, but has rows"))
    }
}
