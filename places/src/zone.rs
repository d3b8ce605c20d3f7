//! Finds the time zone of a point with the polygons of tzf-rs. Oceans have nautical zones.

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
