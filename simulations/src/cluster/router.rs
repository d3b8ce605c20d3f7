//! Starts a node's router, and connects it to the simulated network.

use super::backups::KEY;
use super::process::NodeProcess;
use super::tasks::{ClusterView, PeerResponse, TaskOutput};
use crate::node::Queue;
use crate::outside::MockOutbound;
use crate::run::RunState;
use actors::node_services::NodeConfig;
use actors::peers::{PeerError, Peers};
use actors::router::{GroupEntry, Router};
use bytes::Bytes;
use cluster::contact::CutOff;
use cluster::meta::Meta;
use cluster::runtime::DiskPressure;
use futures::future::BoxFuture;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::time::Instant;
use tokio::sync::{oneshot, watch};
use wire::Error;
use wire::error::reasons;
use wire::ids::{GroupId, Incarnation, NodeId};

impl NodeProcess {
    /// Starts the router. This is called as soon as the node has the cluster metadata.
    pub fn begin_router(
        &mut self,
        node: NodeId,
        incarnation: Incarnation,
        meta: &Arc<Meta>,
        (services, outbound): (Vec<sdk::Service>, MockOutbound),
    ) {
        let disk_pressure = self.ready_loop.room();
        let Some(tasks) = &mut self.tasks else { return };
        let to_entry = |(group, handle): (&GroupId, &cluster::runtime::GroupHandle)| {
            (*group, GroupEntry { handle: Arc::new(handle.clone()), rows: self.slots[group].clone() })
        };
        let mut groups = self.handles.iter().map(to_entry).collect();
        let (sender, meta) = watch::channel(meta.clone());
        tasks.meta = Some(sender);
        let (out, slot, env) = (tasks.out.clone(), tasks.router.clone(), tasks.env.clone());
        let (cluster_view, run_state) = (tasks.standing.clone(), outbound.0.clone());
        let peers = Arc::new(SimulatedPeers { me: node, out: out.clone(), disk_pressure, cluster_view, run_state });
        tasks.agent = tasks.backups.map(|mode| mode.agent(&mut groups, meta.clone(), peers.clone(), env.clone()));
        if let Some((archiver, agent)) = tasks.archiver.as_ref().zip(tasks.agent.clone()) {
            tasks.runtime.spawn(archiver(agent, self.handles[&GroupId::META].clone()));
        }
        let resources = crate::guests::resources(outbound.0.clone(), Arc::downgrade(&slot), &services);
        let me = NodeConfig { node, incarnation, public_url: "".into(), outbound: Arc::new(outbound), env, resources };
        tasks.runtime.spawn(async move {
            match Router::start(services, groups, meta, KEY, peers, me).await {
                Ok(router) => drop(slot.set(router)),
                Err(error) => out.put(TaskOutput::Failed(error.to_string())),
            }
        });
    }
}

/// A router's simulated connections to the other nodes.
struct SimulatedPeers {
    me: NodeId,
    out: Arc<Queue<TaskOutput>>,
    disk_pressure: DiskPressure,
    cluster_view: Arc<ClusterView>,
    run_state: Arc<RunState>,
}

impl Peers for SimulatedPeers {
    fn me(&self) -> NodeId {
        self.me
    }

    fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, PeerResponse> {
        let (reply, answer) = oneshot::channel();
        let left = deadline.saturating_duration_since(tokio::time::Instant::now().into_std());
        self.out.put(TaskOutput::Call { to, body, left, reply });
        Box::pin(async move {
            match tokio::time::timeout_at(deadline.into(), answer).await {
                Ok(answer) => answer.unwrap_or_else(|_| Err(PeerError::Lost("the connection broke".into()))),
                Err(_) => Err(PeerError::TimedOut),
            }
        })
    }

    fn cut_off(&self, group: GroupId) -> Option<CutOff> {
        self.cluster_view.cut_off.lock().unwrap_or_else(PoisonError::into_inner).get(&group).copied()
    }

    fn clock_off(&self) -> Option<Error> {
        let off = self.cluster_view.clock_off.load(Ordering::Relaxed);
        off.then(|| reasons::CLOCK_OFF.refuse("the clock of this node is off").retry_after_ms(1000))
    }

    fn clock_agreed(&self, _: i64) -> Option<i64> {
        Some(self.cluster_view.agreed_ns.load(Ordering::Relaxed)).filter(|ns| *ns != 0)
    }

    fn disk_full(&self, group: GroupId) -> Option<Error> {
        if !self.disk_pressure.refuses(group) {
            return None;
        }
        self.run_state.count_full_disk();
        Some(reasons::DISK_FULL.refuse("a disk is full").retry_after_ms(5000))
    }
}
