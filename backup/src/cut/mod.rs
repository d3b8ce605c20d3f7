//! Takes a *cut*, a consistent snapshot of all groups (P24), and hands it out as encrypted chunks.
//!
//! 1. *Pin.* One replica of each group keeps a view of its rows, at some applied index.
//! 2. *Confirm.* After **all** groups are pinned, each of those replicas makes a linearizable read, and checks that its
//!    applied index has not moved.
//!
//! Take any moment between the two steps. Each pinned entry had been committed by then, and step 2 shows that no later
//! one had. The views are therefore the state of the whole cluster at that moment, including the messages in outboxes.
//!
//! This proof depends on no clock and on no particular leader. To make step 2 likely to succeed, the views are taken
//! on the leaders, which hold back new proposals in a [`Gate`] meanwhile. If an index has moved, the cut is discarded.
//!
//! The [`Archiver`] takes restore points in the same way, but keeps only the log positions and no rows.

mod archive_check;
mod archiver;
mod claimant;
mod claims;
mod coordinator;
mod gate;
mod holder;
mod pace;
mod points;
mod reader;
mod released_text;
mod reports;
mod snapshot;

pub use archiver::{Archiver, Gap, OpenStore, Report};
pub use gate::Gate;
pub use snapshot::Snapshots;

use crate::api::{
    BeginBackupRequest, CheckClaimsRequest, ClaimBackupsRequest, Cluster, ConfirmBackupsRequest, EndBackupRequest,
    FailBackupRequest, ReadBackupBatchRequest, ReadBackupRequest, ResumeRequest,
};
use bytes::Bytes;
use cluster::meta::{LastBackup, Meta};
use cluster::runtime::ReplicaCell;
use cluster::trust::{KeyId, Secret};
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout_at};
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::{ClusterId, GroupId, NodeId};
use wire::{Endpoint, Error, Request};

/// The longest time for which taking a snapshot holds back proposals.
const PAUSE_MAX: Duration = Duration::from_millis(800);
/// The time limit of the calls that a node makes for its own backups.
const OWN_CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// The node's network, clock, randomness and secrets, which simulations replace.
pub trait Host: Send + Sync + 'static {
    /// Sends a request to [`Agent::serve`] on another node.
    fn call(&self, to: NodeId, body: Bytes, deadline: std::time::Instant) -> BoxFuture<'static, Result<Bytes, Error>>;
    /// The wall time in nanoseconds since 1970.
    fn now_ns(&self) -> i64;
    fn random(&self) -> u64;
    /// The cluster secret in use, followed by those that are also accepted.
    fn secrets(&self) -> Vec<Secret>;
    /// If the cluster has just started on copies of its data directories, returns when this node did so (P44).
    fn cloned_ns(&self) -> BoxFuture<'static, Option<i64>> {
        Box::pin(async { None })
    }
}

/// The dependencies that are needed to create an [`Agent`].
pub struct Parts {
    pub me: NodeId,
    pub cluster: ClusterId,
    /// The operator's token.
    pub token: String,
    pub data_key: [u8; 32],
    /// Every group of the cluster. The node's shards must propose through these gates.
    pub groups: BTreeMap<GroupId, (Arc<Gate>, Arc<ReplicaCell>)>,
    pub meta: watch::Receiver<Arc<Meta>>,
    pub host: Arc<dyn Host>,
    pub snapshots: Snapshots,
    /// Has no effect without the feature `mutants`, except in this crate's tests.
    pub mutant: Option<Mutant>,
}

/// A deliberate fault that disables one check. Simulations use it to prove that they detect the resulting bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A snapshot is accepted although a group's applied index has changed.
    IgnoreMoves,
    /// The applied index is compared without a linearizable read.
    ConfirmLocally,
    /// A node confirms its groups before all other groups are pinned.
    ConfirmEarly,
    /// A restore point selects each group's entries by their timestamps, instead of by a consistent set of log indexes.
    StopByClock,
    /// A replica hands entries to the archive that it does not know to be committed.
    ArchiveUncommitted,
    /// The archive records no gap although entries were dropped before they were archived.
    AcceptGap,
    /// The archive records no gap although a group was rebuilt.
    ChainAcrossRebuild,
    /// A cluster keeps its history although another copy of it has made claims.
    IgnoreClaims,
    /// An archiver makes a claim only for its first point.
    ClaimOnce,
}

