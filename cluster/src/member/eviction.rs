//! Carries out an eviction (P29). This module contains both the steps taken by the node that received the operator's
//! request and the handlers on the other nodes.
//!
//! No step needs a quorum, and every step can be repeated. To finish an interrupted eviction, request it again on any
//! surviving node.

use super::{Member, MemberState};
use crate::consensus::Input;
use crate::meta::Meta;
use crate::meta::eviction::{self, Eviction, Holding, NodeLease, Survey};
use crate::meta::request::{AgedReport, MetaRequest, MetaResponse, Overview};
use crate::runtime::LoopRequest;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;
use wire::Format;
use wire::ids::{GroupId, NodeId};

/// Why an eviction was not carried out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EvictError {
    /// The eviction is not allowed. The text says what to do instead.
    Refused(String),
    /// The eviction may have begun. Repeating the request finishes it.
    NotYet(String),
}

/// An eviction that has not begun.
pub struct PlannedEviction {
    pub eviction: Eviction,
    /// The newest meta of the survivors, from which it was planned.
    pub meta: Arc<Meta>,
    /// The time before it may begin.
    pub wait: Duration,
}

impl Member {
    /// Plans the eviction of the nodes in `named` without changing anything. Returns `None` if the nodes can be removed
    /// without an eviction.
    pub async fn plan_eviction(&self, named: &BTreeSet<NodeId>) -> Result<Option<PlannedEviction>, EvictError> {
        // Before format 4, nodes hold no leases, so nothing would stop a removed node from serving if it came back.
        if self.inner.current_meta().active < Format::V4 {
            return Ok(None);
        }
        let (meta, surveys) = self.inner.survey_all(&BTreeSet::new()).await;
        let planned = eviction::plan(&meta, named, &surveys).map_err(EvictError::Refused)?;
        Ok(planned.map(|eviction| {
            let wait = surveys.iter().map(|survey| survey.wait_for(&eviction.lost)).max().unwrap_or_default();
            PlannedEviction { eviction, meta, wait }
        }))
    }

    /// Carries out a plan of [`Member::plan_eviction`]. The groups are rebuilt in the background afterwards.
    pub async fn evict(&self, planned: Eviction) -> Result<(), EvictError> {
        let not_yet = |why: &str| Err(EvictError::NotYet(why.into()));
        let (meta, surveys) = self.inner.survey_all(&planned.lost).await;
        if !planned.is_confirmed_by(&meta, &surveys) {
            return not_yet("the cluster changed while the removal was planned");
        }
        let rebuilds_meta = planned.rebuilt.get(&GroupId::META).map(|source| source.node);
        let request = MetaRequest::Evict { eviction: planned, meta: Box::new((*meta).clone()) };
        let answer = match rebuilds_meta {
            Some(node) => self.inner.ask(node, &request).await,
            None => self.inner.ask_leader(&request).await,
        };
        match answer {
            Ok(MetaResponse::Meta(Some(meta))) => {
                self.inner.adopt_meta(&meta);
                Ok(())
            }
            Ok(MetaResponse::Refused(why) | MetaResponse::NotYet(why)) | Err(why) => not_yet(&why),
            Ok(other) => not_yet(&format!("unexpected answer: {other:?}")),
        }
    }

    /// Asks every node to describe its replicas, which needs no meta leader. Returns the newest meta and the answers, or
    /// `None` before format 4, because older nodes do not support the request.
    pub async fn surveys(&self) -> Option<(Arc<Meta>, Vec<Survey>)> {
        if self.inner.current_meta().active < Format::V4 {
            return None;
        }
        Some(self.inner.survey_all(&BTreeSet::new()).await)
    }

    /// Builds an overview from [`Member::surveys`]. Its `leader` is node 0.
    pub async fn overview_without_leader(&self) -> Option<Overview> {
        let (meta, surveys) = self.surveys().await?;
        let heard = surveys.into_iter().map(|survey| AgedReport { age_ms: 0, report: survey.report }).collect();
        Some(Overview { meta: (*meta).clone(), leader: NodeId(0), heard })
    }

    /// Whether this node refuses all traffic from `node`.
    pub fn has_evicted(&self, node: NodeId) -> bool {
        self.inner.lock_lease().evicted().contains(&node)
    }

    /// Whether this node holds its lease, without which it takes no part in consensus.
    pub fn has_lease(&self) -> bool {
        self.inner.lock_lease().is_held(self.inner.started.elapsed())
    }

    /// Adopts a newer meta that was fetched by address instead of from a known node. The meta is ignored during an
    /// eviction, because it may come from an evicted node.
    pub fn offer_meta(&self, meta: &Meta) {
        if !meta.nodes.iter().any(|row| self.has_evicted(row.node)) {
            self.inner.adopt_meta(meta);
        }
    }
}

