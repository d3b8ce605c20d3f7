//! The system service `_`, which operators call like any other service.
//!
//! One table lists its endpoints, the part of the node that answers each, and what the audit log keeps of a call. The RPC
//! listener also answers `Status`, `Topology` and `Services`, which are JSON only and in no catalogue.

use crate::accounts::api::{ReadTraceRequest, RecentCallsRequest};
use crate::accounts::restores::api::{
    CheckNewAccountRequest, LockRestoreRequest, RecordDrillRequest, RecordRestoreRequest, RestoreStepRequest,
    RestoresRequest,
};
use crate::accounts::restores::{self, audit_step};
use crate::admin::api::{
    ConfirmClockRequest, ConfirmClockResponse, DoctorRequest, DoctorResponse, DrainRequest, Finding, GroupsRequest,
    MovesRequest, NodesRequest, PlanRequest, RemoveRequest, UndrainRequest,
};
use crate::admin::force_remove::{ForceRemoveRequest, force_remove};
use crate::admin::{self, groups::groups, look, look_or_survey, moves::moves, nodes::nodes, set_state};
use crate::backups::Backups;
use crate::replicas::api::{CompareReplicasRequest, RaiseReplicationRequest, ReplaceReplicasRequest};
use crate::settings::api::{
    CheckProvidersRequest, CheckProvidersResponse, ProviderCheck, SetSettingRequest, SettingsRequest,
    UnsetSettingRequest,
};
use crate::settings::{CHECK_REPLY_TIME, SettingsAdmin, printable_key};
use crate::telemetry::Observer;
use crate::telemetry::api::{LogsRequest, MetricsRequest, TopRequest, TraceRequest, TracesRequest};
use actors::call::{Answer, Call, Dispatch, Pending, Shares};
use actors::clock::ClockLead;
use actors::system::SERVICE;
use actors::system::account_data::{
    EraseRequest, ExportRepliesRequest, ExportRequest, ForgetRepliesRequest, ImportRequest, ImportTimersRequest,
    ResumeTimersRequest, StoredRequest,
};
use actors::system::losses::{AcknowledgeLossesRequest, LossesRequest};
use actors::system::migration::{
    DismissUpgradeReportRequest, MigrateAccountRequest, ReviewUpgradeRequest, UpgradeReportRequest,
};
use actors::system::outcome::OutcomeRequest;
use actors::system::parked::{DropParkedRequest, ParkedRequest, RetryParkedRequest};
use actors::system::regroup::SpreadGroupsRequest;
use actors::system::tables::{JobsRequest, OutboxRequest, TimersRequest};
use actors::system::tree::TreeRequest;
use backup::api::{
    BeginBackupRequest, CheckClaimsRequest, ClaimBackupsRequest, ConfirmBackupsRequest, EndBackupRequest,
    FailBackupRequest, ReadBackupBatchRequest, ReadBackupRequest, ResumeRequest,
};
use cluster::member::Member;
use cluster::meta::DesiredState::{Drain, Leave};
use serde::Serialize;
use serde_json::{Value, json};
use std::sync::Arc;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::{Endpoint, Error, Key, Kind, Request};

/// Defines the endpoint table. Each row lists request types and the code that answers them. A function in brackets
/// selects what the audit log records of those calls.
macro_rules! table {
    (|$node:ident, $call:ident, $steps:ident| $($($request:ident $([$audit:ident $(($with:ident))?])?),+ => $answer:expr;)*) => {
        /// All endpoints of `_`, for the catalogue.
        pub fn endpoints() -> impl Iterator<Item = Endpoint> {
            [$($(Endpoint::of::<$request>(),)+)*].into_iter()
        }

        /// Returns the details that the audit log records for a call, if it is an audited call to the system service
        /// `_`.
        pub fn audit_detail(call: &Call, $steps: &[Endpoint]) -> Result<Option<Value>, Error> {
            match (call.endpoint.service, call.endpoint.name) {
                $($($((SERVICE, $request::ENDPOINT) => $audit(call $(, $with)?),)?)+)*
                _ => Ok(None),
            }
        }

        async fn answer($node: Arc<SystemParts>, $call: Call) -> Result<Answer, Error> {
            match $call.endpoint.name {
                $($($request::ENDPOINT)|+ => $answer,)*
                name => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("the runtime has no endpoint {name:?}"))),
            }
        }
    };
}

