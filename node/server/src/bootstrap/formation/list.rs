//! The address list of `--expect N`. It has N addresses, and is the same and in the same order on every node.

use std::collections::BTreeSet;
use std::net::SocketAddr;

/// The addresses of all nodes of the future cluster, including this one. They are sorted bytewise as strings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct List {
    addresses: BTreeSet<String>,
    own: String,
}

/// The reason why the flags do not form a valid list. Each message says what to type instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ListError {
    #[error("--expect 0: a cluster has at least one node")]
    Nobody,
    #[error(
        "--expect {expect} needs {expect} different addresses in --join, including this node's own, but got {}: {}",
        given.len(), shown(given)
    )]
    Count { expect: u16, given: BTreeSet<String> },
    #[error(
        "others reach this node at {own}, which is not in --join {}: give all nodes the same list, and use --advertise to name this node's address in it",
        shown(given)
    )]
    WithoutMe { own: String, given: BTreeSet<String> },
}

impl List {
    /// Builds the list from `--expect` and `--join`. `own` is the address at which other nodes reach this one.
    pub fn of(expect: u16, join: &[String], own: &str) -> Result<List, ListError> {
        let own = written(own);
        let mut addresses: BTreeSet<String> = join.iter().map(|address| written(address)).collect();
        if expect == 0 {
            return Err(ListError::Nobody);
        }
        if expect == 1 && addresses.is_empty() {
            addresses.insert(own.clone());
        }
        if addresses.len() != usize::from(expect) {
            return Err(ListError::Count { expect, given: addresses });
        }
        if !addresses.contains(&own) {
            return Err(ListError::WithoutMe { own, given: addresses });
        }
        Ok(List { addresses, own })
    }

    /// Returns the address of the node that creates the cluster. It is the lowest one, so all nodes agree on it.
    pub fn first(&self) -> &str {
        self.addresses.first().map_or("", String::as_str)
    }

    pub fn is_first(&self) -> bool {
        self.own == self.first()
    }

    /// Returns whether this node is the only one in the list.
    pub fn is_alone(&self) -> bool {
        self.addresses.len() == 1
    }

    pub fn own(&self) -> &str {
        &self.own
    }

    pub fn others(&self) -> impl Iterator<Item = &String> {
        self.addresses.iter().filter(|address| **address != self.own)
    }

    /// Returns the addresses as they are sent to other nodes.
    pub fn addresses(&self) -> &BTreeSet<String> {
        &self.addresses
    }

    /// Returns the command that starts a missing node.
    pub fn command(&self) -> String {
        let joins: String = self.addresses.iter().map(|address| format!(" --join {address}")).collect();
        format!("commons start --expect {}{joins} --secret-file FILE", self.addresses.len())
    }
}

/// Normalises an address. An IP address such as `[::1]:7070` has several spellings, and host names are lowercased.
fn written(address: &str) -> String {
    let address = address.trim();
    address.parse::<SocketAddr>().map_or_else(|_| address.to_lowercase(), |address| address.to_string())
}

/// Formats addresses for a message.
pub fn shown(addresses: &BTreeSet<String>) -> String {
    if addresses.is_empty() {
        return "none".into();
    }
    addresses.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(expect: u16, join: &[&str], own: &str) -> Result<List, ListError> {
        List::of(expect, &join.iter().map(|address| address.to_string()).collect::<Vec<_>>(), own)
    }

    #[test]
    fn the_list_does_not_depend_on_the_order_or_spelling_of_addresses() {
        let lists =
            [list(3, &["b:1", "[::1]:7070", "C:1"], "b:1"), list(3, &["c:1", "B:1", "[0:0:0:0:0:0:0:1]:7070"], "C:1")]
                .map(Result::unwrap);
        assert_eq!(lists[0].addresses(), lists[1].addresses());
        assert_eq!((lists[0].first(), lists[0].is_first()), ("[::1]:7070", false));
        assert!(list(2, &["b:1", "a:1"], "a:1").unwrap().is_first());
        assert_eq!(lists[0].others().collect::<Vec<_>>(), ["[::1]:7070", "c:1"]);
    }

    #[test]
    fn an_invalid_list_gets_an_error_that_names_the_problem() {
        let said = |made: Result<List, ListError>| made.unwrap_err().to_string();
        assert!(said(list(3, &["a:1", "b:1", "A:1"], "a:1")).contains("but got 2: a:1, b:1"));
        assert!(said(list(2, &["a:1", "b:1"], "c:1")).contains("at c:1, which is not in --join a:1, b:1"));
        assert!(said(list(3, &[], "a:1")).contains("but got 0: none"));
        assert!(said(list(0, &[], "a:1")).contains("--expect 0"));
        assert!(said(list(1, &["b:1"], "a:1")).contains("not in --join b:1"));
        assert!(list(1, &[], "a:1").unwrap().is_first());
    }
}
