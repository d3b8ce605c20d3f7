//! The descriptions and icons of the WMO weather codes that Open-Meteo uses.

use crate::api::IconRequest;
use sdk::public::{NO_SUCH_LINK, Route, Served};
use sdk::{Cx, Result};

pub static ICONS: Route = Route::shared("weather-icons");

/// This code and all higher ones mean precipitation.
pub const FIRST_WET_CODE: u16 = 51;

/// Each code with its description and icon.
const CONDITIONS: &[(u16, &str, &str)] = &[
    (0, "Clear", "sun"),
    (1, "Mainly clear", "sun"),
    (2, "Partly cloudy", "sun-cloud"),
    (3, "Overcast", "cloud"),
    (45, "Fog", "cloud-fog"),
    (48, "Freezing fog", "cloud-fog"),
    (51, "Light drizzle", "cloud-rain"),
    (53, "Drizzle", "cloud-rain"),
    (55, "Heavy drizzle", "cloud-rain"),
    (56, "Light freezing drizzle", "cloud-rain"),
    (57, "Heavy freezing drizzle", "cloud-rain"),
    (61, "Light rain", "cloud-rain"),
    (63, "Moderate rain", "cloud-rain"),
    (65, "Heavy rain", "cloud-rain"),
    (66, "Light freezing rain", "cloud-rain"),
    (67, "Heavy freezing rain", "cloud-rain"),
    (71, "Light snow", "cloud-snow"),
    (73, "Moderate snow", "cloud-snow"),
    (75, "Heavy snow", "cloud-snow"),
    (77, "Snow grains", "cloud-snow"),
    (80, "Light rain showers", "sun-cloud-rain"),
    (81, "Rain showers", "sun-cloud-rain"),
    (82, "Violent rain showers", "cloud-rain"),
    (85, "Light snow showers", "sun-cloud-snow"),
    (86, "Heavy snow showers", "cloud-snow"),
    (95, "Thunderstorm", "cloud-bolt"),
    (96, "Thunderstorm with light hail", "cloud-bolt"),
    (99, "Thunderstorm with heavy hail", "cloud-bolt"),
];

/// The shapes that icons are made of, in drawing order from back to front. An icon's name lists its shapes.
const SHAPES: &[(&str, &str)] = &[
    ("sun", r##"<circle cx="36" cy="26" r="17" fill="#f7b924"/>"##),
    ("moon", r##"<path d="M36 9a17 17 0 1 0 17 20A14 14 0 0 1 36 9z" fill="#8fa3d1"/>"##),
    ("cloud", r##"<path d="M16 46a10 10 0 0 1-1-20 14 14 0 0 1 27-1 10.5 10.5 0 0 1 2 21z" fill="#a9b4c2"/>"##),
    ("fog", r##"<path d="M10 52h40M16 59h38" stroke="#a9b4c2" stroke-width="4"/>"##),
    ("rain", r##"<path d="M20 51l-3 9m14-9-3 9m14-9-3 9" stroke="#3b82d6" stroke-width="4"/>"##),
    ("snow", r##"<path d="M19 54h.1M30 58h.1M41 54h.1" stroke="#7cc4ee" stroke-width="6"/>"##),
    ("bolt", r##"<path d="M33 36 22 52h7l-2 11 12-16h-7z" fill="#f7b924"/>"##),
];

/// Returns the description of a code and the URL of its icon, which has no scheme.
pub fn describe(cx: &Cx, code: u16, is_day: bool) -> (String, String) {
    let Some((_, text, icon)) = CONDITIONS.iter().find(|(known, ..)| *known == code) else {
        return (format!("Weather code {code}"), String::new());
    };
    let url = cx.links().to(&ICONS, &format!("{}.svg", icon.replace("sun", if is_day { "sun" } else { "moon" })));
    (text.to_string(), url.split_once(':').map_or("", |(_, rest)| rest).into())
}

pub async fn icon(_: Cx, request: IconRequest) -> Result<Served> {
    let is_known = |name: &&str| CONDITIONS.iter().any(|(.., icon)| *icon == name.replace("moon", "sun"));
    let name = request.name.strip_suffix(".svg").filter(is_known).ok_or_else(|| NO_SUCH_LINK.refuse("not found"))?;
    let shapes: String = SHAPES.iter().filter(|(shape, _)| name.contains(shape)).map(|(_, svg)| *svg).collect();
    let root =
        r#"xmlns="http://www.w3.org/2000/svg" width="64" height="64" viewBox="0 0 64 64" stroke-linecap="round""#;
    Ok(Served::content("image/svg+xml", format!("<svg {root}>{shapes}</svg>").into_bytes()).cached(86_400))
}
