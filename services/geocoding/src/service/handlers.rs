//! The endpoints. They ask Nominatim, and use the built-in data if it is down or the node makes no outside calls.

use crate::api::*;
use places::{Kind, Match, Place};
use sdk::fetch::OUTBOUND_OFF;
use sdk::provider::Reply;
use sdk::{Cx, Result};
use service_support_geo::nominatim::{self, Feature, join};
use service_support_geo::{LatLng, with_id};

/// The maximum distance from a point to a city for the point to be named after that city.
const NEAR_KM: f64 = 100.0;
const BUILT_IN: &str = "geonames";
/// The day on which `places/data/places.bin` was built.
const CITIES_BUILT: wire::Rfc3339 = wire::Rfc3339(1_795_478_400 * 1_000_000_000);

pub async fn lookup(cx: Cx, request: LookupRequest) -> Result<LookupResponse> {
    let text = join(&[&request.address, &request.city, &request.postcode, &request.country], ", ");
    if text.is_empty() {
        return Err(with_id("MISSING_ADDRESS", MISSING_ADDRESS.because("Missing address")));
    }
    let known = built_in(&request);
    let response =
        respond(nominatim::find(&cx, &text).await, || known.as_ref().map(|known| (known.place, known.kind)))?;
    // If Nominatim answered, list no alternatives from an approximate built-in match. Unlike the built-in data,
    // Nominatim can use the street and postcode to tell apart places with the same name.
    let known = known.filter(|known| !known.is_approximate || response.source == BUILT_IN);
    let chosen = LatLng(response.location.latitude, response.location.longitude);
    Ok(response.alternatives(known.map(|known| alternatives(&known, chosen)).unwrap_or_default()))
}

pub async fn reverse(cx: Cx, request: ReverseRequest) -> Result<LookupResponse> {
    let no_latitude = || with_id("MISSING_LATITUDE", MISSING_LATITUDE.because("Missing latitude"));
    let no_longitude = || with_id("MISSING_LONGITUDE", MISSING_LONGITUDE.because("Missing longitude"));
    let point = LatLng(request.latitude.ok_or_else(no_latitude)?, request.longitude.ok_or_else(no_longitude)?);
    respond(nominatim::reverse(&cx, point).await, || Some((places::nearest(point.0, point.1, NEAR_KM)?.0, Kind::City)))
}

/// Looks the request up in the built-in data, which has no streets.
fn built_in(request: &LookupRequest) -> Option<Match> {
    let text = if request.city.trim().is_empty() { &request.address } else { &request.city };
    // In the `country` field, `CA` means Canada and never California.
    let country =
        places::resolve(&request.country).filter(|found| found.kind == Kind::Country).map(|found| found.place);
    let country_name = country.map_or(request.country.as_str(), |country| country.name);
    let mut found = places::resolve(&join(&[text, &request.postcode, country_name], ", "))?;
    found.is_approximate |= text != &request.address && !request.address.trim().is_empty();
    country.is_none_or(|country| country.country_code == found.place.country_code).then_some(found)
}

/// Returns the candidates of an ambiguous name, without the one that is nearest to the chosen point.
fn alternatives(known: &Match, chosen: LatLng) -> Vec<String> {
    let candidates = || std::iter::once(&known.place).chain(&known.rivals);
    let metres = |place: &Place| chosen.metres_to(LatLng(place.latitude, place.longitude));
    let nearest = candidates().min_by(|a, b| metres(a).total_cmp(&metres(b)));
    candidates().filter(|place| Some(*place) != nearest).map(Place::label).collect()
}

fn respond(
    reply: Result<Reply<Option<Feature>>>,
    built_in: impl FnOnce() -> Option<(Place<'static>, Kind)>,
) -> Result<LookupResponse> {
    let no_results = || with_id("NO_RESULTS", NO_RESULTS.because("Unable to geocode address, no results found"));
    let no_city = || OUTBOUND_OFF.refuse("no built-in city matches, and --outbound off prevents calls to Nominatim");
    match reply {
        Ok(reply) => {
            let response = from_feature(&reply.value.ok_or_else(no_results)?);
            Ok(response.source(reply.source.into()).updated(reply.updated).stale(reply.stale))
        }
        Err(error) if error.code >= 500 => {
            let error = if error.is(&OUTBOUND_OFF) { no_city() } else { error };
            built_in().map(from_place).ok_or_else(|| with_id("MAP_ERROR", error))
        }
        Err(error) => Err(with_id("MAP_ERROR", error)),
    }
}

fn from_feature(feature: &Feature) -> LookupResponse {
    let street = feature.street();
    let precision = match (feature.part(&["house_number"]), street.as_str()) {
        (_, "") => "area",
        ("", _) => "street",
        _ => "house",
    };
    let address = Address {
        line_one: if street.is_empty() { feature.name.clone() } else { street },
        line_two: feature.part(&["neighbourhood", "quarter", "suburb"]).into(),
        city: feature.city().into(),
        country: feature.part(&["country"]).into(),
        postcode: feature.part(&["postcode"]).into(),
        region: feature.region().into(),
    };
    let location = Location { latitude: feature.point.0, longitude: feature.point.1 };
    LookupResponse::default().address(address).location(location).precision(precision.into())
}

fn from_place((place, kind): (Place, Kind)) -> LookupResponse {
    let (city, precision) = match kind {
        Kind::City => (place.name, "city"),
        Kind::Region => ("", "region"),
        Kind::Country => ("", "country"),
    };
    LookupResponse {
        address: Address::default().city(city.into()).region(place.region.into()).country(place.country.into()),
        location: Location { latitude: place.latitude, longitude: place.longitude },
        precision: precision.into(),
        source: BUILT_IN.into(),
        updated: CITIES_BUILT,
        ..LookupResponse::default()
    }
}
