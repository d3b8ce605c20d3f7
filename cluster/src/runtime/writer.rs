//! Makes the ready loop's batches durable. All waiting batches share one write and one fsync.

use super::Fatal;
use crate::consensus::{BatchId, Sync};
use storage::log::{Log, LogBatch};

/// The log writes of one iteration of the ready loop.
pub struct LogJob {
    pub id: BatchId,
    pub batch: LogBatch,
    pub sync: Sync,
}

pub struct LogWriter {
    log: Log,
    /// Batches that need no fsync of their own. They are written before the next batch that does. A crash may lose
    /// them, just as it may lose an unsynced write.
    held: Vec<LogBatch>,
}

impl LogWriter {
    pub fn new(log: Log) -> LogWriter {
        LogWriter { log, held: Vec::new() }
    }

    /// Writes `jobs` in order. On success they may all be reported as synced. After an error the node must stop, and no
    /// batch may be reported again.
    pub fn write(&mut self, jobs: Vec<LogJob>) -> Result<Vec<BatchId>, Fatal> {
        let mut ids = Vec::with_capacity(jobs.len());
        let mut durable = false;
        for job in jobs {
            ids.push(job.id);
            durable |= job.sync == Sync::Disk;
            self.held.push(job.batch);
        }
        if durable {
            self.flush()?;
        }
        Ok(ids)
    }

    /// Writes the held batches.
    pub fn flush(&mut self) -> Result<(), Fatal> {
        if !self.held.is_empty() {
            self.log.append_all(&std::mem::take(&mut self.held))?;
        }
        Ok(())
    }

    /// Writes the held batches and an end marker, so that the last batch can be distinguished from a torn one.
    pub fn rest(&mut self) -> Result<(), Fatal> {
        self.flush()?;
        Ok(self.log.write_idle_marker()?)
    }

    pub fn log(&self) -> &Log {
        &self.log
    }
}
