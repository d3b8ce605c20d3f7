//! The services that depend on this crate, and those whose requests it makes or reads itself.
//!
//! No other file of the crate names a service. To treat a kind of endpoint differently, declare a property in its table.

/// The services that run guests, each with the first path segment of its public URLs.
pub const SERVICES: [(&str, &str); 2] = [("function", "fn"), ("app", "apps")];

/// The host asks it about migrations, and notes which of its tables a guest writes.
pub(crate) const DB: &str = "db";
/// The host notes which of its keys a guest reads and sets.
pub(crate) const CACHE: &str = "cache";
/// The payments that only take money from a wallet, and so cannot be refunds. A `Capture` can release part of a hold.
pub(crate) const CHARGES: [&str; 2] = ["wallet.Debit", "wallet.Authorize"];
/// The host reads the values of environment variables from it.
pub(crate) const SECRET: &str = "secret";
/// The scope that is needed to refer to secrets.
pub const SECRET_SCOPE: &str = "secret:Get";
