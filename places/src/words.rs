//! Splits a location into words, and checks whether the words around a place's name agree with that place.
//!
//! A location is read as an optional street, then a name, and then any regions, countries and postcodes. Commas are
//! optional.

use crate::areas::{self, Area, Kind};
use crate::{Place, fold, named};
use std::ops::Range;

/// The most words in the name of a place.
pub const NAME_WORDS_MAX: usize = 10;
/// A larger city within this distance may follow a name in place of its region, as in `Shibuya, Tokyo`.
const SUBURB_KM: f64 = 30.0;

/// Words that end an English street name.
const STREET_ENDS: &str = "street st road rd avenue ave boulevard blvd lane ln drive dr way square place court ct \
    parkway pkwy highway hwy broadway terrace crescent nw ne sw se";
/// Words that begin a street name in other languages.
const STREET_STARTS: &str = "rue via viale piazza corso calle avenida plaza paseo carrer rua praca ul ulica";
/// The endings of street names that are written as one word.
const STREET_SUFFIXES: [&str; 9] = ["strasse", "str", "platz", "gasse", "allee", "straat", "gracht", "gatan", "vagen"];

/// The folded words of a location.
pub struct Words {
    words: Vec<String>,
    /// For each word, the number of commas before it.
    parts: Vec<usize>,
}

fn has_digit(word: &str) -> bool {
    word.contains(|c: char| c.is_ascii_digit())
}

fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

impl Words {
    pub fn of(text: &str) -> Words {
        let (mut words, mut parts) = (vec![], vec![]);
        for (n, part) in text.split([',', '،', '、', '，', ';', '\n']).enumerate() {
            words.extend(fold(part).split_whitespace().map(String::from));
            parts.resize(words.len(), n);
        }
        Words { words, parts }
    }

    pub fn count(&self) -> usize {
        self.words.len()
    }

    pub fn text(&self, range: Range<usize>) -> String {
        self.words[range].join(" ")
    }

    /// Returns whether these words can be the name of a place. A name may contain a comma only if it is the whole text,
    /// as in `Washington, D.C.`.
    pub fn can_be_name(&self, name: &Range<usize>) -> bool {
        let is_whole = name.len() == self.count();
        is_whole || self.parts[name.start] == self.parts[name.end - 1] && self.ends_street(name.start)
    }

    /// Returns whether the words before `end` are a street, a postcode or nothing. A street that is named after a city,
    /// such as `12 rue de Lyon`, must not be read as that city.
    fn ends_street(&self, end: usize) -> bool {
        let Some(last) = end.checked_sub(1) else { return true };
        if self.parts[last] != self.parts[end] {
            return (0..end).any(|n| self.suggests_street(n));
        }
        let word = &self.words[last];
        has_digit(word) || self.ends_dutch_postcode(last) || last > 0 && is_among(word, STREET_ENDS)
    }

    fn suggests_street(&self, n: usize) -> bool {
        let word = &self.words[n];
        // At the beginning of a name, `St` means Saint.
        has_digit(word)
            || n > 0 && is_among(word, STREET_ENDS)
            || is_among(word, STREET_STARTS)
            || STREET_SUFFIXES.iter().any(|suffix| word.ends_with(suffix))
    }

    /// Returns whether the comma-separated part before the word `start` is not a street, and so may be a village.
    pub fn follows_unknown_name(&self, start: usize) -> bool {
        let Some(part) = start.checked_sub(1).map(|last| self.parts[last]) else { return false };
        !(0..start).any(|n| self.parts[n] == part && self.suggests_street(n))
    }

    /// A Dutch postcode has four digits and two letters.
    fn ends_dutch_postcode(&self, n: usize) -> bool {
        n > 0 && self.words[n].len() == 2 && self.words[n - 1].len() == 4 && has_digit(&self.words[n - 1])
    }

    /// Returns the postcode that follows a name or directly precedes it, without spaces. It is empty if there is none.
    pub fn postcode(&self, name: &Range<usize>) -> String {
        let after: String = self.words[name.end..].iter().filter(|word| has_digit(word)).map(String::as_str).collect();
        let is_code = |n: &usize| self.parts[*n] == self.parts[name.start] && has_digit(&self.words[*n]);
        let first = (0..name.start).rev().take_while(is_code).last().unwrap_or(name.start);
        if after.is_empty() { self.words[first..name.start].concat() } else { after }
    }

    /// Returns whether every word from index `from` onwards is a postcode or names an area that contains the place.
    pub fn describe(&self, from: usize, place: &Place, kind: Kind) -> bool {
        let count = self.count();
        let mut fits_from = vec![true; count + 1];
        for start in (from..count).rev() {
            let word = self.words[start].as_str();
            let says_nothing = has_digit(word)
                || word == "cedex"
                || place.country_code == "NL" && self.ends_dutch_postcode(start)
                || kind == Kind::Region && is_among(word, "state province region island");
            let mut ends = start + 1..=count.min(start + NAME_WORDS_MAX);
            fits_from[start] = says_nothing && fits_from[start + 1]
                || ends.any(|end| fits_from[end] && surrounds(&self.text(start..end), place, kind));
        }
        fits_from[from]
    }

    /// Returns the areas that any run of words in this range names.
    pub fn areas(&self, range: Range<usize>) -> impl Iterator<Item = &'static Area> {
        let last = range.end;
        let runs =
            range.flat_map(move |start| (start + 1..=last.min(start + NAME_WORDS_MAX)).map(move |end| start..end));
        runs.flat_map(|run| areas::named(&self.text(run))).map(|(area, ..)| area)
    }
}

/// Returns whether a folded name is that of the place's region or country, or of a larger city next to it.
fn surrounds(name: &str, place: &Place, kind: Kind) -> bool {
    let is_centre = |city: Place| city.population > place.population && city.km_to(place) < SUBURB_KM;
    areas::named(name).any(|(area, ..)| area.contains(place)) || kind == Kind::City && named(name).any(is_centre)
}

/// Returns whether a postcode can belong to a country. Only the formats of Canada, the United Kingdom and the United
/// States are distinguished from the others.
pub fn is_postcode_of(postcode: &str, country: &str) -> bool {
    let shape: String = postcode.chars().map(|c| if c.is_ascii_digit() { '9' } else { 'a' }).collect();
    let is_british = matches!(country, "GB" | "GG" | "GI" | "IM" | "JE");
    match shape.as_str() {
        "a9a9a9" => country == "CA",
        _ if shape.starts_with('a') && shape.ends_with("9aa") => is_british || country == "IE",
        _ if shape.starts_with('a') => country != "US",
        // This is a house number or a district, as in `Dublin 2`.
        _ if shape.len() < 4 || shape.contains('a') => true,
        // A postcode of only digits is not accepted for the United States here, because ZIP codes are checked by a
        // lookup instead.
        _ => !is_british && !matches!(country, "CA" | "US"),
    }
}
