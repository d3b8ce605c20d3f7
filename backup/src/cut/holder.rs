//! One node's part in a *cut*, a consistent snapshot of all groups. The node pins a snapshot of some groups, confirms
//! that they have not changed, and then serves their chunks.

use super::reader::{self, Reader};
use super::snapshot::Snapshot;
use super::{Agent, Change, Gate, Mutant, PAUSE_MAX, PeerRequest};
use crate::api::{BackupBatch, BackupChunk, CUT_GONE, NO_CUT, ReadBackupBatchRequest, ReadBackupRequest};
use crate::archive::layout::{Position, marks_hash};
use crate::keys::Keys;
use cluster::group::Group;
use cluster::meta::{self, Meta};
use cluster::runtime::rebuild_count;
use cluster::trust::KeyId;
use futures::future::try_join_all;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use storage::replica::ReplicaStore;
use storage::state::View;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};
use wire::Error;
use wire::error::reasons;
use wire::ids::{GroupId, Index, ReplicaId};

/// A cut (a backup's snapshot) that nobody reads is released after this long, because it keeps deleted rows on disk.
const IDLE_MAX: Duration = Duration::from_secs(120);
/// How often a node whose groups are being read reminds the other nodes to keep their parts of the snapshot.
const KEEP_EVERY: Duration = Duration::from_secs(20);
/// The most backup snapshots that one node holds. Beyond this limit, a new one replaces the least recently used one.
const CUTS_MAX: usize = 4;

/// The backup snapshots on this node, each with the time of its last use.
pub(super) type Cuts = BTreeMap<String, (Instant, Arc<HeldCut>)>;

pub(super) struct HeldCut {
    groups: BTreeMap<GroupId, Pinned>,
    /// Dropping the sender lets the paused groups accept writes again.
    pause: Mutex<Option<oneshot::Sender<()>>>,
    /// When the other nodes were last reminded to keep their parts of the snapshot.
    reminded: Mutex<Instant>,
}

struct Pinned {
    replica: ReplicaId,
    index: Index,
    reader: Arc<tokio::sync::Mutex<Reader>>,
}

