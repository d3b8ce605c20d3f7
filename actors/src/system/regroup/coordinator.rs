//! The steps of a live regrouping, which the leader of the meta group takes (P45).
//!
//! 1. It begins a *round*, which ends all earlier ones, so that their frozen sources serve again.
//! 2. The sources copy their rows while they serve, until little is left.
//! 3. The *hold* begins: commands and timers wait, and the messages in flight arrive.
//! 4. The sources are frozen, and copy the rest.
//! 5. Meta decides the switch, unless another round has begun.
//! 6. The sources retire, and then the targets serve.
//!
//! After any failure, this or the next leader starts again at step 1, or at step 6 if the switch is decided.

use super::outdated;
use super::readiness::{self, Reports, after_failure, wait};
use super::target::RowChange;
use super::tasks::{self, Report, Task};
use crate::clock::monotonic_now;
use crate::mutants::Mutant;
use crate::system::System;
use crate::system::losses::{delivery, store};
use cluster::layout::Layout;
use cluster::meta::Meta;
use cluster::meta::layouts::{Layouts, Wait};
use futures::future::{join_all, try_join_all};
use sdk::{Bytes, Error, Result};
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};

/// A hold is given up after this time, so that callers wait for at most two seconds.
const HOLD_MAX: Duration = Duration::from_millis(1300);
/// How long the sources copy before the nodes are checked again, and how long a wait lasts.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The pause between two readings of the messages in flight.
const POLL: Duration = Duration::from_millis(5);
/// The time after the first failed round in which no hold begins. It doubles with each failure.
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(60);
/// A cluster leaves its only group when that is this large, because a move or a snapshot copies a whole group.
const SOLE_GROUP_BYTES_MAX: u64 = 4 << 30;

/// When the next hold may begin, after a failure.
pub(crate) struct Backoff {
    pause: Duration,
    until: Instant,
    cause: Error,
}

impl Backoff {
    pub(crate) fn after(earlier: Option<Backoff>, cause: Error) -> Backoff {
        let pause = earlier.map_or(BACKOFF_MIN, |earlier| BACKOFF_MAX.min(2 * earlier.pause));
        Backoff { pause, until: monotonic_now() + pause, cause }
    }
}

/// Begins the regrouping that leaves the layout `from`, unless that has been done.
pub(crate) async fn begin(system: &System, from: Layout) -> Result<()> {
    let change = |meta: &mut Meta| {
        if meta.layout() == from && meta.layouts.as_ref().is_some_and(Layouts::is_decided) {
            return Err("the previous regrouping has not ended yet".into());
        }
        meta.begin_regrouping(from);
        Ok(())
    };
    system.cluster.update_meta(change).await.map(drop)
}

/// Whether the cluster has one group, which has become too large.
pub(crate) async fn has_outgrown_sole_group(system: &System, layout: Layout) -> bool {
    let is_large = |report: Report| report.bytes >= SOLE_GROUP_BYTES_MAX;
    layout.count() == 1 && tasks::run(system, layout.first(), &Task::Inspect).await.is_ok_and(is_large)
}

/// Runs one round of the regrouping that `began_in` shows. It must be abandoned if a group is rebuilt.
pub(crate) async fn run(system: &System, began_in: &Meta, backoff: Option<&Backoff>) -> Result<()> {
    let moving = began_in.layouts.as_ref().and_then(Layouts::moving);
    let (old, new) = moving.ok_or_else(|| outdated("no regrouping has begun"))?;
    let mut round = Round { system, began_in, old, new, number: 0 };
    let mut layouts = round.begin().await?;
    if !layouts.is_decided() {
        // A source that misses this learns the same from its own copy of meta.
        let thaw = Task::Align(layouts);
        join_all(old.groups().map(|source| tasks::run::<()>(system, source, &thaw))).await;
        let checked = round.prepare(backoff).await?;
        system.cluster.env.after_regrouping_step("copied");
        let held = monotonic_now();
        let late = |_| outdated("the last changes and messages took too long");
        timeout(HOLD_MAX, round.hold(&checked)).await.map_err(late)??;
        layouts = round.decide(&checked).await?;
        system.cluster.env.after_regrouping_step("decided");
        tracing::info!(
            groups = new.count(),
            held_ms = (monotonic_now() - held).as_millis(),
            "switching to more groups"
        );
    }
    round.switch(layouts).await
}

