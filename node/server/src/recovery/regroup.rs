//! The part of `commons restore --groups N` that keeps the original groups in a scratch engine until their rows have
//! been distributed over the new ones.

use actors::system::regroup::{Groups, regroup};
use cluster::layout::Layout;
use cluster::meta::Meta;
use cluster::meta::layouts::Layouts;
use cluster::runtime::CopiedReplica;
use sdk::Service;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use storage::state::Engine;
use storage::state::rocks::{Presence, Rocks, Settings};
use wire::ids::ReplicaId;

type Failure = Box<dyn std::error::Error + Send + Sync>;

/// The options of a restore that changes the number of groups.
#[derive(Clone, Copy)]
pub struct Regroup<'a> {
    /// The number of data groups of the new cluster, or [`cluster::meta::layouts::AUTO`].
    pub groups: u16,
    /// The services of this binary. They are needed to process the messages between entities that were in flight.
    pub services: &'a [Service],
}

/// The new cluster's data groups, set aside while the original ones are restored.
pub(super) struct Regrouping<'a> {
    options: Regroup<'a>,
    scratch: PathBuf,
    new: Vec<CopiedReplica>,
}

impl<'a> Regroup<'a> {
    /// Sets aside the data groups in `replicas`, and replaces them with an empty replica for each data group of
    /// `original`. The first entry of `replicas` is the meta group, which stays.
    pub(super) fn begin(
        self,
        original: &Meta,
        draft: &Path,
        replicas: &mut Vec<CopiedReplica>,
    ) -> Result<Regrouping<'a>, Failure> {
        let (scratch, new) = (draft.join("original-groups"), replicas.split_off(1));
        let engine: Arc<dyn Engine> = Arc::new(Rocks::open(&scratch, Presence::MayCreate, &Settings::default())?);
        for group in original.topology.data_groups() {
            replicas.push(CopiedReplica::empty(&engine, group, ReplicaId(group.0))?);
        }
        Ok(Regrouping { options: self, scratch, new })
    }
}

impl Regrouping<'_> {
    /// Distributes the rows of the restored groups over the new data groups, which then replace them in `replicas`
    /// and in `meta`.
    pub(super) fn finish(
        self,
        meta: &mut Meta,
        replicas: &mut Vec<CopiedReplica>,
        data_key: [u8; 32],
    ) -> Result<(), Failure> {
        let stores = |replicas: &[CopiedReplica], layout: Layout| -> Groups {
            let serving = replicas.iter().filter(|replica| layout.contains(replica.group));
            serving.map(|replica| (replica.group, replica.store.clone())).collect()
        };
        let Regroup { groups, services } = self.options;
        let layouts = Layouts::created_with(groups);
        let first = Layout::of(layouts.as_ref().map_or(groups, |layouts| layouts.sizes[0]));
        let old = stores(&replicas.split_off(1), meta.layout());
        regroup(&old, &stores(&self.new, first), meta, data_key, services).map_err(|error| error.detail)?;
        meta.layouts = layouts;
        meta.rebuilds.clear();
        // This closes the scratch engine.
        drop(old);
        replicas.extend(self.new);
        Ok(std::fs::remove_dir_all(self.scratch)?)
    }
}
