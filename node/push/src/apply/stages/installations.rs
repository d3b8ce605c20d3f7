//! The stage that pushes installations. Each goes through all the stages itself, and its interface switches after its
//! code. The host's release holds the lock and the earlier state for all of them. Their fields are dropped only in the
//! host's last stage, because a failure before it restores their earlier versions.

use super::{Rollout, at};
use crate::api::calls::Writer;
use crate::apply::installation::{self, withdraw_unused_secrets};
use crate::apply::migrations::progress;
use crate::apply::migrations::runner::Runner;
use crate::error::{Error, Result};
use crate::model::file::dotted;
use crate::model::history::{History, Release};
use crate::model::kind::Kind;
use crate::model::package::PROJECT;
use crate::model::step::{Action, Entry, Step};
use crate::review::rollback::changes_in_place;

/// Sorts installations for a push, in which an endpoint must exist before the code that calls it.
pub(super) fn callers_last(steps: Vec<Step>) -> Vec<Step> {
    sorted(steps, |entry, other| entry.spec.installation().may_call(&other.name[0]))
}

/// Sorts installations for undoing a push, in which an endpoint must stay until the code that calls it has gone.
pub(super) fn callers_first(steps: Vec<Step>) -> Vec<Step> {
    sorted(steps, |entry, other| other.old().installation().may_call(&entry.name[0]))
}

fn sorted(mut steps: Vec<Step>, follows: fn(&Entry, &Entry) -> bool) -> Vec<Step> {
    let mut sorted = vec![];
    while !steps.is_empty() {
        let next = steps.iter().position(|step| !steps.iter().any(|other| follows(&step.entry, &other.entry)));
        sorted.push(steps.remove(next.unwrap_or_default()));
    }
    sorted
}

impl Rollout<'_> {
    pub(super) fn install_all(&mut self, steps: Vec<Step>) -> Result<()> {
        for mut step in steps {
            if step.sets(Kind::Installation) {
                self.enter("install");
                let databases = self.install(&mut step)?;
                self.dropping.retain(|(installation, _)| installation.name != step.entry.name);
                self.dropping.push((step.entry.clone(), databases));
            } else {
                self.apply(&mut step)?;
            }
            self.report.step(&step)?;
        }
        Ok(())
    }

    /// Returns the steps of the databases that have yet to drop fields or shorten a history.
    fn install(&self, step: &mut Step) -> Result<Vec<Step>> {
        let (path, inside) = (dotted(&step.entry.path), self.api.inside(&step.entry.name[0]));
        at(&path, installation::open(self.api, &mut step.entry, &step.declared))?;
        let mut inner = self.nested(&inside, &step.entry);
        inner.undone_migrations.clone_from(&step.undone_migrations);
        let steps = std::mem::take(&mut step.inner);
        let mut switched = inner.run(steps, std::mem::take(&mut step.migrations), &[]);
        if !step.undone_migrations.is_empty() {
            switched = switched.and_then(|()| progress::release_holds(&inside, PROJECT));
        }
        let has_switched = switched.is_ok();
        let drops = |step: &mut Step| step.action == Action::Update && step.entry.deletes_data();
        let dropping = inner.deferred.extract_if(.., drops).collect();
        if let Err(why) = switched.and_then(|()| at(&path, self.apply(step))).and_then(|()| inner.tighten()) {
            let lines: Vec<_> = [why.detail()].into_iter().chain(inner.runner.abandon(has_switched)).collect();
            return Err(Error::Run(lines.join("\n")));
        }
        at(&path, withdraw_unused_secrets(self.api, step)).map(|()| dropping)
    }

    pub(super) fn drop_fields_of_installations(&mut self) -> Result<()> {
        for (installation, deferred) in std::mem::take(&mut self.dropping) {
            let inside = self.api.inside(&installation.name[0]);
            Rollout { deferred, ..self.nested(&inside, &installation) }.tighten()?;
        }
        Ok(())
    }

    /// Works like [`Rollout::restore`] for an installation.
    pub(super) fn restore_installation(&self, step: &mut Step) -> Result<bool> {
        let inside = self.api.inside(&step.entry.name[0]);
        let inner = self.nested(&inside, &step.entry);
        // A version that has to stay must not get the earlier grants and secrets.
        if let Some(why) = changes_in_place(&inside, PROJECT, &inner.earlier)?.pop() {
            return Err(Error::Run(why));
        }
        installation::open(self.api, &mut step.entry, &step.declared)?;
        let is_complete = inner.undo()?;
        self.apply(step)?;
        withdraw_unused_secrets(self.api, step).map(|()| is_complete)
    }

    fn nested<'a>(&'a self, inside: &'a Writer, installation: &Entry) -> Rollout<'a> {
        let undoes = self.history.0[0].undoes;
        Rollout {
            api: inside,
            options: self.options.inside(),
            report: self.report,
            lock: None,
            history: History(vec![Release { project: PROJECT.into(), undoes, ..Release::default() }]),
            earlier: self.earlier.inside(installation).cloned().unwrap_or_default(),
            runner: Runner::new(inside, self.report),
            generation: 0,
            undone_migrations: vec![],
            stages: vec![],
            deferred: vec![],
            dropping: vec![],
        }
    }
}
