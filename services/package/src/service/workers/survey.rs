//! Finds the installations whose workers are missing, for the doctor.

use super::endpoints::connected;
use crate::api::*;
use crate::service::rows;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation, Source, Tally};

pub fn examine(view: &View) -> Result<Option<Observation>> {
    let mut requests = vec![];
    for installation in rows::all(view)?.into_iter().filter(|installation| installation.status == ACTIVE) {
        let interface = rows::interface(view, &installation)?;
        if interface.workers {
            let request = CountUnservedRequest { endpoints: interface.endpoints.into_keys().collect() };
            requests.push((installation.id, installation.name, wire::endpoint::encode(&request)?));
        }
    }
    if requests.is_empty() {
        return Ok(None);
    }
    let source = Source::Installations(Box::new(sdk::Endpoint::of::<CountUnservedRequest>()), requests);
    Ok(Some(Observation { measure: Measure::MissingWorkers, subject: "the installation".into(), source }))
}

pub async fn count_unserved(cx: Cx, req: CountUnservedRequest) -> Result<Tally> {
    let unserved = |workers: &[Worker]| {
        let is_served = |endpoint| workers.iter().any(|it| it.status == READY && it.endpoints.contains(endpoint));
        req.endpoints.iter().filter(|endpoint| !is_served(*endpoint)).count() as u64
    };
    let workers = connected(&cx, |workers| unserved(workers) == 0).await;
    Ok(Tally { count: unserved(&workers), time: cx.node_context().now() })
}
