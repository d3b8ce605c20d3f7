//! Carries out the plan of a release.
//!
//! | Stage | What changes | Rules and code |
//! |---|---|---|
//! | prepare | WebAssembly is compiled. Tables, defaults and indexes are added, and validation is [relaxed](relax). | old |
//! | install | The [`installations`] get their new versions. | old |
//! | migrate | Records | old |
//! | check | Nothing. Unique indexes must be ready, and apps must pass their [`trial`]. | old |
//! | switch | Rules, settings and then code, one entry at a time | either |
//! | tighten | Validation becomes that of the new release, and fields and entries are removed. | new |
//!
//! No progress is stored. Every stage starts from what the account has, so the next push finishes a killed one.

mod installations;

use super::earlier::{self, Earlier};
use super::history::{ENDED_ACCESS_MAX, History, Release, Status};
use super::lock::Lock;
use super::report::Report;
use super::{access, relax, trial, triggers};
use crate::failure::Failure;
use crate::project::api::{Api, detail};
use crate::project::file::dotted;
use crate::project::installation::plan::Migrations;
use crate::project::kinds::{Context, Entry};
use crate::project::migrations::{self, Migration, Runner};
use crate::project::plan::{Action, Planner, Step};
use crate::project::{Object, Result, rehearsal};
use crate::spinner::Spinner;
use installations::{callers_first, callers_last};

const DUPLICATES: &str = "Remove the duplicates, by hand or in a migration. To give the index up, remove it from the \
                          file and push with --prune";

/// A release in progress.
pub struct Rollout<'a> {
    api: &'a Api,
    context: Context<'a>,
    report: &'a Report,
    /// Without the lock, the release is not recorded.
    lock: Option<&'a Lock<'a>>,
    /// The first release of the history is this one.
    history: History,
    earlier: Earlier,
    runner: Runner<'a>,
    /// The stages that have begun.
    stages: Vec<&'static str>,
    /// The steps that the last stage completes: databases and removals.
    deferred: Vec<Step>,
    /// The installations, each with the steps of its databases that drop fields in the last stage.
    dropping: Vec<(Entry, Vec<Step>)>,
}

/// Names the entry or the migration in a failure.
fn at<T>(path: &str, result: Result<T>) -> Result<T> {
    result.map_err(|why| Failure::Run(format!("{path}: {}", detail(&why))))
}

fn is_set(step: &Step, kinds: &[&str]) -> bool {
    matches!(step.action, Action::Create | Action::Update) && kinds.contains(&step.entry.kind.id)
}

fn live_value(entry: &Entry) -> Object {
    entry.live.as_ref().map(|live| live.value.clone()).unwrap_or_default()
}

/// Returns why the unique indexes of an applied entry are not enforced.
fn failures(entry: &Entry) -> Vec<String> {
    let all = entry.live.iter().flat_map(|live| &live.failures).chain(&entry.failures);
    all.map(|why| format!("{}: {why}", dotted(&entry.path))).collect()
}

