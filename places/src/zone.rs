//! Finds the time zone of a point with the polygons of tzf-rs, and the country from the zone. Oceans have nautical zones.

use crate::{areas, nearest};
use std::sync::LazyLock;
use tzf_rs::EmbeddedFinder;

/// This finder reads the polygons in place from the binary. It takes 3 ms on first use, and up to 4 MiB of memory for
/// the parts that are accessed. The crate's other finder answers in 0.1 µs instead of 4 µs, but needs 32 MiB.
static ZONES: LazyLock<EmbeddedFinder> = LazyLock::new(EmbeddedFinder::new);

/// Returns the IANA name of the time zone at a point, which is `Etc/GMT±n` at sea. Returns `None` if the latitude is
/// beyond ±90° or the longitude is beyond ±180°.
pub fn zone_at(latitude: f64, longitude: f64) -> Option<&'static str> {
    let is_point = (-90.0..=90.0).contains(&latitude) && (-180.0..=180.0).contains(&longitude);
    let name = if is_point { ZONES.get_tz_name(longitude, latitude) } else { "" };
    Some(name).filter(|name| !name.is_empty())
}

/// Returns the English name of the country at a point, or `None` at sea.
pub fn country_at(latitude: f64, longitude: f64) -> Option<&'static str> {
    match areas::using(zone_at(latitude, longitude)?).collect::<Vec<_>>()[..] {
        [] => None,
        [(only, _)] => Some(only.place.name),
        _ => nearest(latitude, longitude, 1000.0).map(|(city, _)| city.country),
    }
}

/// Returns the name of the road network at a point, or `None` at sea. Two points have the same network if roads,
/// bridges or tunnels connect their countries. Islands in an `Atlantic/`, `Indian/` or `Pacific/` time zone, such as
/// Hawaii, are separate from the rest of their country.
pub fn road_network(latitude: f64, longitude: f64) -> Option<&'static str> {
    let zone = zone_at(latitude, longitude).filter(|zone| !zone.starts_with("Etc/"))?;
    let is_island = ["Atlantic/", "Indian/", "Pacific/"].iter().any(|ocean| zone.starts_with(ocean));
    Some(areas::using(zone).next().filter(|_| !is_island).map_or(zone, |(_, network)| network))
}
