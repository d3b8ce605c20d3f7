//! Resolves a location such as `India`, `Paris, TX 75460` or `Unter den Linden 1, 10117 Berlin` to the place that is
//! most likely meant.

use crate::areas::{self, Kind, Role};
use crate::words::{NAME_WORDS_MAX, Words, is_postcode_of};
use crate::{Place, fold, named, zip};
use std::cmp::Reverse;
use std::ops::Range;

/// A candidate place is the clear winner if its weight is at least this many times that of every other candidate.
const CLEAR_LEAD: u64 = 10;
/// If a city matches only by an alternative name, its weight is its population divided by this. Many such names are
/// historical.
const ALTERNATIVE_NAME_DIVISOR: u64 = 50;
/// Two places within this distance are the same for the purpose of a lookup.
const SAME_PLACE_KM: f64 = 50.0;
const RIVALS_MAX: usize = 5;
/// The name is looked for among this many words at the end of the text, which bounds the work.
const LAST_WORDS: usize = 24;
const ABBREVIATIONS: [(&str, &str); 4] = [("st ", "saint "), ("ste ", "sainte "), ("ft ", "fort "), ("mt ", "mount ")];

/// The place that a location most likely means.
#[derive(Clone, Debug, PartialEq)]
pub struct Match {
    /// For a country the position and the zone are those of its capital, and for a region those of its largest city.
    pub place: Place<'static>,
    pub kind: Kind,
    /// The other places that may be meant, if the chosen one is not a clear winner.
    pub rivals: Vec<Place<'static>>,
    /// The other time zones of a country or a region, one for each further local time.
    pub other_zones: &'static [&'static str],
    /// Whether the text has a street or a postcode that the built-in data cannot check.
    pub is_approximate: bool,
}

impl Match {
    /// Returns the labels of the other places that may be meant, followed by the other time zones.
    pub fn alternatives(&self) -> Vec<String> {
        self.rivals.iter().map(Place::label).chain(self.other_zones.iter().map(|zone| zone.to_string())).collect()
    }
}

#[derive(Clone, Copy)]
struct Candidate {
    place: Place<'static>,
    kind: Kind,
    other_zones: &'static [&'static str],
    /// An estimate of how many people would mean this place by the name, based on its population.
    weight: u64,
    /// Whether the name is the place's own, and not a code or an alternative name.
    is_own_name: bool,
}

/// One interpretation of the text, in which the words in `range` are taken as the place's name.
struct Reading<'a> {
    words: &'a Words,
    range: Range<usize>,
    name: String,
    postcode: String,
    /// The place of the postcode, if it is a ZIP code.
    zip: Option<Place<'static>>,
}

/// Finds the place that a text names. A country ranks first, and otherwise the larger population wins. Every region,
/// country and postcode after the name must agree with the place.
pub fn resolve(text: &str) -> Option<Match> {
    let words = Words::of(text);
    let count = words.count();
    // Prefer the name that starts earliest in the text, and among those the longest.
    let starts = count.saturating_sub(LAST_WORDS)..count;
    let ranges =
        starts.flat_map(|start| (start + 1..=count.min(start + NAME_WORDS_MAX)).rev().map(move |end| start..end));
    let mut readings = ranges.filter(|range| words.can_be_name(range)).map(|range| Reading::new(&words, range));
    let first = readings.find_map(|reading| Some((reading.candidates()?, reading)));
    first.and_then(|(candidates, reading)| reading.choose(&candidates)).or_else(|| by_zip_code(&words))
}

/// Finds a ZIP code that is written next to its state or its country. Five digits alone could be a postcode of many
/// countries.
fn by_zip_code(words: &Words) -> Option<Match> {
    let count = words.count();
    (count.saturating_sub(LAST_WORDS)..count).rev().find_map(|n| {
        let place = zip::find(&words.text(n..n + 1))?;
        let is_confirmed = words.areas(n.saturating_sub(3)..count).any(|area| area.contains(&place));
        let is_approximate = !words.describe(0, &place, Kind::City);
        let found = Match { place, kind: Kind::City, rivals: vec![], other_zones: &[], is_approximate };
        (is_confirmed && words.describe(n, &place, Kind::City)).then_some(found)
    })
}