impl<'a> Rollout<'a> {
    /// Numbers the release. It takes over from the project's unfinished releases, so that a failure or a rollback
    /// returns to the last complete one.
    pub fn begin(
        context: Context<'a>,
        report: &'a Report,
        lock: Option<&'a Lock<'a>>,
        mut history: History,
        mut release: Release,
    ) -> Result<Rollout<'a>> {
        let (api, mut earlier) = (context.api, Earlier::default());
        history.mark_interrupted();
        for old in &mut history.0 {
            old.trials.retain(|service| trial::sweep(api, service).is_err());
            if old.project == release.project {
                release.reservations.append(&mut old.reservations);
            }
        }
        for old in history.unfinished(&release.project) {
            if release.undoes != Some(old.number) {
                earlier.absorb(old.read_earlier(api)?.unwrap_or_default());
                old.earlier = None;
            }
        }
        release.number = history.0.first().map_or(1, |newest| newest.number + 1);
        release.time = format!("{:.0}", jiff::Timestamp::now());
        history.0.insert(0, release);
        let (runner, stages, deferred, dropping) = (Runner::new(api), vec![], vec![], vec![]);
        Ok(Rollout { api, context, report, lock, history, earlier, runner, stages, deferred, dropping })
    }

    /// Takes steps through every stage but the last. A second call adds those that needed the address of a new app.
    pub fn switch(&mut self, mut steps: Vec<Step>, migrations: Vec<Migration>, inner: Migrations) -> Result<()> {
        let is_same = |a: &Step, b: &Step| a.entry.kind.id == b.entry.kind.id && a.entry.name == b.entry.name;
        self.deferred.retain(|old| !old.is_provisional);
        steps.retain(|step| !self.deferred.iter().any(|old| is_same(old, step)));
        // A single deployment needs no trial, because it changes nothing if it fails.
        let changes = steps.iter().filter(|step| step.is_change()).count() + migrations.len();
        let tries = changes > 1 && self.stages.is_empty() && self.lock.is_some();
        let tried = steps.iter().filter(|step| tries && trial::is_needed(step, &steps));
        let tried: Vec<Entry> = tried.map(|step| step.entry.clone()).collect();
        self.record(&steps, &migrations, &inner, &tried)?;
        self.run(steps, migrations, inner, &tried)
    }

    /// `inner` has the migrations of the installations.
    fn run(&mut self, steps: Vec<Step>, migrations: Vec<Migration>, inner: Migrations, tried: &[Entry]) -> Result<()> {
        let is_first_call = self.stages.is_empty();
        triggers::warn(self.report, &steps);
        let (removals, steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.action == Action::Remove);
        let (installed, steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.entry.is_installation());
        let (mut code, mut data): (Vec<_>, Vec<_>) =
            steps.into_iter().partition(|it| it.entry.kind.is_after_migrations());

        self.enter("prepare");
        self.try_code(tried, "function")?;
        let migrates = !migrations.is_empty();
        for step in &mut data {
            at(&dotted(&step.entry.path), self.prepare(step, migrates, &migrations))?;
            self.report.step(step)?;
        }

        // In a rollback, an installation keeps its new endpoints until the code that calls them has gone.
        let is_rollback = self.history.0[0].undoes.is_some();
        let (late, early): (Vec<_>, Vec<_>) =
            installed.into_iter().partition(|step| is_rollback && step.action == Action::Update);
        self.install_all(callers_last(early), inner)?;

        self.migrate(migrations, &mut data)?;

        self.enter("check");
        self.runner.catch_up()?;
        self.check_indexes(&mut data, migrates)?;
        self.try_code(tried, "app")?;
        self.runner.catch_up()?;

        self.enter("switch");
        let all = Vec::from_iter(code.iter().chain(&data).chain(&removals));
        if is_rollback {
            triggers::keep_positions(self.api, self.report, &all)?;
        }
        triggers::reserve(self.api, self.report, &all)?;
        self.close_affected_rules(data.iter().chain(&removals).collect())?;
        for mut step in data {
            at(&dotted(&step.entry.path), self.switch_entry(&mut step))?;
            if is_set(&step, &["database"]) {
                self.deferred.push(step);
            } else if step.is_change() {
                self.warn_of_records(&step);
            }
        }
        triggers::consumers_first(self.api, &mut code);
        for mut step in code {
            match at(&dotted(&step.entry.path), self.apply(&mut step)) {
                // A placeholder address may fail an app's health check. The real one follows.
                Err(_) if is_first_call && step.is_provisional && step.entry.kind.id == "app" => {}
                applied => applied.and_then(|()| self.report.step(&step))?,
            }
        }
        self.install_all(callers_first(late), Migrations::new())?;
        self.deferred.extend(removals.into_iter().rev());
        Ok(())
    }

    /// Stores the release and the state before it, ahead of any change.
    fn record(&mut self, steps: &[Step], migrations: &[Migration], inner: &Migrations, tried: &[Entry]) -> Result<()> {
        let is_complete = |old: &Release| old.project == self.history.0[0].project && old.status == Status::Done;
        let is_new = self.stages.is_empty() && steps.iter().all(|step| step.stored.is_none());
        self.earlier.is_first |= is_new && !self.history.0.iter().any(is_complete);
        let release = &mut self.history.0[0];
        if self.stages.is_empty() {
            let wanted = triggers::reservations(steps);
            triggers::cancel(self.api, &release.reservations, &wanted)?;
            release.reservations = wanted;
        }
        for step in steps {
            if let Some(verb) = step.action.verb() {
                self.earlier.add(step);
                release.ended_access.extend(access::changes(step).into_iter().filter_map(|change| change.ends));
                release.ended_access.truncate(ENDED_ACCESS_MAX);
                release.add_change(format!("{verb} {}", dotted(&step.entry.path)));
            }
        }
        for (name, migrations) in inner {
            self.earlier.add_inner_migrations(name, migrations);
        }
        self.earlier.add_migrations(migrations);
        for migration in migrations {
            release.add_change(format!("run migrations/{}", migration.name()));
        }
        release.trials.extend(tried.iter().map(|entry| entry.kind.service().to_string()));
        release.trials.dedup();
        if self.lock.is_none() {
            self.report.warn("the account can store no secrets now, so this is not recorded as a release");
            return Ok(());
        }
        release.store_earlier(self.api, &self.earlier)?;
        if release.earlier.is_none() {
            self.report.warn("the scripts that this release replaces are too large to save, so it has no rollback");
        }
        self.history.save(self.api)
    }

    fn enter(&mut self, stage: &'static str) {
        if self.stages.contains(&stage) {
            return;
        }
        self.stages.push(stage);
        if let Some(lock) = self.lock {
            lock.confirm();
            self.report.remark(&format!("release {}: {stage}", self.history.0[0].number));
        }
    }

    fn try_code(&self, tried: &[Entry], kind: &str) -> Result<()> {
        for entry in tried.iter().filter(|entry| entry.kind.id == kind) {
            let _spinner = Spinner::start("trying the code");
            at(&dotted(&entry.path), trial::run(self.api, entry))?;
        }
        Ok(())
    }

    /// Runs the migrations, and applies the backfills that have waited for each.
    fn migrate(&mut self, mut pending: Vec<Migration>, data: &mut [Step]) -> Result<()> {
        while !pending.is_empty() {
            self.enter("migrate");
            let migration = pending.remove(0);
            let (path, details) = (migration.path.clone(), migration.details());
            let delays_backfills = migration.delays_backfills();
            at(&path, self.runner.run(migration))?;
            self.report.change("run", &path, &details, "")?;
            for step in data.iter_mut().filter(|step| delays_backfills && is_set(step, &["database"])) {
                at(&dotted(&step.entry.path), self.prepare(step, true, &pending))?;
            }
        }
        Ok(())
    }

    fn prepare(&self, step: &mut Step, migrates: bool, pending: &[Migration]) -> Result<()> {
        if is_set(step, &["database"]) {
            let wanted = migrations::without_later_backfills(&step.entry.name[0], &step.entry.canonical, pending);
            let stage = relax::prepared(&live_value(&step.entry), &wanted, migrates);
            self.stage_database(&mut step.entry, stage)
        } else if is_set(step, &["table"]) {
            let stage = relax::prepared_table(&step.entry);
            self.stage(&mut step.entry, stage)
        } else if step.action == Action::Create && is_set(step, &["search", "group"]) {
            // Migrations may fill a new index, and publish events for a new group.
            self.apply(step)
        } else {
            Ok(())
        }
    }

    fn check_indexes(&self, steps: &mut [Step], has_migrated: bool) -> Result<()> {
        let mut found = vec![];
        for step in steps.iter_mut().filter(|step| is_set(step, &["database", "table"])) {
            if has_migrated && !failures(&step.entry).is_empty() {
                at(&dotted(&step.entry.path), self.prepare(step, true, &[]))?;
            }
            found.extend(failures(&step.entry));
        }
        if found.is_empty() { Ok(()) } else { Err(Failure::Run(format!("{}\n{DUPLICATES}", found.join("\n")))) }
    }

    fn close_affected_rules(&self, steps: Vec<&Step>) -> Result<()> {
        let databases: Vec<_> = steps.iter().filter(|it| is_set(it, &["database"])).map(|it| &it.entry).collect();
        for step in steps.iter().filter(|it| it.is_change() && ["files", "images"].contains(&it.entry.kind.id)) {
            if let Some(rules) = relax::unaffected_rules(&step.entry, &databases) {
                at(&dotted(&step.entry.path), self.stage(&mut step.entry.clone(), rules))?;
            }
        }
        Ok(())
    }

    fn switch_entry(&self, step: &mut Step) -> Result<()> {
        if !is_set(step, &["database"]) {
            return self.apply(step);
        }
        let stage = match step.action {
            Action::Create if self.earlier.migrations.is_empty() => step.entry.canonical.clone(),
            _ => relax::switched(&live_value(&step.entry), &step.entry.canonical),
        };
        let warning =
            |table| format!("fewer end users, or none, can read {table} until this push has dropped its fields");
        self.report.warn_of(step, &Vec::from_iter(relax::hidden_tables(&stage, &step.entry.canonical).map(warning)));
        self.stage_database(&mut step.entry, stage)
    }

    fn stage_database(&self, entry: &mut Entry, mut stage: Object) -> Result<()> {
        match self.stage(entry, stage.clone()) {
            Err(Failure::Call(client::Error::Answered(error))) if error.reason == "bad_schema" => {
                let why = "the two releases do not fit one schema, so the new validation applies at once";
                entry.warnings.push(format!("{why}: {}", error.detail));
                relax::narrow(&mut stage, &entry.canonical);
                self.stage(entry, stage)
            }
            staged => staged,
        }
    }

    /// Gives an entry a temporary value in the account.
    fn stage(&self, entry: &mut Entry, value: Object) -> Result<()> {
        let _spinner = Spinner::start("pushing");
        // The entry belongs to the project from now on, even if the next push finds nothing left to change.
        if entry.note.seen.is_empty() && entry.live.is_none() {
            entry.note.save(self.api)?;
        }
        let mut copy = Entry { value: value.clone(), canonical: value, is_temporary: true, ..entry.clone() };
        (entry.kind.apply)(self.api, &mut copy)?;
        (entry.live, entry.failures) = (entry.kind.read_one(self.api, &entry.name)?, copy.failures);
        Ok(())
    }

    fn apply(&self, step: &mut Step) -> Result<()> {
        let _spinner = Spinner::start("pushing");
        step.apply(self.api)
    }

    fn warn_of_records(&self, step: &Step) {
        self.report.warn_of(step, &step.entry.warnings);
        step.entry.live.iter().for_each(|live| self.report.warn_of(step, &live.warnings));
    }

    fn tighten(&mut self) -> Result<()> {
        self.enter("tighten");
        self.runner.settle()?;
        let (removals, mut databases): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.deferred).into_iter().partition(|step| step.action == Action::Remove);
        // Held tables open as soon as the schemas are set. Only then does the push wait for the check of the records.
        for Step { entry, .. } in &databases {
            at(&dotted(&entry.path), self.api.call("db.SetSchema", entry.request("database")))?;
        }
        self.runner.finish()?;
        self.drop_fields_of_installations()?;
        for step in &mut databases {
            at(&dotted(&step.entry.path), self.apply(step))?;
            self.warn_of_records(step);
        }
        for mut step in removals {
            at(&dotted(&step.entry.path), self.apply(&mut step))?;
            self.report.step(&step)?;
        }
        self.check_indexes(&mut databases, false)
    }

    /// Completes the release if it has `switched`, and otherwise returns to the old one.
    pub fn end(mut self, switched: Result<()>) -> Result<()> {
        let has_switched = switched.is_ok();
        let Err(why) = switched.and_then(|()| self.tighten()) else { return self.close(Status::Done) };
        if self.api.is_simulation() {
            return Err(Failure::Usage(detail(&why)));
        }
        let Some(&stage) = self.stages.last() else { return Err(why) };
        self.report.remark(&detail(&why));
        let command = if self.history.0[0].undoes.is_some() { "rollback" } else { "push" };
        let again = format!("Run `commons {command}` again to finish");
        self.lock.iter().for_each(|lock| lock.confirm());
        let outcome = match self.runner.abandon(has_switched) {
            _ if self.api.lease.has_ended() => format!("It has lost its lock. {again}"),
            Some(advice) => advice,
            None if has_switched => format!("The new release is serving. {again}"),
            None => match self.undo() {
                Ok(is_complete) => {
                    self.history.0[0].earlier.take_if(|_| is_complete);
                    self.history.0[0].reservations.clear();
                    "The previous release keeps serving".into()
                }
                Err(why) => format!("The previous release is not fully restored: {}. {again}", detail(&why)),
            },
        };
        // If this fails too, the release is listed as interrupted.
        let _ = self.close(Status::Failed);
        let outcome = self.report.secrets.hide(&outcome);
        Err(Failure::Run(format!("the {command} stopped at the stage {stage}. {outcome}")))
    }

    /// Restores as many entries as it can. Returns `false` if [`Rollout::restore`] does for one.
    fn undo(&self) -> Result<bool> {
        let (api, secrets, project) = (self.api, &self.report.secrets, self.history.0[0].project.clone());
        let rehearsal = rehearsal::start(&api.runtime, self.context.scopes, secrets);
        let planner = Planner { context: Context { prune: true, ..self.context }, rehearsal: &rehearsal, secrets };
        let mut plan = self.earlier.plan(&planner, &project)?;
        // A killed push may have converted or dropped what the old code needs.
        let dropped = plan.mistakes.iter().find(|why| why.starts_with("databases.")).cloned();
        if let Some(why) = self.earlier.changes_in_place(api, &project)?.pop().or(dropped) {
            return Err(Failure::Run(why));
        }
        // A fill may have finished, in an installation or in a killed push, and must follow the old code again.
        if !self.earlier.migrations.is_empty() {
            let reopened = migrations::reopen(api, &project, &self.earlier.migrations);
            plan.mistakes.extend(reopened.err().as_ref().map(detail));
        }
        plan.steps.iter().for_each(|step| self.report.warn_of(step, &step.entry.warnings));
        let all = Vec::from_iter(&plan.steps);
        let reserved = triggers::cancel(api, &self.history.0[0].reservations, &[])
            .and_then(|()| triggers::keep_positions(api, self.report, &all))
            .and_then(|()| triggers::reserve(api, self.report, &all));
        plan.mistakes.extend(reserved.err().as_ref().map(detail));
        triggers::successors_first(&mut plan.steps);
        self.close_affected_rules(plan.steps.iter().collect())?;
        // Databases get their old rules first, and their old validation only once the new code has gone.
        for step in plan.steps.iter_mut().filter(|step| is_set(step, &["database"])) {
            let stage = relax::abandoned(&step.entry.canonical, &live_value(&step.entry));
            if let Err(why) = self.stage_database(&mut step.entry, stage) {
                plan.mistakes.push(format!("{}: {}", dotted(&step.entry.path), detail(&why)));
            }
        }
        let (removals, mut steps): (Vec<_>, Vec<_>) =
            plan.steps.into_iter().partition(|it| it.action == Action::Remove);
        steps.extend(removals.into_iter().rev());
        let (installed, mut steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|it| it.entry.is_installation());
        steps.extend(callers_first(installed));
        steps.sort_by_key(|step| step.entry.kind.id == "database");
        let mut is_complete = true;
        for step in &mut steps {
            match at(&dotted(&step.entry.path), self.restore(step)) {
                Ok(is_restored) => is_complete &= is_restored,
                Err(why) => plan.mistakes.push(detail(&why)),
            }
        }
        if !plan.mistakes.is_empty() {
            return Err(Failure::Run(plan.mistakes.join("; ")));
        }
        Ok(is_complete)
    }

    /// Applies a step of [`Rollout::undo`]. Returns `false` if a database keeps its relaxed validation, because the old
    /// code could otherwise not edit the records that have been written meanwhile.
    fn restore(&self, step: &mut Step) -> Result<bool> {
        if let Some(why) = self.earlier.newer_state(&step.entry) {
            return Err(Failure::Run(why));
        }
        if is_set(step, &["service"]) {
            return self.restore_installation(step);
        }
        let relaxed = live_value(&step.entry);
        if !is_set(step, &["database"]) || relaxed == step.entry.canonical {
            return self.apply(step).map(|()| true);
        }
        if self.earlier.migrations.is_empty() {
            self.apply(step)?;
            let misfits = step.entry.live.as_ref().map(earlier::misfits).unwrap_or_default();
            if !self.earlier.has_more_misfits(&step.entry, &misfits) {
                return Ok(true);
            }
            self.stage(&mut step.entry, relaxed)?;
        }
        self.report.warn_of(step, &["it admits the records of both releases until the next push".into()]);
        Ok(false)
    }

    fn close(&mut self, status: Status) -> Result<()> {
        if self.lock.is_none() {
            return Ok(());
        }
        let release = &mut self.history.0[0];
        release.status = status;
        release.trials.retain(|_| status != Status::Done);
        release.reservations.retain(|_| status != Status::Done);
        if let (Status::Done, Some(undone)) = (status, release.undoes) {
            release.earlier = None;
            for old in self.history.0.iter_mut().filter(|old| old.number == undone) {
                (old.status, old.earlier) = (Status::RolledBack, None);
            }
        }
        self.history.save(self.api)?;
        // The next release deletes what is left.
        let _ = self.history.sweep(self.api);
        Ok(())
    }
}
