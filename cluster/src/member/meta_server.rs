//! Answers the meta requests of other nodes.

use super::{Member, MemberState, decode, encode, epoch, now_ns};
use crate::group::Group;
use crate::meta::request::{MetaRequest, MetaResponse};
use crate::meta::{Meta, MetaError, NodeRow, controller, desired_state, differences, replication, update};
use bytes::Bytes;
use std::time::Duration;
use wire::ids::{GroupId, NodeId};

/// A node counts as alive if something arrived from it within this time.
const ALIVE_WITHIN: Duration = Duration::from_secs(2);
/// How long the check of a new address may take. The node waits two seconds for the whole registration.
const DIAL_WITHIN: Duration = Duration::from_millis(1500);

impl Member {
    /// Answers a call of kind `META`. A removed node may only read meta, so its lease is never renewed (P29).
    pub async fn answer(&self, from: NodeId, body: &[u8]) -> Result<Bytes, wire::Error> {
        let meta = self.inner.current_meta();
        let is_member = self.inner.lock_lease().admit(from, &meta, self.inner.started.elapsed());
        match decode(body) {
            Ok(request) if !is_member && !matches!(request, MetaRequest::Get { .. }) => {
                Ok(encode(&self.inner.removal(from)))
            }
            Ok(request) => Ok(encode(&self.inner.serve(request).await)),
            Err(why) => Err(wire::error::reasons::BAD_BODY.refuse(format!("invalid meta request: {why}"))),
        }
    }
}

impl MemberState {
    pub(super) async fn serve(&self, request: MetaRequest) -> MetaResponse {
        match request {
            MetaRequest::Get { newer_than } => {
                let meta = self.current_meta();
                MetaResponse::Meta((meta.version() > newer_than).then(|| (*meta).clone()))
            }
            MetaRequest::Clock => self.clock.response(now_ns()),
            MetaRequest::Lives(node) => MetaResponse::Lives(self.address_if_alive(node)),
            MetaRequest::Report(report) if self.accepts_reports() => {
                let meta = self.current_meta();
                MetaResponse::Reported(self.lock_controller().record_report(report, &meta, self.started.elapsed()))
            }
            MetaRequest::Join(formats) => match self.update(|meta| controller::join(meta, formats)).await {
                Ok((node, meta)) => {
                    MetaResponse::Joined { cluster: self.parts.cluster, node, meta, token: self.parts.token.clone() }
                }
                Err(answer) => answer,
            },
            MetaRequest::Register(row) => self.register(row).await.unwrap_or_else(|answer| answer),
            MetaRequest::Lost(node) => {
                let lost = self.update(move |meta| {
                    let floor = meta.topology.next_replica;
                    controller::lost(meta, node).map(|()| floor)
                });
                lost.await.map_or_else(|answer| answer, |(floor, meta)| MetaResponse::Lost { floor, meta })
            }
            MetaRequest::Rotate(begin) => self.begin_rotation(begin).await,
            MetaRequest::SecretSource => MetaResponse::SecretSource(self.listed_secrets()),
            MetaRequest::RecordSource { node, has_source } => self.record_source(node, has_source).await,
            MetaRequest::Followed { node, number, phase } => self.confirm_rotation(node, number, phase).await,
            MetaRequest::Duty { node, duty, force } => {
                let set = self.update(move |meta| {
                    desired_state::set(meta, node, duty, force)?;
                    controller::plan(meta)
                });
                set.await.map_or_else(|answer| answer, |((), meta)| MetaResponse::Meta(Some(meta)))
            }
            MetaRequest::Compared { group, found } => {
                let recorded = self.update(move |meta| {
                    differences::record(meta, group, found);
                    Ok(())
                });
                recorded.await.map_or_else(|answer| answer, |((), meta)| MetaResponse::Meta(Some(meta)))
            }
            MetaRequest::Replace { group, nodes } => {
                let begun = self.update(move |meta| differences::replace(meta, group, &nodes));
                begun.await.map_or_else(|answer| answer, |((), meta)| MetaResponse::Meta(Some(meta)))
            }
            MetaRequest::RaiseReplication { factor } => {
                let raised = self.update(move |meta| replication::raise(meta, factor));
                raised.await.map_or_else(|answer| answer, |((), meta)| MetaResponse::Meta(Some(meta)))
            }
            MetaRequest::Overview if self.leads_meta() => {
                let (meta, now, controller) = (self.current_meta(), self.started.elapsed(), self.lock_controller());
                match controller.has_enough_reports(&meta, now) {
                    true => MetaResponse::Overview(controller.overview(&meta, self.me(), now)),
                    false => {
                        MetaResponse::NotYet("the meta leader is new and has not heard from every node yet".into())
                    }
                }
            }
            MetaRequest::Survey { evict } => self.survey(&evict).await,
            MetaRequest::Evict { eviction, meta } => self.apply_eviction(eviction, &meta).await,
            MetaRequest::Report(_) | MetaRequest::Overview => self.redirect(),
        }
    }