/// The component of a node that takes part in backups. Clones share the state.
#[derive(Clone)]
pub struct Agent {
    parts: Arc<Parts>,
    cuts: Arc<Mutex<holder::Cuts>>,
    point: Arc<Mutex<Option<points::PinnedPoint>>>,
    report: Arc<Mutex<Report>>,
    /// Reaches the archiver while one runs on this node.
    checks: Arc<Mutex<Option<mpsc::Sender<archive_check::CheckRequest>>>>,
    /// The number that identifies this process in the claims that it issues, once it has issued one.
    issuer: Arc<tokio::sync::Mutex<Option<u64>>>,
}

/// A request between nodes. Variants are encoded by position, so their order must not change.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum PeerRequest {
    /// Returns the groups that the node leads.
    Led,
    /// Pauses writes to these groups, pins a snapshot of each, and returns their estimated sizes.
    Pin {
        cut: String,
        secret: KeyId,
        groups: Vec<GroupId>,
    },
    /// Checks that the pinned groups have applied no further entries, and ends the pause.
    Confirm(String),
    Read(ReadBackupRequest),
    /// Asks the node to keep its part of the snapshot, because another node's part is still being read.
    Keep(String),
    Release(String),
    /// Changes the cluster's metadata, on the meta leader. Returns whether the cluster was still paused after a
    /// restore, and the metadata's new version.
    Record(Change),
    /// Pauses these groups and notes their applied indexes, for a restore point. Format 5 introduced this request and
    /// the following ones.
    PinPoint {
        id: String,
        groups: Vec<GroupId>,
        pause_ms: u64,
    },
    /// Like `Confirm`, for a snapshot or a restore point, and returns the groups' log positions.
    ConfirmAt(String),
    Entries(points::EntriesRequest),
    /// Reports on the log archive, and asks the node to retain each group's entries after an index.
    Archived {
        report: Report,
        hold: Vec<u64>,
    },
    /// Checks the files of the log archive, and returns the report. Format 6 introduced this request.
    CheckArchive,
    /// Format 6 introduced this request.
    ReadBatch(ReadBackupBatchRequest),
    /// Returns the percentage of the node's budget for held entries that the archive uses. Format 7 introduced this
    /// request.
    Unarchived,
    /// Format 7 introduced this request.
    History(claims::HistoryRequest),
}

/// A change to what the cluster's metadata records about backups. Applying it twice is safe.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Change {
    Completed {
        backup: LastBackup,
        scheduled: bool,
    },
    Resume,
    /// Format 5 introduced this.
    Report(crate::health::Report),
}

impl Agent {
    pub fn new(parts: Parts) -> Agent {
        Agent {
            parts: Arc::new(parts),
            cuts: Arc::default(),
            point: Arc::default(),
            report: Arc::default(),
            checks: Arc::default(),
            issuer: Arc::default(),
        }
    }

