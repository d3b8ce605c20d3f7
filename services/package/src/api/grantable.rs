//! Which endpoints a host can grant to a package. A built-in endpoint is closed unless its table declares `Grantable`.

use super::built_in::{GRANTABLE, HOSTS_CODE};

/// The server's own services, of which nothing can be granted.
const OF_SERVER: &[(&str, &str)] = &[("_", ""), ("account", "")];

/// Returns the endpoints of a built-in service that can be granted, separated by spaces.
pub(super) fn endpoints(service: &str) -> Option<&'static str> {
    GRANTABLE.iter().chain(OF_SERVER).find(|(name, _)| *name == service).map(|(_, endpoints)| *endpoints)
}

/// Returns whether an endpoint can be granted. All those of installations and of users' own services can.
pub(super) fn contains(service: &str, endpoint: &str) -> bool {
    endpoints(service).is_none_or(|all| all.split(' ').any(|name| name == endpoint))
}

/// Returns whether an endpoint may deploy or remove code, which no package may do, even in its own services.
#[doc(hidden)]
pub fn deploys(service: &str, endpoint: &str) -> bool {
    HOSTS_CODE.contains(&service) && !contains(service, endpoint)
}