    async fn register(&self, row: NodeRow) -> Result<MetaResponse, MetaResponse> {
        let (node, meta) = (row.node, self.current_meta());
        let is_new_address = meta.node(node).is_none_or(|known| known.listen != row.listen);
        let needs_check = is_new_address && self.leads_meta() && !meta.removed.contains(&node);
        let needs_proof = needs_check && controller::replaces_member(&meta, &row);
        if needs_check {
            self.check_address(&row, needs_proof).await?;
        }
        let registered = self.update(move |meta| {
            let may_register = needs_proof || !controller::replaces_member(meta, &row);
            if may_register && !meta.removed.contains(&node) {
                controller::register(meta, row)?;
                controller::plan(meta)?;
            }
            Ok(may_register)
        });
        Ok(match registered.await? {
            (_, meta) if meta.removed.contains(&node) => self.removal(node),
            (true, meta) => MetaResponse::Registered(meta),
            (false, _) => MetaResponse::NotYet("another node has just registered at this node's address".into()),
        })
    }

    /// Fails if a node's new address leads to another node, under whatever name. A removal cannot be undone, so a node
    /// that would replace a member `needs_proof` that the address leads to itself.
    async fn check_address(&self, row: &NodeRow, needs_proof: bool) -> Result<(), MetaResponse> {
        let NodeRow { node, listen, .. } = row;
        let found = tokio::time::timeout(DIAL_WITHIN, self.network.node_at(listen)).await;
        match found.unwrap_or_else(|_| Err("no connection in time".into())) {
            Ok(found) if found == *node => Ok(()),
            Ok(found) => Err(MetaResponse::Refused(format!(
                "{found} is running at {listen}: give this node an address of its own with --advertise"
            ))),
            Err(_) if !needs_proof => Ok(()),
            Err(why) => Err(MetaResponse::NotYet(format!(
                "this node advertises a member's address, {listen}, and the meta leader cannot reach it there: {why}"
            ))),
        }
    }

    /// Updates meta if this node leads it.
    pub(super) async fn update<T>(
        &self,
        change: impl FnOnce(&mut Meta) -> Result<T, String>,
    ) -> Result<(T, Meta), MetaResponse> {
        let Some((handle, store)) = self.meta_replica().filter(|(handle, _)| handle.leading().is_some()) else {
            return Err(self.redirect());
        };
        match update(handle, &store, epoch(), now_ns(), change).await {
            Ok((answer, meta)) => {
                self.adopt_meta(&meta);
                Ok((answer, meta))
            }
            Err(MetaError::Refused(why)) => Err(MetaResponse::Refused(why)),
            Err(MetaError::NotLeading) => Err(self.redirect()),
            Err(error) => Err(MetaResponse::NotYet(error.to_string())),
        }
    }

    /// Tells `node` of its removal, in the format that was active when this process started. Removing the last node of
    /// an older release raises the format, and that node may still be connected.
    fn removal(&self, node: NodeId) -> MetaResponse {
        MetaResponse::removal(node, self.parts.meta.active)
    }

    /// Names the meta leader. A node without a replica of meta does not know it, and names a node that has one.
    pub(super) fn redirect(&self) -> MetaResponse {
        let meta = self.current_meta();
        let node = match self.meta_replica() {
            Some((handle, _)) => handle.leader().and_then(|replica| meta.topology.node_of(GroupId::META, replica)),
            None => self.leader_candidates().into_iter().next(),
        };
        let node = node.filter(|node| *node != self.me());
        MetaResponse::Elsewhere(node.and_then(|node| Some((node, meta.node(node)?.listen.clone()))))
    }

    /// Returns the node's address if something arrived from it recently.
    pub(super) fn address_if_alive(&self, node: NodeId) -> Option<String> {
        let heard = node == self.me() || self.network.heard(node).is_some_and(|silent| silent < ALIVE_WITHIN);
        self.current_meta().node(node).filter(|_| heard).map(|row| row.listen.clone())
    }
}
