//! The endpoints of a service whose calls the node writes to the audit log.

use crate::{Request, Service};
use std::sync::Arc;
use wire::endpoint::decode;

/// An endpoint's name, and the function that returns which collection an encoded request affects.
pub(crate) type Audited = (&'static str, Arc<dyn Fn(&[u8]) -> Option<String> + Send + Sync>);

impl Service {
    /// Declares that a call of this endpoint can destroy a whole collection, such as a table, a prefix or a topic. The
    /// node then writes each call to the audit log, with its caller and its time.
    ///
    /// `target` names the collection, as in `table=orders`. It returns `None` for a request that affects only single
    /// items, which is not logged.
    pub fn audited<R: Request>(mut self, target: fn(R) -> Option<String>) -> Service {
        self.audited.push((R::ENDPOINT, Arc::new(move |body| target(decode(body).ok()?))));
        self
    }

    #[doc(hidden)]
    pub fn audited_endpoints(&self) -> impl Iterator<Item = &'static str> {
        self.audited.iter().map(|(endpoint, _)| *endpoint)
    }

    /// Returns the collection that a call affects, if the call belongs in the audit log.
    #[doc(hidden)]
    pub fn audit_target(&self, endpoint: &str, body: &[u8]) -> Option<String> {
        self.audited.iter().find(|(name, _)| *name == endpoint).and_then(|(_, target)| target(body))
    }
}
