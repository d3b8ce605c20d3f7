//! An embedded gazetteer. It finds cities by name, the city nearest to a point, and the time zone of a point, without a
//! network.
//!
//! It has 34,006 places from GeoNames (capitals, and cities of at least 15,000 people), 146,000 alternative names, and
//! time zone polygons for the whole globe, including the oceans. The licences are in `data/NOTICE`, and `examples/pack`
//! builds the data file.
//!
//! The services `time`, `weather`, `prayer` and `geocoding` share this crate, so it uses no async runtime, no SDK and
//! no clock.

mod atlas;
mod column;
mod fold;
mod near;
#[doc(hidden)]
pub mod pack;
mod query;
mod read;
mod zone;

#[cfg(test)]
mod tests;

pub use atlas::{Atlas, Place};
pub use column::Damaged;
pub use fold::fold;
pub use zone::zone_at;

use std::sync::LazyLock;

/// The atlas is unpacked on first use, which takes 22 ms and 7 MiB, so a node that never uses it pays nothing. It never
/// changes, so every node gives the same answers.
static ATLAS: LazyLock<Atlas> =
    LazyLock::new(|| Atlas::read(include_bytes!("../data/places.bin")).expect("checked in, and read by a test"));

/// Returns the most likely place for a query such as `London`, `London, UK` or `Paris, Texas`. See [`Atlas::find`].
pub fn find(text: &str) -> Option<Place<'static>> {
    ATLAS.find(text)
}

/// All places of this name: see [`Atlas::named`].
pub fn named(name: &str) -> impl Iterator<Item = Place<'static>> {
    ATLAS.named(name)
}

/// The place nearest to a point, and how far it is in kilometres: see [`Atlas::nearest`].
pub fn nearest(latitude: f64, longitude: f64, within_km: f64) -> Option<(Place<'static>, f64)> {
    ATLAS.nearest(latitude, longitude, within_km)
}

/// Returns the most populous place in a time zone, which is given by its IANA name as GeoNames writes it.
pub fn largest_in(timezone: &str) -> Option<Place<'static>> {
    ATLAS.largest_in(timezone)
}

/// Iterates over all places in descending order of population.
pub fn all() -> impl Iterator<Item = Place<'static>> {
    ATLAS.iter()
}
