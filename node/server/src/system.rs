//! The system service `_`, which operators call like any other service.
//!
//! Its endpoints belong to several parts of the node: the router (outcomes, dead letters, export and import, system tables),
//! [`admin`], [`settings`] and [`telemetry`]. This module lists them all, and sends each call to the part that owns its endpoint.
//!
//! Two other modules know `_`. The interceptor in `accounts` audits some of its calls before they arrive here, and the RPC
//! listener answers `Status`, `Topology` and `Services`, which are JSON only and in no catalogue.

use crate::admin;
use crate::backups::Backups;
use crate::settings::{self, SettingsAdmin};
use crate::telemetry::{self, Observer};
use actors::call::{Answer, Call, Dispatch, Pending};
use actors::clock::ClockLead;
use actors::router::Router;
use actors::system::SERVICE;
use cluster::member::Member;
use std::sync::Arc;
use wire::{Endpoint, Key, Kind};

/// All endpoints of `_`, for the catalogue.
pub fn endpoints() -> impl Iterator<Item = Endpoint> {
    Router::system_endpoints()
        .into_iter()
        .chain(backup::api::endpoints())
        .chain(admin::endpoints())
        .chain(telemetry::endpoints())
        .chain(settings::endpoints())
}

/// Answers the calls of `_` that the node implements, and passes every other call to the router.
pub struct SystemDispatch {
    pub member: Member,
    pub router: Arc<dyn Dispatch>,
    pub observer: Arc<Observer>,
    pub settings: Arc<SettingsAdmin>,
    pub backups: Arc<Backups>,
    /// The names of this binary's services.
    pub services: Arc<[&'static str]>,
}

impl Dispatch for SystemDispatch {
    fn clock_lead(&self) -> Option<ClockLead> {
        self.router.clock_lead()
    }

    fn call_with_key(&self, call: Call, key: Key) -> Pending {
        match call.endpoint.service != SERVICE && matches!(call.endpoint.kind, Kind::Command | Kind::Query) {
            true => self.router.call_with_key(call, key),
            false => self.call(call),
        }
    }

    fn call(&self, call: Call) -> Pending {
        let is_among = |endpoints: &[Endpoint]| endpoints.iter().any(|endpoint| endpoint.name == call.endpoint.name);
        let reads_settings =
            call.endpoint.service != SERVICE && matches!(call.endpoint.kind, Kind::Handler | Kind::Stream);
        if reads_settings && !self.settings.replica().is_loaded() {
            let (replica, router) = (self.settings.replica().clone(), self.router.clone());
            return Box::pin(async move {
                replica.wait_until_loaded().await;
                router.call(call).await
            });
        }
        if call.endpoint.service != SERVICE || is_among(&Router::system_endpoints()) {
            return self.router.call(call);
        }
        if is_among(&settings::endpoints()) {
            let settings = self.settings.clone();
            return Box::pin(async move { settings.answer(&call).await.map(Answer::Reply) });
        }
        if is_among(&telemetry::endpoints()) {
            let observer = self.observer.clone();
            return Box::pin(async move { observer.answer(&call).await.map(Answer::Reply) });
        }
        let backups = self.backups.clone();
        if is_among(&backup::api::endpoints()) {
            return Box::pin(async move { backups.answer(&call).await.map(Answer::Reply) });
        }
        let (member, router, services) = (self.member.clone(), self.router.clone(), self.services.clone());
        let observer = self.observer.clone();
        Box::pin(async move {
            let reply = admin::answer(&member, &*router, &services, &call);
            backups.add_findings(&call, observer.with_certificate_findings(&call, reply).await?).map(Answer::Reply)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names of nested types are part of an endpoint's schema hash, which released clients send.
    #[test]
    fn renamed_types_keep_their_released_schema_names() {
        let schemas: String =
            endpoints().map(|endpoint| serde_json::to_string(&(endpoint.response)()).unwrap()).collect();
        for name in ["NodeShown", "GroupShown", "ReplicaShown", "MoveShown", "SpanShown"] {
            assert!(schemas.contains(&format!("#/$defs/{name}")), "{name} is missing");
        }
    }
}
