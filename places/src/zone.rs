//! Finds the time zone of a point with the polygons of tzf-rs. Oceans have nautical zones.

use std::sync::LazyLock;
use tzf_rs::EmbeddedFinder;

/// Reads the polygons where they lie in the binary: 3 ms at first use, and memory for what is looked at (up to 4 MiB). The
/// crate's other finder answers in 0.1 µs instead of 4, from 32 MiB.
static ZONES: LazyLock<EmbeddedFinder> = LazyLock::new(EmbeddedFinder::new);

/// The IANA name, `Etc/GMT±n` at sea; nothing for what is no point on earth (latitude beyond ±90°, longitude beyond ±180°).
pub fn zone_at(latitude: f64, longitude: f64) -> Option<&'static str> {
    let is_point = (-90.0..=90.0).contains(&latitude) && (-180.0..=180.0).contains(&longitude);
    let name = if is_point { ZONES.get_tz_name(longitude, latitude) } else { "" };
    Some(name).filter(|name| !name.is_empty())
}