struct Round<'a> {
    system: &'a System,
    began_in: &'a Meta,
    old: Layout,
    new: Layout,
    number: u64,
}

impl Round<'_> {
    /// Changes the layouts, unless this regrouping has ended or a group has been rebuilt.
    async fn update(&self, change: impl FnOnce(&mut Layouts, &Meta) -> Result<(), String>) -> Result<Layouts> {
        let guarded = |meta: &mut Meta| {
            let layouts = meta.layouts.clone().filter(|layouts| layouts.moving() == Some((self.old, self.new)));
            let mut layouts = layouts.ok_or("the regrouping has ended")?;
            if meta.rebuilds != self.began_in.rebuilds {
                return Err("a group was rebuilt".into());
            }
            change(&mut layouts, meta)?;
            meta.layouts = Some(layouts.clone());
            Ok(layouts)
        };
        self.system.cluster.update_meta(guarded).await
    }

    async fn run_in<T: DeserializeOwned>(&self, layout: Layout, task: Task) -> Result<Vec<T>> {
        try_join_all(layout.groups().map(|group| tasks::run(self.system, group, &task))).await
    }

    /// Ends all earlier rounds, unless one of them was decided. After a rebuild, only the groups may still know that.
    async fn begin(&mut self) -> Result<Layouts> {
        let mut phases = Vec::new();
        if self.began_in.may_lack_decision() && !self.system.cluster.env.has(Mutant::RebuildForgetsSwitch) {
            for layout in [self.old, self.new] {
                let reports: Vec<Report> = self.run_in(layout, Task::Inspect).await?;
                phases.extend(layout.groups().zip(reports.into_iter().map(|report| report.phase)));
            }
        }
        let change = |layouts: &mut Layouts, meta: &Meta| {
            phases.iter().for_each(|(group, phase)| layouts.learn_decision(*group, *phase));
            let seen = phases.iter().filter_map(|(_, phase)| (*phase)?.round());
            layouts.round = 1 + seen.fold(layouts.round, u64::max);
            layouts.regrouping.iter_mut().for_each(|regrouping| regrouping.rebuilds = meta.rebuilds.clone());
            Ok(())
        };
        let layouts = self.update(change).await?;
        self.number = layouts.round;
        Ok(layouts)
    }

    /// Copies until the hold can begin, and returns the version of meta whose replicas have been checked.
    async fn prepare(&self, backoff: Option<&Backoff>) -> Result<Arc<Meta>> {
        let mut progress = Progress::default();
        loop {
            let meta = self.system.cluster.meta();
            let waits_for = match self.advance(&meta, &mut progress).await {
                Ok(true) => match backoff.filter(|backoff| monotonic_now() < backoff.until) {
                    Some(backoff) => Some(after_failure(backoff.cause.clone())),
                    None => return Ok(meta),
                },
                Ok(false) => None,
                Err(wait) => Some(wait),
            };
            self.show(&meta, progress.percent, &waits_for).await?;
            if waits_for.is_some() {
                // tidy: sleep because no event reports the end of what is awaited
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    /// Checks that nothing is in the way, and copies for a while. Returns whether the copy is current.
    async fn advance(&self, meta: &Meta, progress: &mut Progress) -> Result<bool, Wait> {
        readiness::check_nodes(meta)?;
        let reports = Reports::collect(self.system, meta, self.old, self.new).await?;
        progress.percent = reports.percent();
        if let Err(wait) = reports.check_room(progress.has_begun) {
            // Users' writes need the room more than a copy that cannot be finished.
            if !progress.has_discarded {
                self.run_in::<u64>(self.new, Task::Begin { round: self.number }).await.map_err(after_failure)?;
            }
            *progress = Progress { has_discarded: true, ..Progress::default() };
            return Err(wait);
        }
        (progress.has_begun, progress.has_discarded) = (true, false);
        if store::state(self.system).await.map_err(after_failure)?.is_due(meta) {
            return Err(wait("the audit after a loss of writes"));
        }
        let Ok(arrived) = timeout(2 * CHECK_INTERVAL, delivery::wait_for_all(self.system)).await else {
            return Err(Wait { what: "messages that are not delivered".into(), remedy: "see commons outbox".into() });
        };
        arrived.map_err(after_failure)?;
        let until = monotonic_now() + 2 * CHECK_INTERVAL;
        loop {
            let began = monotonic_now();
            let is_current = self.copy().await.map_err(after_failure)?;
            if is_current || began >= until {
                return Ok(is_current);
            }
            // tidy: sleep because the copy leaves half of the time to calls
            sleep(monotonic_now() - began).await;
        }
    }

    /// Has each source take a step, and returns whether all copies are current.
    async fn copy(&self) -> Result<bool> {
        Ok(!self.run_in(self.old, Task::Copy { round: self.number }).await?.contains(&false))
    }

    async fn show(&self, meta: &Meta, percent: u8, waits_for: &Option<Wait>) -> Result<()> {
        if meta.regrouping().is_some_and(|shown| (shown.percent, &shown.waits_for) == (percent, waits_for)) {
            return Ok(());
        }
        let change = |layouts: &mut Layouts, _: &Meta| {
            for regrouping in layouts.regrouping.iter_mut().filter(|regrouping| !regrouping.is_decided) {
                (regrouping.percent, regrouping.waits_for) = (percent, waits_for.clone());
            }
            Ok(())
        };
        self.update(change).await.map(drop)
    }

    /// Stops all changes of the sources, and completes the copy.
    async fn hold(&self, checked: &Meta) -> Result<()> {
        let (system, round) = (self.system, self.number);
        let has = |mutant| system.cluster.env.has(mutant);
        self.run_in::<()>(self.old, Task::CloseGate).await?;
        // Commands that had passed the gate may still send messages, so one quiet reading says little.
        let mut quiet_readings = 0;
        while quiet_readings < 2 && !has(Mutant::SwitchWithMessages) && !has(Mutant::SkipFreeze) {
            // tidy: sleep because no event reports that a group on another node has received a message
            sleep(POLL).await;
            quiet_readings = if delivery::is_quiet(system).await? { quiet_readings + 1 } else { 0 };
        }
        if !has(Mutant::SkipFreeze) {
            self.run_in::<()>(self.old, Task::Freeze { round }).await?;
        }
        system.cluster.env.after_regrouping_step("frozen");
        // The rows are final now, so these readings are exact.
        if !has(Mutant::SwitchWithMessages) && !delivery::is_quiet(system).await? {
            return Err(outdated("messages were still in flight"));
        }
        let audit = store::state(system).await?;
        if audit.is_due(checked) {
            return Err(outdated("an audit is due"));
        }
        let (key, value) = audit.moved(checked, self.old, self.new).row()?;
        let extra = (!checked.removed.is_empty()).then(|| RowChange::Put(Bytes(key.into()), Bytes(value.into())));
        self.run_in::<()>(self.old, Task::Seal { round, extra }).await?;
        system.cluster.env.after_regrouping_step("sealed");
        if has(Mutant::SwitchOnQuorum) || has(Mutant::SkipFreeze) || has(Mutant::ThawWithoutDecision) {
            return Ok(());
        }
        match Reports::collect(system, checked, self.old, self.new).await {
            Ok(reports) if reports.have_ended(round) => Ok(()),
            _ => Err(outdated("a replica has not stored the whole copy")),
        }
    }

    async fn decide(&self, checked: &Meta) -> Result<Layouts> {
        let change = |layouts: &mut Layouts, meta: &Meta| {
            if layouts.round != self.number {
                return Err("another round has begun".into());
            }
            if meta.topology.placed != checked.topology.placed {
                return Err("a replica has moved".into());
            }
            layouts.decide();
            Ok(())
        };
        self.update(change).await
    }

    /// A frozen source still answers reads, so no target may serve before all sources have retired.
    async fn switch(&self, decided: Layouts) -> Result<()> {
        self.run_in::<()>(self.old, Task::Align(decided)).await?;
        self.system.cluster.env.after_regrouping_step("retired");
        let end = |layouts: &mut Layouts, _: &Meta| {
            layouts.regrouping = None;
            Ok(())
        };
        self.run_in::<()>(self.new, Task::Align(self.update(end).await?)).await?;
        tracing::info!(groups = self.new.count(), "the regrouping has ended");
        Ok(())
    }
}

#[derive(Default)]
struct Progress {
    percent: u8,
    /// Whether the disks had room at the last check.
    has_begun: bool,
    /// Whether they lacked it, and the targets have been emptied.
    has_discarded: bool,
}
