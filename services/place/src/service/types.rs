//! The types of places, and the OpenStreetMap tags that they stand for.

use crate::api::UNKNOWN_TYPE;
use sdk::Result;

/// A type of place and its OpenStreetMap tags. Finding the places of a type takes one Nominatim request for each tag,
/// so no type has more than three tags.
pub type Type = (&'static str, &'static [&'static str]);

/// The OpenStreetMap tags to search for if the request has no filter.
pub const COMMON_TAGS: &[&str] = &["tourism=attraction", "amenity=restaurant", "shop=supermarket"];

const TYPES: &[Type] = &[
    ("airport", &["aeroway=aerodrome"]),
    ("amusement_park", &["tourism=theme_park"]),
    ("aquarium", &["tourism=aquarium"]),
    ("art_gallery", &["tourism=gallery"]),
    ("atm", &["amenity=atm"]),
    ("bakery", &["shop=bakery"]),
    ("bank", &["amenity=bank"]),
    ("bar", &["amenity=bar", "amenity=pub"]),
    ("beauty_salon", &["shop=beauty"]),
    ("bicycle_store", &["shop=bicycle"]),
    ("book_store", &["shop=books"]),
    ("bowling_alley", &["leisure=bowling_alley"]),
    ("bus_station", &["amenity=bus_station"]),
    ("cafe", &["amenity=cafe"]),
    ("campground", &["tourism=camp_site"]),
    ("car_dealer", &["shop=car"]),
    ("car_rental", &["amenity=car_rental"]),
    ("car_repair", &["shop=car_repair"]),
    ("car_wash", &["amenity=car_wash"]),
    ("casino", &["amenity=casino"]),
    ("cemetery", &["landuse=cemetery"]),
    ("city_hall", &["amenity=townhall"]),
    ("clothing_store", &["shop=clothes"]),
    ("convenience_store", &["shop=convenience"]),
    ("courthouse", &["amenity=courthouse"]),
    ("dentist", &["amenity=dentist"]),
    ("department_store", &["shop=department_store"]),
    ("doctor", &["amenity=doctors", "amenity=clinic"]),
    ("drugstore", &["shop=chemist"]),
    ("electronics_store", &["shop=electronics"]),
    ("embassy", &["office=diplomatic"]),
    ("fire_station", &["amenity=fire_station"]),
    ("florist", &["shop=florist"]),
    ("furniture_store", &["shop=furniture"]),
    ("gas_station", &["amenity=fuel"]),
    ("gym", &["leisure=fitness_centre"]),
    ("hair_care", &["shop=hairdresser"]),
    ("hardware_store", &["shop=hardware", "shop=doityourself"]),
    ("hospital", &["amenity=hospital"]),
    ("jewelry_store", &["shop=jewelry"]),
    ("laundry", &["shop=laundry", "shop=dry_cleaning"]),
    ("lawyer", &["office=lawyer"]),
    ("library", &["amenity=library"]),
    ("liquor_store", &["shop=alcohol"]),
    ("lodging", &["tourism=hotel", "tourism=guest_house", "tourism=hostel"]),
    ("meal_takeaway", &["amenity=fast_food"]),
    ("movie_theater", &["amenity=cinema"]),
    ("museum", &["tourism=museum"]),
    ("night_club", &["amenity=nightclub"]),
    ("park", &["leisure=park"]),
    ("parking", &["amenity=parking"]),
    ("pet_store", &["shop=pet"]),
    ("pharmacy", &["amenity=pharmacy"]),
    ("place_of_worship", &["amenity=place_of_worship"]),
    ("police", &["amenity=police"]),
    ("post_office", &["amenity=post_office"]),
    ("real_estate_agency", &["office=estate_agent"]),
    ("restaurant", &["amenity=restaurant"]),
    ("school", &["amenity=school"]),
    ("shoe_store", &["shop=shoes"]),
    ("shopping_mall", &["shop=mall"]),
    ("stadium", &["leisure=stadium"]),
    ("subway_station", &["railway=subway_entrance"]),
    ("supermarket", &["shop=supermarket"]),
    ("taxi_stand", &["amenity=taxi"]),
    ("tourist_attraction", &["tourism=attraction"]),
    ("train_station", &["railway=station"]),
    ("travel_agency", &["shop=travel_agency"]),
    ("university", &["amenity=university"]),
    ("veterinary_care", &["amenity=veterinary"]),
    ("zoo", &["tourism=zoo"]),
    ("store", &["shop=supermarket", "shop=convenience", "shop=clothes"]),
];

/// Finds a type by name. Returns `None` for a blank name.
pub fn named(name: &str) -> Result<Option<Type>> {
    let name = name.trim().to_lowercase().replace([' ', '-'], "_");
    match TYPES.iter().find(|(known, _)| *known == name) {
        None if !name.is_empty() => {
            let names: Vec<&str> = TYPES.iter().map(|(name, _)| *name).collect();
            Err(UNKNOWN_TYPE.because(format!("type must be one of {}", names.join(", "))))
        }
        found => Ok(found.copied()),
    }
}

/// Returns the types of a place with this tag, or else the tag's value. Every shop is also a `store`.
pub fn of(tag: &str) -> Vec<String> {
    let fits = |(name, tags): &&Type| tags.contains(&tag) || *name == "store" && tag.starts_with("shop=");
    let types: Vec<String> = TYPES.iter().filter(fits).map(|(name, _)| name.to_string()).collect();
    if types.is_empty() { tag.split('=').skip(1).map(String::from).collect() } else { types }
}
