//! The table of comparisons. A case may have a floor (the lowest acceptable value) and a goal for its throughput ratio.
//! Cases without them are only informative.

use crate::load::{Content, Function, KEYS, RecordCall, VALUE_BYTES, Work};
use crate::stores::Kind::{self, *};
use crate::stores::trio::Role;

/// A comparison of two sides, which run in alternation for each worker count.
pub struct Case {
    pub id: &'static str,
    pub what: &'static str,
    pub workers: &'static [usize],
    pub ours: (Kind, Work),
    pub theirs: (Kind, Work),
    /// A peer that is compared in every run, even with `--before`.
    pub beside: Option<Kind>,
    /// The floor (the lowest acceptable value) and the goal for the throughput ratio.
    pub target: Option<(f64, f64)>,
    /// The floor and the goal for the throughput ratio when the other side is release 0.1.2.
    pub target_over_release: Option<(f64, f64)>,
    /// The highest acceptable ratio of CPU time per call to that of release 0.1.2, and the goal.
    pub cpu_over_release: Option<(f64, f64)>,
    /// Whether each side runs one long round, whose CPU time includes the compaction that it causes.
    pub is_long: bool,
}

pub const SET: Work = Work::Set { keys: KEYS, bytes: VALUE_BYTES };
const LARGE: Work = Work::Set { keys: 10_000, bytes: 16 << 10 };
const MANY_KEYS: Work = Work::Set { keys: 1_000_000, bytes: VALUE_BYTES };
const TRIVIAL: Work = Work::Visit(Function::Trivial);
const GET: Work = Work::Get { writes_percent: 0 };

const fn case(id: &'static str, what: &'static str, ours: Kind, theirs: Kind, work: Work) -> Case {
    Case {
        id,
        what,
        workers: &[64],
        ours: (ours, work),
        theirs: (theirs, work),
        beside: None,
        target: None,
        target_over_release: None,
        cpu_over_release: None,
        is_long: false,
    }
}

/// Compares a signed-in user's call with the same call under an ordinary token. The ratio shows the cost of the table's
/// access rule.
const fn records(id: &'static str, what: &'static str, call: RecordCall) -> Case {
    case(id, what, Records { is_end_user: true }, Records { is_end_user: false }, Work::Records(call)).by(&[32])
}

/// Compares Commons with nginx, which has the same bytes.
const fn web(id: &'static str, what: &'static str, content: Content, work: Work) -> Case {
    case(id, what, Web(content), Nginx(content), work).by(&[4])
}

/// Compares the transfer of one file through a follower with the same in a cluster without delays.
const fn far(id: &'static str, what: &'static str, work: Work) -> Case {
    case(id, what, FileOnFollower { round_trip_ms: 30 }, FileOnFollower { round_trip_ms: 0 }, work).by(&[1])
}

impl Case {
    const fn by(self, workers: &'static [usize]) -> Case {
        Case { workers, ..self }
    }

    const fn beside(self, peer: Kind) -> Case {
        Case { beside: Some(peer), ..self }
    }

    const fn aim(self, floor: f64, goal: f64) -> Case {
        Case { target: Some((floor, goal)), ..self }
    }

    const fn aim_cpu(self, limit: f64, goal: f64) -> Case {
        Case { cpu_over_release: Some((limit, goal)), ..self }
    }

    const fn aim_over_release(self, floor: f64, goal: f64) -> Case {
        Case { target_over_release: Some((floor, goal)), ..self }
    }
}

