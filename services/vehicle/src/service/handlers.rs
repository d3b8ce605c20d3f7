//! The lookup at the DVLA's Vehicle Enquiry Service.

use crate::api::*;
use sdk::fetch::Url;
use sdk::provider::{Auth, PROVIDER_NOT_FOUND, Provider, ProviderRequest};
use sdk::settings::Setting;
use sdk::{Cx, Result};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;

static API: Setting = Setting::url("vehicle.api", "The base URL of the DVLA's Vehicle Enquiry Service.")
    .default("https://driver-vehicle-licensing.api.gov.uk/vehicle-enquiry");
static KEY: Setting = Setting::text("vehicle.api_key", "The key for the DVLA's Vehicle Enquiry Service.").secret();
pub static DVLA: Provider = Provider::new("dvla", &API).auth(Auth::Header("x-api-key", &KEY));
pub static LOGOS: Setting = Setting::text("vehicle.logos", "The logos of manufacturers, one MAKE=URL on each line.")
    .validated(|text| logos(text).map(drop));

const DAY: Duration = Duration::from_secs(86_400);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Vehicle {
    registration_number: String,
    make: Option<String>,
    colour: Option<String>,
    year_of_manufacture: Option<i32>,
    co2_emissions: Option<f64>,
    engine_capacity: Option<i32>,
    fuel_type: Option<String>,
    month_of_first_registration: Option<String>,
    mot_status: Option<String>,
    mot_expiry_date: Option<String>,
    tax_due_date: Option<String>,
    tax_status: Option<String>,
    type_approval: Option<String>,
    wheelplan: Option<String>,
    #[serde(rename = "dateOfLastV5CIssued")]
    last_v5_issued: Option<String>,
}

/// Parses [`LOGOS`] into URLs by lower-case make.
fn logos(text: &str) -> Result<BTreeMap<String, String>, String> {
    let entry = |line: &str| match line.split_once('=') {
        Some((make, url)) if Url::parse(url.trim()).is_ok() => Ok((make.trim().to_lowercase(), url.trim().into())),
        _ => Err(format!("expected MAKE=URL, not {line:?}")),
    };
    text.lines().filter(|line| !line.trim().is_empty()).map(entry).collect()
}

fn enquiry(registration: &str) -> ProviderRequest {
    DVLA.post("/v1/vehicles").json_body(&BTreeMap::from([("registrationNumber", registration)])).safe()
}

pub async fn lookup(cx: Cx, request: LookupRequest) -> Result<LookupResponse> {
    let plate = request.registration.replace(|c: char| c.is_whitespace() || c == '-', "").to_ascii_uppercase();
    if !(1..=8).contains(&plate.len()) || !plate.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(INVALID_REGISTRATION.because("invalid registration number: it must be 1 to 8 letters and digits"));
    }
    let reply = match enquiry(&plate).cache(DAY, DAY).per_account().json::<Vehicle>(&cx).await {
        Err(error) if error.is(&PROVIDER_NOT_FOUND) => return Err(VEHICLE_NOT_FOUND.because("vehicle not found")),
        result => result?,
    };
    let mut logos = logos(&cx.settings().get(&LOGOS)?.unwrap_or_default()).unwrap_or_default();
    let vehicle = reply.value;
    let make = vehicle.make.unwrap_or_default();
    Ok(LookupResponse {
        registration: vehicle.registration_number,
        logo_url: logos.remove(&make.to_lowercase()).unwrap_or_default(),
        make,
        colour: vehicle.colour.unwrap_or_default(),
        year_of_manufacture: vehicle.year_of_manufacture.unwrap_or_default(),
        co2_emissions: vehicle.co2_emissions.unwrap_or_default(),
        engine_capacity: vehicle.engine_capacity.unwrap_or_default(),
        fuel_type: vehicle.fuel_type.unwrap_or_default(),
        month_of_first_registration: vehicle.month_of_first_registration.unwrap_or_default(),
        mot_status: vehicle.mot_status.unwrap_or_default(),
        mot_expiry: vehicle.mot_expiry_date.unwrap_or_default(),
        tax_due_date: vehicle.tax_due_date.unwrap_or_default(),
        tax_status: vehicle.tax_status.unwrap_or_default(),
        type_approval: vehicle.type_approval.unwrap_or_default(),
        wheelplan: vehicle.wheelplan.unwrap_or_default(),
        last_v5_issued: vehicle.last_v5_issued.unwrap_or_default(),
        source: reply.source.into(),
        updated: reply.updated,
        stale: reply.stale,
    })
}

pub async fn check(cx: Cx) -> Result<String> {
    // This plate exists only in the DVLA's test environment.
    match enquiry("AA19AAA").json::<Vehicle>(&cx).await {
        Err(error) if !error.is(&PROVIDER_NOT_FOUND) => Err(error),
        _ => Ok("dvla did not reject the key".into()),
    }
}