impl MemberState {
    pub(super) fn lock_lease(&self) -> MutexGuard<'_, NodeLease> {
        self.lease.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Extends this node's lease and tells consensus when it expires. Returns whether the node holds the lease now.
    pub(super) fn renew_lease(&self) -> bool {
        let (meta, now, mut lease) = (self.current_meta(), self.started.elapsed(), self.lock_lease());
        let until = lease.renew(&meta, self.me(), now);
        // The request fails only if the node is stopping.
        let _ = (self.send_request)(LoopRequest::Input(Input::ActiveUntil(until)));
        lease.is_held(now)
    }

    /// Asks every node to describe its replicas. Returns the newest meta that any node has, and the answers. Each node
    /// first records the eviction of the nodes in `evict`.
    async fn survey_all(&self, evict: &BTreeSet<NodeId>) -> (Arc<Meta>, Vec<Survey>) {
        let request = MetaRequest::Survey { evict: evict.clone() };
        let (mut asked, mut surveys) = (evict.clone(), Vec::new());
        loop {
            let meta = self.current_meta();
            let nodes: Vec<NodeId> = meta.nodes.iter().map(|row| row.node).filter(|node| asked.insert(*node)).collect();
            if nodes.is_empty() {
                return (meta, surveys);
            }
            for answer in join_all(nodes.iter().map(|node| self.ask(*node, &request))).await {
                if let Ok(MetaResponse::Survey(survey)) = answer {
                    self.adopt_meta(&survey.meta);
                    surveys.push(*survey);
                }
            }
        }
    }

    /// Answers [`MetaRequest::Survey`].
    pub(super) async fn survey(&self, evict: &BTreeSet<NodeId>) -> MetaResponse {
        if let Err(why) = self.record_eviction(evict) {
            return MetaResponse::NotYet(why);
        }
        let meta = self.current_meta();
        // Fail if this node is stopping, because an empty survey would suggest that it holds no replicas.
        let Some(views) = self.try_group_views().await else { return MetaResponse::NotYet("it is stopping".into()) };
        let holdings = views.iter().filter_map(Holding::of).collect();
        let (report, lease) = (self.report_of(meta.version(), views), self.lock_lease());
        let silence = self.others(&meta).into_iter().map(|node| (node, self.silence(&lease, node))).collect();
        let (meta, floor, evicted) = ((*meta).clone(), self.parts.floor, lease.evicted().clone());
        MetaResponse::survey(Survey { report, meta, floor, holdings, silence, evicted })
    }

    fn silence(&self, lease: &NodeLease, node: NodeId) -> Duration {
        let since_promise = lease.silence(node, self.started.elapsed());
        self.network.heard(node).map_or(since_promise, |silent| silent.min(since_promise))
    }

    /// Stores the eviction of `nodes` durably. The lease lock is held throughout, so that these nodes cannot renew
    /// their leases after they were found to be silent and before the eviction is written.
    fn record_eviction(&self, nodes: &BTreeSet<NodeId>) -> Result<(), String> {
        let mut lease = self.lock_lease();
        if nodes.is_subset(lease.evicted()) {
            return Ok(());
        }
        let is_recent = |node: &&NodeId| self.silence(&lease, **node) < eviction::SILENCE;
        if let Some(node) = nodes.difference(lease.evicted()).find(is_recent) {
            return Err(format!("{node} was in contact a moment ago"));
        }
        (self.parts.save_evicted)(nodes).map_err(|error| format!("cannot record the removal: {error}"))?;
        lease.evict(nodes);
        drop(lease);
        tracing::warn!(
            nodes = eviction::names(nodes, ", "),
            "these nodes were removed by force and are refused from now on"
        );
        self.renew_lease();
        Ok(())
    }

    /// Answers [`MetaRequest::Evict`]. `newest` is the meta on which the eviction was planned.
    pub(super) async fn apply_eviction(&self, eviction: Eviction, newest: &Meta) -> MetaResponse {
        if !eviction.rebuilt.contains_key(&GroupId::META) {
            let applied = self.update(move |meta| eviction.apply(meta)).await;
            return applied.map_or_else(|answer| answer, |((), meta)| MetaResponse::Meta(Some(meta)));
        }
        self.adopt_meta(newest);
        let held = self.adopting.lock().unwrap_or_else(PoisonError::into_inner);
        match eviction.next_meta(&self.current_meta()) {
            Ok(next) if self.replace_meta(&held, &next) => MetaResponse::Meta(Some(next)),
            Ok(_) => MetaResponse::NotYet("the cluster metadata could not be saved".into()),
            Err(why) => MetaResponse::NotYet(why),
        }
    }
}
