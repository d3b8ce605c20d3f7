//! The system service `_`: endpoints that the runtime implements itself.
//!
//! Each module holds the API types of its endpoints, the code that coordinates a call, and the part that runs on each
//! group.
//!
//! | module | endpoints |
//! |---|---|
//! | [`outcome`] | `Outcome` |
//! | [`tables`] | `Jobs`, `Timers`, `Outbox` |
//! | [`account_data`] | `Stored`, `Erase`, `Export`, `ExportReplies`, `ForgetReplies`, `Import`, `ImportTimers`, `ResumeTimers`, `~Retain` |
//! | [`parked`] | `Parked`, `RetryParked`, `DropParked` |
//! | [`losses`] | `Losses`, `AcknowledgeLosses` |
//! | [`migration`] | `MigrateAccount`, `UpgradeReport`, `DismissUpgradeReport`, `ReviewUpgrade` |
//! | [`tree`] | `Tree` |
//! | [`regroup`] | `SpreadGroups` |
//!
//! [`backlog`] and [`hot`] provide figures for metrics and status.
//! The node adds further endpoints to `_` with [`system_endpoints!`](crate::system_endpoints). Its table in
//! `node/server/src/system.rs` lists all that clients can call.

pub mod account_data;
pub mod backlog;
pub mod hot;
pub mod losses;
pub mod migration;
pub mod outcome;
pub mod parked;
pub mod regroup;
pub mod tables;
pub mod tree;
mod walk;

use crate::call::{Call, Pending};
use crate::groups::local::LocalGroups;
use crate::groups::scatter::Scatter;
use crate::groups::view::ClusterView;
use crate::protocol::CallHeader;
use crate::registry::ServiceRegistry;
use crate::shard::Unpark;
use account_data::{
    EraseRequest, ExportRepliesRequest, ExportRequest, ForgetRepliesRequest, ImportRequest, ImportTimersRequest,
    ResumeTimersRequest, StoredRequest,
};
use bytes::Bytes;
use hot::HotEntities;
use losses::{AcknowledgeLossesRequest, LossesRequest};
use migration::{DismissUpgradeReportRequest, MigrateAccountRequest, ReviewUpgradeRequest, UpgradeReportRequest};
use outcome::OutcomeRequest;
use parked::{DropParkedRequest, ParkedRequest, RetryParkedRequest};
use regroup::SpreadGroupsRequest;
use regroup::source::Copies;
use sdk::retain::RetainRequest;
use sdk::{Error, Key};
use std::sync::Arc;
use std::time::Instant;
use tables::{JobsRequest, OutboxRequest, TimersRequest};
use tokio::sync::Semaphore;
use tree::TreeRequest;
use wire::error::reasons;
use wire::frame::Trace;
use wire::limits::Bound;
use wire::rpc::{Body, RequestId};
use wire::{Endpoint, Request};

/// The name of the system service. No other service can have this name.
pub const SERVICE: &str = "_";

/// The number of items on a page when the request sets no `limit`.
pub const PAGE: u32 = 100;
/// The largest `limit`.
pub const PAGE_MAX: u32 = 1000;
/// The schema bound of a `limit` field.
pub const LIMIT: Bound = Bound::up_to(PAGE_MAX as i64);
/// The schema bound of the name of an account or a service.
const NAME: Bound = Bound::bytes(1, 256);

/// Declares endpoints of the system service.
#[macro_export]
macro_rules! system_endpoints {
    ($($name:literal: $request:ty => $response:ty $({ $($more:item)* })?;)*) => {$(
        impl wire::Request for $request {
            type Response = $response;
            type Kind = wire::endpoint::kind::Handler;
            const SERVICE: &'static str = $crate::system::SERVICE;
            const ENDPOINT: &'static str = $name;
            $($($more)*)?
        }
    )*};
}

/// What the system endpoints work with.
pub(crate) struct System {
    cluster: Arc<ClusterView>,
    services: Arc<ServiceRegistry>,
    local: Arc<LocalGroups>,
    scatter: Arc<Scatter>,
    pub hot: Arc<HotEntities>,
    pub copies: Copies,
    table_permits: Semaphore,
}

impl System {
    pub(crate) fn new(
        cluster: Arc<ClusterView>,
        services: Arc<ServiceRegistry>,
        local: Arc<LocalGroups>,
        scatter: Arc<Scatter>,
        hot: Arc<HotEntities>,
    ) -> System {
        let copies = Copies::of(cluster.groups().keys().copied());
        System {
            cluster,
            services,
            local,
            scatter,
            hot,
            copies,
            table_permits: Semaphore::new(tables::CONCURRENT_PAGES),
        }
    }

