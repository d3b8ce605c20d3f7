//! Countries and their regions, found by name or code, and the countries that use each time zone.
//!
//! `data/areas.zlib` holds lines with tabs between the fields and `|` between the items of a list:
//!
//! ```text
//! country|region|island  COUNTRY  NAME  LATITUDE  LONGITUDE  POPULATION  ZONES  NAMES  CODES  PARTS
//! zones                  COUNTRY  ROAD_NETWORK  OWN_ZONES  OTHER_ZONES_IN_USE
//! ```
//!
//! A country's line comes before its other lines. For an island, `PARTS` is the region in which it lies.

use crate::{Place, fold};
use flate2::bufread::ZlibDecoder;
use std::collections::BTreeMap;
use std::sync::LazyLock;

static TEXT: LazyLock<String> = LazyLock::new(|| unpack(include_bytes!("../data/areas.zlib")));
static AREAS: LazyLock<Areas> = LazyLock::new(|| Areas::read(&TEXT));

/// What kind of place a location names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A city or a town.
    City,
    /// A state, a province or an island.
    Region,
    Country,
}

/// A country or a region.
pub struct Area {
    pub kind: Kind,
    /// The position and the zone are those of a country's capital, or of a region's largest city.
    pub place: Place<'static>,
    /// One zone for each of the different local times in the area.
    pub zones: Vec<&'static str>,
}

/// How a name relates to an area.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Name,
    /// A code that identifies the area without any other words, such as `DE` or `TX`.
    Code,
    /// A county, a province or a less known code. Such a name only narrows down the area in which a city lies.
    Part,
}

#[derive(Default)]
struct Areas {
    all: Vec<Area>,
    by_name: BTreeMap<String, Vec<(usize, Role, &'static str)>>,
    /// The countries that use each time zone, each with the name of its road network (see `zone::road_network`).
    by_zone: BTreeMap<&'static str, Vec<(usize, &'static str)>>,
}

pub fn unpack(file: &[u8]) -> String {
    std::io::read_to_string(ZlibDecoder::new(file)).expect("a test checks the embedded file")
}

impl Areas {
    fn read(text: &'static str) -> Areas {
        let list = |field: &'static str| field.split('|').filter(|item| !item.is_empty());
        let (mut areas, mut country) = (Areas::default(), 0);
        for line in text.lines() {
            let fields: Vec<&str> = line.split('\t').collect();
            if let ["zones", _, network, own, other] = fields[..] {
                for zone in list(own).chain(list(other)) {
                    areas.by_zone.entry(zone).or_default().push((country, network));
                }
                continue;
            }
            let [kind, country_code, name, latitude, longitude, population, zones, names, codes, parts] = fields[..]
            else {
                panic!("the line of an area has ten fields: {line}");
            };
            let id = areas.all.len();
            let (kind, region, parts) = match kind {
                "country" => (Kind::Country, "", parts),
                "island" => (Kind::Region, parts, ""),
                _ => (Kind::Region, name, parts),
            };
            if kind == Kind::Country {
                country = id;
            }
            let zones: Vec<&str> = list(zones).collect();
            let place = Place {
                name,
                region,
                country: areas.all.get(country).map_or(name, |country| country.place.name),
                country_code,
                latitude: latitude.parse().expect("a latitude is a number"),
                longitude: longitude.parse().expect("a longitude is a number"),
                population: population.parse().expect("a population is a number"),
                timezone: zones[0],
            };
            areas.all.push(Area { kind, place, zones });
            for (role, field) in [(Role::Code, codes), (Role::Name, names), (Role::Part, parts)] {
                for name in list(field) {
                    let owners = areas.by_name.entry(fold(name)).or_default();
                    if owners.last().is_none_or(|(owner, ..)| *owner != id) {
                        owners.push((id, role, name));
                    }
                }
            }
        }
        areas
    }
}

impl Area {
    pub fn contains(&self, place: &Place) -> bool {
        self.place.country_code == place.country_code
            && (self.kind == Kind::Country || self.place.region == place.region)
    }

    pub fn is_us_state(&self) -> bool {
        self.kind == Kind::Region && self.place.country_code == "US"
    }
}

/// Returns the areas that a folded name refers to, each with the name's role and its usual spelling.
pub fn named(folded: &str) -> impl Iterator<Item = (&'static Area, Role, &'static str)> + use<> {
    let owners = AREAS.by_name.get(folded).into_iter().flatten();
    owners.map(|(id, role, name)| (&AREAS.all[*id], *role, *name))
}

/// Returns the countries that use a time zone, each with the name of its road network.
pub fn using(zone: &str) -> impl Iterator<Item = (&'static Area, &'static str)> + use<> {
    AREAS.by_zone.get(zone).into_iter().flatten().map(|(id, network)| (&AREAS.all[*id], *network))
}

#[cfg(test)]
pub fn all() -> &'static [Area] {
    &AREAS.all
}
