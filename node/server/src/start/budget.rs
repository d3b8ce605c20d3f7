//! Derives the limits of a node's parts from the memory and the open files that the process may use.
//!
//! Caches and queues shrink with a small memory budget, and stop growing at sizes that are enough for a large node.
//! The state engine uses more than its defaults only with a budget of several GiB.
//! Half of the budget is the pool for pictures, functions, SQL and downloads. The parts are rarely all full at once,
//! which leaves room for what has no limit of its own: code, copies and the allocator.

use super::open_files::{self, CONNECTIONS_MAX, Shares};
use super::{Options, memory};
use crate::ingress::{http, rpc};
use crate::limiter::Bounds;
use cluster::consensus;
use sdk::Resources;
use sdk::memory::WorkMemory;
use sdk::provider::Providers;
use std::sync::Arc;
use storage::state::rocks;

const MIB: u64 = 1 << 20;
/// The minimum memory budget. With less, the parts that cannot shrink may not fit.
pub const MEMORY_MIN: u64 = 512 * MIB;

/// The memory and open files that the process may use.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    pub memory_bytes: u64,
    files: Shares,
    /// Whether the state engine and the logs may use more than their defaults.
    pub has_large_buffers: bool,
}

impl Budget {
    /// Raises the process's open-file limit, reads its memory limit, and logs the resulting budget.
    pub fn of(options: &Options) -> Budget {
        let (open_files, available) = (open_files::raise(), memory::limit());
        let budget = Budget {
            memory_bytes: options.memory_bytes.unwrap_or(available),
            files: Shares::of(open_files),
            has_large_buffers: true,
        };
        super::allocator::fit(budget.memory_bytes);
        let (memory_mib, http_connections) = (budget.memory_bytes / MIB, budget.connections(budget.files.http));
        tracing::info!(memory_mib, open_files, http_connections, "limits of this node");
        if budget.memory_bytes > available {
            tracing::warn!(memory_mib, available_mib = available / MIB, "--memory is more than this process may use");
        } else if budget.memory_bytes < MEMORY_MIN {
            tracing::warn!(memory_mib, "a node needs {} MiB of memory to be safe under load", MEMORY_MIN / MIB);
        }
        if budget.files.http < CONNECTIONS_MAX {
            tracing::info!(open_files, "raise the hard limit of open files to 20,000 to accept more connections");
        }
        budget
    }

    /// Returns the memory budget divided by `parts`, clamped between `min` and `max`.
    fn share(&self, parts: u64, min: u64, max: usize) -> usize {
        (self.memory_bytes / parts).max(min).min(max as u64) as usize
    }

    /// Returns the size of a buffer that grows beyond `usual` with a large budget.
    fn buffer(&self, parts: u64, usual: usize, max: usize) -> usize {
        if self.has_large_buffers { self.share(parts, usual as u64, max) } else { usual }
    }

    fn connections(&self, by_files: usize) -> usize {
        self.share(512 << 10, 64, usize::MAX).min(by_files)
    }

    pub fn engine(&self) -> rocks::Settings {
        let usual = rocks::Settings::default();
        let small_cache = self.share(32, 4 * MIB, usual.block_cache_bytes);
        rocks::Settings {
            block_cache_bytes: self.buffer(256, small_cache, 1 << 30),
            // A larger buffer would never fill up, because the size limit of the in-memory Raft logs forces a flush
            // first.
            write_buffer_bytes: self.buffer(256, usual.write_buffer_bytes, 32 << 20),
            open_files: self.files.engine as u64,
        }
    }

    /// Returns the limits on the log entries that are kept in memory, for followers and for the log archive.
    pub fn consensus(&self) -> consensus::Settings {
        let usual = consensus::Settings::default();
        consensus::Settings {
            all_windows_bytes_max: self.share(16, 32 * MIB, usual.all_windows_bytes_max),
            flush_slack_bytes: self.buffer(512, usual.flush_slack_bytes, 12 << 20),
            held_bytes_max: self.buffer(32, self.share(8, 64 * MIB, usual.held_bytes_max), 1 << 30),
            ..usual
        }
    }

    pub fn admission(&self) -> Bounds {
        let usual = Bounds::default();
        Bounds {
            // The limit must fit the largest request in both its text and its binary form. Each request is copied a few
            // times.
            bytes: self.share(16, 48 * MIB, usual.bytes),
            calls: self.share(128 << 10, 256, usual.calls),
            streams: self.share(128 << 10, 256, usual.streams),
            uploads: self.share(16 * MIB, 4, usual.uploads),
            unsent_bytes: self.share(8, 64 * MIB, usual.unsent_bytes),
            ..usual
        }
    }

    /// Sets the services' shares of the budget: the memory pool, the provider cache and outbound calls.
    pub fn provide(&self, resources: &Resources) {
        resources.insert(Arc::new(WorkMemory::pooled(self.memory_bytes / 2)));
        resources.get_or_default::<Providers>().set_cache_bytes(self.share(32, MIB, 64 << 20));
        if let Some(client) = resources.get::<node_egress::Client>() {
            client.limit_calls(self.files.outbound);
        }
    }

    pub fn http(&self, options: &Options) -> http::Limits {
        let usual = http::Limits::default();
        let (connections, idle) = (self.connections(self.files.http), options.keep_alive.unwrap_or(usual.idle));
        http::Limits { connections, refusals: self.files.excess, idle, ..usual }
    }

    pub fn rpc(&self) -> rpc::Limits {
        rpc::Limits { connections: self.connections(self.files.rpc), spare: self.files.excess, ..Default::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_the_write_buffer_and_the_logs_grow_with_the_budget() {
        let mib = |budget: u64| {
            let budget = Budget { memory_bytes: budget * MIB, files: Shares::of(1024), has_large_buffers: true };
            let (engine, logs) = (budget.engine(), budget.consensus());
            [engine.block_cache_bytes, engine.write_buffer_bytes, logs.all_windows_bytes_max, logs.held_bytes_max]
                .map(|bytes| bytes >> 20)
        };
        let expected =
            [[16, 8, 32, 64], [32, 8, 128, 256], [32, 32, 256, 512], [256, 32, 256, 1024], [1024, 32, 256, 1024]];
        assert_eq!([512, 2 << 10, 8 << 10, 64 << 10, 1 << 20].map(mib), expected);
        let slack = |(budget, has_large_buffers): (u64, bool)| {
            Budget { memory_bytes: budget * MIB, files: Shares::of(1024), has_large_buffers }
                .consensus()
                .flush_slack_bytes
                >> 20
        };
        assert_eq!([(512, true), (64 << 10, true), (64 << 10, false)].map(slack), [1, 12, 0]);
        let small = Budget { memory_bytes: 64 << 30, files: Shares::of(1024), has_large_buffers: false }.engine();
        assert_eq!([small.block_cache_bytes >> 20, small.write_buffer_bytes >> 20], [32, 8]);
    }
}
