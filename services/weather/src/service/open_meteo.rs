//! The adapter for Open-Meteo, which by default reports in °C and km/h.

use crate::api::DAYS_MAX;
use sdk::provider::{Auth, Provider, ProviderRequest};
use sdk::settings::Setting;
use sdk::{Cx, Result};
use serde::Deserialize;
use service_support_geo::LatLng;
use std::time::Duration;

static API: Setting =
    Setting::url("weather.api", "The base URL of Open-Meteo. The default server is for non-commercial use only.")
        .default("https://api.open-meteo.com");
static KEY: Setting =
    Setting::text("weather.key", "The key of a paid Open-Meteo plan. Set weather.api to its server too.").secret();
pub static OPEN_METEO: Provider = Provider::new("open-meteo", &API)
    .optional_auth(Auth::Query("apikey", &KEY))
    .public_rate(10, Duration::from_secs(1));

const STALE: Duration = Duration::from_secs(6 * 3600);

#[derive(Deserialize)]
pub struct Present {
    pub current: Current,
}

#[derive(Deserialize)]
pub struct Current {
    pub temperature_2m: f64,
    pub apparent_temperature: f64,
    pub relative_humidity_2m: f64,
    pub cloud_cover: f64,
    pub is_day: f64,
    pub weather_code: f64,
    pub wind_speed_10m: f64,
    pub wind_direction_10m: f64,
}

#[derive(Deserialize)]
pub struct Outlook {
    /// The UTC offset of all times in the reply, including those after a daylight saving change.
    pub utc_offset_seconds: i32,
    pub daily: Daily,
    pub hourly: Hourly,
}

/// One value for each entry of `time`. A value is null where the weather model has none.
type Column<T> = Vec<Option<T>>;

#[derive(Deserialize)]
pub struct Daily {
    pub time: Vec<String>,
    pub temperature_2m_max: Column<f64>,
    pub temperature_2m_min: Column<f64>,
    #[serde(default)]
    pub precipitation_probability_max: Column<f64>,
    pub weather_code: Column<f64>,
    pub sunrise: Column<String>,
    pub sunset: Column<String>,
    pub wind_speed_10m_max: Column<f64>,
}

#[derive(Deserialize)]
pub struct Hourly {
    pub time: Vec<String>,
    pub temperature_2m: Column<f64>,
}

fn request(LatLng(latitude, longitude): LatLng) -> ProviderRequest {
    let request = OPEN_METEO.get("/v1/forecast").per_account().query("timezone", "auto");
    request.query("latitude", format!("{latitude:.2}")).query("longitude", format!("{longitude:.2}"))
}

/// Returns the request whose reply is a [`Present`].
pub fn present(point: LatLng) -> ProviderRequest {
    let current = "temperature_2m,apparent_temperature,relative_humidity_2m,cloud_cover,is_day,weather_code,\
                   wind_speed_10m,wind_direction_10m";
    request(point).query("current", current).cache(Duration::from_secs(600), STALE)
}

/// Returns the request whose reply is an [`Outlook`]. It asks for one extra day, so that a cached reply is still
/// complete after midnight.
pub fn outlook(point: LatLng) -> ProviderRequest {
    let daily = "temperature_2m_max,temperature_2m_min,precipitation_probability_max,weather_code,sunrise,sunset,\
                 wind_speed_10m_max";
    let request = request(point).query("daily", daily).query("hourly", "temperature_2m");
    request.query("forecast_days", DAYS_MAX + 1).cache(Duration::from_secs(3600), STALE)
}

pub async fn check(cx: Cx) -> Result<String> {
    let reply = present(LatLng(51.51, -0.13)).cache(Duration::ZERO, Duration::ZERO).json::<Present>(&cx).await?;
    Ok(format!("open-meteo reports {} °C in London", reply.value.current.temperature_2m))
}
