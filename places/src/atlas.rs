//! The [`Atlas`], which holds all places in memory in nearly as little space as their packed form.

use crate::fold;

/// Coordinates are stored as integers in hundred-thousandths of a degree, which is about a metre.
pub(crate) const STEPS_A_DEGREE: f64 = 1e5;

/// A place's number. Places are numbered by descending population.
pub type Id = u32;

/// A city, a region or a country.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Place<'a> {
    /// The name as it is written locally and on English maps, such as `London` or `São Paulo`.
    pub name: &'a str,
    /// The first-level division: `England`, `Texas`; empty where there is none.
    pub region: &'a str,
    /// The country's name in English.
    pub country: &'a str,
    /// The two-letter country code of ISO 3166-1.
    pub country_code: &'a str,
    pub latitude: f64,
    pub longitude: f64,
    pub population: u32,
    /// The IANA name: `Europe/London`.
    pub timezone: &'a str,
}

impl Place<'_> {
    /// Returns the name, the region and the country without repeats, such as `Paris, Texas, United States`.
    pub fn label(&self) -> String {
        label(self.name, self.region, self.country)
    }
}

/// Joins the name, the region and the country of a place, and leaves out those that are empty or repeated.
pub fn label(name: &str, region: &str, country: &str) -> String {
    let mut parts = vec![name, region, country];
    parts.retain(|part| !part.is_empty());
    parts.dedup();
    parts.join(", ")
}

/// All places, indexed by name and by latitude.
pub struct Atlas {
    pub(crate) countries: Vec<Country>,
    pub(crate) regions: Vec<Region>,
    pub(crate) zones: Vec<String>,
    pub(crate) spots: Vec<StoredPlace>,
    pub(crate) names: Texts,
    pub(crate) by_latitude: Vec<Id>,
    /// The folded names, sorted. Among equal names, primary names come before alternative names.
    pub(crate) keys: Texts,
    /// For each key, the place's id times two, plus one if the key is an alternative name.
    pub(crate) owners: Vec<u32>,
}

pub(crate) struct Country {
    pub code: String,
    pub name: String,
}

pub(crate) struct Region {
    pub country: usize,
    pub name: String,
}

pub(crate) struct StoredPlace {
    pub latitude: i32,
    pub longitude: i32,
    pub population: u32,
    pub region: u16,
    pub zone: u16,
}

/// Many short strings, stored one after another in one buffer.
#[derive(Default)]
pub(crate) struct Texts {
    pub bytes: Vec<u8>,
    ends: Vec<u32>,
}

impl Texts {
    pub fn with_capacity(texts: usize, bytes: usize) -> Texts {
        Texts { bytes: Vec::with_capacity(bytes), ends: Vec::with_capacity(texts) }
    }

    pub fn get(&self, n: usize) -> &[u8] {
        let start = if n == 0 { 0 } else { self.ends[n - 1] as usize };
        &self.bytes[start..self.ends[n] as usize]
    }

    /// Ends the current string, so that further bytes start a new one.
    pub fn end(&mut self) {
        self.ends.push(u32::try_from(self.bytes.len()).expect("the unpacked data is at most 16 MiB"));
    }
}

impl Atlas {
    pub(crate) fn place(&self, id: Id) -> Place<'_> {
        let spot = &self.spots[id as usize];
        let (region, country) = self.within(id);
        Place {
            name: str::from_utf8(self.names.get(id as usize)).expect("names are validated on loading"),
            region: &region.name,
            country: &country.name,
            country_code: &country.code,
            latitude: self.latitude(id),
            longitude: self.longitude(id),
            population: spot.population,
            timezone: &self.zones[usize::from(spot.zone)],
        }
    }

    pub(crate) fn latitude(&self, id: Id) -> f64 {
        f64::from(self.spots[id as usize].latitude) / STEPS_A_DEGREE
    }

    pub(crate) fn longitude(&self, id: Id) -> f64 {
        f64::from(self.spots[id as usize].longitude) / STEPS_A_DEGREE
    }

    pub(crate) fn within(&self, id: Id) -> (&Region, &Country) {
        let region = &self.regions[usize::from(self.spots[id as usize].region)];
        (region, &self.countries[region.country])
    }

    /// Returns the places with this folded name. Primary names come before alternative names, and then larger
    /// populations first.
    pub(crate) fn ids<'a>(&'a self, folded: &str) -> impl Iterator<Item = Id> + use<'a> {
        let (wanted, all) = (folded.as_bytes(), self.owners.len());
        let (mut low, mut high) = (0, all);
        while low < high {
            let middle = usize::midpoint(low, high);
            if self.keys.get(middle) < wanted {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        let end = (low..all).find(|n| self.keys.get(*n) != wanted).unwrap_or(all);
        self.owners[low..end].iter().map(|owner| owner >> 1)
    }

    /// Returns the cities that have this name. Primary names come before alternative names, and then larger populations
    /// first.
    pub fn named<'a>(&'a self, name: &str) -> impl Iterator<Item = Place<'a>> + use<'a> {
        self.ids(&fold(name)).map(|id| self.place(id))
    }

    /// Returns the most populous place in this time zone.
    pub fn largest_in(&self, timezone: &str) -> Option<Place<'_>> {
        let zone = self.zones.iter().position(|name| name == timezone)?;
        let id = self.spots.iter().position(|spot| usize::from(spot.zone) == zone)?;
        Some(self.place(id as Id))
    }

    /// How many places there are.
    pub fn count(&self) -> usize {
        self.spots.len()
    }

    /// Returns the number of indexed names, both primary and alternative.
    pub fn name_count(&self) -> usize {
        self.owners.len()
    }

    /// Iterates over all places in descending order of population.
    pub fn iter(&self) -> impl Iterator<Item = Place<'_>> {
        (0..self.spots.len()).map(|id| self.place(id as Id))
    }
}
