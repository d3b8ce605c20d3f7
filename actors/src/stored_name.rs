//! Finds the endpoint that a stored message, timer or reply names.

use sdk::runtime::Run;
use sdk::{Endpoint, Service};

/// Returns the endpoint that was stored as `name`, which may be a name of an earlier format.
pub(crate) fn endpoint<'a>(service: &'a Service, name: &str) -> Option<&'a (Endpoint, Run)> {
    service.run(service.current_name(name))
}