    /// Answers a call. `call_service` calls an endpoint of a service, which may be internal.
    pub(crate) async fn dispatch(&self, call: Call, call_service: impl Fn(Call) -> Pending) -> Result<Bytes, Error> {
        let answer = || self.answer(call.clone(), &call_service);
        // Without a request id, a repeated import would set its timers twice.
        let imports = [ImportRequest::ENDPOINT, ImportTimersRequest::ENDPOINT].contains(&call.endpoint.name);
        match imports && call.request_id == RequestId::None {
            true => answer().await,
            false => self.cluster.across_layouts(answer).await,
        }
    }

    async fn answer(&self, call: Call, call_service: impl FnOnce(Call) -> Pending) -> Result<Bytes, Error> {
        let reply = match call.endpoint.name {
            OutcomeRequest::ENDPOINT => outcome::outcome(self, call).await,
            JobsRequest::ENDPOINT => tables::jobs(self, call).await,
            TimersRequest::ENDPOINT => tables::timers(self, call).await,
            OutboxRequest::ENDPOINT => tables::outbox(self, call).await,
            StoredRequest::ENDPOINT => account_data::stored(self, call).await,
            EraseRequest::ENDPOINT => account_data::erase(self, call).await,
            ExportRequest::ENDPOINT => account_data::export(self, call).await,
            ExportRepliesRequest::ENDPOINT => account_data::replies::export_replies(self, call).await,
            ForgetRepliesRequest::ENDPOINT => account_data::replies::forget_replies(self, call).await,
            ImportRequest::ENDPOINT => account_data::import(self, call).await,
            ImportTimersRequest::ENDPOINT => account_data::paused::import_timers(self, call).await,
            ResumeTimersRequest::ENDPOINT => account_data::paused::resume_timers(self, call).await,
            RetainRequest::ENDPOINT => account_data::retain::retain(self, call).await,
            ParkedRequest::ENDPOINT => parked::list(self, call).await,
            RetryParkedRequest::ENDPOINT => parked::unpark(self, call, Unpark::Retry).await,
            DropParkedRequest::ENDPOINT => parked::unpark(self, call, Unpark::Drop).await,
            TreeRequest::ENDPOINT => tree::tree(self, call).await,
            SpreadGroupsRequest::ENDPOINT => regroup::spread::spread(self, call).await,
            LossesRequest::ENDPOINT => losses::list(self, call).await,
            AcknowledgeLossesRequest::ENDPOINT => losses::acknowledge(self, call).await,
            MigrateAccountRequest::ENDPOINT => migration::run::migrate_account(self, call).await,
            UpgradeReportRequest::ENDPOINT => migration::report::read(self, call).await,
            DismissUpgradeReportRequest::ENDPOINT => migration::report::dismiss(self, call).await,
            ReviewUpgradeRequest::ENDPOINT => migration::report::review(self, call, call_service).await,
            name => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("the runtime has no endpoint {name:?}"))),
        };
        reply.map(Bytes::from)
    }
}

/// Decodes the request, and checks its limits even if the call bypassed ingress, because an empty account name would
/// select all shared entities.
fn checked_request<R: serde::de::DeserializeOwned>(call: &Call) -> Result<R, Error> {
    call.endpoint.check(&call.body)?;
    wire::endpoint::decode(&call.body)
}

/// The page size for a request's `limit`.
fn page_size(limit: i64) -> usize {
    if limit <= 0 { PAGE as usize } else { limit.min(PAGE_MAX.into()) as usize }
}

/// Rebuilds the call of a system operation that another node sent, as a call to the endpoint `R`.
fn peer_call<R: Request>(header: CallHeader, deadline: Instant) -> Result<Call, Error> {
    let Body::Binary { bytes, .. } = header.body else {
        return Err(reasons::BAD_BODY.refuse("the runtime's own endpoints take only binary requests"));
    };
    Ok(Call {
        account: header.account.as_str().into(),
        endpoint: Endpoint::of::<R>(),
        request_id: RequestId::None,
        deadline,
        trace: Trace { trace: header.trace, span: header.span },
        body: bytes.0.into(),
        stale_ok: false,
    })
}

/// Builds a call with which the runtime runs a command of its own in a service's shard. The call's endpoint is a
/// renamed copy of `template`, which may be any endpoint of that service. Clients cannot call it.
fn shard_call(call: &Call, template: &Endpoint, name: &'static str) -> Call {
    let mut endpoint = template.clone();
    (endpoint.name, endpoint.key) = (name, "");
    (endpoint.sensitive, endpoint.settles, endpoint.frees) = (false, false, false);
    endpoint.key_of = |_| Ok(Key::None);
    Call {
        account: call.account.clone(),
        endpoint,
        request_id: RequestId::None,
        deadline: call.deadline,
        trace: call.trace,
        body: Bytes::new(),
        stale_ok: false,
    }
}
