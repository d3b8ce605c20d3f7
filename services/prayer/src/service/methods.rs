//! The conventions by which authorities derive prayer times from the course of the sun.

use super::sun::SolarDay;
use jiff::civil::Date;

/// The altitude of the sun's centre when its upper edge appears on the horizon.
const HORIZON: f64 = -0.8333;
pub const MINUTES_PER_DAY: f64 = 1440.0;

/// A convention for calculating prayer times. Its angles are the sun's position in degrees below the horizon.
#[derive(Clone, Copy)]
pub struct Method {
    pub name: &'static str,
    fajr: f64,
    /// This is 0 if Isha does not depend on an angle.
    isha: f64,
    /// The minutes that are added to Fajr, sunrise, Zuhr, Asr, Maghrib and Isha.
    margins: [i8; 6],
    rule: Rule,
}

/// What a convention does differently from the others.
#[derive(Clone, Copy, PartialEq)]
enum Rule {
    None,
    /// The shadow for Asr is computed from the sun's declination at noon. Other timetables use the declination at
    /// midnight UTC, which is the value that almanacs print.
    NoonShadow,
    /// Isha is 90 minutes after sunset.
    IshaByInterval,
    /// Maghrib is when the sun is 4.5 degrees below the horizon.
    LateMaghrib,
    /// Times are rounded up, and not to the nearest minute.
    RoundUp,
    /// Twilight is limited to a length that depends on the season and the latitude.
    Seasonal,
}

const fn method(name: &'static str, fajr: f64, isha: f64, margins: [i8; 6], rule: Rule) -> Method {
    Method { name, fajr, isha, margins, rule }
}

/// The supported conventions. The first is the default.
pub const METHODS: [Method; 13] = [
    method("kemenag", 20.0, 18.0, [0; 6], Rule::NoonShadow),
    method("mwl", 18.0, 17.0, [0, 0, 1, 0, 0, 0], Rule::None),
    method("isna", 15.0, 15.0, [0, 0, 1, 0, 0, 0], Rule::None),
    method("egypt", 19.5, 17.5, [0, 0, 1, 0, 0, 0], Rule::None),
    method("karachi", 18.0, 18.0, [0, 0, 1, 0, 0, 0], Rule::None),
    method("umm-al-qura", 18.5, 0.0, [0; 6], Rule::IshaByInterval),
    method("dubai", 18.2, 18.2, [0, -3, 3, 3, 3, 0], Rule::None),
    method("qatar", 18.0, 0.0, [0; 6], Rule::IshaByInterval),
    method("kuwait", 18.0, 17.5, [0; 6], Rule::None),
    method("singapore", 20.0, 18.0, [0, 0, 1, 0, 0, 0], Rule::RoundUp),
    method("turkey", 18.0, 17.0, [0, -7, 5, 4, 7, 0], Rule::None),
    method("tehran", 17.7, 14.0, [0; 6], Rule::LateMaghrib),
    method("moonsighting", 18.0, 18.0, [0, 0, 5, 0, 3, 0], Rule::Seasonal),
];

impl Method {
    /// Returns Fajr, sunrise, Zuhr, Asr, Maghrib and Isha in minutes since noon UTC on 2000-01-01, and a note.
    pub fn times(&self, sun: &SolarDay, date: Date, shadow: f64) -> ([Option<i64>; 6], &'static str) {
        let asr = sun.shadow(shadow, if self.rule == Rule::NoonShadow { sun.noon } else { sun.start });
        let (times, note) = match sun.morning(HORIZON).zip(sun.evening(HORIZON)) {
            Some((sunrise, sunset)) => {
                let ([fajr, maghrib, isha], note) = self.twilight(sun, date, sunrise, sunset);
                ([Some(fajr), Some(sunrise), Some(sun.noon), asr, Some(maghrib), Some(isha)], note)
            }
            None => ([None, None, Some(sun.noon), asr, None, None], "The sun does not rise and set on this day."),
        };
        let whole = |minutes: f64| (if self.rule == Rule::RoundUp { minutes.ceil() } else { minutes.round() }) as i64;
        let minute = |n: usize| Some(whole(times[n]? * MINUTES_PER_DAY) + i64::from(self.margins[n]));
        (std::array::from_fn(minute), note)
    }

    /// Returns Fajr, Maghrib and Isha, and a note.
    fn twilight(&self, sun: &SolarDay, date: Date, sunrise: f64, sunset: f64) -> ([f64; 3], &'static str) {
        let night = 1.0 - (sunset - sunrise);
        let (mut fajr, mut maghrib, mut isha) = (sun.morning(-self.fajr), Some(sunset), sun.evening(-self.isha));
        match self.rule {
            Rule::IshaByInterval => isha = Some(sunset + 90.0 / MINUTES_PER_DAY),
            Rule::LateMaghrib => maghrib = sun.evening(-4.5),
            Rule::Seasonal => {
                if sun.latitude.abs() >= 55.0 {
                    (fajr, isha) = (Some(sunrise - night / 7.0), Some(sunset + night / 7.0));
                }
                let earliest = sunrise - seasonal_twilight([28.65, 19.44, 32.74, 48.1], sun.latitude, date);
                let latest = sunset + seasonal_twilight([25.6, 2.05, -9.21, 6.14], sun.latitude, date);
                fajr = Some(fajr.map_or(earliest, |fajr| fajr.max(earliest)));
                isha = Some(isha.map_or(latest, |isha| isha.min(latest)));
            }
            _ => {}
        }
        // Twilight is limited to a fraction of the night on every day. If the limit applied only on the days on which
        // the sun does not reach the angle, the prayer time would jump by an hour when those days begin and end.
        let mut note = "";
        let mut limit = |time: Option<f64>, edge: f64, angle: f64| {
            let share = night * angle / 60.0;
            let is_by_rule = self.rule == Rule::Seasonal || angle == 0.0;
            time.filter(|time| is_by_rule || (time - edge).abs() <= share.abs()).unwrap_or_else(|| {
                note = "Twilight is very long, so it is estimated as a share of the night.";
                edge + share
            })
        };
        let times = [limit(fajr, sunrise, -self.fajr), limit(maghrib, sunset, 4.5), limit(isha, sunset, self.isha)];
        (times, note)
    }
}

/// Returns the length of twilight in days, by the formula of the Moonsighting Committee. It is 75 minutes at the
/// equator. `extra` holds the minutes to add at latitude 55 when the date is 0, 91, 137 and 183 days from the winter
/// solstice.
fn seasonal_twilight(extra: [f64; 4], latitude: f64, date: Date) -> f64 {
    const DAYS: [f64; 4] = [0.0, 91.0, 137.0, 183.0];
    let since_solstice = (date.day_of_year() + if latitude < 0.0 { 193 } else { 10 }) % date.days_in_year();
    let days = f64::from(since_solstice.min(366 - since_solstice));
    let n = DAYS[1..3].iter().filter(|start| days >= **start).count();
    let extra = extra[n] + (extra[n + 1] - extra[n]) * (days - DAYS[n]) / (DAYS[n + 1] - DAYS[n]);
    (75.0 + extra * latitude.abs() / 55.0) / MINUTES_PER_DAY
}
