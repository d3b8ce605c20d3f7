//! The services that depend on this crate, and those that it calls itself.
//!
//! No other file of the crate names a service. To treat a kind of endpoint differently, declare a property in its table.

/// The services that run guests, each with the first path segment of its public URLs.
pub const SERVICES: [(&str, &str); 2] = [("function", "fn"), ("app", "apps")];

/// The services whose reads only read rows. Those of other services may reach a provider.
pub(crate) const STORES: [&str; 2] = ["db", "cache"];
/// The service that stores records, and those of its endpoints that have the field `on_behalf_of`.
pub(crate) const RECORDS: &str = "db";
pub(crate) const RECORD_WRITES: [&str; 8] =
    ["Create", "Update", "Delete", "Batch", "Transact", "DeleteWhere", "Undelete", "Erase"];
/// The host reads the values of environment variables from it.
pub(crate) const SECRET: &str = "secret";
/// The scope that is needed to refer to secrets.
pub const SECRET_SCOPE: &str = "secret:Get";