impl<'a> Reading<'a> {
    fn new(words: &'a Words, range: Range<usize>) -> Reading<'a> {
        let postcode = words.postcode(&range);
        Reading { words, name: words.text(range.clone()), range, zip: zip::find(&postcode), postcode }
    }

    /// Returns whether the text has a street or a postcode, and so means a point within a town.
    fn is_address(&self) -> bool {
        self.range.start > 0 || !self.postcode.is_empty()
    }

    fn us_states(&self) -> impl Iterator<Item = &'static areas::Area> {
        self.words.areas(self.range.end..self.words.count()).filter(|area| area.is_us_state())
    }

    fn is_in_named_state(&self, candidate: &Candidate) -> bool {
        candidate.kind == Kind::City && self.us_states().any(|state| state.contains(&candidate.place))
    }

    fn has_zip_code(&self, Candidate { place, kind, .. }: &Candidate) -> bool {
        let is_there = |zip: Place| zip.name == place.name || zip.km_to(place) < SAME_PLACE_KM;
        *kind == Kind::City && self.zip.is_some_and(|zip| zip.region == place.region && is_there(zip))
    }

    /// Returns the places of this name that agree with the rest of the text, best first, or `None` if there are none.
    fn candidates(&self) -> Option<Vec<Candidate>> {
        let fits = |candidate: &Candidate| {
            let Candidate { place, kind, .. } = candidate;
            // A US region matches with any ZIP code, so that `Florida 33101` does not resolve to the town in Cuba.
            let is_zip_in_area = *kind != Kind::City && place.country_code == "US" && self.zip.is_some();
            self.words.describe(self.range.end, place, *kind)
                && (is_postcode_of(&self.postcode, place.country_code)
                    || is_zip_in_area
                    || self.has_zip_code(candidate)
                    || self.is_in_named_state(candidate))
        };
        let mut all: Vec<Candidate> = self.cities().filter(fits).collect();
        let is_known = |town: &Candidate| {
            let is_same = |city: &Candidate| city.is_own_name || city.place.km_to(&town.place) < SAME_PLACE_KM;
            all.iter().any(|city| city.place.region == town.place.region && is_same(city))
        };
        let towns: Vec<Candidate> = self.us_towns().into_iter().filter(|town| fits(town) && !is_known(town)).collect();
        all.extend(towns);
        let areas: Vec<Candidate> = self.areas(&all).filter(fits).collect();
        all.extend(areas);
        // After a city, `CA` means California more often than Canada.
        all.sort_by_cached_key(|one| {
            Reverse((self.has_zip_code(one), self.is_in_named_state(one), one.kind == Kind::Country, one.weight))
        });
        Some(all).filter(|all| !all.is_empty())
    }

    /// Returns the name, and its other spelling if it begins with a word such as `St` or `Saint`.
    fn spellings(&self) -> impl Iterator<Item = String> {
        let pairs = ABBREVIATIONS.into_iter().flat_map(|(short, long)| [(short, long), (long, short)]);
        let others = pairs.filter_map(|(from, to)| Some(format!("{to}{}", self.name.strip_prefix(from)?)));
        std::iter::once(self.name.clone()).chain(others)
    }

    fn cities(&self) -> impl Iterator<Item = Candidate> {
        self.spellings().flat_map(|name| {
            named(&name).map(move |place| {
                let is_own_name = fold(place.name) == name;
                let weight = u64::from(place.population) / if is_own_name { 1 } else { ALTERNATIVE_NAME_DIVISOR };
                Candidate { place, kind: Kind::City, other_zones: &[], weight, is_own_name }
            })
        })
    }

    /// Returns the small US towns of this name that match the state or the ZIP code in the text.
    fn us_towns(&self) -> Vec<Candidate> {
        let town = |place| Candidate { place, kind: Kind::City, other_zones: &[], weight: 1000, is_own_name: true };
        if let Some(zip) = self.zip.filter(|zip| self.spellings().any(|name| name == fold(zip.name))) {
            return vec![town(zip)];
        }
        // This check avoids building the index of towns for other queries.
        if self.us_states().next().is_none() {
            return vec![];
        }
        self.spellings()
            .flat_map(|name| zip::towns(&name))
            .map(town)
            .filter(|town| self.is_in_named_state(town))
            .collect()
    }

