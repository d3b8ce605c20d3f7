//! The node that receives a backup call coordinates the other nodes for that call. It keeps no state, so any node can
//! take the next call.

use super::{Agent, Change, Mutant, PAUSE_MAX, PeerRequest};
use crate::api::{
    BackupBatch, BackupChunk, BackupCut, BackupGroup, BackupHistory, BackupOrigin, EndBackupRequest, EndBackupResponse,
    NO_CUT, ReadBackupBatchRequest, ReadBackupRequest, ResumeResponse,
};
use crate::archive::layout::{Position, summary};
use crate::keys::{Content, Keys};
use crate::manifest::{Header, LogPosition, is_name};
use cluster::meta::{LastBackup, Origin};
use futures::StreamExt;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};
use wire::{Error, Format};

/// The wait after a failed attempt, so that the calls that the attempt paused can complete.
const RETRY_WAIT: Duration = Duration::from_secs(1);
/// The time limit for a node to report which groups it leads, or to write to the meta group.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a node gets to produce a chunk. After that it counts as lost, and the backup begins again.
const READ_TIMEOUT: Duration = Duration::from_secs(15);

impl Agent {
    pub(super) async fn begin(&self, deadline: Instant) -> Result<BackupCut, Error> {
        let attempt = || async {
            let history = self.history(deadline.min(Instant::now() + ANSWER_TIMEOUT)).await?;
            let cut = format!("{:016x}", self.parts.host.random());
            self.take_cut(&cut, history).await.inspect_err(|_| self.release(&cut))
        };
        let failed = |error: Error| {
            let detail = format!("no consistent snapshot could be taken: {}", error.detail);
            NO_CUT.refuse(detail).retry_after_ms(RETRY_WAIT.as_millis() as u32)
        };
        retry(deadline, attempt).await.map_err(failed)
    }

    async fn take_cut(&self, cut: &str, history: Option<BackupHistory>) -> Result<BackupCut, Error> {
        let secrets = self.parts.host.secrets();
        let secret = secrets.first().ok_or_else(|| NO_CUT.refuse("this node has no cluster secret"))?;
        let leaders = self.leaders(&self.parts.groups.keys().copied().collect::<Vec<_>>()).await?;
        // By this deadline the other nodes will have ended their pauses on their own.
        let until = Instant::now() + PAUSE_MAX;
        let confirm = |node| self.ask::<()>(node, PeerRequest::Confirm(cut.into()), until + ANSWER_TIMEOUT);
        let pin = |node: NodeId, groups: Vec<GroupId>| async move {
            let request = PeerRequest::Pin { cut: cut.into(), secret: secret.key_id(), groups: groups.clone() };
            let sizes: Vec<u64> = self.ask(node, request, until).await?;
            if self.has(Mutant::ConfirmEarly) {
                confirm(node).await?;
            }
            let group = move |(group, bytes): (GroupId, u64)| BackupGroup { group: group.0, node: node.0, bytes };
            Ok::<_, Error>(groups.into_iter().zip(sizes).map(group).collect::<Vec<_>>())
        };
        let pins: Vec<_> = leaders.iter().map(|(node, groups)| pin(*node, groups.clone())).collect();
        let mut groups = try_join_all(pins).await?.concat();
        // This is the point in time that the snapshot represents.
        let taken_ns = self.parts.host.now_ns();
        let mut positions = Vec::new();
        if self.meta().active >= Format::V5 && !self.has(Mutant::ConfirmEarly) {
            positions = self.positions(cut, leaders.keys().copied().collect()).await?;
        } else if !self.has(Mutant::ConfirmEarly) {
            try_join_all(leaders.keys().copied().map(confirm).collect::<Vec<_>>()).await?;
        }
        groups.sort_by_key(|group| group.group);
        let cluster = history.clone().unwrap_or_else(|| self.first_history()).id;
        let (token, data_key) = (self.parts.token.clone(), self.parts.data_key);
        let (LogPosition { entries, rebuilds }, count) = (summary(&positions), self.parts.groups.len());
        let indexes = positions.iter().map(|at| at.index).collect();
        let header = Header { cut: cut.into(), cluster, taken_ns, groups: count, indexes, token, data_key };
        let encrypted = Keys::of(secret).encrypt(Content::Header, serde_json::to_vec(&header).expect("serializable"));
        let Header { cut, cluster, .. } = header;
        Ok(BackupCut {
            cut,
            cluster,
            taken_ns,
            secret: secret.key_id().to_string(),
            header: wire::Bytes(encrypted),
            groups,
            entries,
            rebuilds,
            origin: self
                .meta()
                .backup_health
                .origin
                .clone()
                .map(|Origin { cluster, made_ns, recovered }| BackupOrigin { cluster, made_ns, recovered }),
            history,
        })
    }

    /// Has `nodes` confirm that their groups have not changed since the snapshot or restore point `id` was pinned, and
    /// returns the log position of every group. This needs format 5.
    pub(super) async fn positions(&self, id: &str, nodes: Vec<NodeId>) -> Result<Vec<Position>, Error> {
        let until = Instant::now() + PAUSE_MAX + ANSWER_TIMEOUT;
        let confirm = |node| self.ask::<Vec<(GroupId, Position)>>(node, PeerRequest::ConfirmAt(id.into()), until);
        let mut positions = try_join_all(nodes.into_iter().map(confirm).collect::<Vec<_>>()).await?.concat();
        positions.sort_by_key(|(group, _)| *group);
        Ok(positions.into_iter().map(|(_, position)| position).collect())
    }

