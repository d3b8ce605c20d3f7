//! Carries out the plan of a release.
//!
//! | Stage | What changes | Rules and code |
//! |---|---|---|
//! | prepare | WebAssembly is compiled. Tables, defaults and indexes are added, and validation is [relaxed](relax). | old |
//! | install | The [`installations`] get their new versions. | old |
//! | migrate | Records | old |
//! | check | Nothing. Unique indexes must be ready, values must fit their new types, and apps must pass their [`trial`]. | old |
//! | switch | Rules, settings and then code, one entry at a time. Migrated tables take no writes. | either |
//! | tighten | Validation becomes that of the new release, histories get shorter, and fields and entries are removed. | new |
//!
//! No progress is stored. Every stage starts from what the account has, so the next push finishes a killed one.

mod installations;
pub mod recovery;

use super::lock::Lock;
use super::migrations::runner::Runner;
use super::migrations::{progress, writers};
use super::{entries, reservations, store, tables, trial};
use crate::api::calls::Writer;
use crate::api::db::ConvertStep;
use crate::error::{Error, Result};
use crate::fetch::{self, stored, work};
use crate::model::database::Database;
use crate::model::earlier::Earlier;
use crate::model::file::dotted;
use crate::model::history::{ENDED_ACCESS_MAX, History, Release, Status};
use crate::model::kind::Kind;
use crate::model::migration::{Migration, without_later_backfills};
use crate::model::project::Options;
use crate::model::spec::Spec;
use crate::model::step::{Action, Entry, Step};
use crate::plan::{access, relax, triggers};
use crate::report::Report;
use crate::review::{adoption, declarations};
use installations::{callers_first, callers_last};

const DUPLICATES: &str = "Remove the duplicates, by hand or in a migration. To give the index up, remove it from the \
                          file and push with --prune";

/// A release in progress.
pub struct Rollout<'a> {
    api: &'a Writer,
    options: Options,
    report: &'a Report<'a>,
    /// Without the lock, the release is not recorded.
    lock: Option<&'a Lock<'a>>,
    /// The first release of the history is this one.
    history: History,
    earlier: Earlier,
    runner: Runner<'a>,
    /// The generation of the code that a push deploys. It is 0 in a rollback, which refuses no further writers.
    generation: u64,
    /// The migrations of the release that a rollback undoes.
    pub undone_migrations: Vec<String>,
    /// The stages that have begun.
    stages: Vec<&'static str>,
    /// The steps that the last stage completes: databases and removals.
    deferred: Vec<Step>,
    /// The installations, each with the steps of its databases that drop fields in the last stage.
    dropping: Vec<(Entry, Vec<Step>)>,
}

/// Names the entry or the migration in a failure.
fn at<T>(path: &str, result: Result<T>) -> Result<T> {
    result.map_err(|why| Error::Run(format!("{path}: {}", why.detail())))
}

/// Returns why the unique indexes of an applied entry are not enforced.
fn failures(entry: &Entry) -> Vec<String> {
    let all = entry.live.iter().flat_map(|live| &live.failures);
    all.map(|why| format!("{}: {why}", dotted(&entry.path))).collect()
}

