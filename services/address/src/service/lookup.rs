//! The `LookupPostcode` endpoint. It reads the operator's data set first, and otherwise asks Ideal Postcodes.

use super::import::{DATA, join};
use crate::api::*;
use sdk::provider::{Allowance, Auth, PROVIDER_FAILED, Provider, ProviderRequest, Reply, from_json};
use sdk::settings::Setting;
use sdk::{Cx, Result};
use serde::Deserialize;
use service_postcode::normalize;
use service_support_data::Found;
use std::time::Duration;

static API: Setting =
    Setting::url("address.api", "The base URL of Ideal Postcodes.").default("https://api.ideal-postcodes.co.uk/v1");
static KEY: Setting =
    Setting::text("address.key", "The key for Ideal Postcodes, which charges for each lookup.").secret();
static DAILY_CALLS: Setting =
    Setting::number("address.daily_calls", "The most paid lookups that one account may make in a day.").default("500");
pub static IDEAL_POSTCODES: Provider = Provider::new("ideal-postcodes", &API).auth(Auth::Query("api_key", &KEY));
pub static PAID_CALLS: Allowance = Allowance::daily("address", &DAILY_CALLS);

const DAY: Duration = Duration::from_secs(86_400);
/// The provider's code for an unknown postcode. The HTTP status is not enough, because an unknown API key also gives
/// 404.
const UNKNOWN_POSTCODE: u32 = 4040;
/// The provider answers this postcode with test data and does not charge for it.
const FREE_POSTCODE: &str = "ID1 1QD";
/// The most addresses that are returned.
const ADDRESSES_MAX: usize = 1000;
/// The number of addresses on one of the provider's pages.
const PAGE_SIZE: usize = 100;

#[derive(Deserialize)]
struct Envelope {
    code: u32,
    #[serde(default)]
    result: Vec<Entry>,
    #[serde(default)]
    total: usize,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Entry {
    line_1: String,
    line_2: String,
    line_3: String,
    organisation_name: String,
    building_name: String,
    premise: String,
    thoroughfare: String,
    dependant_locality: String,
    post_town: String,
    county: String,
    postcode: String,
}

impl From<Entry> for Record {
    fn from(entry: Entry) -> Record {
        Record {
            summary: join(&[&entry.line_1, &entry.line_2, &entry.line_3, &entry.post_town], ", "),
            line_two: join(&[&entry.line_2, &entry.line_3], ", "),
            line_one: entry.line_1,
            organisation: entry.organisation_name,
            building_name: entry.building_name,
            premise: entry.premise,
            street: entry.thoroughfare,
            locality: entry.dependant_locality,
            town: entry.post_town,
            county: entry.county,
            postcode: entry.postcode,
        }
    }
}

fn request(postcode: &str) -> ProviderRequest {
    IDEAL_POSTCODES.get("/postcodes").segment(postcode.replace(' ', "")).accept(&[404])
}

/// Returns one page of addresses, and the number on all pages.
async fn send(cx: &Cx, request: ProviderRequest) -> Result<Reply<(Vec<Record>, usize)>> {
    let reply = request.decode(cx, |response| match from_json(IDEAL_POSTCODES.name(), &response.body)? {
        Envelope { result, total, .. } if response.is_success() && !result.is_empty() => {
            Ok((result.into_iter().map(Record::from).collect(), total))
        }
        Envelope { code: UNKNOWN_POSTCODE, .. } => Ok((vec![], 0)),
        Envelope { code, .. } => {
            Err(PROVIDER_FAILED.refuse(format!("failed to lookup postcode: ideal-postcodes returned code {code}")))
        }
    });
    reply.await
}

/// Returns the provider's addresses for a postcode, and whether any of them are stale.
async fn read_pages(cx: &Cx, postcode: &str) -> Result<(Found<Vec<Record>>, bool)> {
    let paid = || request(postcode).cache(30 * DAY, 60 * DAY).per_account().costs(&PAID_CALLS, 1);
    let Reply { value: (mut addresses, total), source, updated, mut stale, .. } = send(cx, paid()).await?;
    // The provider counts its pages from 0.
    for page in 1..total.min(ADDRESSES_MAX).div_ceil(PAGE_SIZE) {
        let next = send(cx, paid().query("page", page)).await?;
        stale |= next.stale;
        addresses.extend(next.value.0);
    }
    Ok((Found { value: addresses, source: source.into(), updated }, stale))
}

pub async fn lookup(
    cx: Cx,
    LookupPostcodeRequest { postcode }: LookupPostcodeRequest,
) -> Result<LookupPostcodeResponse> {
    let postcode =
        normalize(&postcode).ok_or_else(|| INVALID_POSTCODE.because(format!("invalid postcode: {postcode}")))?;
    let stored = DATA.range::<Record>(&cx, &format!("{postcode}/"), &format!("{postcode}0"), ADDRESSES_MAX).await?;
    let has_provider = IDEAL_POSTCODES.is_configured(&cx)?;
    let (Found { value: addresses, source, updated }, stale) = match stored {
        Some(found) if !found.value.is_empty() || !has_provider => (found, false),
        None if !has_provider => {
            let mut error = KEY.missing();
            error.detail += ", or add addresses with `commons data add address FILE`";
            return Err(error);
        }
        _ => read_pages(&cx, &postcode).await?,
    };
    if addresses.is_empty() {
        return Err(POSTCODE_NOT_FOUND.because("postcode not found"));
    }
    Ok(LookupPostcodeResponse { addresses, source, updated, stale })
}

pub async fn check(cx: Cx) -> Result<String> {
    if !IDEAL_POSTCODES.is_configured(&cx)?
        && let Some(found) = DATA.get::<Record>(&cx, "").await?
    {
        return Ok(format!("lookups use the data set from {}, and no provider is set", found.source));
    }
    send(&cx, request(FREE_POSTCODE)).await?;
    Ok("ideal-postcodes accepted the key".into())
}
