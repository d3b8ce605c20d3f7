//! The endpoints. They ask Nominatim, or the built-in list of cities on a node that makes no outside calls.

use crate::api::*;
use places::Place;
use sdk::fetch::OUTBOUND_OFF;
use sdk::provider::Reply;
use sdk::{Cx, Result};
use service_support_geo::nominatim::{self, Feature, join};
use service_support_geo::{LatLng, with_id};

/// The maximum distance from a point to a city for the point to be named after that city.
const NEAR_KM: f64 = 100.0;
/// The day on which `places/data/places.bin` was built.
const CITIES_BUILT: wire::Rfc3339 = wire::Rfc3339(1_795_478_400 * 1_000_000_000);

pub async fn lookup(cx: Cx, request: LookupRequest) -> Result<LookupResponse> {
    let text = join(&[&request.address, &request.city, &request.postcode, &request.country], ", ");
    if text.is_empty() {
        return Err(with_id("MISSING_ADDRESS", MISSING_ADDRESS.because("Missing address")));
    }
    respond(nominatim::find(&cx, &text).await, || city_in(&request))
}

pub async fn reverse(cx: Cx, request: ReverseRequest) -> Result<LookupResponse> {
    let no_latitude = || with_id("MISSING_LATITUDE", MISSING_LATITUDE.because("Missing latitude"));
    let no_longitude = || with_id("MISSING_LONGITUDE", MISSING_LONGITUDE.because("Missing longitude"));
    let point = LatLng(request.latitude.ok_or_else(no_latitude)?, request.longitude.ok_or_else(no_longitude)?);
    respond(nominatim::reverse(&cx, point).await, || Some(places::nearest(point.0, point.1, NEAR_KM)?.0))
}

fn city_in(request: &LookupRequest) -> Option<Place<'static>> {
    let text = if request.city.trim().is_empty() { &request.address } else { &request.city };
    // Ignore the comma-separated parts that contain digits, because they are streets and postcodes.
    let names: Vec<&str> = text.split(',').filter(|part| !part.contains(|c: char| c.is_ascii_digit())).collect();
    let city = Some(join(&names, ", ")).filter(|city| !city.is_empty())?;
    places::find(&join(&[&city, &request.country], ", "))
}

fn respond(
    reply: Result<Reply<Option<Feature>>>,
    city: impl FnOnce() -> Option<Place<'static>>,
) -> Result<LookupResponse> {
    let no_results = || with_id("NO_RESULTS", NO_RESULTS.because("Unable to geocode address, no results found"));
    let no_city = || OUTBOUND_OFF.refuse("no built-in city matches, and --outbound off forbids asking geocoding.api");
    match reply {
        Ok(reply) => {
            let response = from_feature(&reply.value.ok_or_else(no_results)?);
            Ok(response.source(reply.source.into()).updated(reply.updated).stale(reply.stale))
        }
        Err(error) if error.is(&OUTBOUND_OFF) => city().map(from_city).ok_or_else(|| with_id("MAP_ERROR", no_city())),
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
    };
    let location = Location { latitude: feature.point.0, longitude: feature.point.1 };
    LookupResponse::default().address(address).location(location).precision(precision.into())
}

fn from_city(city: Place) -> LookupResponse {
    LookupResponse {
        address: Address::default().city(city.name.into()).country(city.country.into()),
        location: Location { latitude: city.latitude, longitude: city.longitude },
        precision: "city".into(),
        source: "geonames".into(),
        updated: CITIES_BUILT,
        stale: false,
    }
}
