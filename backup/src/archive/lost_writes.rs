//! Records that a cluster has lost writes which its archive still holds, as when its disks are rolled back.
//!
//! Each record is a file `lost-writes/CLUSTER/TIME` in the store, where it outlasts restarts and further rollbacks. The
//! operator accepts the loss by deleting the file. From format 7 on, a cluster records a [fork](crate::history) instead.

use super::layout::MS;
use crate::Error;
use crate::manifest::LOST_WRITES;
use crate::store::Store;
use wire::Rfc3339;

/// One loss of writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostWrites {
    /// The time of the last restore point that has the writes, in nanoseconds since 1970.
    pub point_ns: i64,
    /// The path of the record in the store.
    pub path: String,
}

impl LostWrites {
    pub(crate) async fn record(store: &dyn Store, cluster: &str, point_ns: i64) -> Result<(), Error> {
        let text = format!(
            "The cluster has lost writes that `commons restore --at {}` recovers. \
             Delete this file to accept the loss.\n",
            Rfc3339(point_ns)
        );
        store.put(&format!("{LOST_WRITES}/{cluster}/{}", point_ns / MS), text.into()).await
    }

    /// Returns the losses of a cluster that the operator has not accepted.
    pub async fn list(store: &dyn Store, cluster: &str) -> Result<Vec<LostWrites>, Error> {
        let paths = store.sizes(&format!("{LOST_WRITES}/{cluster}")).await?.into_keys();
        let parse = |path: String| {
            let point_ns = path.rsplit('/').next()?.parse::<i64>().ok()?.checked_mul(MS)?;
            Some(LostWrites { point_ns, path })
        };
        Ok(paths.filter_map(parse).collect())
    }
}
