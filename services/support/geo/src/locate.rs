//! Finds a location that a user typed: first as the `time` service does, and then at Nominatim.

use crate::point::named_zone;
use crate::{LatLng, nominatim};
use core::net::IpAddr;
use jiff::tz::TimeZone;
use jiff::{Timestamp, civil::DateTime};
use sdk::fetch::OUTBOUND_OFF;
use sdk::{Cx, Result};
use service_time::{INVALID_LOCATION, LOCATION_NOT_FOUND, ZoneV2Request};

/// A place with its time zone. Names that are unknown are empty.
pub struct Located {
    pub name: String,
    pub region: String,
    pub country: String,
    pub point: LatLng,
    pub zone: TimeZone,
}

/// Finds a city, `lat,lng`, a postcode, an IP address or a street address. It refuses with the reasons
/// `invalid_location` and `location_not_found`.
pub async fn locate(cx: &Cx, text: &str) -> Result<Located> {
    let text = text.trim();
    let unknown = match cx.call(ZoneV2Request::default().location(text.into())).await {
        // A zone such as `UTC` or `PST` has no position, and is named after itself.
        Ok(found) => match named_zone(&found.timezone).filter(|_| found.location != found.timezone) {
            Some(zone) => {
                let point = LatLng(found.latitude, found.longitude);
                return Ok(Located { name: found.location, region: found.region, country: found.country, point, zone });
            }
            None => return Err(LOCATION_NOT_FOUND.because("location not found: this is a time zone and not a place")),
        },
        Err(error) if error.is(&INVALID_LOCATION) => return Err(INVALID_LOCATION.because(error.detail)),
        Err(error) if error.is(&LOCATION_NOT_FOUND) => LOCATION_NOT_FOUND.because(error.detail),
        Err(error) => return Err(error),
    };
    if text.parse::<IpAddr>().is_ok() {
        return Err(unknown);
    }
    let feature = match nominatim::find(cx, text).await {
        Err(error) if error.is(&OUTBOUND_OFF) => return Err(unknown),
        result => result?.value,
    };
    let found = feature.and_then(|feature| {
        Some(Located {
            name: if feature.city().is_empty() { feature.name.clone() } else { feature.city().into() },
            region: feature.part(&["state", "region", "county"]).into(),
            country: feature.part(&["country"]).into(),
            point: feature.point,
            zone: feature.point.zone()?,
        })
    });
    found.ok_or_else(|| LOCATION_NOT_FOUND.because("location not found"))
}

/// Returns the current local time in a zone.
pub fn local_time(cx: &Cx, zone: &TimeZone) -> DateTime {
    zone.to_datetime(Timestamp::UNIX_EPOCH + jiff::SignedDuration::from_nanos(cx.node_context().now().0))
}