impl<'a> Rollout<'a> {
    /// Numbers the release. It takes over from the project's unfinished releases, so that a failure or a rollback
    /// returns to the last complete one.
    pub fn begin(
        api: &'a Writer,
        options: Options,
        report: &'a Report<'a>,
        lock: Option<&'a Lock<'a>>,
        mut history: History,
        mut release: Release,
    ) -> Result<Rollout<'a>> {
        let mut earlier = Earlier::default();
        history.mark_interrupted();
        for old in &mut history.0 {
            old.trials.retain(|service| trial::sweep(api, service).is_err());
            if old.project == release.project {
                release.reservations.append(&mut old.reservations);
            }
        }
        for old in history.unfinished(&release.project) {
            if release.undoes != Some(old.number) {
                earlier.absorb(stored::earlier(api, old)?.unwrap_or_default());
                old.earlier = None;
            }
        }
        release.number = history.0.first().map_or(1, |newest| newest.number + 1);
        release.time = format!("{:.0}", jiff::Timestamp::now());
        history.0.insert(0, release);
        let (runner, stages, deferred, dropping) = (Runner::new(api, report), vec![], vec![], vec![]);
        Ok(Rollout {
            api,
            options,
            report,
            lock,
            history,
            earlier,
            runner,
            generation: 0,
            undone_migrations: vec![],
            stages,
            deferred,
            dropping,
        })
    }

    pub fn number(&self) -> u64 {
        self.history.0[0].number
    }

    /// Takes steps through every stage but the last. A second call adds those that needed the address of a new app.
    pub fn switch(&mut self, mut steps: Vec<Step>, migrations: Vec<Migration>) -> Result<()> {
        let is_same = |a: &Step, b: &Step| a.entry.kind == b.entry.kind && a.entry.name == b.entry.name;
        self.deferred.retain(|old| !old.is_provisional);
        steps.retain(|step| !self.deferred.iter().any(|old| is_same(old, step)));
        // A single deployment needs no trial, because it changes nothing if it fails.
        let changes = steps.iter().filter(|step| step.is_change()).count() + migrations.len();
        let tries = changes > 1 && self.stages.is_empty() && self.lock.is_some();
        let tried = steps.iter().filter(|step| tries && trial::is_needed(step, &steps));
        let tried: Vec<Entry> = tried.map(|step| step.entry.clone()).collect();
        self.record(&steps, &migrations, &tried)?;
        self.run(steps, migrations, &tried)
    }

    fn run(&mut self, steps: Vec<Step>, migrations: Vec<Migration>, tried: &[Entry]) -> Result<()> {
        let is_first_call = self.stages.is_empty();
        let (removals, steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.action.is_removal());
        let (installed, steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.entry.is_installation());
        let (mut code, mut data): (Vec<_>, Vec<_>) =
            steps.into_iter().partition(|it| it.entry.kind.is_after_migrations());

        self.enter("prepare");
        self.try_code(tried, Kind::Function)?;
        let migrates = !migrations.is_empty();
        for step in &mut data {
            at(&dotted(&step.entry.path), self.prepare(step, migrates, &migrations))?;
            self.report.step(step)?;
        }

        // In a rollback, an installation keeps its new endpoints until the code that calls them has gone.
        let is_rollback = self.history.0[0].undoes.is_some();
        let (late, early): (Vec<_>, Vec<_>) =
            installed.into_iter().partition(|step| is_rollback && step.action == Action::Update);
        self.install_all(callers_last(early))?;

        self.migrate(migrations, &mut data)?;

        self.enter("check");
        self.runner.catch_up()?;
        self.check_indexes(&mut data, migrates)?;
        self.try_code(tried, Kind::App)?;
        if !is_rollback && !self.options.force {
            self.check_adoption(&data)?;
        }
        self.runner.hold()?;
        self.reopen_fills(ConvertStep::Hold)?;

        self.enter("switch");
        let all = Vec::from_iter(code.iter().chain(&data).chain(&removals));
        if is_rollback {
            reservations::keep_positions(self.api, self.report, &all)?;
        } else {
            self.generation = writers::generation_of(&self.history.0[0].project, &code).unwrap_or(0);
        }
        writers::admit_returning(self.api, &self.history.0[0].project, &all)?;
        reservations::reserve(self.api, &all, self.options.discards_waiting_events)?;
        self.close_affected_rules(data.iter().chain(&removals).collect())?;
        for mut step in data {
            at(&dotted(&step.entry.path), self.switch_entry(&mut step))?;
            if step.sets(Kind::Database) {
                self.deferred.push(step);
            } else if step.is_change() {
                self.warn_of_records(&step);
            }
        }
        let is_new = |topic: &&str| work::is_empty(self.api, topic) != Some(false);
        let new_topics = code.iter().filter_map(triggers::gained).filter(is_new).map(String::from).collect();
        triggers::consumers_first(&mut code, &new_topics);
        for mut step in code {
            match at(&dotted(&step.entry.path), self.apply(&mut step)) {
                // A placeholder address may fail an app's health check. The real one follows.
                Err(_) if is_first_call && step.is_provisional && step.entry.kind == Kind::App => {}
                applied => applied.and_then(|()| self.report.step(&step))?,
            }
        }
        self.install_all(callers_first(late))?;
        self.deferred.extend(removals.into_iter().rev());
        Ok(())
    }

    /// Stores the release and the state before it, ahead of any change.
    fn record(&mut self, steps: &[Step], migrations: &[Migration], tried: &[Entry]) -> Result<()> {
        let is_complete = |old: &Release| old.project == self.history.0[0].project && old.status == Status::Done;
        let is_new = self.stages.is_empty() && steps.iter().all(|step| step.stored.is_none());
        self.earlier.is_first |= is_new && !self.history.0.iter().any(is_complete);
        let release = &mut self.history.0[0];
        let wanted = triggers::reservations(steps);
        if self.stages.is_empty() {
            reservations::cancel(self.api, &release.reservations, &wanted)?;
            release.reservations.clear();
        }
        release.reservations.extend(wanted);
        for step in steps {
            if let Some(verb) = step.action.verb() {
                self.earlier.add(step);
                release.ended_access.extend(access::changes(step).into_iter().filter_map(|change| change.ends));
                release.ended_access.truncate(ENDED_ACCESS_MAX);
                // Scripts read the list of a new project's first release, which has only the entries of its file.
                if !(self.earlier.is_first && *step.entry.note.memo.is_implied) {
                    release.add_change(format!("{verb} {}", dotted(&step.entry.path)));
                }
            }
        }
        for step in steps.iter().filter(|step| step.entry.is_installation()) {
            self.earlier.add_inner_migrations(&step.entry.name[0], &step.migrations);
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
        store::earlier(self.api, release, &self.earlier)?;
        if release.earlier.is_none() {
            self.report.warn("the scripts that this release replaces are too large to save, so it has no rollback");
        }
        store::history(self.api, &mut self.history)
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

    fn try_code(&self, tried: &[Entry], kind: Kind) -> Result<()> {
        for entry in tried.iter().filter(|entry| entry.kind == kind) {
            let _activity = self.report.reporter.activity("trying the code");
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
            for step in data.iter_mut().filter(|step| delays_backfills && step.sets(Kind::Database)) {
                at(&dotted(&step.entry.path), self.prepare(step, true, &pending))?;
            }
        }
        Ok(())
    }

    fn prepare(&self, step: &mut Step, migrates: bool, pending: &[Migration]) -> Result<()> {
        if step.sets(Kind::Database) {
            let wanted = without_later_backfills(&step.entry.name[0], step.entry.canonical.database(), pending);
            let stage = relax::prepared(step.entry.old().database(), &wanted, migrates);
            self.stage_database(&mut step.entry, stage)
        } else if step.action == Action::Create && matches!(step.entry.kind, Kind::Search | Kind::Group) {
            // Migrations may fill a new index, and publish events for a new group.
            self.apply(step)
        } else {
            Ok(())
        }
    }

    fn check_indexes(&self, steps: &mut [Step], has_migrated: bool) -> Result<()> {
        let mut found = vec![];
        for step in steps.iter_mut().filter(|step| step.sets(Kind::Database)) {
            if has_migrated && !failures(&step.entry).is_empty() {
                at(&dotted(&step.entry.path), self.prepare(step, true, &[]))?;
            }
            found.extend(failures(&step.entry));
        }
        if found.is_empty() { Ok(()) } else { Err(Error::Run(format!("{}\n{DUPLICATES}", found.join("\n")))) }
    }

    fn check_adoption(&self, steps: &[Step]) -> Result<()> {
        // The account has a stage between the two releases by now.
        let misfits = |Step { entry, .. }: &Step| {
            let old = self.earlier.spec(entry)?;
            adoption::misfits(self.api, entry, &old, &[]).or_else(|| declarations::misfits(self.api, entry, &old, &[]))
        };
        match steps.iter().filter(|step| step.sets(Kind::Database)).find_map(misfits) {
            Some(why) => Err(Error::Run(format!("{why}. To push anyway, pass --force"))),
            None => Ok(()),
        }
    }

    fn close_affected_rules(&self, steps: Vec<&Step>) -> Result<()> {
        let databases: Vec<_> = steps.iter().filter(|it| it.sets(Kind::Database)).map(|it| &it.entry).collect();
        for step in steps.iter().filter(|it| it.is_change() && it.entry.kind.is_file_rules()) {
            if let Some(rules) = relax::unaffected_rules(&step.entry, &databases) {
                at(&dotted(&step.entry.path), self.stage(&mut step.entry.clone(), rules))?;
            }
        }
        Ok(())
    }

    fn switch_entry(&self, step: &mut Step) -> Result<()> {
        if !step.sets(Kind::Database) {
            return self.apply(step);
        }
        let stage = match step.action {
            Action::Create if self.earlier.migrations.is_empty() => step.entry.canonical.database().clone(),
            _ => relax::switched(step.entry.old().database(), step.entry.canonical.database()),
        };
        let warning =
            |table| format!("fewer end users, or none, can read {table} until this push has dropped its fields");
        self.report
            .warn_of(step, &Vec::from_iter(relax::hidden_tables(&stage, step.entry.canonical.database()).map(warning)));
        self.stage_database(&mut step.entry, stage)
    }

    fn stage_database(&self, entry: &mut Entry, mut stage: Database) -> Result<()> {
        match self.stage(entry, stage.clone()) {
            Err(error) if error.has_reason("bad_schema") => {
                let why = "the two releases do not fit one schema, so the new validation applies at once";
                entry.warnings.push(format!("{why}: {}", error.detail()));
                relax::narrow(&mut stage, entry.canonical.database());
                self.stage(entry, stage)
            }
            staged => staged,
        }
    }

    /// Gives an entry a temporary value in the account.
    fn stage(&self, entry: &mut Entry, spec: impl Into<Spec>) -> Result<()> {
        let _activity = self.report.reporter.activity("pushing");
        // The entry belongs to the project from now on, even if the next push finds nothing left to change.
        if entry.note.seen.is_empty() && entry.live.is_none() {
            store::note(self.api, &entry.note)?;
        }
        let spec = spec.into();
        let mut copy = Entry { spec: spec.clone(), canonical: spec, is_temporary: true, ..entry.clone() };
        entries::set(self.api, &mut copy)?;
        entry.live = fetch::entries::one(self.api, entry.kind, &entry.name)?;
        Ok(())
    }

    fn apply(&self, step: &mut Step) -> Result<()> {
        let _activity = self.report.reporter.activity("pushing");
        entries::apply(self.api, step)
    }

    fn warn_of_records(&self, step: &Step) {
        self.report.warn_of(step, &step.entry.warnings);
        step.entry.live.iter().for_each(|live| self.report.warn_of(step, &live.warnings));
    }

    fn tighten(&mut self) -> Result<()> {
        self.enter("tighten");
        if self.generation > 0 {
            writers::refuse_older(self.api, &self.history.0[0].project, self.generation)?;
        }
        self.runner.settle()?;
        let (removals, mut databases): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.deferred).into_iter().partition(|step| step.action.is_removal());
        // Held tables open as soon as the schemas are set. Only then does the push wait for the check of the records.
        for Step { entry, .. } in &databases {
            at(&dotted(&entry.path), tables::set_schema(self.api, entry))?;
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
        self.reopen_fills(ConvertStep::Reopen)?;
        self.check_indexes(&mut databases, false)
    }

    fn reopen_fills(&self, step: ConvertStep) -> Result<()> {
        progress::reopen(self.api, &self.history.0[0].project, &self.undone_migrations, step)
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
        store::history(self.api, &mut self.history)?;
        // The next release deletes what is left.
        let _ = store::sweep(self.api, &self.history);
        Ok(())
    }
}
