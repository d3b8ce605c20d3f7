//! Finds any location. UK postcodes and IP addresses need a call to the `postcode` or the `ip` service.

use super::locate::{Location, at_point, is_ip_address, locate, looks_like_postcode};
use super::zone::Zone;
use crate::api::*;
use sdk::{Cx, Error, Result};

/// Finds a location. It calls the `postcode` or `ip` service only if [`locate`] finds nothing in the built-in data.
pub async fn find(cx: &Cx, text: &str) -> Result<Location> {
    let text = text.trim();
    match locate(text) {
        Err(error) if error.is(&LOCATION_NOT_FOUND) => match service_postcode::normalize(text) {
            Some(postcode) => of_postcode(cx, postcode).await,
            None if is_ip_address(text) => of_address(cx, text).await,
            None if looks_like_postcode(text) => Err(not_found(
                "only a full UK postcode can be looked up alone; add the town or the country, as in `90210, USA`",
            )),
            None => Err(error),
        },
        result => result,
    }
}

pub async fn find_if_given(cx: &Cx, text: &str) -> Result<Option<Location>> {
    if text.trim().is_empty() { Ok(None) } else { find(cx, text).await.map(Some) }
}

async fn of_postcode(cx: &Cx, postcode: String) -> Result<Location> {
    let found = match cx.call(service_postcode::LookupRequest::default().postcode(postcode)).await {
        Err(error) if error.is(&service_postcode::POSTCODE_NOT_FOUND) => return Err(not_found("no such postcode")),
        result => result.map_err(as_own)?,
    };
    if (found.latitude, found.longitude) == (0.0, 0.0) {
        return Err(not_found("this postcode has no position"));
    }
    at_point(found.latitude, found.longitude)
}

async fn of_address(cx: &Cx, ip: &str) -> Result<Location> {
    let found = cx.call(service_ip::LookupRequest::default().ip(ip.into())).await.map_err(as_own)?;
    let zone = Zone::named(&found.timezone).ok_or_else(|| match found.country.as_str() {
        "" => not_found("the place of this IP address is unknown"),
        country => not_found(&format!("only the country of this IP address is known, and {country} has several zones")),
    })?;
    let (latitude, longitude) = (found.latitude, found.longitude);
    let near = at_point(latitude, longitude)?;
    let (name, region) = if found.city.is_empty() { (found.country.clone(), "") } else { (found.city, near.region) };
    Ok(Location { name, region, country: found.country, latitude, longitude, zone, alternatives: vec![] })
}

fn not_found(why: &str) -> Error {
    LOCATION_NOT_FOUND.because(format!("location not found: {why}"))
}

/// Removes the inner endpoint's id from an error, so that the error is reported under the `time` endpoint.
fn as_own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
