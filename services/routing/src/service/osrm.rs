//! The adapter for OSRM, the Open Source Routing Machine. Its coordinates have the longitude first.

use crate::api::*;
use sdk::provider::{PROVIDER_FAILED, Provider, ProviderRequest, Reply};
use sdk::settings::Setting;
use sdk::{Cx, Result};
use serde::Deserialize;
use service_support_geo::LatLng;
use std::time::Duration;

static ADDRESS: Setting = Setting::url(
    "routing.address",
    "The base URL of an OSRM server with the car profile. Without it, routes are estimated from the straight line.",
);
pub static OSRM: Provider = Provider::new("osrm", &ADDRESS).timeout(Duration::from_secs(5));

#[derive(Deserialize)]
struct Answer {
    code: String,
    #[serde(default)]
    routes: Vec<OsrmRoute>,
}

#[derive(Deserialize)]
struct OsrmRoute {
    distance: f64,
    duration: f64,
    legs: Vec<Leg>,
}

#[derive(Deserialize)]
struct Leg {
    #[serde(default)]
    steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Step {
    #[serde(default)]
    name: String,
    #[serde(default)]
    r#ref: String,
    distance: f64,
    duration: f64,
    maneuver: Turn,
    intersections: Vec<Crossing>,
}

#[derive(Deserialize)]
struct Turn {
    bearing_before: f64,
    bearing_after: f64,
    location: [f64; 2],
    r#type: String,
    #[serde(default)]
    modifier: String,
}

#[derive(Deserialize)]
struct Crossing {
    location: [f64; 2],
    bearings: Vec<f64>,
}

impl From<Step> for Direction {
    fn from(step: Step) -> Direction {
        let point = |[longitude, latitude]: [f64; 2]| Point::new(latitude, longitude);
        let intersection = |at: Crossing| Intersection { location: point(at.location), bearings: at.bearings };
        let Turn { bearing_before, bearing_after, location, r#type: kind, modifier: direction } = step.maneuver;
        let (verb, action) = if kind == "new name" { ("go", "continue") } else { (kind.as_str(), kind.as_str()) };
        Direction {
            name: step.name,
            reference: step.r#ref,
            // For compatibility with the original API, the trailing space is kept if there is no direction.
            instruction: format!("{verb} {direction}"),
            distance: step.distance,
            duration: step.duration,
            maneuver: Maneuver {
                bearing_before,
                bearing_after,
                location: point(location),
                action: action.into(),
                direction,
            },
            intersections: step.intersections.into_iter().map(intersection).collect(),
        }
    }
}

fn request(from: LatLng, to: LatLng, with_steps: bool) -> ProviderRequest {
    OSRM.get("/route/v1/driving")
        .raw_path(&format!("/{:.5},{:.5};{:.5},{:.5}", from.1, from.0, to.1, to.0))
        .query("steps", with_steps)
        .query("overview", false)
        // Without this limit in metres, OSRM moves a point that is off its map to the nearest road, however far that is.
        .query("radiuses", "5000;5000")
        .accept(&[400])
}

fn convert(answer: Answer) -> Result<Option<DirectionsResponse>> {
    match (answer.code.as_str(), answer.routes.into_iter().next()) {
        ("Ok", Some(route)) => {
            let steps = route.legs.into_iter().flat_map(|leg| leg.steps).map(Direction::from).collect();
            Ok(Some(DirectionsResponse::default().distance(route.distance).duration(route.duration).directions(steps)))
        }
        ("NoRoute" | "NoSegment", _) => Ok(None),
        _ => Err(PROVIDER_FAILED.refuse("osrm rejected the request or returned no route")),
    }
}

/// Returns the distance, the duration and the steps of the fastest route, if there is one.
pub async fn route(cx: &Cx, from: LatLng, to: LatLng, with_steps: bool) -> Result<Reply<Option<DirectionsResponse>>> {
    let request = request(from, to, with_steps).cache(Duration::from_secs(600), Duration::from_secs(86_400));
    request.per_account().json_with(cx, convert).await
}

pub async fn check(cx: Cx) -> Result<String> {
    request(LatLng(0.0, 0.0), LatLng(0.0, 0.0), false).json_with(&cx, convert).await?;
    Ok("osrm answered a request for a route".into())
}
