//! The ZIP codes of the United States. They also supply the towns that are too small for the atlas.
//!
//! `data/zip-codes.zlib` has five lines, each a column with tabs between its values: the town, the state's code, the ZIP
//! code, and the latitude and the longitude in hundredths of a degree. Each number is stored as a delta.

use crate::areas::{self, unpack};
use crate::{Place, fold, zone_at};
use std::collections::BTreeMap;
use std::sync::LazyLock;

static TEXT: LazyLock<String> = LazyLock::new(|| unpack(include_bytes!("../data/zip-codes.zlib")));
/// Sorted by code.
static CODES: LazyLock<Vec<Zip>> = LazyLock::new(|| read(&TEXT));
/// For each folded name, the first ZIP code of the town in each state that has one.
static TOWNS: LazyLock<BTreeMap<String, Vec<&Zip>>> = LazyLock::new(|| {
    let mut towns = BTreeMap::<String, Vec<&Zip>>::new();
    for zip in CODES.iter() {
        let namesakes = towns.entry(fold(zip.town)).or_default();
        if namesakes.iter().all(|other| other.state != zip.state) {
            namesakes.push(zip);
        }
    }
    towns
});

pub struct Zip {
    pub code: i32,
    pub town: &'static str,
    pub state: &'static str,
    latitude: i32,
    longitude: i32,
}

fn read(text: &'static str) -> Vec<Zip> {
    let columns: Vec<&str> = text.lines().collect();
    let numbers = |column: usize| {
        columns[column].split('\t').scan(0, |sum, step| {
            *sum += step.parse::<i32>().expect("every delta is an integer");
            Some(*sum)
        })
    };
    let names = columns[0].split('\t').zip(columns[1].split('\t'));
    let rows = names.zip(numbers(2)).zip(numbers(3).zip(numbers(4)));
    rows.map(|(((town, state), code), (latitude, longitude))| Zip { code, town, state, latitude, longitude }).collect()
}

impl Zip {
    fn place(&self) -> Option<Place<'static>> {
        let (state, ..) = areas::named(&fold(self.state)).find(|(area, ..)| area.is_us_state())?;
        let (latitude, longitude) = (f64::from(self.latitude) / 100.0, f64::from(self.longitude) / 100.0);
        let timezone = zone_at(latitude, longitude).filter(|zone| !zone.starts_with("Etc/"));
        let timezone = timezone.unwrap_or(state.place.timezone);
        Some(Place { name: self.town, latitude, longitude, population: 0, timezone, ..state.place })
    }
}

/// Returns the place of a ZIP code of five or nine digits.
pub fn find(digits: &str) -> Option<Place<'static>> {
    let is_zip = matches!(digits.len(), 5 | 9) && digits.bytes().all(|byte| byte.is_ascii_digit());
    let code: i32 = digits.get(..5).filter(|_| is_zip)?.parse().ok()?;
    CODES[CODES.binary_search_by_key(&code, |zip| zip.code).ok()?].place()
}

/// Returns the towns that have this folded name.
pub fn towns(folded: &str) -> impl Iterator<Item = Place<'static>> + use<> {
    TOWNS.get(folded).into_iter().flatten().filter_map(|zip| zip.place())
}

#[cfg(test)]
pub fn all() -> &'static [Zip] {
    &CODES
}
