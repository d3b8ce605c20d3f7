//! Tests of countries, regions, postcodes and addresses as people type them.

use crate::areas::Role;
use crate::*;

fn label_of(text: &str) -> String {
    find(text).map_or(String::new(), |place| place.label())
}

/// Checks a table whose lines have the form `LOCATION = EXPECTED LABEL`. A location without a label must not be found.
#[track_caller]
fn check(table: &str) {
    let rows = table.lines().map(|line| line.trim().split_once(" = ").unwrap_or((line.trim(), "")));
    let wrong: Vec<_> =
        rows.filter(|(text, wanted)| label_of(text) != *wanted).map(|(text, _)| (text, label_of(text))).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_country_is_found_by_its_name_and_its_code() {
    let countries: Vec<_> = areas::all().iter().filter(|area| area.kind == Kind::Country).collect();
    assert_eq!(countries.len(), 252);
    let texts =
        countries.iter().flat_map(|area| [(area.place.name, area.place), (area.place.country_code, area.place)]);
    let wrong: Vec<&str> = texts.filter(|(text, place)| find(text) != Some(*place)).map(|(text, _)| text).collect();
    assert_eq!(wrong, ["LA"], "only LA should resolve to a city (Los Angeles) instead of its country");
}

#[test]
fn every_us_state_is_found_by_its_name() {
    let is_state = |area: &&areas::Area| area.is_us_state() && area.place.name == area.place.region;
    let states: Vec<_> = areas::all().iter().filter(is_state).collect();
    assert_eq!(states.len(), 51);
    let misses = |suffix: &str| -> Vec<&str> {
        let finds = |state: &areas::Area| find(&format!("{}{suffix}", state.place.name)) == Some(state.place);
        states.iter().filter(|state| !finds(state)).map(|state| state.place.name).collect()
    };
    assert_eq!(misses(" State"), [""; 0]);
    assert_eq!((misses(", USA"), misses("")), (vec!["New York"], vec!["Georgia", "New York"]));
    assert_eq!(label_of("New York"), "New York City, New York, United States");
    assert_eq!(resolve("Georgia").unwrap().alternatives(), ["Georgia, United States"]);
}

#[test]
fn the_500_largest_us_cities_are_found_with_their_state_and_zip_code() {
    let mut wrong = vec![];
    for city in all().filter(|city| city.country_code == "US").take(500) {
        let is_its_state = |zip: &&zip::Zip| {
            areas::named(&fold(zip.state)).any(|(area, role, _)| role == Role::Code && area.place.region == city.region)
        };
        let is_near = |zip: &&zip::Zip| zip::find(&format!("{:05}", zip.code)).is_some_and(|at| at.km_to(&city) < 15.0);
        // Districts such as Harlem have no ZIP code under their own name.
        let own = zip::all().iter().filter(|zip| zip.town == city.name).rfind(is_its_state);
        let zip = own.or_else(|| zip::all().iter().filter(is_its_state).find(is_near)).unwrap();
        let (name, state, code) = (city.name, zip.state, zip.code);
        let texts = [format!("{name}, {state} {code:05}"), format!("1 Main St {name} {} {code:05}-1234", city.region)];
        let is_city =
            |found: Match| (found.place.name, found.place.region) == (name, city.region) && found.rivals.is_empty();
        wrong.extend(texts.into_iter().filter(|text| !resolve(text).is_some_and(is_city)));
    }
    assert_eq!(wrong, [""; 0]);
}

#[test]
fn countries_and_regions_are_found_by_native_names_and_codes() {
    check(
        "India = India
        Deutschland = Germany
        日本 = Japan
        Côte d’Ivoire = Ivory Coast
        the netherlands = The Netherlands
        St Lucia = Saint Lucia
        USA = United States
        Colorado = Colorado, United States
        Florida = Florida, United States
        TX = Texas, United States
        Ontario = Ontario, Canada
        Bayern = Bavaria, Germany
        Scotland = Scotland, United Kingdom
        Bali = Bali, Indonesia
        Tenerife = Tenerife, Canary Islands, Spain
        Madrid = Madrid, Spain
        Buenos Aires = Buenos Aires, Buenos Aires F.D., Argentina
        LA = Los Angeles, California, United States",
    );
}

#[test]
fn the_region_or_country_after_a_city_is_used_with_or_without_a_comma() {
    check(
        "Springfield IL = Springfield, Illinois, United States
        portland maine usa = Portland, Maine, United States
        Paris France = Paris, Île-de-France, France
        São Paulo, Brasil = São Paulo, Brazil
        München, Deutschland = Munich, Bavaria, Germany
        Córdoba España = Córdoba, Andalusia, Spain
        London, ON = London, Ontario, Canada
        Newcastle NSW = Newcastle, New South Wales, Australia
        Victoria (BC) = Victoria, British Columbia, Canada
        Milano, MI = Milan, Lombardy, Italy
        Canterbury, Kent = Canterbury, England, United Kingdom
        Ontario, CA = Ontario, California, United States
        London, CA = London, Ontario, Canada
        Athens, Georgia = Athens, Georgia, United States
        Aspen, CO = Aspen, Colorado, United States
        Ft. Worth TX = Fort Worth, Texas, United States
        Paris, Ontario
        Hallstatt, Austria
        Springfield, Germany",
    );
}

#[test]
fn a_postcode_decides_which_city_is_meant() {
    check(
        "Paris, TX 75460 = Paris, Texas, United States
        Paris 75460 = Paris, Texas, United States
        Paris 75001 = Paris, Île-de-France, France
        Birmingham 35203 = Birmingham, Alabama, United States
        London N6A 3K7 = London, Ontario, Canada
        Cambridge CB2 1TN = Cambridge, England, United Kingdom
        Perth PH1 5EJ = Perth, Scotland, United Kingdom
        Newcastle 2300, AU = Newcastle, New South Wales, Australia
        CA 90210 = Beverly Hills, California, United States
        90210, USA = Beverly Hills, California, United States
        Florida 33101 = Miami, Florida, United States
        New York 14201 = Buffalo, New York, United States
        Washington 98101 = Seattle, Washington, United States
        10115
        10115, Germany",
    );
}

#[test]
fn the_city_of_a_street_address_is_found() {
    check(
        "Unter den Linden 1, 10117 Berlin = Berlin, State of Berlin, Germany
        Marienplatz 8 80331 München = Munich, Bavaria, Germany
        12 rue de Lyon, 75012 Paris, France = Paris, Île-de-France, France
        Via Roma 10, 10121 Torino TO = Turin, Piedmont, Italy
        Damrak 1, 1012 LG Amsterdam = Amsterdam, North Holland, The Netherlands
        Rua Augusta 24, 1100-053 Lisboa = Lisbon, Portugal
        Bahnhofstrasse 1, CH-8001 Zürich = Zürich, Zurich, Switzerland
        Drottninggatan 5, 111 51 Stockholm = Stockholm, Sweden
        10 Downing Street, London SW1A 2AA = London, England, United Kingdom
        1600 Pennsylvania Ave NW, Washington, DC 20500 = Washington, District of Columbia, United States
        1 Raffles Place, Singapore 048616 = Singapore
        12 rue de Lyon
        Via Roma 10
        221 Oxford Street
        1 Main St, Mexico
        1 High St, Eynsford, Kent",
    );
    let is_approximate = |text| resolve(text).unwrap().is_approximate;
    assert!(is_approximate("1 Main St, Paris") && is_approximate("Frankfurt 15230") && !is_approximate("Paris 75460"));
}

#[test]
fn an_ambiguous_location_reports_the_other_places_and_time_zones() {
    let rows = [
        ("Springfield", "Springfield, Illinois, United States"),
        ("Portland", "Portland, Maine, United States"),
        ("Washington", "Washington, District of Columbia, United States"),
        ("Kent", "Kent, England, United Kingdom"),
        ("Congo", "Republic of the Congo"),
        ("Springfield, IL 60601", "Chicago, Illinois, United States"),
        ("15230 Frankfurt", "Frankfurt (Oder), Brandenburg, Germany"),
        ("United States", "America/Los_Angeles"),
        ("Australia", "Australia/Perth"),
        ("Texas", "America/Denver"),
    ];
    for (text, wanted) in rows {
        let alternatives = resolve(text).unwrap().alternatives();
        assert!(alternatives.contains(&wanted.into()), "{text}: {alternatives:?}");
    }
    for text in ["London", "Paris", "Berlin", "Tokyo", "New York", "India", "Germany", "Argentina", "Springfield IL"] {
        assert_eq!(resolve(text).unwrap().alternatives(), [""; 0], "{text}");
    }
}

#[test]
fn a_point_at_a_border_is_in_the_country_of_its_time_zone() {
    let rows = [
        (48.99, -122.75, "United States"),
        (32.56, -116.97, "United States"),
        (48.573, 7.815, "Germany"),
        (46.258, 6.108, "France"),
        (21.03, 105.85, "Vietnam"),
    ];
    for (latitude, longitude, country) in rows {
        assert_eq!(nearest(latitude, longitude, 50.0).unwrap().0.country, country, "{latitude},{longitude}");
        assert_eq!(country_at(latitude, longitude), Some(country));
    }
    assert_eq!((country_at(-25.0, 130.0), country_at(0.0, -150.0)), (Some("Australia"), None));
    for city in all().step_by(17) {
        let zone = zone_at(city.latitude, city.longitude).unwrap();
        assert!(areas::using(zone).next().is_some(), "no country uses {zone} of {city:?}");
    }
}