table! { |node, call, restore_steps|
    OutcomeRequest, JobsRequest, TimersRequest, OutboxRequest, TreeRequest,
    StoredRequest, ExportRequest[first_export], ImportRequest[first_import],
    ExportRepliesRequest[first_replies], ForgetRepliesRequest, ImportTimersRequest,
    ParkedRequest, RetryParkedRequest[whole], DropParkedRequest[whole],
    LossesRequest, AcknowledgeLossesRequest[whole], SpreadGroupsRequest[whole],
    MigrateAccountRequest[first_migration], UpgradeReportRequest, DismissUpgradeReportRequest[whole],
    ReviewUpgradeRequest
        => node.router.call(call).await;
    EraseRequest[whole] => crate::accounts::erasures::erase(&node.router, call).await;
    BeginBackupRequest[whole], ReadBackupRequest, EndBackupRequest, ResumeRequest[whole],
    FailBackupRequest, ConfirmBackupsRequest[whole], ReadBackupBatchRequest,
    ClaimBackupsRequest, CheckClaimsRequest
        => node.backups.answer(&call).await.map(Answer::Reply);
    TraceRequest, TracesRequest, LogsRequest, TopRequest, MetricsRequest
        => node.observer.answer(&call).await.map(Answer::Reply);

    RestoresRequest => reply(restores::read(&*node.router, call.deadline).await?);
    CheckNewAccountRequest => reply(restores::check_new_account(&*node.router, &call).await?);
    RecordRestoreRequest[whole] => reply(restores::record_restore(&*node.router, &call).await?);
    RecordDrillRequest[whole] => reply(restores::record_drill(&*node.router, &call).await?);
    LockRestoreRequest => reply(restores::lock::answer(&*node.router, &call).await?);
    RestoreStepRequest[audit_step(restore_steps)] => {
        let active = crate::status::Status::active_format(&*node.status);
        reply(restores::step(&*node.router, &node.restore_steps, active, call).await?)
    };
    ResumeTimersRequest[whole] => restores::resume(&*node.router, call).await;

    NodesRequest => reply(nodes(&look_or_survey(&node.member, &call).await?, &node.status.health().network));
    GroupsRequest => reply(groups(&look_or_survey(&node.member, &call).await?, &node.status.health().network));
    MovesRequest => reply(moves(&look(&node.member, &call).await?, &node.status.health().network));
    DoctorRequest => reply(doctor(&node, &call).await?);
    ConfirmClockRequest[whole] => {
        reply(ConfirmClockResponse::default().time(node.upgraded()?.router.confirm_clock().await?))
    };
    PlanRequest => reply(admin::preview(&node.member, &call, decode(&call.body)?).await?);
    DrainRequest[whole] => {
        let request: DrainRequest = decode(&call.body)?;
        reply(set_state(&node.member, request.node, Some(Drain), request.force).await?)
    };
    UndrainRequest[whole] => {
        let request: UndrainRequest = decode(&call.body)?;
        reply(set_state(&node.member, request.node, None, false).await?)
    };
    RemoveRequest[whole] => {
        let request: RemoveRequest = decode(&call.body)?;
        reply(set_state(&node.member, request.node, Some(Leave), request.force).await?)
    };
    ForceRemoveRequest[unless_dry_run] => reply(force_remove(&node.status, decode(&call.body)?).await?);
    CompareReplicasRequest => reply(node.upgraded()?.replicas.compare(decode(&call.body)?).await?);
    ReplaceReplicasRequest[whole] => reply(node.upgraded()?.replicas.replace(decode(&call.body)?).await?);
    RaiseReplicationRequest[whole] => reply(node.upgraded()?.replicas.raise(decode(&call.body)?).await?);

    SettingsRequest => reply(node.settings.list(decode(&call.body)?, &call).await?);
    SetSettingRequest[key_only] => {
        let SetSettingRequest { key, value } = decode(&call.body)?;
        reply(node.settings.write(&key, Some(&value), &call).await?)
    };
    UnsetSettingRequest[key_only] => {
        let UnsetSettingRequest { key } = decode(&call.body)?;
        reply(node.settings.write(&key, None, &call).await?)
    };
    CheckProvidersRequest => reply(check(&node, decode(&call.body)?, &call).await?);
}

