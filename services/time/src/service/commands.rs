//! The endpoints. Each is a pure function of the request and, if the request names no time, of the node's clock.

use super::locate::{Location, locate};
use super::zone::{Ambiguity, Zone};
use crate::api::*;
use jiff::Timestamp;
use jiff::civil::{DateTime, Weekday};
use jiff::tz::Disambiguation;
use sdk::prelude::*;

/// 1900-01-01T00:00:00Z. The data for earlier times is unreliable.
const FIRST: Timestamp = Timestamp::constant(-2_208_988_800, 0);
/// 9999-12-30T00:00:00Z. No zone has reached the year 10000 at that instant.
const LAST: Timestamp = Timestamp::constant(253_402_128_000, 0);

pub fn now(here: &NodeContext, req: NowRequest) -> Result<NowResponse> {
    let at = moment(here, &req.at)?;
    Ok(now_in(zone_if_given(&req.location)?, at))
}

pub fn now_in(zone: Option<Zone>, at: Timestamp) -> NowResponse {
    let location = zone.as_ref().map_or("Prime Meridian".into(), |zone| zone.name.to_string());
    let zone = zone.unwrap_or_else(Zone::utc);
    let Moment { timestamp, abbreviation, .. } = zone.moment(at);
    NowResponse {
        localtime: zone.local(at).strftime("%H:%M:%S").to_string(),
        timestamp,
        location,
        timezone: abbreviation,
        unix: unix(at),
    }
}

pub fn zone(here: &NodeContext, req: ZoneRequest) -> Result<ZoneResponse> {
    let at = moment(here, &req.at)?;
    Ok(zone_of(locate(&req.location)?, at))
}

pub fn convert(here: &NodeContext, req: ConvertRequest) -> Result<ConvertResponse> {
    convert_between(here, &req.time, &req.pick, zone_if_given(&req.from), zone_if_given(&req.to))
}

/// Converts a time between two zones. The zones are passed as `Result`s, because errors in `pick` and `time` take
/// precedence over their errors.
pub fn convert_between(
    here: &NodeContext,
    time: &str,
    pick: &str,
    from: Result<Option<Zone>>,
    to: Result<Option<Zone>>,
) -> Result<ConvertResponse> {
    let pick = match pick {
        "" => Disambiguation::Compatible,
        "earlier" => Disambiguation::Earlier,
        "later" => Disambiguation::Later,
        "reject" => Disambiguation::Reject,
        other => return Err(INVALID_PICK.because(format!("pick must be earlier, later or reject, not {other:?}"))),
    };
    let time = ParsedTime::read(time)?;
    let (from, to) = (from?.unwrap_or_else(Zone::utc), to?.unwrap_or_else(Zone::utc));
    let (at, ambiguity) = match time {
        ParsedTime::Nothing => (moment(here, "")?, Ambiguity::None),
        ParsedTime::Moment(at) => (at, Ambiguity::None),
        ParsedTime::Local(local) => from.moment_of(local, pick)?,
    };
    within("time", at)?;
    let (from, to) = (from.moment(at), to.moment(at));
    Ok(ConvertResponse {
        unix: unix(at),
        difference_seconds: to.offset_seconds - from.offset_seconds,
        ambiguity: match ambiguity {
            Ambiguity::None => "",
            Ambiguity::Gap => "gap",
            Ambiguity::Fold => "fold",
        }
        .into(),
        from,
        to,
    })
}

pub fn list(here: &NodeContext, req: ListRequest) -> Result<ListResponse> {
    let at = moment(here, &req.at)?;
    let prefix = req.prefix.as_bytes();
    let wanted =
        |name: &&str| name.as_bytes().get(..prefix.len()).is_some_and(|head| head.eq_ignore_ascii_case(prefix));
    let zones = Zone::names().into_iter().filter(wanted).filter_map(Zone::named);
    Ok(ListResponse { zones: zones.map(|zone| zone.moment(at)).collect() })
}