    /// Finds a node that claims to lead each of `groups`, and returns the groups by node.
    pub(super) async fn leaders(&self, groups: &[GroupId]) -> Result<BTreeMap<NodeId, Vec<GroupId>>, Error> {
        let until = Instant::now() + ANSWER_TIMEOUT;
        let ask = |node| async move { (node, self.ask::<Vec<GroupId>>(node, PeerRequest::Led, until).await) };
        let mut answers: FuturesUnordered<_> = self.nodes().into_iter().map(ask).collect();
        let (mut missing, mut leaders) = (groups.to_vec(), BTreeMap::new());
        while let Some((node, led)) = answers.next().await {
            let led = led.unwrap_or_default();
            let found: Vec<_> = missing.extract_if(.., |group| led.contains(group)).collect();
            leaders.extend((!found.is_empty()).then_some((node, found)));
            // Nodes that are down need not be waited for.
            if missing.is_empty() {
                return Ok(leaders);
            }
        }
        let missing: Vec<_> = missing.iter().map(|group| group.0.to_string()).collect();
        Err(reasons::NO_LEADER.refuse(format!("these groups have no reachable leader: {}", missing.join(", "))))
    }

    pub(super) async fn read(&self, request: ReadBackupRequest, deadline: Instant) -> Result<BackupChunk, Error> {
        self.read_from(NodeId(request.node), PeerRequest::Read(request), deadline).await
    }

    pub(super) async fn read_batch(
        &self,
        request: ReadBackupBatchRequest,
        deadline: Instant,
    ) -> Result<BackupBatch, Error> {
        self.read_from(NodeId(request.first.node), PeerRequest::ReadBatch(request), deadline).await
    }

    async fn read_from<T: DeserializeOwned>(
        &self,
        node: NodeId,
        request: PeerRequest,
        deadline: Instant,
    ) -> Result<T, Error> {
        let until = deadline.min(Instant::now() + READ_TIMEOUT);
        if !self.nodes().contains(&node) {
            return Err(crate::api::CUT_GONE.refuse(format!("{node} is not a node of this cluster")));
        }
        // Report the snapshot as gone, because it does not survive the loss of its node. Clients would keep retrying a
        // plain "unavailable" error.
        let gone = |error: Error| crate::api::CUT_GONE.refuse(format!("cannot read from {node}: {}", error.detail));
        self.ask(node, request, until).await.map_err(gone)
    }

    pub(super) async fn end(&self, request: EndBackupRequest, deadline: Instant) -> Result<EndBackupResponse, Error> {
        let EndBackupRequest { cut, name, taken_ns, scheduled } = request;
        if !name.is_empty() && !is_name(&name) {
            return Err(reasons::BAD_FIELD.refuse("name: must be the name of a backup"));
        }
        self.release(&cut);
        if !name.is_empty() {
            // Limit the time to the present, because a future timestamp would hide the fact that later backups are
            // missing.
            let backup = LastBackup { name, taken_ns: taken_ns.clamp(0, self.parts.host.now_ns()) };
            self.record(Change::Completed { backup, scheduled }, deadline).await?;
        }
        Ok(EndBackupResponse {})
    }

    pub(super) async fn resume(&self, deadline: Instant) -> Result<ResumeResponse, Error> {
        Ok(ResumeResponse { was_paused: self.record(Change::Resume, deadline).await? })
    }

    /// Applies `change` to the cluster's metadata. Returns whether the cluster was paused before the change, as a
    /// restored cluster is until it is resumed.
    pub(super) async fn record(&self, change: Change, deadline: Instant) -> Result<bool, Error> {
        let attempt = || async {
            let leader = self.leaders(&[GroupId::META]).await?.into_keys().next().unwrap_or(self.parts.me);
            self.ask::<(bool, u64)>(leader, PeerRequest::Record(change.clone()), Instant::now() + ANSWER_TIMEOUT).await
        };
        let (was_paused, version) = retry(deadline, attempt).await?;
        // The caller's next call to this node should see the change.
        let mut meta = self.parts.meta.clone();
        let until = deadline.min(Instant::now() + ANSWER_TIMEOUT);
        let _ = timeout_at(until, meta.wait_for(|meta| meta.version() >= version)).await;
        Ok(was_paused)
    }

    pub(super) fn release(&self, cut: &str) {
        self.forget(cut);
        self.announce(&PeerRequest::Release(cut.into()));
    }
}

/// Retries `attempt` as long as there is time for another attempt before the deadline, and returns the last result.
pub(super) async fn retry<T, F: Future<Output = Result<T, Error>>>(
    deadline: Instant,
    attempt: impl Fn() -> F,
) -> Result<T, Error> {
    loop {
        match attempt().await {
            Err(_) if Instant::now() + RETRY_WAIT + 2 * ANSWER_TIMEOUT + PAUSE_MAX < deadline => {}
            result => return result,
        }
        // tidy: sleep because elections and paused calls need time, and no event reports their end
        tokio::time::sleep(RETRY_WAIT).await;
    }
}
