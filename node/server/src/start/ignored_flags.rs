//! Warns of flags that have no effect, because they apply only when a cluster is created or joined.

use super::{Config, Options};
use cluster::member::Member;
use cluster::meta::Meta;
use cluster::meta::layouts::AUTO;

/// The flags about a cluster's creation that the operator has given.
pub struct Given {
    groups: Option<u16>,
    replication: Option<u8>,
    /// This and `joins_others` are set only for a node that belonged to a cluster before it started.
    expect: Option<u16>,
    joins_others: bool,
}

/// The properties of the cluster that the flags are compared with.
struct Actual {
    groups: u16,
    replication: u8,
    nodes: usize,
}

impl Given {
    pub fn of(config: &Config, options: &Options, was_member: bool) -> Given {
        Given {
            groups: options.given_groups,
            replication: options.given_replication,
            expect: config.expect.filter(|_| was_member),
            joins_others: was_member && config.join.iter().any(|address| *address != config.advertised()),
        }
    }

    /// Logs the warnings once the node is registered, because its cached metadata may be out of date until then.
    pub fn warn_when_registered(self, member: &Member) {
        let (mut registered, meta) = (member.registered(), member.meta());
        tokio::spawn(async move {
            if registered.wait_for(Result::is_ok).await.is_ok() {
                let actual = Actual::of(&meta.borrow());
                self.ignored(&actual).iter().for_each(|warning| tracing::warn!("{warning}"));
            }
        });
    }

    fn ignored(&self, &Actual { groups, replication, nodes }: &Actual) -> Vec<String> {
        let mut warnings = Vec::new();
        if let Some(given) = self.groups.filter(|given| *given != groups) {
            let given = if given == AUTO { "auto".into() } else { given.to_string() };
            let actual = if groups == AUTO { "adds groups as it grows".into() } else { format!("has {groups} groups") };
            warnings.push(format!(
                "ignoring --groups {given}: the cluster {actual}, and only `commons restore --groups` changes that"
            ));
        }
        if let Some(given) = self.replication.filter(|given| *given != replication) {
            let remedy = match given > replication {
                true => format!("`commons replicas raise {given}` raises it"),
                false => "it cannot be lowered".into(),
            };
            warnings.push(format!(
                "ignoring --replication {given}: the cluster's replication factor is {replication}, and {remedy}"
            ));
        }
        if let Some(given) = self.expect.filter(|given| usize::from(*given) > nodes) {
            warnings.push(format!(
                "ignoring --expect {given}: this node already belongs to a cluster, whose number of nodes is {nodes}"
            ));
        }
        if self.joins_others && nodes == 1 {
            let warning = "ignoring --join: this node already is a cluster of one node, which other nodes can join. \
                           To join another cluster instead, start with an empty data directory";
            warnings.push(warning.into());
        }
        warnings
    }
}

impl Actual {
    fn of(meta: &Meta) -> Actual {
        Actual { groups: meta.groups_option(), replication: meta.topology.replication, nodes: meta.nodes.len() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_flags_that_differ_from_the_cluster_get_a_warning() {
        let cluster = Actual { groups: 4, replication: 5, nodes: 3 };
        let none = Given { groups: None, replication: None, expect: None, joins_others: false };
        let same = Given { groups: Some(4), replication: Some(5), expect: Some(3), joins_others: true };
        assert!(none.ignored(&cluster).is_empty() && same.ignored(&cluster).is_empty());
        for (given, warning) in [
            (Given { groups: Some(16), ..none }, "ignoring --groups 16: the cluster has 4 groups"),
            (Given { replication: Some(7), ..none }, "`commons replicas raise 7`"),
            (Given { replication: Some(3), ..none }, "cannot be lowered"),
            (Given { expect: Some(5), ..none }, "ignoring --expect 5"),
        ] {
            let warnings = given.ignored(&cluster);
            assert!(warnings.len() == 1 && warnings[0].contains(warning), "{warnings:?}");
        }
        let alone = Given { joins_others: true, ..none }.ignored(&Actual { nodes: 1, ..cluster });
        assert!(alone[0].starts_with("ignoring --join"), "{alone:?}");
    }
}
