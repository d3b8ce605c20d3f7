//! What only the handler of an endpoint can do: call as its user, and send items to its reader.

use super::GuestHost;
use crate::built_in::{RECORD_WRITES, RECORDS};
use crate::engine::StreamCall;
use crate::gateway::GuestCall;
use crate::resources::gateway;
use crate::streams::{Reply, closed};
use futures::FutureExt;
use sdk::{EndUser, Reason, Result};
use std::sync::Arc;
use wire::endpoint::property::Property;

const NO_USER: Reason = Reason::forbidden("no_user");
/// The runtime of scripts puts this before the name of the service in a call of `asUser`.
const SERVICE_PREFIX: &str = "asUser:";
/// This follows the guest's label in such a call.
const LABEL_SUFFIX: &str = " as user";

impl GuestHost<'_, '_> {
    /// Builds a call that the code itself has asked for.
    pub(super) fn requested_call(&self, service: &str, endpoint: &str, json: String) -> Result<GuestCall> {
        let Some(service) = service.strip_prefix(SERVICE_PREFIX) else {
            return Ok(self.call_of(service, endpoint, json));
        };
        if self.user().is_none() {
            return Err(NO_USER.refuse(
                "asUser needs a call from an end user or a visitor, but a token, other code or a trigger has made this \
                 one. Use commons to act as the account",
            ));
        }
        let mut call = self.call_of(service, endpoint, json);
        call.guest.push_str(LABEL_SUFFIX);
        Ok(call)
    }

    /// Builds the call that opens a stream. For a declared stream, its request id shows that the code may be retried.
    pub(super) fn requested_stream(&self, service: &str, endpoint: &str, json: String) -> Result<GuestCall> {
        let mut call = self.requested_call(service, endpoint, json)?;
        if gateway(self.cx)?.endpoint(&call.service, endpoint).is_some_and(|found| found.has(Property::RunsPackage)) {
            call.request_id.clone_from(&self.context.request_id);
        }
        Ok(call)
    }

    /// Returns the user whose rules apply to a call.
    pub(super) fn user_of(&self, call: &GuestCall) -> Option<Arc<EndUser>> {
        self.user().filter(|_| call.guest.strip_prefix(self.label) == Some(LABEL_SUFFIX)).cloned()
    }

    /// Names the endpoint's signed-in caller in a write of records that the code makes as the account.
    pub(super) fn on_behalf_of_user(&self, mut call: GuestCall) -> Result<GuestCall> {
        let Some(user) = self.user().filter(|user| user.is_signed_in()) else { return Ok(call) };
        let found = gateway(self.cx)?.endpoint(call.service.trim_start_matches("host."), &call.endpoint);
        let is_write = found.is_some_and(|found| found.service == RECORDS && RECORD_WRITES.contains(&found.name));
        // The text is extended and not parsed, so that its records keep their exact form.
        if let Some(fields) = call.json.trim_end().strip_suffix('}').filter(|fields| is_write && fields.contains(':')) {
            call.json = format!("{fields},\"on_behalf_of\":{}}}", serde_json::json!(user.id));
        }
        Ok(call)
    }

    fn user(&self) -> Option<&Arc<EndUser>> {
        self.effects.contract.as_ref()?.user()
    }

    /// Starts an operation on the stream to the endpoint's reader.
    pub(super) fn to_reader(&self, mut call: StreamCall) -> Result<Reply<'_>> {
        let contract = self.effects.contract.as_ref().ok_or_else(closed)?;
        if let StreamCall::Write(item) = &mut call {
            contract.check_item(&mut item.0)?;
        }
        Ok(contract.reader().ok_or_else(closed)?.operate(call).boxed())
    }
}
