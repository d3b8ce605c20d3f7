//! Selects the pieces of blobs that a partial restore needs. Blobs hold the content of files, pictures and deployed code,
//! which is most of the data of many clusters.
//!
//! All other rows are restored, because the scratch node needs them to deliver the messages that were in flight. It is
//! paused, so it runs no code, and it reads a piece only when the command asks for it.

use backup::archive::RowFilter;
use sdk::runtime::keys;
use std::sync::Arc;
use wire::installation;

/// The name that every built-in service gives to its table of pieces. A table of another name is restored whole.
const TABLE: &str = "pieces";

/// The pieces that the target of a restore owns.
pub enum Owned {
    /// A table has none, because only the tables of a database have files.
    Nothing,
    /// The files of `space` whose names have a prefix, which for a database is `/DATABASE/`. The id of an installation
    /// is known only once the backup can be read, so `in_installation` stands for all installations of the account.
    Files { account: String, in_installation: bool, prefix: String },
    /// Those of an account and its installations, in all services.
    Account(String),
}

impl Owned {
    /// Returns a filter that keeps these pieces, and every row that is not a piece.
    pub fn filter(self) -> RowFilter {
        Arc::new(move |key| self.keeps(key))
    }

    fn keeps(&self, key: &[u8]) -> bool {
        // A shared row has no account in its key, but can belong to one.
        let Some(piece) = keys::parse(key).filter(|row| row.table == TABLE && !row.account.is_empty()) else {
            return true;
        };
        let host = installation::host(&piece.account);
        match self {
            Owned::Nothing => false,
            Owned::Files { account, in_installation, prefix } => {
                host == account
                    && installation::split(&piece.account).is_some() == *in_installation
                    && keys::service_of(key).is_some_and(|service| service == "space")
                    && piece.entity.starts_with(prefix)
            }
            Owned::Account(account) => host == account,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::runtime::keys::RowKey;

    #[test]
    fn each_target_keeps_its_own_pieces_and_all_other_rows() {
        let files = |in_installation| Owned::Files { account: "shop".into(), in_installation, prefix: "docs/".into() };
        let targets = [Owned::Nothing, files(false), files(true), Owned::Account("shop".into())];
        let rows = [
            ("shop", "space", TABLE, "docs/a", [false, true, false, true]),
            ("shop", "space", TABLE, "films/a", [false, false, false, true]),
            ("shop", "file", TABLE, "docs/a", [false, false, false, true]),
            ("shop.1f", "space", TABLE, "docs/a", [false, false, true, true]),
            ("shops", "space", TABLE, "docs/a", [false; 4]),
            ("other.1f", "function", TABLE, "docs/a", [false; 4]),
            ("other", "space", "object", "docs/a", [true; 4]),
            ("other", "db", "records", TABLE, [true; 4]),
            ("", "url", TABLE, "a", [true; 4]),
        ];
        for (account, service, table, entity, expected) in rows {
            let key = RowKey::entity(account, service, table, entity).row(b"1");
            let kept = targets.each_ref().map(|target| target.keeps(key.as_bytes()));
            assert_eq!(kept, expected, "{account} {service} {table} {entity}");
        }
    }
}
