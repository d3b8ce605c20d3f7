//! Reports which groups this node can still use (P22). This node is in contact with another node if it has received
//! something from that node during the last `within`.

use super::Member;
use crate::contact::{Contact, CutOff};
use crate::group::Group;
use std::time::Duration;
use wire::ids::{GroupId, NodeId};

impl Member {
    /// Whether this node is in contact with the group's leader, or with enough replicas to elect one.
    pub fn reaches(&self, group: GroupId, within: Duration) -> bool {
        self.with_contact(within, |contact| contact.reaches(group))
    }

    /// Returns why calls to the group cannot succeed through this node, if they cannot.
    pub fn cut_off(&self, group: GroupId, within: Duration) -> Option<CutOff> {
        self.with_contact(within, |contact| contact.cut_off(group))
    }

    /// Whether this node can use none of the groups that hold data.
    pub fn is_isolated(&self, within: Duration) -> bool {
        let reaches_any = |contact: &Contact| contact.meta.layout().groups().any(|group| contact.reaches(group));
        !self.has_lease() || !self.with_contact(within, reaches_any)
    }

    fn with_contact<T>(&self, within: Duration, read: impl FnOnce(&Contact) -> T) -> T {
        let inner = &self.inner;
        // A node that has never sent anything has been silent since the start.
        let silence = |node: NodeId| inner.network.heard(node).unwrap_or_else(|| inner.started.elapsed());
        read(&Contact {
            me: inner.me(),
            meta: &inner.current_meta(),
            hears: &|node| node == inner.me() || silence(node) <= within,
            leader: &|group| inner.handles.get(&group)?.leader(),
            has_lease: &|| self.has_lease(),
        })
    }
}
