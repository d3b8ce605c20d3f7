//! The names of installed packages and of their data.
//!
//! An *installation* is a package that an account, its *host*, has installed under a name. Its rows are stored under
//! the account name `HOST.ID`. No real account has a dot in its name, so no token can name an installation.

/// Returns whether a service's name is that of an installation. Built-in services have no hyphen in their names.
pub fn is_name(service: &str) -> bool {
    service.contains('-')
}

/// Returns the account name under which an installation's rows are stored.
pub fn account(host: &str, id: &str) -> String {
    format!("{host}.{id}")
}

/// Returns the host and the id, if `account` is an installation's.
pub fn split(account: &str) -> Option<(&str, &str)> {
    // For short names this is faster than `split_once`.
    account.bytes().position(|byte| byte == b'.').map(|at| (&account[..at], &account[at + 1..]))
}

/// Returns the real account that `account` is or belongs to. Quotas and limits are counted under this name.
pub fn host(account: &str) -> &str {
    split(account).map_or(account, |(host, _)| host)
}
