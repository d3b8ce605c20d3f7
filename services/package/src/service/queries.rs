//! The endpoints that only read.

use super::rows::{self, REVISION};
use crate::api::*;
use guest::settings::Settings;
use sdk::prelude::*;
use service_support_common::inner;

pub fn read(view: &View, req: ReadRequest) -> Result<ReadResponse> {
    with_interface(view, rows::need(view, &req.name)?)
}

pub fn list(view: &View, _: ListRequest) -> Result<ListResponse> {
    Ok(ListResponse { installations: rows::all(view)? })
}

pub fn snapshot(view: &View, req: SnapshotRequest) -> Result<Snapshot> {
    let revision = view.get_or_default(&REVISION)?;
    let all = if revision == req.revision { vec![] } else { rows::all(view)? };
    let installations = all.into_iter().map(|one| with_interface(view, one)).collect::<Result<_>>()?;
    Ok(Snapshot { revision, installations })
}

pub async fn describe(cx: Cx, req: DescribeRequest) -> Result<DescribeResponse> {
    let all = inner::call(&cx, SnapshotRequest::default()).await?.installations;
    let mut described = DescribeResponse::default();
    for ReadResponse { installation: Installation { name, status, .. }, mut interface } in all {
        let holds = |verb: &str| Settings::default().authorize(&cx, &req.context, &[&format!("{name}:{verb}")]).is_ok();
        interface.endpoints.retain(|endpoint, it| holds(if it.reads { "read" } else { "write" }) || holds(endpoint));
        if status == ACTIVE && !interface.endpoints.is_empty() {
            described.interfaces.insert(name, interface);
        }
    }
    Ok(described)
}

fn with_interface(view: &View, installation: Installation) -> Result<ReadResponse> {
    Ok(ReadResponse { interface: rows::interface(view, &installation)?, installation })
}
