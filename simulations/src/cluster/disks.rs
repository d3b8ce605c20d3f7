//! Injects corrupt data and I/O errors into the log's disk. The production log code decides whether to report damage or
//! to end the process.

use super::mutants::Mutant;
use super::process::log_options;
use super::world::{MS, World};
use cluster::consensus::Damage;
use cluster::runtime::Fatal;
use std::sync::Arc;
use storage::disk::{Disk, Fault, MemoryDisk, Op, Rule};
use storage::log::Log;

const PAGE: usize = 4096;
/// The size of a log page's header. Bytes 6 and 7 hold the length of the payload that follows it.
const HEADER: u64 = 40;
/// Segments are named by their numbers, padded with zeros.
const SEGMENT: &str = "0";
const RESTART_MS: u64 = 50;

impl World {
    /// Injects one of three disk faults. The two faults that destroy the disk's data are injected only if every group
    /// can tolerate the loss.
    pub(super) fn break_disk(&mut self, machine: usize, down_us: u64) -> Result<(), String> {
        if self.machines[machine].life.is_none() {
            return Ok(());
        }
        match self.rng.below(3) {
            0 if self.may_lose(machine) => self.flip_bit(machine, down_us)?,
            1 if self.may_lose(machine) => self.misdirect_read(machine, down_us)?,
            2 => self.fail_fsync(machine),
            _ => {}
        }
        Ok(())
    }

    /// Crashes the machine and flips one bit of a record on its disk.
    pub(super) fn flip_bit(&mut self, machine: usize, down_us: u64) -> Result<(), String> {
        self.crash(machine, down_us);
        loop {
            let records = records(&self.machines[machine].disk)?;
            let Some((file, from, bytes)) = self.rng.pick(&records) else { return Ok(()) };
            let bit = from * 8 + self.rng.below(bytes * 8);
            self.machines[machine].disk.flip_bit(file, bit);
            self.counts.flipped_bits += 1;
            self.trace.line(self.now, format_args!("machine {machine}: bit {bit} of {file} flips"));
            let damaged = self.counts.damaged_logs;
            self.check_log(machine, down_us)?;
            // A crash can bring back a freed segment, which the log removes unread. In that case, flip another bit.
            let files = self.machines[machine].disk.list().map_err(|error| error.to_string())?;
            if self.counts.damaged_logs > damaged || files.contains(file) {
                return Ok(());
            }
        }
    }

    /// Crashes the machine, and makes a read of its log's first page return the second page.
    pub(super) fn misdirect_read(&mut self, machine: usize, down_us: u64) -> Result<(), String> {
        self.crash(machine, down_us);
        // The fault is needed twice: the read of a whole segment runs past its end and fails, and then the log reads
        // page by page.
        for _ in 0..2 {
            let fault = Fault::Misdirect { pages: 1 };
            self.machines[machine].disk.plan(Rule { on: Op::Read, file: SEGMENT, skip: 0, fault });
        }
        self.counts.misdirected_reads += 1;
        self.trace.line(self.now, format_args!("machine {machine}: a read is misdirected"));
        self.check_log(machine, down_us)
    }

    /// Opens the log as `node::start` does: a damaged log is set aside together with the rows, and a log that opens is
    /// trusted. This happens immediately, so that later faults take the loss into account and leave a quorum.
    fn check_log(&mut self, machine: usize, down_us: u64) -> Result<(), String> {
        let options = log_options(&self.plan, self.row(machine).node);
        let Err(error) = Log::open(Arc::new(self.machines[machine].disk.clone()), &options) else { return Ok(()) };
        let damage = error.damage().ok_or_else(|| format!("machine {machine} failed to restart: {error}"))?;
        self.counts.damaged_logs += 1;
        self.trace.line(self.now, format_args!("machine {machine} finds damage: {}", damage.found));
        if self.plan.has(Mutant::CutDamage) {
            let repaired = Log::repair(Arc::new(self.machines[machine].disk.clone()), &options);
            return repaired.map(drop).map_err(|error| error.to_string());
        }
        self.wipe(machine, down_us);
        Ok(())
    }

    /// Handles a node that finds that its disk has gone back to an older state. As in `node::damage`, the process ends,
    /// and the next one sets the log and the rows aside. This is a bug unless the disk was restored from an old copy.
    pub(super) fn rolled_back(&mut self, machine: usize, damage: &Damage) -> Result<(), String> {
        if !std::mem::take(&mut self.machines[machine].put_back) {
            return Err(format!("machine {machine} stopped unexpectedly: {damage}"));
        }
        self.trace.line(self.now, format_args!("machine {machine} finds its disk old: {damage}"));
        self.wipe(machine, RESTART_MS * MS);
        Ok(())
    }

    /// Makes the log's next fsync in this incarnation fail and drop an arbitrary part of its data.
    pub(super) fn fail_fsync(&mut self, machine: usize) {
        let host = &mut self.machines[machine];
        let Some(life) = &mut host.life else { return };
        life.fsync_fails = true;
        host.disk.plan(Rule { on: Op::Sync, file: "", skip: 0, fault: Fault::Eio });
    }

    /// Ends and restarts the process (P18). This is a bug unless a disk failure was injected.
    pub(super) fn log_failed(&mut self, machine: usize, fatal: &Fatal) -> Result<(), String> {
        let life = self.process_mut(machine);
        if !(life.fsync_fails && life.writer.log().is_dead()) {
            return Err(format!("machine {machine} stopped unexpectedly: {fatal}"));
        }
        self.counts.failed_fsyncs += 1;
        self.trace.line(self.now, format_args!("machine {machine}: an fsync fails"));
        self.crash(machine, RESTART_MS * MS);
        Ok(())
    }
}

/// Returns the file, offset and length of the content of each written page.
fn records(disk: &MemoryDisk) -> Result<Vec<(String, u64, u64)>, String> {
    let files = disk.list().map_err(|error| error.to_string())?;
    let mut records = Vec::new();
    for file in files.iter().filter(|file| file.starts_with(SEGMENT)) {
        for (number, page) in disk.bytes(file).chunks(PAGE).enumerate() {
            let bytes = u64::from(u16::from_le_bytes([page[6], page[7]]));
            if bytes > 0 {
                records.push((file.clone(), (number * PAGE) as u64, HEADER + bytes));
            }
        }
    }
    Ok(records)
}
