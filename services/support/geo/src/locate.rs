//! Resolves a location that a user typed. It asks the `time` service first, and then the Nominatim geocoder.

use crate::point::named_zone;
use crate::{LatLng, nominatim};
use core::net::{IpAddr, SocketAddr};
use jiff::tz::TimeZone;
use jiff::{Timestamp, civil::DateTime};
use sdk::fetch::OUTBOUND_OFF;
use sdk::{Cx, Result};
use service_time::{INVALID_LOCATION, LOCATION_NOT_FOUND, ZoneRequest, ZoneResponse};

/// A place with its time zone. Names that are unknown are empty.
pub struct Located {
    pub name: String,
    pub region: String,
    pub country: String,
    pub point: LatLng,
    pub zone: TimeZone,
    /// If the location text is ambiguous, the other places and time zones that match it.
    pub alternatives: Vec<String>,
}

impl Located {
    /// Returns the name with the region and the country.
    pub fn label(&self) -> String {
        places::label(&self.name, &self.region, &self.country)
    }
}

/// Finds a city, a region, a country, `lat,lng`, a postcode, an IP address or a street address. It refuses with the reasons
/// `invalid_location` and `location_not_found`.
pub async fn locate(cx: &Cx, text: &str) -> Result<Located> {
    let text = text.trim();
    let unknown = match cx.call(ZoneRequest::default().location(text.into())).await {
        Ok(found) => return refine(cx, text, found).await,
        Err(error) if error.is(&INVALID_LOCATION) => return Err(INVALID_LOCATION.because(error.detail)),
        Err(error) if error.is(&LOCATION_NOT_FOUND) => LOCATION_NOT_FOUND.because(error.detail),
        Err(error) => return Err(error),
    };
    if text.parse::<IpAddr>().is_ok() || text.parse::<SocketAddr>().is_ok() {
        return Err(unknown);
    }
    match at_nominatim(cx, text).await {
        Err(error) if error.is(&OUTBOUND_OFF) => Err(unknown),
        result => result?.ok_or_else(|| LOCATION_NOT_FOUND.because("location not found")),
    }
}

/// Converts an answer of the `time` service to a [`Located`]. If that service found only the city of a street address,
/// Nominatim's more exact answer is preferred.
async fn refine(cx: &Cx, text: &str, found: ZoneResponse) -> Result<Located> {
    // Reject a bare time zone such as `UTC` or `PST`, which has no coordinates. The `time` service returns it without a
    // country, and with the zone's name as the location.
    let zone = named_zone(&found.timezone).filter(|_| found.location != found.timezone || !found.country.is_empty());
    let zone =
        zone.ok_or_else(|| LOCATION_NOT_FOUND.because("location not found: this is a time zone and not a place"))?;
    let point = LatLng(found.latitude, found.longitude);
    let named = places::resolve(text).filter(|named| LatLng(named.place.latitude, named.place.longitude) == point);
    if named.is_some_and(|named| named.is_approximate)
        && let Ok(Some(exact)) = at_nominatim(cx, text).await
    {
        return Ok(exact);
    }
    Ok(Located {
        name: found.location,
        region: found.region,
        country: found.country,
        point,
        zone,
        alternatives: found.alternatives,
    })
}

async fn at_nominatim(cx: &Cx, text: &str) -> Result<Option<Located>> {
    Ok(nominatim::find(cx, text).await?.value.and_then(|feature| {
        Some(Located {
            name: if feature.city().is_empty() { feature.name.clone() } else { feature.city().into() },
            region: feature.region().into(),
            country: feature.part(&["country"]).into(),
            point: feature.point,
            zone: feature.point.zone()?,
            alternatives: vec![],
        })
    }))
}

/// Returns the current local time in a zone.
pub fn local_time(cx: &Cx, zone: &TimeZone) -> DateTime {
    zone.to_datetime(Timestamp::UNIX_EPOCH + jiff::SignedDuration::from_nanos(cx.node_context().now().0))
}