    /// Returns the countries and regions of this name, except those that are named after one of `cities`.
    fn areas(&self, cities: &[Candidate]) -> impl Iterator<Item = Candidate> {
        // `LA` is Los Angeles to far more people than it is Laos or Louisiana.
        let areas = self.spellings().filter(|name| name != "la").flat_map(|name| areas::named(&name));
        let areas = areas.filter(|(_, role, _)| *role != Role::Part).map(|(area, role, _)| {
            // A region's population is halved. It is the sum over its towns, which counts many people twice: in a city
            // and in its districts.
            let weight = u64::from(area.place.population) / if area.kind == Kind::Region { 2 } else { 1 };
            let is_own_name = role == Role::Name;
            Candidate { place: area.place, kind: area.kind, other_zones: &area.zones[1..], weight, is_own_name }
        });
        areas.filter(|area| !cities.iter().any(|city| self.is_named_after(area, city)))
    }

    /// Returns whether an area is named after a city, and people usually mean the city, as with Madrid and New York.
    fn is_named_after(&self, area: &Candidate, city: &Candidate) -> bool {
        let (around, place) = (&area.place, &city.place);
        let is_inside = around.region == place.region || around.km_to(place) < 500.0;
        let is_metropolis = area.kind == Kind::Region && place.population >= 1_000_000;
        let has_name = city.is_own_name || place.name == around.name || is_metropolis;
        let people = u64::from(place.population);
        let is_meant = match self.is_address() {
            true => people * if has_name { 50 } else { 3 } >= area.weight,
            false => area.kind == Kind::Region && has_name && people * 10 >= area.weight,
        };
        area.is_own_name && around.country_code == place.country_code && is_inside && is_meant
    }

    /// Returns the counties and provinces of this name in countries other than that of `chosen`. Their positions are
    /// unknown.
    fn counties(&self, chosen: &Place) -> Vec<Place<'static>> {
        let is_lone_name = self.range.end == self.words.count() && self.postcode.is_empty() && self.name.len() > 3;
        let counties = areas::named(&self.name).filter(|(area, role, _)| {
            *role == Role::Part && area.kind == Kind::Region && area.place.country_code != chosen.country_code
        });
        let counties = counties.filter(|_| is_lone_name && chosen.population < 1_000_000);
        counties.map(|(area, _, name)| Place { name, ..area.place }).collect()
    }

    fn choose(&self, candidates: &[Candidate]) -> Option<Match> {
        let (first, others) = candidates.split_first()?;
        let Candidate { place, kind, other_zones, .. } = *first;
        let counties = self.counties(&place);
        // An address must not resolve to a whole region. Nor must a county be mistaken for a city of the same name: `1
        // High St, Eynsford, Kent` is not in Kent, Washington.
        let is_county = !counties.is_empty() && self.words.follows_unknown_name(self.range.start);
        if self.is_address() && kind != Kind::City || is_county {
            return None;
        }
        let is_checked = self.has_zip_code(first);
        let is_rival = |other: &&Candidate| {
            let is_same = other.place.country_code == place.country_code
                && (kind == Kind::Country || other.place.km_to(&place) < SAME_PLACE_KM);
            // A postcode that cannot be checked may belong to a much smaller place of the same name.
            let may_have_postcode = self.postcode.len() > 3 && other.place.country_code == place.country_code;
            let is_close = other.kind == Kind::Country || other.weight * CLEAR_LEAD > first.weight;
            !is_checked && !is_same && (is_close || may_have_postcode && other.kind == Kind::City)
        };
        let elsewhere = self.zip.filter(|_| !is_checked && place.country_code == "US");
        let mut rivals: Vec<Place> = elsewhere.into_iter().collect();
        for rival in others.iter().filter(is_rival).map(|other| other.place).chain(counties) {
            if rivals.len() < RIVALS_MAX && rivals.iter().all(|listed| listed.label() != rival.label()) {
                rivals.push(rival);
            }
        }
        let is_approximate = self.range.start > 0 || !self.postcode.is_empty() && !is_checked;
        Some(Match { place, kind, rivals, other_zones, is_approximate })
    }
}
