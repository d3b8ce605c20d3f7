//! An embedded gazetteer. It finds cities, regions and countries by name, and the nearest city, the country and the time
//! zone of a point, without a network.
//!
//! It has 34,006 cities from GeoNames (capitals, and cities of at least 15,000 people) with 146,000 alternative names,
//! all countries and their first-level divisions, the ZIP codes of the United States, and time zone polygons for the
//! whole globe, including the oceans. The licences are in `data/NOTICE`, and `cargo xtask data places areas` builds the
//! data files.
//!
//! The services `time`, `weather`, `prayer` and `geocoding` share this crate, so it uses no async runtime, no SDK and
//! no clock.

mod areas;
mod atlas;
mod column;
mod fold;
mod near;
#[doc(hidden)]
pub mod pack;
mod query;
mod read;
mod words;
mod zip;
mod zone;

#[cfg(test)]
mod tests;

pub use areas::Kind;
pub use atlas::{Atlas, Place, label};
pub use column::Damaged;
pub use fold::fold;
pub use query::{Match, resolve};
pub use zone::{country_at, road_network, zone_at};

use std::sync::LazyLock;

/// The atlas is unpacked on first use, which takes 22 ms and 7 MiB, so a node that never uses it pays nothing. It never
/// changes, so every node gives the same answers.
static ATLAS: LazyLock<Atlas> =
    LazyLock::new(|| Atlas::read(include_bytes!("../data/places.bin")).expect("a test checks the embedded file"));

/// Returns the most likely place for a query such as `London`, `London, UK` or `Paris, Texas`. See [`resolve`].
pub fn find(text: &str) -> Option<Place<'static>> {
    resolve(text).map(|found| found.place)
}

/// Returns all cities of this name: see [`Atlas::named`].
pub fn named(name: &str) -> impl Iterator<Item = Place<'static>> + use<> {
    ATLAS.named(name)
}

/// Returns the city nearest to a point and its distance in kilometres. On land, the city is in a country that uses the
/// point's time zone, so it is not across a border.
pub fn nearest(latitude: f64, longitude: f64, within_km: f64) -> Option<(Place<'static>, f64)> {
    let countries = areas::using(zone_at(latitude, longitude)?).map(|(country, _)| country.place.country_code);
    let countries: Vec<&str> = countries.collect();
    ATLAS.nearest_in(latitude, longitude, within_km, |code| countries.is_empty() || countries.contains(&code))
}

/// Returns the most populous place in a time zone, which is given by its IANA name as GeoNames writes it.
pub fn largest_in(timezone: &str) -> Option<Place<'static>> {
    ATLAS.largest_in(timezone)
}

/// Iterates over all places in descending order of population.
pub fn all() -> impl Iterator<Item = Place<'static>> {
    ATLAS.iter()
}
