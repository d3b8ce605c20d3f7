//! What release 0.1.3 did for a service because of its name alone.

use wire::endpoint::property::Property::{self, *};

/// Returns the properties of a service that declares none. A program's own service can have one of these names, and may
/// rely on that treatment. The list is frozen.
pub(crate) fn properties(service: &str) -> &'static [Property] {
    match service {
        "actor" => &[HostsCode, InPackages, LongJobs, StartsWork],
        "ai" => &[NeedsApproval, FetchesLinks("images"), FetchesLinks("messages.images")],
        "package" => &[RunsWith("function")],
        "workflow" => &[HostsCode, InPackages, StartsWork, StoresIn("actor")],
        _ => &[],
    }
}
