//! Nominatim, the geocoder of OpenStreetMap.

use crate::LatLng;
use sdk::provider::{PROVIDER_FAILED, Provider, ProviderRequest, Reply};
use sdk::settings::Setting;
use sdk::{Cx, Result};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;

static API: Setting = Setting::url("geocoding.api", "The base URL of Nominatim, which finds addresses and places.")
    .default("https://nominatim.openstreetmap.org");
/// The timeout is short, because the built-in data can often answer instead.
pub static NOMINATIM: Provider =
    Provider::new("nominatim", &API).public_rate(1, Duration::from_secs(1)).timeout(Duration::from_secs(5));

pub const DAY: Duration = Duration::from_secs(86_400);

/// An address or a point of interest.
#[derive(Deserialize)]
#[serde(try_from = "Raw")]
pub struct Feature {
    pub point: LatLng,
    pub name: String,
    /// The main OpenStreetMap tag, such as `amenity=cafe`.
    pub tag: String,
    /// The value of the tag `opening_hours`.
    pub opening_hours: String,
    address: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Raw {
    lat: String,
    lon: String,
    name: Option<String>,
    #[serde(default)]
    category: String,
    #[serde(default)]
    r#type: String,
    address: Option<BTreeMap<String, String>>,
    extratags: Option<BTreeMap<String, String>>,
}

impl TryFrom<Raw> for Feature {
    type Error = &'static str;

    fn try_from(raw: Raw) -> std::result::Result<Feature, &'static str> {
        Ok(Feature {
            point: LatLng::parse(&format!("{},{}", raw.lat, raw.lon)).ok_or("invalid coordinates")?,
            name: raw.name.unwrap_or_default(),
            tag: format!("{}={}", raw.category, raw.r#type),
            opening_hours: raw.extratags.and_then(|mut tags| tags.remove("opening_hours")).unwrap_or_default(),
            address: raw.address.unwrap_or_default(),
        })
    }
}

impl Feature {
    /// Returns the first of these parts of the address that is known, or an empty text.
    pub fn part(&self, names: &[&str]) -> &str {
        names.iter().find_map(|name| self.address.get(*name)).map_or("", String::as_str)
    }

    /// Returns the house number and the street.
    pub fn street(&self) -> String {
        join(&[self.part(&["house_number"]), self.part(&["road"])], " ")
    }

    pub fn city(&self) -> &str {
        self.part(&["city", "town", "village", "municipality", "hamlet"])
    }

    pub fn region(&self) -> &str {
        self.part(&["state", "province", "region", "county"])
    }
}

/// Joins the parts that are not blank.
pub fn join(parts: &[&str], separator: &str) -> String {
    parts.iter().map(|part| part.trim()).filter(|part| !part.is_empty()).collect::<Vec<_>>().join(separator)
}

fn request(path: &'static str) -> ProviderRequest {
    NOMINATIM
        .get(path)
        .query("format", "jsonv2")
        .query("addressdetails", 1)
        .query("accept-language", "en")
        .per_account()
}

/// Starts a search, whose reply is a list of [`Feature`].
pub fn search(text: &str, limit: usize) -> ProviderRequest {
    request("/search").query("q", text.to_lowercase()).query("limit", limit)
}

/// Returns the best match for an address.
pub async fn find(cx: &Cx, text: &str) -> Result<Reply<Option<Feature>>> {
    search(text, 1).cache(DAY, 30 * DAY).json_with(cx, |found: Vec<Feature>| Ok(found.into_iter().next())).await
}

/// Returns the address at a point.
pub async fn reverse(cx: &Cx, point: LatLng) -> Result<Reply<Option<Feature>>> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Answer {
        Found(Feature),
        Failed { error: String },
    }
    let request = request("/reverse").query("lat", format!("{:.5}", point.0)).query("lon", format!("{:.5}", point.1));
    let convert = |answer: Answer| match answer {
        Answer::Found(feature) => Ok(Some(feature)),
        // This is how Nominatim reports, with status 200, that there is no result.
        // tidy: text because the message is the provider's
        Answer::Failed { error } if error == "Unable to geocode" => Ok(None),
        Answer::Failed { .. } => Err(PROVIDER_FAILED.refuse("nominatim reported an error")),
    };
    request.cache(DAY, 30 * DAY).json_with(cx, convert).await
}

/// Tests the connection to Nominatim, for the services that have no other provider.
pub async fn check(cx: Cx) -> Result<String> {
    search("monaco", 1).json::<Vec<Feature>>(&cx).await?;
    Ok("nominatim answered a search".into())
}
