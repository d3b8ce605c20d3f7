//! Connects the crate `backup` to a running node: its network, its endpoints, the schedule, the log archive and the
//! doctor.

mod archive;
mod archive_check;
mod check;
mod findings;
mod forks;
mod schedule;
mod timetable;

pub(crate) use check::NAME as CHECK;
pub use schedule::SETTINGS;

use crate::backup_clock::BackupClock;
use actors::call::Call;
use actors::router::GroupEntry;
use backup::cut::{Agent, Gate, Host, Parts, Snapshots};
use bytes::Bytes;
use cluster::member::{Member, kind};
use cluster::meta::Meta;
use cluster::runtime::threads::Running;
use cluster::transport::{CallError, Network};
use cluster::trust::{Keyring, Secret};
use futures::future::BoxFuture;
use sdk::settings::Settings;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::watch;
use tokio::task::AbortHandle;
use wire::Error;
use wire::error::reasons;
use wire::ids::{ClusterId, GroupId, NodeId};

/// The backup component of a node.
pub struct Backups {
    agent: Agent,
    clock: BackupClock,
    cluster: ClusterId,
    meta: watch::Receiver<Arc<Meta>>,
    settings: Arc<Settings>,
    archive: Arc<archive::Archive>,
    checked: watch::Sender<Option<archive_check::Checked>>,
    started: Instant,
    tasks: [AbortHandle; 4],
}

/// The node's and the cluster's ids, and the secrets that a backup holds.
pub(crate) struct Identity {
    pub node: NodeId,
    pub cluster: ClusterId,
    pub token: String,
    pub keyring: Keyring,
    pub data_key: [u8; 32],
}

/// Creates the node's backup agent. Also returns `groups` with each handle wrapped in a `Gate`, and the router must use
/// those handles.
pub(crate) fn agent(
    Identity { node, cluster, token, keyring, data_key }: Identity,
    mut groups: BTreeMap<GroupId, GroupEntry>,
    member: &Member,
    network: &Network,
    clock: BackupClock,
) -> (Agent, BTreeMap<GroupId, GroupEntry>) {
    let gate = |(group, entry): (&GroupId, &mut GroupEntry)| {
        let gate = Gate::new(entry.handle.clone());
        entry.handle = gate.clone();
        (*group, (gate, entry.rows.clone()))
    };
    let agent = Agent::new(Parts {
        me: node,
        cluster,
        token,
        data_key,
        groups: groups.iter_mut().map(gate).collect(),
        meta: member.meta(),
        host: Arc::new(NodeHost {
            network: network.clone(),
            member: member.clone(),
            keyring,
            started_ns: clock.after_writes_ns(),
            clock,
        }),
        snapshots: Snapshots::OnThreads,
        mutant: None,
    });
    (agent, groups)
}

impl Backups {
    /// Starts the schedule and the log archive, and holds back outbound calls while the cluster is paused, until
    /// [`Backups::stop`].
    pub(crate) fn start(
        agent: Agent,
        clock: BackupClock,
        member: &Member,
        running: &Running,
        cluster: ClusterId,
        resources: &sdk::Resources,
    ) -> Arc<Backups> {
        let settings: Arc<Settings> = resources.get_or_default();
        let meta_group = running.handles[&GroupId::META].clone();
        let archive =
            archive::Archive::new(agent.clone(), clock.clone(), member.meta(), meta_group.clone(), settings.clone());
        let schedule = schedule::Schedule {
            agent: agent.clone(),
            clock: clock.clone(),
            started: tokio::time::Instant::now(),
            meta: member.meta(),
            meta_group,
            settings: settings.clone(),
            archive: archive.clone(),
        };
        let (mut meta, pause) = (member.meta(), resources.get_or_default::<node_egress::Pause>());
        // Set the initial pause state here, before any service can run.
        pause.set(meta.borrow_and_update().backups.paused);
        let follow_pause = async move {
            while meta.changed().await.is_ok() {
                pause.set(meta.borrow_and_update().backups.paused);
            }
        };
        let tasks = [
            tokio::spawn(schedule.run()),
            tokio::spawn(archive.clone().run()),
            tokio::spawn(archive.clone().count_losses()),
            tokio::spawn(follow_pause),
        ];
        let tasks = tasks.map(|task| task.abort_handle());
        let (checked, started) = (watch::Sender::new(None), Instant::now());
        Arc::new(Backups { agent, clock, cluster, meta: member.meta(), settings, archive, checked, started, tasks })
    }

    /// Answers a call of one of [`backup::api::endpoints`].
    pub(crate) async fn answer(&self, call: &Call) -> Result<Bytes, Error> {
        self.agent.answer(&call.endpoint, &call.body, call.deadline).await
    }

    /// Returns the age of the newest restore point in seconds, or 0 while the log archive is off.
    pub(crate) fn point_age_s(&self) -> u64 {
        self.archive.point_age().map_or(0, |age| age.as_secs())
    }

    /// Returns the number of unaccepted losses of archived writes if this node archives, and otherwise 0.
    pub(crate) fn lost_writes(&self) -> u64 {
        self.archive.losses()
    }

    pub(crate) fn has_archive_gap(&self) -> bool {
        self.agent.archive_report().gap.is_some_and(|gap| gap.to_ns.is_none())
    }

    pub(crate) fn stop(&self) {
        self.tasks.iter().for_each(AbortHandle::abort);
        self.agent.stop();
    }
}

struct NodeHost {
    network: Network,
    member: Member,
    keyring: Keyring,
    started_ns: i64,
    clock: BackupClock,
}

impl Host for NodeHost {
    fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, Result<Bytes, Error>> {
        let network = self.network.clone();
        Box::pin(async move {
            network.call(to, kind::BACKUP, body, deadline).await.map_err(|error| match error {
                CallError::Refused(error) => error,
                error => reasons::NO_LEADER.refuse(format!("{to}: {error}")),
            })
        })
    }

    fn now_ns(&self) -> i64 {
        self.clock.after_writes_ns()
    }

    fn random(&self) -> u64 {
        rand::random()
    }

    fn secrets(&self) -> Vec<Secret> {
        let secrets = self.keyring.secrets();
        [vec![secrets.current], secrets.accepted].concat()
    }

    fn cloned_ns(&self) -> BoxFuture<'static, Option<i64>> {
        let (member, started_ns) = (self.member.clone(), self.started_ns);
        Box::pin(async move { member.is_clone().await.then_some(started_ns) })
    }
}
