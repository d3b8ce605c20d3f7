//! `distance(path, $point)`: the metres between two objects with `lat` and `lng`, along a spherical earth.
//!
//! A record within some distance of a point lies in a band of latitudes, also near a pole or the date line. A query
//! gets that band as a further condition, which an ordinary index of `path.lat` serves.
//!
//! An order has no parameters of its own, so its point is written into it. The canonical form of such a key is
//! `distance(LAT LNG path)`.

use super::written::Uses;
use crate::api::{BAD_ORDER, ReadRequest};
use crate::service::record::{field, keys};
use sdk::Result;
use serde_json::Value;
use service_support_query::syntax::{self, Params, Parsed, Side, sign, stop, word};

/// The mean radius, which the service `location` uses too.
const EARTH_RADIUS_M: f64 = 6_371_008.8;
/// A band is wider by about a centimetre, so that no rounding error excludes a match.
const MARGIN_DEGREES: f64 = 1e-7;
const A_POINT: &str = "an object with the numbers lat (-90 to 90) and lng (-180 to 180)";
pub const FORM: &str = "write distance(FIELD, $point), where both are objects with lat and lng";

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Point {
    lat: f64,
    lng: f64,
}

impl Point {
    fn new(lat: f64, lng: f64) -> Option<Point> {
        (lat.abs() <= 90.0 && lng.abs() <= 180.0).then_some(Point { lat, lng })
    }

    pub fn of(value: &Value) -> Option<Point> {
        Point::new(value.get("lat")?.as_f64()?, value.get("lng")?.as_f64()?)
    }

    /// Returns the great-circle distance by Vincenty's formula for a sphere, which is also accurate near the antipode.
    pub fn metres(self, other: Point) -> f64 {
        let (sin_a, cos_a) = self.lat.to_radians().sin_cos();
        let (sin_b, cos_b) = other.lat.to_radians().sin_cos();
        let (sin, cos) = (other.lng - self.lng).to_radians().sin_cos();
        let across = (cos_b * sin).hypot(cos_a * sin_b - sin_a * cos_b * cos);
        EARTH_RADIUS_M * across.atan2(sin_a * sin_b + cos_a * cos_b * cos)
    }

    /// Returns the limits of the latitude of every point that is at most `metres` away.
    pub fn band(self, metres: f64) -> [(Side, f64); 2] {
        let degrees = (metres.max(0.0) / EARTH_RADIUS_M).to_degrees() + MARGIN_DEGREES;
        [(Side::AtLeast, self.lat - degrees), (Side::AtMost, self.lat + degrees)]
    }
}

/// Parses `distance(path, $point)` if it comes next.
pub(super) fn parse(input: &mut &str, params: &Params) -> Parsed<Option<(String, Point)>> {
    let mut rest = *input;
    if !(word(&mut rest, "distance")? && sign(&mut rest, '(')?) {
        return Ok(None);
    }
    *input = rest.trim_start();
    let path = field::parse_path(input)?;
    if sign(input, ',')?
        && let Some(point) =
            syntax::parameter(input, params, |it| Point::of(it).is_some(), A_POINT)?.and_then(Point::of)
        && sign(input, ')')?
    {
        return Ok(Some((path, point)));
    }
    stop(FORM)
}

/// Writes the points into the order of a read, and removes the parameters that only the order uses.
pub fn bind_order(req: &mut ReadRequest) -> Result<()> {
    if !req.order_by.contains('$') {
        return Ok(());
    }
    let written = std::mem::take(&mut req.order_by);
    let (mut bound, mut names) = (vec![], vec![]);
    // The comma between the arguments splits a call into two items.
    let mut items = keys::items(&written).peekable();
    while let Some(item) = items.next() {
        let call = item.trim().split_once('(').filter(|(name, _)| name.trim().eq_ignore_ascii_case("distance"));
        let second = items.peek().copied().and_then(|next| next.trim().strip_prefix('$')?.split_once(')'));
        let (Some((_, path)), Some((name, ending))) = (call, second) else {
            bound.push(item.to_string());
            continue;
        };
        let name = name.trim();
        let invalid = || BAD_ORDER.because(format!("orderBy: expected params.{name} to be {A_POINT}"));
        let point = req.params.0.get(name).and_then(Point::of).ok_or_else(invalid)?;
        bound.push(key(path.trim(), point) + ending);
        names.push(name.to_string());
        items.next();
    }
    let used = Uses::of(&req.query).parameters;
    req.params.0.retain(|name, _| !names.contains(name) || used.contains(name.as_str()));
    req.order_by = bound.join(",");
    Ok(())
}

/// Returns the field of an order's key.
pub fn key(path: &str, Point { lat, lng }: Point) -> String {
    format!("distance({lat:?} {lng:?} {path})")
}

/// Reverses [`key`].
pub fn of_key(field: &str) -> Option<(&str, Point)> {
    let (lat, rest) = field.strip_prefix("distance(")?.strip_suffix(')')?.split_once(' ')?;
    let (lng, path) = rest.split_once(' ')?;
    Some((path, Point::new(lat.parse().ok()?, lng.parse().ok()?)?))
}
