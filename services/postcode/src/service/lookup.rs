//! The endpoints. They read the operator's data set if there is one, and otherwise ask postcodes.io.

use super::import::{COUNT_KEY, DATA, INDEX_STEP, Place, index_key};
use crate::api::*;
use sdk::fetch::OUTBOUND_OFF;
use sdk::provider::{PROVIDER_FAILED, Provider, Reply, from_json};
use sdk::settings::Setting;
use sdk::{Cx, Result};
use serde::Deserialize;
use service_support_data::Found;
use std::time::Duration;

static API: Setting = Setting::url("postcode.api", "The base URL of postcodes.io, or of your own copy of it.")
    .default("https://api.postcodes.io");
pub static POSTCODES_IO: Provider = Provider::new("postcodes.io", &API).public_rate(10, Duration::from_secs(1));

const DAY: Duration = Duration::from_secs(86_400);

#[derive(Deserialize)]
struct Envelope {
    result: Option<Entry>,
    error: Option<String>,
}

#[derive(Deserialize)]
struct Entry {
    postcode: String,
    country: Option<String>,
    region: Option<String>,
    admin_district: Option<String>,
    admin_ward: Option<String>,
    latitude: Option<f64>,
    longitude: Option<f64>,
}

impl From<Entry> for Place {
    fn from(entry: Entry) -> Place {
        let names = [entry.country, entry.region, entry.admin_district, entry.admin_ward];
        Place(entry.postcode, names.map(Option::unwrap_or_default), entry.latitude.zip(entry.longitude))
    }
}

fn response(Found { value, source, updated }: Found<Place>, stale: bool) -> LookupResponse {
    let Place(postcode, [country, region, district, ward], point) = value;
    let (latitude, longitude) = point.unwrap_or_default();
    LookupResponse { postcode, country, region, district, ward, latitude, longitude, source, updated, stale }
}

/// Looks up a postcode that is in its standard form. Returns its place and whether the answer is stale.
async fn find(cx: &Cx, postcode: &str) -> Result<(Found<Option<Place>>, bool)> {
    if let Some(found) = DATA.get(cx, postcode).await? {
        return Ok((found, false));
    }
    let request = POSTCODES_IO.get("/postcodes").segment(postcode.replace(' ', "")).accept(&[404]);
    let reply = request.cache(30 * DAY, 335 * DAY).per_account().decode(cx, |response| {
        match from_json(POSTCODES_IO.name(), &response.body)? {
            Envelope { result: Some(entry), .. } if response.is_success() => Ok(Some(entry.into())),
            // A wrong base URL gives 404 too, with another message.
            // tidy: text because the message is the provider's
            Envelope { error: Some(error), .. } if error.to_lowercase().contains("postcode") => Ok(None),
            _ => Err(PROVIDER_FAILED.refuse("failed to lookup postcode: postcodes.io returned no result")),
        }
    });
    let reply = reply.await?;
    let stale = reply.stale;
    Ok((reply.into(), stale))
}

pub async fn lookup(cx: Cx, request: LookupRequest) -> Result<LookupResponse> {
    let postcode = normalize(&request.postcode).ok_or_else(|| INVALID_POSTCODE.because("invalid postcode"))?;
    let (mut found, stale) = find(&cx, &postcode).await?;
    let place = found.value.take().ok_or_else(|| POSTCODE_NOT_FOUND.because("postcode not found"))?;
    Ok(response(found.map(|_| place), stale))
}

pub async fn validate(cx: Cx, request: ValidateRequest) -> Result<ValidateResponse> {
    let by_syntax = ValidateResponse::default().source("syntax".into());
    let Some(postcode) = normalize(&request.postcode) else { return Ok(by_syntax) };
    match find(&cx, &postcode).await {
        Ok((found, _)) => Ok(ValidateResponse::default().valid(found.value.is_some()).source(found.source)),
        Err(error) if error.is(&OUTBOUND_OFF) => Ok(by_syntax.valid(true).syntax_only(true)),
        Err(error) => Err(error),
    }
}

pub async fn random(cx: Cx, _: RandomRequest) -> Result<LookupResponse> {
    if let Some(count) = DATA.get::<u64>(&cx, COUNT_KEY).await?.and_then(|found| found.value) {
        let n = cx.node_context().below(count) as usize;
        let start = DATA.get::<String>(&cx, &index_key(n)).await?.and_then(|found| found.value).unwrap_or("A".into());
        if let Some(mut found) = DATA.range::<Place>(&cx, &start, "~", n % INDEX_STEP + 1).await?
            && let Some(place) = found.value.pop()
        {
            return Ok(response(found.map(|_| place), false));
        }
    }
    Ok(response(random_from_provider(&cx).await?.into(), false))
}

async fn random_from_provider(cx: &Cx) -> Result<Reply<Place>> {
    let no_result = || PROVIDER_FAILED.refuse("postcodes.io returned no result");
    POSTCODES_IO
        .get("/random/postcodes")
        .json_with(cx, |reply: Envelope| Ok(reply.result.ok_or_else(no_result)?.into()))
        .await
}

pub async fn check(cx: Cx) -> Result<String> {
    if let Some(found) = DATA.get::<u64>(&cx, COUNT_KEY).await? {
        return Ok(format!("lookups use the data set from {}, so no provider is called", found.source));
    }
    Ok(format!("postcodes.io returned {}", random_from_provider(&cx).await?.value.0))
}
