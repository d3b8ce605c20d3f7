//! Ends an end user's stream when a change of their address may affect what it shows.

use crate::accounts::ask_as;
use crate::accounts::trust::LOOKUP_TIMEOUT;
use actors::call::{Call, Dispatch};
use sdk::end_user::{ACCESS_EXPIRED, EndUser, UsesAddressRequest};
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Error;
use wire::endpoint::property::Property;
use wire::rpc::RequestId;

/// How long `db`'s answer holds. The question is repeated, because the table's rule can change.
const TRUSTED: Duration = Duration::from_secs(2);

/// The end user's details as they were passed to the service when a stream began.
pub(crate) struct StreamUser {
    user: Arc<EndUser>,
    account: Arc<str>,
    inside: Arc<dyn Dispatch>,
    /// The table of a `db.Watch`, whose rules see only the user's id and proved address. Other streams see everything.
    table: Option<String>,
    /// Whether the watch may follow references.
    has_paths: bool,
    /// Until when the table's rule is known not to use the address.
    unused_until: Instant,
}

impl StreamUser {
    pub fn new(user: Arc<EndUser>, call: &Call, inside: Arc<dyn Dispatch>) -> StreamUser {
        let watch = if call.endpoint.has(Property::HasTables) {
            (call.endpoint.request_to_json)(&call.body).ok()
        } else {
            None
        };
        let text = |field: &str| Some(watch.as_ref()?[field].as_str()?.to_string());
        let expands = watch.as_ref().is_some_and(|watch| watch["expand"].get(0).is_some());
        let has_path = |field: &str| text(field).is_some_and(|text| text.contains('.'));
        let (table, has_paths) = (text("table"), expands || has_path("query") || has_path("orderBy"));
        StreamUser { user, account: call.account.clone(), inside, table, has_paths, unused_until: Instant::now() }
    }

    /// Returns whether the stream is known to be right for the user's `current` details.
    pub fn is_valid(&self, current: &EndUser) -> bool {
        match self.table {
            Some(_) => self.user.proved_email == current.proved_email || Instant::now() < self.unused_until,
            None => *self.user == *current,
        }
    }

    /// Fails if the stream must be opened again. This method is cancel-safe.
    pub async fn confirm(&mut self, current: &EndUser) -> Result<(), Error> {
        if self.is_valid(current) {
            return Ok(());
        }
        if let Some(table) = self.table.clone() {
            let (request, asked) =
                (UsesAddressRequest::default().table(table).has_paths(self.has_paths), Instant::now());
            let reply = ask_as(&*self.inside, self.account.clone(), RequestId::None, &request, asked + LOOKUP_TIMEOUT);
            if Box::pin(reply).await.is_ok_and(|reply| !reply.uses_address) {
                self.unused_until = asked + TRUSTED;
                return Ok(());
            }
        }
        // Clients open a stream again after this error.
        Err(ACCESS_EXPIRED.refuse("the user's email has changed: open the stream again"))
    }
}