pub fn batch(here: &NodeContext, req: BatchRequest) -> Result<BatchResponse> {
    let at = moment(here, &req.at)?;
    Ok(batch_of(req.locations.iter().map(|query| (query.clone(), locate(query))), at))
}

pub fn batch_of(found: impl Iterator<Item = (String, Result<Location>)>, at: Timestamp) -> BatchResponse {
    let mut response = BatchResponse::default();
    for (query, location) in found {
        match location {
            Ok(spot) => response.zones.push(BatchZone { query, zone: zone_of(spot, at) }),
            Err(why) => {
                response.failed.push(BatchFailure { query, reason: why.reason.into_owned(), detail: why.detail });
            }
        }
    }
    response
}

pub fn zone_of(spot: Location, at: Timestamp) -> ZoneResponse {
    let (local, next) = (spot.zone.local(at), spot.zone.next_change(at));
    let Moment { timezone, abbreviation, dst, offset_seconds, .. } = spot.zone.moment(at);
    ZoneResponse {
        location: spot.name.clone(),
        region: spot.region.into(),
        country: spot.country,
        latitude: spot.latitude,
        longitude: spot.longitude,
        timezone,
        abbreviation,
        localtime: local.strftime("%Y-%m-%d %H:%M").to_string(),
        dst,
        offset: offset_seconds / 3600,
        offset_seconds,
        is_weekend: matches!(local.weekday(), Weekday::Saturday | Weekday::Sunday),
        next_change: next.as_ref().map_or(String::new(), |next| next.at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()),
        next_offset_seconds: next.as_ref().map_or(0, |next| next.offset_seconds),
        next_abbreviation: next.map_or(String::new(), |next| next.abbreviation),
    }
}

fn zone_if_given(location: &str) -> Result<Option<Zone>> {
    if location.trim().is_empty() { Ok(None) } else { Ok(Some(locate(location)?.zone)) }
}

/// Returns the instant that `at` specifies, or the current time if `at` is empty.
pub fn moment(here: &NodeContext, at: &str) -> Result<Timestamp> {
    match ParsedTime::read(at) {
        Ok(ParsedTime::Moment(at)) => within("at", at),
        Ok(ParsedTime::Nothing) => Timestamp::from_nanosecond(here.now().0.into())
            .map_err(|_| INVALID_TIME.because("the node's clock is outside the supported range")),
        Ok(ParsedTime::Local(_)) | Err(_) => {
            Err(INVALID_TIME.because("at must be RFC 3339 with an offset, such as 2026-07-01T12:00:00Z"))
        }
    }
}

/// A parsed time field.
enum ParsedTime {
    Nothing,
    Moment(Timestamp),
    Local(DateTime),
}

impl ParsedTime {
    fn read(text: &str) -> Result<ParsedTime> {
        let text = text.trim();
        if text.is_empty() {
            return Ok(ParsedTime::Nothing);
        }
        // Reject text with a zone in brackets, because the parsers would look that zone up in the machine's time zone
        // database.
        let plain = Some(text).filter(|text| !text.contains('['));
        // The parser for local times would silently ignore an offset.
        let has_offset = |text: &str| text.get(10..).is_some_and(|time| time.contains(['+', '-', 'Z', 'z']));
        let moment = || plain?.parse().ok().map(ParsedTime::Moment);
        let local = || plain.filter(|text| !has_offset(text))?.parse().ok().map(ParsedTime::Local);
        moment().or_else(local).ok_or_else(|| {
            INVALID_TIME
                .because("time must be like 2026-07-01 12:00, or RFC 3339 with an offset; from 1900 to 9999-12-30")
        })
    }
}

fn within(field: &str, at: Timestamp) -> Result<Timestamp> {
    if (FIRST..=LAST).contains(&at) {
        return Ok(at);
    }
    Err(INVALID_TIME.because(format!("{field} must be between 1900 and 9999-12-30")))
}

/// Returns Unix seconds, rounded down: half a second before 1970 is -1.
fn unix(at: Timestamp) -> i64 {
    at.as_nanosecond().div_euclid(1_000_000_000) as i64
}
