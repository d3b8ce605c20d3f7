//! The stage that pushes installations. Each goes through all the stages itself, and its interface switches after its
//! code. The host's release holds the lock and the earlier state for all of them. Their fields are dropped only in the
//! host's last stage, because a failure before it restores their earlier versions.

use super::{Rollout, at, is_set};
use crate::failure::Failure;
use crate::project::Result;
use crate::project::api::{Api, detail};
use crate::project::file::dotted;
use crate::project::installation::{self, PROJECT};
use crate::project::kinds::{Entry, services};
use crate::project::migrations::{self, Migration, Runner};
use crate::project::plan::{Action, Step};
use crate::project::release::drops;
use crate::project::release::history::{History, Release};
use serde_json::json;

/// Sorts installations for a push, in which an endpoint must exist before the code that calls it.
pub(super) fn callers_last(steps: Vec<Step>) -> Vec<Step> {
    sorted(steps, services::calls)
}

/// Sorts installations for undoing a push, in which an endpoint must stay until the code that calls it has gone.
pub(super) fn callers_first(steps: Vec<Step>) -> Vec<Step> {
    sorted(steps, |entry, other| services::calls_now(other, entry))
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
    pub(super) fn install_all(&mut self, steps: Vec<Step>, mut pending: installation::plan::Migrations) -> Result<()> {
        for mut step in steps {
            if is_set(&step, &["service"]) {
                self.enter("install");
                let migrations = pending.remove(&step.entry.name[0]).unwrap_or_default();
                let databases = self.install(&mut step, migrations)?;
                self.dropping.retain(|(installation, _)| installation.name != step.entry.name);
                self.dropping.push((step.entry.clone(), databases));
            } else {
                self.apply(&mut step)?;
            }
            self.report.step(&step)?;
        }
        Ok(())
    }

    /// Returns the steps of the databases that have yet to drop fields.
    fn install(&self, step: &mut Step, pending: Vec<Migration>) -> Result<Vec<Step>> {
        let (path, inside) = (dotted(&step.entry.path), self.api.inside(&step.entry.name[0]));
        at(&path, services::open(self.api, &mut step.entry, &step.declared))?;
        let mut inner = self.nested(&inside, &step.entry);
        if !step.undone_migrations.is_empty() {
            migrations::reopen(&inside, PROJECT, &step.undone_migrations)?;
        }
        let steps = std::mem::take(&mut step.inner);
        let mut switched = inner.run(steps, pending, Default::default(), &[]);
        if !step.undone_migrations.is_empty() {
            switched = switched.and_then(|()| migrations::release_holds(&inside, PROJECT));
        }
        let has_switched = switched.is_ok();
        let drops = |step: &mut Step| step.action == Action::Update && drops::tables(&step.entry).next().is_some();
        let dropping = inner.deferred.extract_if(.., drops).collect();
        if let Err(why) = switched.and_then(|()| at(&path, self.apply(step))).and_then(|()| inner.tighten()) {
            let lines: Vec<_> = [detail(&why)].into_iter().chain(inner.runner.abandon(has_switched)).collect();
            return Err(Failure::Run(lines.join("\n")));
        }
        at(&path, delete_unused_copies(&inside, step)).map(|()| dropping)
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
        if let Some(why) = inner.earlier.changes_in_place(&inside, PROJECT)?.pop() {
            return Err(Failure::Run(why));
        }
        services::open(self.api, &mut step.entry, &step.declared)?;
        let is_complete = inner.undo()?;
        self.apply(step)?;
        delete_unused_copies(&inside, step).map(|()| is_complete)
    }

    fn nested<'a>(&'a self, inside: &'a Api, installation: &Entry) -> Rollout<'a> {
        let undoes = self.history.0[0].undoes;
        Rollout {
            api: inside,
            context: installation::context(self.context, inside),
            report: self.report,
            lock: None,
            history: History(vec![Release { project: PROJECT.into(), undoes, ..Release::default() }]),
            earlier: self.earlier.inside(installation).cloned().unwrap_or_default(),
            runner: Runner::new(inside),
            stages: vec![],
            deferred: vec![],
            dropping: vec![],
        }
    }
}

fn delete_unused_copies(inside: &Api, step: &Step) -> Result<()> {
    let unused = services::unused_copies(inside, &step.declared)?;
    unused.iter().try_for_each(|key| inside.find("secret.Delete", json!({ "key": key })).map(drop))
}
