//! The RocksDB options, with the reason for each.

use super::Presence;
use rocksdb::{BlockBasedIndexType, BlockBasedOptions, Cache, DBCompressionType, LogLevel, LruCacheOptions, Options};

/// A memtable with this many range deletions is flushed, because the first read after each one sorts them all again.
pub const RANGE_DELETIONS_MAX: usize = 500;

/// The settings that limit the engine's memory, which is the block cache plus at most four write buffers.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The size of the cache for the blocks, large values, indexes and filters that are read from files.
    pub block_cache_bytes: usize,
    /// The size of one memtable. A full memtable is flushed.
    pub write_buffer_bytes: usize,
    /// How many table and blob files of 2 to 8 MiB are kept open. With more files than this, a read may have to reopen
    /// its file, which costs more than the read itself.
    pub open_files: u64,
}

impl Default for Settings {
    /// Returns settings with which a node idles below 200 MiB, and grows by less than 64 MiB when files are streamed
    /// through it.
    fn default() -> Settings {
        Settings { block_cache_bytes: 32 << 20, write_buffer_bytes: 8 << 20, open_files: 512 }
    }
}

/// Creates a block cache with four shards. By default a shard has half a MiB, so a few hot blocks can overflow one
/// while others are unused.
fn cache(bytes: usize) -> Cache {
    let mut options = LruCacheOptions::default();
    options.set_capacity(bytes);
    options.set_num_shard_bits(2);
    Cache::new_lru_cache_opts(&options)
}

pub fn of(settings: &Settings, presence: Presence) -> Options {
    let mut tables = BlockBasedOptions::default();
    let cache = cache(settings.block_cache_bytes);
    tables.set_block_cache(&cache);
    // Otherwise indexes and filters are held outside the cache, and grow with the data without a bound.
    tables.set_cache_index_and_filter_blocks(true);
    tables.set_cache_index_and_filter_blocks_with_high_priority(true);
    tables.set_pin_l0_filter_and_index_blocks_in_cache(true);
    // Partition indexes and filters into blocks of a few KiB. A file's whole filter is too large to stay in a small
    // cache, so every get would read it from the file again. With 100,000 rows, that made one page of an index query
    // take 395 ms.
    tables.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    tables.set_partition_filters(true);
    tables.set_pin_top_level_index_and_filter(true);
    // Most rows that a command looks up do not exist yet (request ids). With this filter, only 1 % of those reads touch
    // a file.
    tables.set_bloom_filter(10.0, false);
    tables.set_block_size(8 << 10);

    let mut options = Options::default();
    options.set_block_based_table_factory(&tables);
    options.create_if_missing(presence == Presence::MayCreate);
    // Every block, file and manifest is checked when read or opened; damage is an error, never skipped.
    options.set_paranoid_checks(true);
    options.set_write_buffer_size(settings.write_buffer_bytes);
    options.set_max_write_buffer_number(4);
    // Most gets are for rows that are not in the memtable. Without this filter, searching its skip list for them took 6
    // % of a writing node's CPU time.
    options.set_memtable_prefix_bloom_ratio(0.02);
    options.set_memtable_whole_key_filtering(true);
    options.set_max_open_files(i32::try_from(settings.open_files).unwrap_or(i32::MAX));
    // With the default of 64 shards, some shards of the table cache overflow long before all are full.
    options.set_table_cache_num_shard_bits(2);
    options.set_max_background_jobs(2);
    options.set_compression_type(DBCompressionType::Lz4);
    options.set_level_compaction_dynamic_level_bytes(true);
    // The base level is as large as the four flushes that are merged into it. By default each merge rewrites up to 256
    // MiB, however small the flushes are.
    options.set_max_bytes_for_level_base(4 * settings.write_buffer_bytes as u64);
    // Small files in the upper levels keep compactions short.
    options.set_target_file_size_base(2 << 20);
    options.set_target_file_size_multiplier(2);
    // Large values go to blob files, so that compactions rewrite only their keys. The module `garbage` frees the unused
    // space in those files.
    options.set_enable_blob_files(true);
    options.set_min_blob_size(4 << 10);
    options.set_blob_compression_type(DBCompressionType::Lz4);
    options.set_blob_cache(&cache);
    // Blob files are small, because freeing space on a nearly full disk needs room for the live values of one file.
    options.set_blob_file_size(8 << 20);
    // Spreads out the writes of flushes and compactions, so that a concurrent fsync of the Raft log waits less.
    options.set_bytes_per_sync(128 << 10);
    options.set_writable_file_max_buffer_size(128 << 10);
    // RocksDB's own info log holds only warnings, in at most four files of 4 MiB.
    options.set_log_level(LogLevel::Warn);
    options.set_keep_log_file_num(4);
    options.set_max_log_file_size(4 << 20);
    options.set_stats_dump_period_sec(0);
    // Waits for each of the `bytes_per_sync` writes before starting the next, so that the disk sets the pace. A rate
    // limiter stalled bursts of large values for 400 ms. The `rocksdb` crate has no setter for these options.
    let others = format!("strict_bytes_per_sync=true;memtable_max_range_deletions={RANGE_DELETIONS_MAX}");
    options.get_options_from_string(others).expect("the pinned RocksDB version accepts these options")
}