impl Agent {
    pub(super) fn cuts(&self) -> MutexGuard<'_, Cuts> {
        lock(&self.cuts)
    }

    /// Returns the snapshot with the id `cut`, and updates the time of its last use.
    pub(super) fn held(&self, cut: &str) -> Result<Arc<HeldCut>, Error> {
        let mut cuts = self.cuts();
        let (used, held) = cuts.get_mut(cut).ok_or_else(|| CUT_GONE.refuse("the node no longer has this snapshot"))?;
        *used = Instant::now();
        Ok(held.clone())
    }

    pub(super) fn led(&self) -> Vec<GroupId> {
        let led = self.parts.groups.iter().filter(|(_, (gate, _))| gate.leading().is_some());
        led.map(|(group, _)| *group).collect()
    }

    pub(super) fn replica(&self, group: GroupId) -> Result<(&Arc<Gate>, ReplicaStore), Error> {
        let found = self.parts.groups.get(&group).and_then(|(gate, cell)| Some((gate, cell.get()?)));
        found.ok_or_else(|| NO_CUT.refuse(format!("{} has no replica of group {}", self.parts.me, group.0)))
    }

    pub(super) async fn pin(&self, cut: String, secret: KeyId, groups: Vec<GroupId>) -> Result<Vec<u64>, Error> {
        let found = self.parts.host.secrets().into_iter().find(|known| known.key_id() == secret);
        let unknown = || NO_CUT.refuse(format!("{} does not have the secret {secret} yet", self.parts.me));
        let keys = Arc::new(Keys::of(&found.ok_or_else(unknown)?));
        let replicas = groups.iter().map(|group| self.replica(*group)).collect::<Result<Vec<_>, _>>()?;
        let sizes = replicas.iter().map(|(_, store)| store.bytes()).collect();
        let pause = pause(replicas.iter().map(|(gate, _)| (*gate).clone()).collect(), PAUSE_MAX).await?;
        let pin = |group: GroupId, store: ReplicaStore| {
            let (keys, tag) = (keys.clone(), keys.tag(&cut, group.0));
            async move {
                let (snapshot, index) = Snapshot::take(store.clone(), self.parts.snapshots).await?;
                let reader = Arc::new(tokio::sync::Mutex::new(Reader::new(snapshot, keys, tag)));
                Ok::<_, String>((group, Pinned { replica: store.replica(), index, reader }))
            }
        };
        let pins: Vec<_> = replicas.into_iter().map(|(gate, store)| pin(gate.id(), store)).collect();
        let groups = try_join_all(pins).await.map_err(|why| NO_CUT.refuse(why))?.into_iter().collect();
        self.hold(cut, HeldCut { groups, pause: Mutex::new(Some(pause)), reminded: Mutex::new(Instant::now()) });
        Ok(sizes)
    }

    /// Keeps a backup's snapshot until it is released or has been idle for too long.
    fn hold(&self, cut: String, held: HeldCut) {
        let mut cuts = self.cuts();
        if cuts.len() >= CUTS_MAX
            && let Some(oldest) = cuts.iter().min_by_key(|(_, (used, _))| *used).map(|(cut, _)| cut.clone())
        {
            cuts.remove(&oldest);
        }
        cuts.insert(cut.clone(), (Instant::now(), Arc::new(held)));
        let cuts = self.cuts.clone();
        tokio::spawn(async move {
            let expiry = || lock(&cuts).get(&cut).map(|(used, _)| *used + IDLE_MAX);
            while let Some(expiry) = expiry().filter(|expiry| *expiry > Instant::now()) {
                // tidy: sleep because a killed client never releases its snapshot, which must therefore time out
                tokio::time::sleep_until(expiry).await;
            }
            lock(&cuts).remove(&cut);
        });
    }

    /// Confirms that the groups pinned for a snapshot or a restore point have not changed, lets their writes continue,
    /// and returns their log positions.
    pub(super) async fn confirm(&self, id: &str) -> Result<Vec<(GroupId, Position)>, Error> {
        let point = lock(&self.point).take_if(|point| point.id == id);
        let (pinned, _pause) = match point {
            Some(point) => (point.groups, Some(point.pause)),
            None => {
                let held = self.held(id)?;
                let pause = lock(&held.pause).take();
                (held.groups.iter().map(|(group, pinned)| (*group, pinned.replica, pinned.index)).collect(), pause)
            }
        };
        let checks: Vec<_> = pinned.into_iter().map(|pinned| self.confirm_group(pinned)).collect();
        try_join_all(checks).await
    }

    /// Succeeds only if no entry after the pinned one was committed before this call.
    async fn confirm_group(&self, pinned: (GroupId, ReplicaId, Index)) -> Result<(GroupId, Position), Error> {
        let (group, replica, index) = pinned;
        let failed = |why: &str| NO_CUT.refuse(format!("group {} {why}", group.0));
        if !self.has(Mutant::ConfirmLocally) {
            meta::caught_up(&**self.replica(group)?.0).await.map_err(|_| failed("has no quorum"))?;
        }
        let (_, store) = self.replica(group)?;
        // If the read was answered by a replica that replaced the pinned one, it proves nothing about the pinned rows
        // (P4).
        if store.replica() != replica {
            return Err(failed("has moved"));
        }
        let read =
            store.view(|rows| Ok((rows.state().applied, rebuild_count(|key| rows.get(key))?, marks_hash(rows)?)));
        let (applied, rebuilds, marks) = read.map_err(|_| failed("cannot be read"))?;
        match applied == index || self.has(Mutant::IgnoreMoves) {
            true => Ok((group, Position { index: index.0, rebuilds, marks: Some(marks), entry: None })),
            false => Err(failed("changed while the snapshot was taken")),
        }
    }

    pub(super) async fn read_chunk(&self, request: &ReadBackupRequest) -> Result<BackupChunk, Error> {
        self.reader(request)?.lock().await.chunk(request).await
    }

    pub(super) async fn read_chunks(&self, request: &ReadBackupBatchRequest) -> Result<BackupBatch, Error> {
        let reader = self.reader(&request.first)?;
        let chunks = reader.lock().await.batch(request).await?;
        tokio::spawn(reader::read_ahead(Arc::downgrade(&reader)));
        Ok(BackupBatch { chunks })
    }

    /// Returns the reader of a group, and keeps the snapshot from being released on any node.
    fn reader(&self, request: &ReadBackupRequest) -> Result<Arc<tokio::sync::Mutex<Reader>>, Error> {
        let held = self.held(&request.cut)?;
        if lock(&held.reminded).elapsed() >= KEEP_EVERY {
            *lock(&held.reminded) = Instant::now();
            self.announce(&PeerRequest::Keep(request.cut.clone()));
        }
        let pinned = held.groups.get(&GroupId(request.group));
        Ok(pinned.ok_or_else(|| CUT_GONE.refuse("the node does not hold this group"))?.reader.clone())
    }

    pub(super) async fn write_meta(&self, change: Change) -> Result<(bool, u64), Error> {
        let ((gate, store), host) = (self.replica(GroupId::META)?, &self.parts.host);
        let apply = |Meta { backups, backup_health, active, rotation, .. }: &mut Meta| {
            let was_paused = backups.paused;
            match change {
                Change::Completed { backup, scheduled } => {
                    backups.scheduled_ns = if scheduled { backup.taken_ns } else { backups.scheduled_ns };
                    backups.last = Some(backup);
                    if *active >= wire::Format::V5 {
                        let replaced = rotation.as_ref().map(|rotation| rotation.from.to_string());
                        crate::health::completed(backup_health, self.secret_id(), replaced);
                    }
                }
                Change::Resume => backups.paused = false,
                Change::Report(report) => report.apply(backup_health),
            }
            Ok(was_paused)
        };
        let updated = meta::update(&**gate, &store, host.random(), host.now_ns(), apply).await;
        let (was_paused, meta) = updated.map_err(|why| reasons::NO_LEADER.refuse(why.to_string()))?;
        Ok((was_paused, meta.version()))
    }
}

/// Pauses writes by closing the gates, and waits for the proposals in flight to finish. The gates open when the result
/// is dropped, or after `limit`.
pub(super) async fn pause(gates: Vec<Arc<Gate>>, limit: Duration) -> Result<oneshot::Sender<()>, Error> {
    let closed: Option<Vec<_>> = gates.iter().map(Gate::close).collect();
    let closed = closed.ok_or_else(|| NO_CUT.refuse("another backup is taking its snapshot"))?;
    let (pause, ended) = oneshot::channel();
    let ended = timeout(limit, ended);
    tokio::spawn(async move {
        let _ = ended.await;
        drop(closed);
    });
    let give_up = Instant::now() + limit / 2;
    while !gates.iter().all(|gate| gate.is_drained()) && Instant::now() < give_up {
        // tidy: sleep because a notification would add overhead to every proposal, and pauses are rare
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    Ok(pause)
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
