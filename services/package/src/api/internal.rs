//! The requests and responses of the internal endpoints.

use super::{ActivateRequest, Declaration, Interface, PrepareRequest, ReadResponse, TIMEOUT, WORD, is_zero};
use guest::gateway::Context;
use guest::http::BODY_BYTES_MAX;
use guest::settings::USUAL_TIME;
use sdk::end_user::EndUser;
use wire::api_types;
use wire::limits::Bound;

const JSON: Bound = Bound::bytes(0, BODY_BYTES_MAX);

api_types! {
    /// Does the work of `Prepare`, once its caller's scopes have been checked.
    pub struct StoreRequest {
        /// The request, without its context.
        pub request: PrepareRequest,
    }

    /// Does the work of `Activate`, once its interface has been checked.
    pub struct SwitchRequest {
        /// The request.
        pub request: ActivateRequest,
    }

    /// Reads all installations with their interfaces, unless the caller has them already.
    pub struct SnapshotRequest {
        /// The revision that the caller has, if any.
        #[schemars(transform = WORD.on())]
        pub revision: String,
    }

    /// The installations of an account.
    pub struct Snapshot {
        /// A random value that changes whenever an installation does. It is empty if there has never been one.
        pub revision: String,
        /// The installations, whatever their status. They are left out if the revision is that of the request.
        pub installations: Vec<ReadResponse>,
    }

    /// The timer that starts [`SweepRequest`].
    pub struct BeginSweepRequest {
        /// The installation's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// The job that deletes what is left of an erased installation.
    pub struct SweepRequest {
        /// The installation's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// Deletes the record of an installation whose data has been erased.
    pub struct ForgetRequest {
        /// The id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// The record is gone.
    pub struct Forgotten {}

    /// Runs an endpoint.
    ///
    /// The server makes this call in the installation's account, once it has authorised the caller.
    pub struct CallRequest {
        /// The endpoint's name, as it is declared.
        #[schemars(transform = WORD.on())]
        pub endpoint: String,
        /// The result of [`Declaration::to_text`].
        #[schemars(transform = JSON.on())]
        pub declaration: String,
        /// The request as JSON.
        #[schemars(transform = JSON.on())]
        pub json: String,
        /// The end user who makes the call, if any.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schemars(skip)]
        pub user: Option<EndUser>,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// The name of a project's own endpoints, for which the call is made in the host's account instead.
        #[serde(skip_serializing_if = "String::is_empty")]
        #[schemars(transform = WORD.on())]
        pub project: String,
        /// The result of [`Interface::worker_seconds`].
        #[serde(skip_serializing_if = "is_zero")]
        #[schemars(transform = TIMEOUT.on())]
        pub worker_seconds: u32,
    }

    /// Runs an endpoint that only reads.
    pub struct CallReadOnlyRequest {
        /// The call.
        pub call: CallRequest,
    }

    /// Runs an endpoint with `stream`.
    pub struct CallStreamRequest {
        /// The call, which has no request id.
        pub call: CallRequest,
    }

    /// Runs an endpoint with `stream` that only reads.
    pub struct CallStreamReadOnlyRequest {
        /// The call, which has no request id.
        pub call: CallRequest,
    }

    /// The reply of an endpoint, or an item of its stream.
    pub struct CallResponse {
        /// The reply as JSON.
        pub json: String,
    }
}

impl Interface {
    /// Returns how long a worker has for a call, or 0 if a script serves the endpoints.
    #[doc(hidden)]
    pub fn worker_seconds(&self) -> u32 {
        match (self.workers, self.timeout) {
            (false, _) => 0,
            (true, 0) => USUAL_TIME.as_secs() as u32,
            (true, seconds) => seconds,
        }
    }
}

impl Declaration {
    /// Returns whether the endpoint is open to this user or visitor.
    #[doc(hidden)]
    pub fn admits(&self, user: &EndUser) -> bool {
        self.visitors || (self.end_users && user.is_signed_in())
    }

    /// Returns the form in which calls carry the declaration.
    ///
    /// It is also the key of the cache of compiled schemas.
    pub fn to_text(&self) -> String {
        serde_json::json!(self.clone().summary(String::new())).to_string()
    }
}
