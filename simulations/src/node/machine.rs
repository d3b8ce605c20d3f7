//! Crashes and restarts the simulated machine. A restart opens the node the way production does.

use super::process::{NodeProcess, OpenError};
use super::world::{Event, MS, World};
use std::sync::Arc;
use storage::disk::{CrashMode, Fault as DiskFault, Op, Rule};

/// The maximum number of attempts to open the node at a restart.
const OPENS_MAX: u32 = 5;

impl World {
    /// Crashes the machine at any step. A write in flight may be partly on disk, and unflushed state is partly lost.
    pub(super) fn crash(&mut self) {
        let Some(mut life) = self.life.take() else { return };
        self.counts.crashes += 1;
        if let Some(jobs) = life.writing.take()
            && self.rng.chance(700)
        {
            // Crash during the write, or after it but before it is acknowledged.
            self.disk.die_at(self.disk.calls() + self.rng.between(1, 6));
            let _ = life.writer.write(jobs);
        }
        drop(life);
        // `CrashMode::Sectors` is left out. A partly written page is damage, which the log reports and its own tests
        // cover (P17).
        let crash_modes = [CrashMode::Kept, CrashMode::Lost, CrashMode::Pages, CrashMode::Pages];
        let crash_mode = *self.rng.pick(&crash_modes).unwrap_or(&CrashMode::Lost);
        self.disk = self.disk.crash(crash_mode);
        self.disk.set_capacity(None);
        self.engine = Arc::new(match self.rng.below(3) {
            0 => self.engine.crash(),
            _ => self.engine.crash_by(self.rng.next()),
        });
        let down = self.rng.between(0, self.plan.down_ms_max) * MS;
        self.trace.line(self.now, format_args!("CRASH {crash_mode:?}, down for {} ms", down / MS));
        self.at(down, Event::Restart);
    }

    pub(super) fn restart(&mut self) -> Result<(), String> {
        if self.life.is_some() {
            return Ok(());
        }
        for left in (0..OPENS_MAX).rev() {
            // The machine may also crash while the node is opening.
            if self.faulty && left > 0 && self.rng.chance(150) {
                self.disk.die_at(self.disk.calls() + self.rng.between(1, 40));
            }
            match self.open_once() {
                Ok(life) => {
                    self.life = Some(life);
                    return self.start_incarnation();
                }
                Err(error) if left > 0 && is_injected_fault(&error) => {
                    self.counts.failed_opens += 1;
                    self.trace.line(self.now, format_args!("open fails: {error}"));
                    self.disk = self.disk.crash(CrashMode::Pages);
                    self.engine = Arc::new(self.engine.crash_by(self.rng.next()));
                }
                Err(error) => return Err(format!("the node failed to restart: {error}")),
            }
        }
        Err("the node failed to restart".into())
    }

    fn open_once(&mut self) -> Result<NodeProcess, OpenError> {
        self.lives += 1;
        let (since, wall) = (self.since_start(), self.clocks.wall_ns(self.now));
        NodeProcess::open(&self.plan, self.lives, &self.disk, &self.engine, since, wall)
    }

    fn start_incarnation(&mut self) -> Result<(), String> {
        let number = self.lives;
        self.counts.lives += 1;
        let states = self.process_mut().stores.values().map(|store| store.state().applied.0).collect::<Vec<_>>();
        self.trace.line(self.now, format_args!("life {number}, applied {states:?}"));
        if let Some((group, handle)) = self.process_mut().groups.iter().find(|(_, handle)| handle.leading().is_some()) {
            return Err(format!("the node leads {group} in {:?} before its replica has recovered", handle.leading()));
        }
        let clock = self.moment().time.0;
        for call in self.calls.iter_mut().filter(|call| call.done.is_none()) {
            call.clock_low = call.clock_low.min(clock);
        }
        self.at(1, Event::TickTurn(number));
        if self.plan.flush_every_ms > 0 {
            self.at(self.plan.flush_every_ms * MS, Event::Flush(number));
        }
        if self.plan.sweep_every_ms > 0 {
            self.at(self.plan.sweep_every_ms * MS, Event::Sweep(number));
        }
        Ok(())
    }

    /// Makes one of the next disk operations fail.
    pub(super) fn fail_disk(&mut self) {
        match self.rng.below(5) {
            0 => self.disk.plan(Rule { on: Op::Sync, file: "", skip: 0, fault: DiskFault::Eio }),
            1 => self.disk.plan(Rule { on: Op::Write, file: "", skip: 0, fault: DiskFault::Eio }),
            2 => self.disk.set_capacity(Some(self.disk.used())),
            3 => self.engine.inject(storage::state::Fault::Write, self.rng.below(5)),
            _ => self.engine.inject(storage::state::Fault::Flush, 0),
        }
    }
}

/// Returns whether an injected fault explains the error. A crash during opening looks like a failing disk. Any other
/// error means that the node rejected its data, which must not happen.
fn is_injected_fault(error: &OpenError) -> bool {
    match error {
        OpenError::Log(log) => {
            matches!(log, storage::log::OpenError::Io { .. } | storage::log::OpenError::Full { .. })
        }
        OpenError::Parts(_) | OpenError::Marks(_) => false,
    }
}
