//! The rule that says where each row belongs after the number of groups has changed.

use super::Services;
use crate::stored_name;
use crate::system::migration;
use cluster::layout::Layout;
use sdk::runtime::account_key::KEY;
use sdk::runtime::keys;
use sdk::runtime::portable::indexed_entity;
use sdk::{Error, Result};
use wire::error::reasons;
use wire::ids::GroupId;

/// Where a row goes.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Home {
    Nowhere,
    In(GroupId),
    /// The row belongs to no entity, so it goes to every new group that takes over a part of its old group.
    Successors,
    /// The row goes to this group. If a row from another old group has the same key there, the number at the end of the
    /// key is raised.
    Renumbered(GroupId),
}

/// The layouts before and after the change.
pub(super) struct Mapping<'a> {
    pub old: Layout,
    pub new: Layout,
    pub services: &'a Services,
}

impl Mapping<'_> {
    pub(super) fn successors(&self, group: GroupId) -> impl Iterator<Item = GroupId> + use<> {
        self.old.successors(group, self.new)
    }

    /// Returns the home of a row that only the first group of a layout stores.
    fn first(&self, group: GroupId) -> Result<Home> {
        self.successors(group).next().map(Home::In).filter(|_| group == self.old.first()).ok_or_else(malformed)
    }

    /// Returns where a row of the old `group` goes. `docs/internals/storage.md` lists the tags of the keys.
    pub(super) fn home(&self, group: GroupId, key: &[u8]) -> Result<Home> {
        let service = || keys::service_of(key).ok_or_else(malformed);
        match *key.first().ok_or_else(malformed)? {
            1 => match keys::parse(key).ok_or_else(malformed)? {
                row if row.table == KEY => Ok(Home::Successors),
                row => self.follow(group, &row.account, &service()?, &row.entity).ok_or_else(malformed),
            },
            2 => self.home(group, keys::parse_due(&service()?, key).ok_or_else(malformed)?.1),
            3 => Ok(Home::Successors),
            4 => Ok(self.home_of_record(group, key).unwrap_or(Home::Successors)),
            // Drop the rows of channels and sagas. All messages are delivered first, and the new channels start at 0.
            5..=7 | 9 | 16 | 17 => Ok(Home::Nowhere),
            8 => self.successors(group).next().map(Home::Renumbered).ok_or_else(malformed),
            10 => self.home(group, keys::parse_timer(&service()?, key).ok_or_else(malformed)?.1),
            11 => {
                let name = service()?;
                let service = self.services.get(name.as_str()).ok_or_else(|| missing_service(&name))?;
                // Drop an entry of an index that the service no longer declares, because nothing reads it.
                let Some((account, entity)) = indexed_entity(service, key) else { return Ok(Home::Nowhere) };
                self.follow(group, &account, &name, &entity).ok_or_else(malformed)
            }
            18 => self.first(group),
            migration::rows::TAG if migration::rows::is_report(key) => {
                self.successors(group).next().map(Home::In).ok_or_else(malformed)
            }
            migration::rows::TAG => Ok(Home::Successors),
            tag => Err(reasons::STORAGE.refuse(format!("group {} has a row with the unknown tag {tag}", group.0))),
        }
    }

    /// Returns the new group of an entity, or `None` if `group` did not own it.
    fn follow(&self, group: GroupId, account: &str, service: &str, entity: &str) -> Option<Home> {
        let owner_among = |layout: Layout| layout.owner(account, service, entity);
        (owner_among(self.old) == group).then(|| Home::In(owner_among(self.new)))
    }

    /// Returns the new group of an idempotency record. Returns `None` for a tombstone, and for the record of a call
    /// that the runtime made in every group.
    fn home_of_record(&self, group: GroupId, key: &[u8]) -> Option<Home> {
        let account = String::from_utf8(keys::unescape(&key[1..])?.0).ok()?;
        let (service, endpoint, entity) = keys::parse_once(key)?;
        let (endpoint, _) = stored_name::endpoint(self.services.get(service.as_str())?, &endpoint)?;
        self.follow(group, endpoint.space(&account), &service, &entity)
    }
}

pub(super) fn malformed() -> Error {
    reasons::STORAGE.refuse("a row has a malformed key, or is in a group that does not own it")
}

pub(super) fn missing_service(name: &str) -> Error {
    reasons::NOT_RUN.refuse(format!("this binary lacks the service {name}; use the binary that the cluster ran"))
}