    /// Answers a call of one of [`crate::api::endpoints`].
    pub async fn answer(&self, endpoint: &Endpoint, body: &[u8], deadline: std::time::Instant) -> Result<Bytes, Error> {
        let deadline = Instant::from_std(deadline);
        // Older nodes do not know the requests below.
        endpoint.check_format(self.meta().active)?;
        let reply = match endpoint.name {
            BeginBackupRequest::ENDPOINT => encode(&self.begin(deadline).await?),
            ReadBackupRequest::ENDPOINT => encode(&self.read(decode(body)?, deadline).await?),
            ReadBackupBatchRequest::ENDPOINT => encode(&self.read_batch(decode(body)?, deadline).await?),
            EndBackupRequest::ENDPOINT => encode(&self.end(decode(body)?, deadline).await?),
            ResumeRequest::ENDPOINT => encode(&self.resume(deadline).await?),
            FailBackupRequest::ENDPOINT => encode(&self.fail(decode(body)?, deadline).await?),
            ConfirmBackupsRequest::ENDPOINT => encode(&self.confirm_backups(decode(body)?, deadline).await?),
            ClaimBackupsRequest::ENDPOINT => encode(&self.issue_claim(deadline).await?),
            CheckClaimsRequest::ENDPOINT => encode(&self.check_claims(decode(body)?, deadline).await?),
            name => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("backups have no endpoint {name:?}"))),
        };
        reply.map(Bytes::from)
    }

    /// Answers a request that another node sent with [`Host::call`].
    pub async fn serve(&self, body: &[u8]) -> Result<Bytes, Error> {
        self.handle(decode(body)?).await
    }

    /// Releases all snapshots, so that the state engine can be closed.
    pub fn stop(&self) {
        self.cuts().clear();
    }

    async fn handle(&self, request: PeerRequest) -> Result<Bytes, Error> {
        let reply = match request {
            PeerRequest::Led => encode(&self.led()),
            PeerRequest::Pin { cut, secret, groups } => encode(&self.pin(cut, secret, groups).await?),
            PeerRequest::Confirm(cut) => encode(&self.confirm(&cut).await.map(drop)?),
            PeerRequest::Read(request) => encode(&self.read_chunk(&request).await?),
            PeerRequest::Keep(cut) => encode(&self.held(&cut).is_ok()),
            PeerRequest::Release(cut) => encode(&self.forget(&cut)),
            PeerRequest::Record(change) => encode(&self.write_meta(change).await?),
            PeerRequest::PinPoint { id, groups, pause_ms } => {
                encode(&self.pin_point(id, groups, PAUSE_MAX.min(Duration::from_millis(pause_ms))).await?)
            }
            PeerRequest::ConfirmAt(id) => encode(&self.confirm(&id).await?),
            PeerRequest::Entries(request) => encode(&self.entries(request).await?),
            PeerRequest::Archived { report, hold } => {
                self.archived(report, &hold);
                encode(&())
            }
            PeerRequest::CheckArchive => encode(&self.check_own_archive().await?),
            PeerRequest::ReadBatch(request) => encode(&self.read_chunks(&request).await?),
            PeerRequest::History(request) => self.serve_history(request).await,
            PeerRequest::Unarchived => encode(&self.unarchived_percent().await),
        };
        reply.map(Bytes::from)
    }

    /// Drops this node's part of a snapshot or a restore point, and returns whether it had one.
    fn forget(&self, id: &str) -> bool {
        let point = holder::lock(&self.point).take_if(|point| point.id == id);
        self.cuts().remove(id).is_some() || point.is_some()
    }

    /// Sends a request to a node, which may be this one.
    async fn ask<T: DeserializeOwned>(&self, node: NodeId, request: PeerRequest, until: Instant) -> Result<T, Error> {
        let reply = async {
            match node == self.parts.me {
                true => self.handle(request).await,
                false => self.parts.host.call(node, encode(&request)?.into(), until.into_std()).await,
            }
        };
        let late = |_| reasons::DEADLINE.refuse(format!("{node} did not answer in time"));
        decode(&timeout_at(until, reply).await.map_err(late)??)
    }

    /// Sends a request to all other nodes, and does not wait for them.
    fn announce(&self, request: &PeerRequest) {
        let Ok(body) = encode(request).map(Bytes::from) else { return };
        for node in self.nodes().into_iter().filter(|node| *node != self.parts.me) {
            tokio::spawn(self.parts.host.call(node, body.clone(), (Instant::now() + OWN_CALL_TIMEOUT).into_std()));
        }
    }

    fn meta(&self) -> Arc<Meta> {
        self.parts.meta.borrow().clone()
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.meta().nodes.iter().map(|row| row.node).collect()
    }

    fn has(&self, mutant: Mutant) -> bool {
        cfg!(any(test, feature = "mutants")) && self.parts.mutant == Some(mutant)
    }
}

impl Cluster for Agent {
    async fn call<R: Request>(&self, request: R) -> Result<R::Response, Error> {
        let (body, deadline) = (encode(&request)?, (Instant::now() + OWN_CALL_TIMEOUT).into_std());
        decode(&self.answer(&Endpoint::of::<R>(), &body, deadline).await?)
    }

    fn active_format(&self) -> wire::Format {
        self.meta().active
    }
}