pub const CASES: &[Case] = &[
    case("w1s", "writes", Rpc(1), Redis, SET).by(&[1, 16]),
    case("w1", "writes", Rpc(1), Redis, SET).by(&[64, 256]),
    case("w1pipe", "writes", Rpc(1), RedisPipelined, SET).by(&[64, 256]),
    Case { is_long: true, ..case("long", "writes, with compaction", Rpc(1), RedisPipelined, MANY_KEYS) },
    case("w1p", "writes", Rpc(1), Postgres, SET),
    case("w3s", "writes, 3 nodes", Rpc(3), Etcd(3), SET).by(&[1]),
    case("w3", "writes, 3 nodes", Rpc(3), Etcd(3), SET).by(&[16, 64, 256]),
    case("w3log", "writes, 3 nodes, with the log archive", Archiving(3), Rpc(3), SET).aim(0.9, 0.95),
    case("r1", "reads", Rpc(1), Redis, GET),
    case("r1pipe", "reads", Rpc(1), RedisPipelined, GET),
    case("r3", "reads, 3 nodes", Rpc(3), Etcd(3), GET),
    case("mix", "90 % reads", Rpc(1), Redis, Work::Get { writes_percent: 10 }),
    case("large", "writes of 16 KiB", Rpc(1), Redis, LARGE),
    case("h1r", "writes over HTTP", Http, Rpc(1), SET).aim(0.35, 0.5),
    case("h1e", "writes over HTTP", Http, Etcd(1), SET),
    case("h3e", "writes over HTTP, 3 nodes", Balanced, Etcd(3), SET),
    case("t1", "transfers", Rpc(1), Postgres, Work::Transfer).aim(1.1, 2.0),
    case("t1same", "transfers", Rpc(1), PostgresLedger, Work::Transfer),
    case("t1r", "transfers", Rpc(1), Redis, Work::Transfer),
    case("dbtx", "orders", Rpc(1), Postgres, Work::Order { databases: 1 }).aim(1.0, 2.0),
    records("dbcreate", "new records", RecordCall::Create).beside(PocketBase).aim_cpu(0.8, 0.55),
    records("dbget", "records by id", RecordCall::Get).aim_cpu(0.65, 0.45),
    records("dbpage", "pages of 25", RecordCall::Page).aim_cpu(0.5, 0.3),
    records("dbsort", "pages of 25, filtered and sorted", RecordCall::SortedPage).aim_cpu(0.5, 0.3),
    Case {
        ours: (ReferringRecords, Work::Records(RecordCall::PageByReference)),
        theirs: (Records { is_end_user: true }, Work::Records(RecordCall::SortedPage)),
        ..records("dbref", "pages of 25, filtered through a reference", RecordCall::PageByReference).aim(0.33, 0.5)
    },
    case(
        "watch",
        "new records, 1,000 watchers",
        Watchers,
        Records { is_end_user: true },
        Work::Records(RecordCall::Create),
    )
    .by(&[8])
    .aim_cpu(0.1, 0.04),
    case(
        "follower",
        "records by id on a follower, 3 nodes",
        RecordsOn(Role::Follower),
        RecordsOn(Role::Leader),
        Work::Records(RecordCall::Get),
    )
    .by(&[1]),
    web("thumbnail", "a repeated thumbnail", Content::Thumbnail, Work::Download),
    web("site", "a site's page of 4 KB", Content::Page, Work::Download).by(&[16]),
    web("download", "downloads of 8 MiB", Content::File, Work::Download),
    web("upload", "uploads of 8 MiB", Content::File, Work::Upload),
    far("downloadfar", "downloads of 8 MiB, 3 nodes 30 ms apart", Work::Download),
    far("uploadfar", "uploads of 8 MiB, 3 nodes 30 ms apart", Work::Upload),
    case("functions", "a trivial function", Functions, Workerd, TRIVIAL).by(&[16]).beside(Workerd).aim_cpu(0.5, 0.25),
    Case {
        ours: (Scripts, Work::Invoke),
        ..case("fncall", "function.Call with a request id", Functions, Functions, TRIVIAL).by(&[16])
    },
    Case {
        ours: (Package, Work::CallPackage),
        ..case("package", "a package's trivial endpoint", Package, Scripts, Work::Invoke).by(&[16]).aim(0.84, 1.0)
    },
    Case {
        ours: (Functions, Work::Visit(Function::FiveReads)),
        ..case("fnreads", "a function with five reads", Functions, Functions, TRIVIAL).by(&[16]).aim_cpu(0.6, 0.3)
    },
    case("fnwait", "a function that waits 200 ms", Functions, Workerd, Work::Visit(Function::Waiting))
        .by(&[256])
        .aim_over_release(5.0, 5.0),
    case("actor", "actors in JavaScript", Scripts, Workerd, Work::Count).aim_cpu(0.5, 0.2),
    case("actorhot", "one actor in JavaScript", Scripts, Workerd, Work::CountHot).aim_cpu(0.6, 0.3),
    case("worker", "actors on a Rust worker", Worker, Restate, Work::Count).aim(1.0, 3.0).aim_cpu(0.6, 0.3),
    case("workers4", "CPU-bound actors, 4 workers", CappedWorkers(4), CappedWorkers(1), Work::Compute)
        .by(&[32])
        .aim(3.0, 3.8),
    Case {
        ours: (Served, Work::CallPackage),
        ..case("serve", "a trivial endpoint on a Rust worker", Served, Http, GET)
    },
    case("serve4", "a CPU-bound endpoint, 4 workers", CappedServed(4), CappedServed(1), Work::Compute)
        .by(&[20])
        .aim(3.5, 3.8),
    case("e1", "publish, consume, ack", Rpc(1), Redis, Work::Relay),
    case("e1n", "publish, consume, ack", Rpc(1), JetStream, Work::Relay),
    Case { ours: (Rpc(1), Work::Hot), ..case("hot", "writes to one key", Rpc(1), Rpc(1), SET).aim(0.35, 0.5) },
];