fn reply(response: impl Serialize) -> Result<Answer, Error> {
    Ok(Answer::Reply(encode(&response)?.into()))
}

/// Collects the findings of all parts of the node, with errors first.
async fn doctor(node: &SystemParts, call: &Call) -> Result<DoctorResponse, Error> {
    let cluster = admin::examine(&node.status, &node.router, &node.services, call);
    let archive = node.backups.archive_findings(call.deadline.into());
    let (response, archive, certificates, restores, upgrade) = futures::join!(
        cluster,
        archive,
        node.observer.certificate_findings(),
        restores::problems(&*node.router, call),
        admin::upgrade::findings(&*node.router, call)
    );
    let mut response = response?;
    response.findings.extend(restores.into_iter().map(|(what, mend)| Finding {
        severity: "warning".into(),
        what,
        mend,
    }));
    response.findings.extend(certificates.into_iter().chain(node.backups.findings()).chain(node.domains.findings()));
    response.findings.extend(archive.into_iter().chain(upgrade));
    response.findings.extend(crate::replicas::findings(&node.replicas.meta()));
    response.findings.sort_by_key(|finding| finding.severity != "error");
    Ok(response)
}

/// Checks the services' providers and the destination of scheduled backups.
async fn check(
    node: &SystemParts,
    request: CheckProvidersRequest,
    call: &Call,
) -> Result<CheckProvidersResponse, Error> {
    let backups = async {
        let deadline = call.deadline.checked_sub(CHECK_REPLY_TIME).unwrap_or(call.deadline);
        let (status, detail) = node.backups.check(deadline).await;
        ProviderCheck { service: crate::backups::CHECK.into(), status: status.into(), detail }
    };
    match request.service.trim().to_ascii_lowercase().as_str() {
        crate::backups::CHECK => Ok(CheckProvidersResponse { checks: vec![backups.await] }),
        "" => {
            let (response, backups) = futures::join!(node.settings.check(request, call), backups);
            let mut response = response?;
            response.checks.push(backups);
            response.checks.sort_by(|a, b| a.service.cmp(&b.service));
            Ok(response)
        }
        _ => node.settings.check(request, call).await,
    }
}

fn whole(call: &Call) -> Result<Option<Value>, Error> {
    (call.endpoint.request_to_json)(&call.body).map(Some)
}

fn unless_dry_run(call: &Call) -> Result<Option<Value>, Error> {
    Ok(whole(call)?.filter(|request| request["dry_run"] != true))
}

/// Records only the key in the audit log, because the value of a setting may be a secret.
fn key_only(call: &Call) -> Result<Option<Value>, Error> {
    Ok(whole(call)?.map(|request| json!({ "key": printable_key(request["key"].as_str().unwrap_or_default()) })))
}

/// Records only the first export call for each service in the audit log, and never its rows or keys. The same holds for
/// imports.
fn first_export(call: &Call) -> Result<Option<Value>, Error> {
    let ExportRequest { account, service, cursor, .. } = decode(&call.body)?;
    Ok(cursor.is_empty().then(|| json!({ "account": account, "service": service })))
}

fn first_replies(call: &Call) -> Result<Option<Value>, Error> {
    let ExportRepliesRequest { account, service, cursor, .. } = decode(&call.body)?;
    Ok(cursor.is_empty().then(|| json!({ "account": account, "service": service })))
}

fn first_import(call: &Call) -> Result<Option<Value>, Error> {
    let ImportRequest { account, service, key, dry_run, .. } = decode(&call.body)?;
    Ok((!key.0.is_empty() && !dry_run).then(|| json!({ "account": account, "service": service })))
}

