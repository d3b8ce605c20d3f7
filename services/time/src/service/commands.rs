//! The endpoints. A request that names no time gets the time of the node's clock.

use super::locate::Location;
use super::lookups::{find, find_if_given};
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

pub async fn now(cx: Cx, req: NowRequest) -> Result<NowResponse> {
    let at = moment(cx.node_context(), &req.at)?;
    let found = find_if_given(&cx, &req.location).await?;
    let location = found.as_ref().map_or("Prime Meridian".into(), |found| found.zone.name.to_string());
    let Choice { zone, place, alternatives } = Choice::of(found);
    let Moment { timestamp, abbreviation, .. } = zone.moment(at);
    Ok(NowResponse {
        localtime: zone.local(at).strftime("%H:%M:%S").to_string(),
        timestamp,
        location,
        timezone: abbreviation,
        unix: unix(at),
        place,
        alternatives,
    })
}

pub async fn zone(cx: Cx, req: ZoneRequest) -> Result<ZoneResponse> {
    let at = moment(cx.node_context(), &req.at)?;
    Ok(zone_of(find(&cx, &req.location).await?, at))
}

pub async fn convert(cx: Cx, req: ConvertRequest) -> Result<ConvertResponse> {
    let pick = match req.pick.as_str() {
        "" => Disambiguation::Compatible,
        "earlier" => Disambiguation::Earlier,
        "later" => Disambiguation::Later,
        "reject" => Disambiguation::Reject,
        other => return Err(INVALID_PICK.because(format!("pick must be earlier, later or reject, not {other:?}"))),
    };
    let time = ParsedTime::read(&req.time)?;
    let source = Choice::of(find_if_given(&cx, &req.from).await?);
    let target = Choice::of(find_if_given(&cx, &req.to).await?);
    let (at, ambiguity) = match time {
        ParsedTime::Nothing => (moment(cx.node_context(), "")?, Ambiguity::None),
        ParsedTime::Moment(at) => (at, Ambiguity::None),
        ParsedTime::Local(local) => source.zone.moment_of(local, pick)?,
    };
    within("time", at)?;
    let (from, to) = (source.zone.moment(at), target.zone.moment(at));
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
        from_place: source.place,
        to_place: target.place,
        from_alternatives: source.alternatives,
        to_alternatives: target.alternatives,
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

pub async fn batch(cx: Cx, req: BatchRequest) -> Result<BatchResponse> {
    let at = moment(cx.node_context(), &req.at)?;
    let mut response = BatchResponse::default();
    for query in req.locations {
        match find(&cx, &query).await {
            Ok(spot) => response.zones.push(BatchZone { query, zone: zone_of(spot, at) }),
            Err(why) => {
                response.failed.push(BatchFailure { query, reason: why.reason.into_owned(), detail: why.detail });
            }
        }
    }
    Ok(response)
}

fn zone_of(spot: Location, at: Timestamp) -> ZoneResponse {
    let (local, next) = (spot.zone.local(at), spot.zone.next_change(at));
    let Moment { timezone, abbreviation, dst, offset_seconds, .. } = spot.zone.moment(at);
    ZoneResponse {
        place: label(&spot),
        alternatives: spot.alternatives,
        location: spot.name,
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

fn label(found: &Location) -> String {
    places::label(&found.name, found.region, &found.country)
}

/// What an optional location has been taken to mean. Without a location, the zone is UTC.
struct Choice {
    zone: Zone,
    place: String,
    alternatives: Vec<String>,
}

impl Choice {
    fn of(found: Option<Location>) -> Choice {
        match found {
            Some(found) => Choice { place: label(&found), zone: found.zone, alternatives: found.alternatives },
            None => Choice { zone: Zone::utc(), place: String::new(), alternatives: vec![] },
        }
    }
}

/// Returns the instant that `at` specifies, or the current time if `at` is empty.
fn moment(here: &NodeContext, at: &str) -> Result<Timestamp> {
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
