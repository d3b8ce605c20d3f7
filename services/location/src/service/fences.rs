//! Geofences, which are circles that report when an entity enters or leaves them. A crossing is sent to `event` in the
//! same commit as the position report, so it is published once and in order.

use super::globe;
use super::position::POSITION;
use crate::api::*;
use sdk::prelude::*;
use serde_json::json;
use service_event::PublishRequest;

pub static FENCES: Row<Vec<Fence>> = Row::new("fences");

const FENCES_MAX: usize = 32;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Fence {
    name: String,
    center: Point,
    radius: f64,
    topic: String,
    /// Whether the entity was last inside the fence. This is stored with the fence, because the position may expire.
    inside: bool,
}

pub fn fence(tx: &mut Tx, req: FenceRequest) -> Result<FenceResponse> {
    let FenceRequest { name, center, radius, topic, remove, .. } = req;
    let mut fences = tx.get_or_default(&FENCES)?;
    fences.retain(|fence| fence.name != name);
    if !remove {
        let center = circle(center.as_ref(), radius)?.clone();
        if fences.len() >= FENCES_MAX {
            return Err(TOO_MANY_FENCES.because(format!("an entity can have at most {FENCES_MAX} fences")));
        }
        let inside = tx.get(&POSITION)?.is_some_and(|known| globe::metres(&center, &known.point) <= radius);
        let topic = if topic.is_empty() { "location".into() } else { topic };
        fences.push(Fence { name, center, radius, topic, inside });
    }
    if fences.is_empty() {
        tx.delete(&FENCES)?
    } else {
        tx.put(&FENCES, &fences)?
    }
    Ok(FenceResponse { names: fences.into_iter().map(|fence| fence.name).collect() })
}

/// Checks that a circle is valid, and returns its center.
pub fn circle(center: Option<&Point>, radius: f64) -> Result<&Point> {
    let center = center.ok_or_else(|| BAD_AREA.because("center: must be given"))?;
    if radius > 0.0 { Ok(center) } else { Err(BAD_AREA.because("radius: must be above 0")) }
}

/// Publishes an event for each fence that the entity crossed by moving to `to`.
pub fn cross(tx: &mut Tx, to: &Point) -> Result<()> {
    let (mut fences, mut crossed) = (tx.get_or_default(&FENCES)?, false);
    for fence in fences.iter_mut().filter(|it| it.inside != (globe::metres(&it.center, to) <= it.radius)) {
        (fence.inside, crossed) = (!fence.inside, true);
        let kind = if fence.inside { "enter" } else { "leave" };
        let said =
            [("type", json!(kind)), ("id", json!(tx.key())), ("fence", json!(fence.name)), ("location", json!(to))];
        let message = said.map(|(name, value)| (name.to_string(), Json(value))).into();
        tx.send(PublishRequest { topic: fence.topic.clone(), message, key: tx.key().into(), ..Default::default() })?
            .or_parked();
    }
    if crossed { tx.put(&FENCES, &fences) } else { Ok(()) }
}