fn first_migration(call: &Call) -> Result<Option<Value>, Error> {
    let MigrateAccountRequest { account, from, cursor, .. } = decode(&call.body)?;
    Ok(cursor.is_empty().then(|| json!({ "account": account, "from": from })))
}

/// The parts of a node that answer calls to the system service `_`.
pub struct SystemParts {
    pub member: Member,
    pub status: Arc<crate::status::NodeStatus>,
    pub router: Arc<actors::router::Router>,
    pub observer: Arc<Observer>,
    pub settings: Arc<SettingsAdmin>,
    pub backups: Arc<Backups>,
    pub replicas: crate::replicas::Comparer,
    pub domains: Arc<crate::domains::Domains>,
    /// The names of this binary's services.
    pub services: Arc<[&'static str]>,
    /// The endpoints that `_.RestoreStep` may call.
    pub restore_steps: Vec<Endpoint>,
}

impl SystemParts {
    /// Refuses an operation while an upgrade is pending, because the previous release may not read what it writes. The
    /// router refuses its own calls.
    fn upgraded(&self) -> Result<&SystemParts, Error> {
        self.router.meta().upgrade_pending().map_or(Ok(self), Err)
    }
}

/// Answers the calls of `_` and those that read the request log, and passes every other call to the router.
pub struct SystemDispatch(pub Arc<SystemParts>);

impl Dispatch for SystemDispatch {
    fn cluster_time(&self) -> Result<sdk::Time, Error> {
        self.0.router.cluster_time()
    }

    fn clock_lead(&self) -> Option<ClockLead> {
        self.0.router.clock_lead()
    }

    fn watch_entity(&self, account: &str, service: &str, entity: &str) -> Option<Box<dyn actors::call::EntityWatch>> {
        self.0.router.watch_entity(account, service, entity)
    }

    fn call_with_key(&self, call: Call, key: Key) -> Pending {
        match call.endpoint.service != SERVICE && matches!(call.endpoint.kind, Kind::Command | Kind::Query) {
            true => self.0.router.call_with_key(call, key),
            false => self.call(call),
        }
    }

    fn call(&self, call: Call) -> Pending {
        self.route(call, Shares::default())
    }

    fn call_within(&self, call: Call, shares: Shares) -> Pending {
        self.route(call, shares)
    }
}

impl SystemDispatch {
    fn route(&self, call: Call, shares: Shares) -> Pending {
        if call.endpoint.service == SERVICE {
            let node = self.0.clone();
            return Box::pin(async move {
                restores::lock::hold(&*node.router, call, |call| answer(node.clone(), call)).await
            });
        }
        if (call.endpoint.service, call.endpoint.name) == (RecentCallsRequest::SERVICE, RecentCallsRequest::ENDPOINT) {
            let observer = self.0.observer.clone();
            return Box::pin(async move { reply(observer.calls_of_account(decode(&call.body)?).await) });
        }
        if (call.endpoint.service, call.endpoint.name) == (ReadTraceRequest::SERVICE, ReadTraceRequest::ENDPOINT) {
            let observer = self.0.observer.clone();
            return Box::pin(async move { reply(observer.trace_of_account(decode(&call.body)?).await?) });
        }
        let reads_settings = matches!(call.endpoint.kind, Kind::Handler | Kind::Stream);
        let send = move |router: &dyn Dispatch| router.call_within(call, shares);
        if reads_settings && !self.0.settings.replica().is_loaded() {
            let node = self.0.clone();
            return Box::pin(async move {
                node.settings.replica().wait_until_loaded().await;
                send(&*node.router).await
            });
        }
        send(&*self.0.router)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_system_service_lists_every_backup_and_telemetry_endpoint() {
        for declared in backup::api::endpoints().into_iter().chain(crate::telemetry::endpoints()) {
            assert!(endpoints().any(|listed| listed.name == declared.name), "{} is missing", declared.name);
        }
    }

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
