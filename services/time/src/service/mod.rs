//! The definition of the `time` service: its rows, endpoints, errors and examples.

pub mod abbreviations;
pub mod aliases;
mod commands;
mod locate;
mod lookups;
pub mod zone;

use crate::api::*;
use commands::{batch, convert, list, now, zone};
use sdk::Service;

/// Returns the `time` service.
pub fn service() -> Service {
    let (london, at) = (|| "London".to_string(), || "2021-09-13T14:35:44.144293723Z".to_string());
    Service::new("time", "The time now, anywhere, and its zone")
        .category("web")
        .hints(HINTS)
        .handler(now)
        .handler(zone)
        .handler(convert)
        .local(list)
        .handler(batch)
        .example(
            "Get the time in London at an instant in 2021",
            NowRequest { location: london(), at: at() },
            now_in_london(),
        )
        .example("Get the zone of London", ZoneRequest { location: london(), at: at() }, london_in_2021())
        .example(
            "Convert noon in New York to Indian time",
            ConvertRequest {
                time: "2026-07-01 12:00".into(),
                from: "New York".into(),
                to: "Asia/Kolkata".into(),
                pick: String::new(),
            },
            noon_in_india(),
        )
        .example(
            "List the zones that begin with America/New",
            ListRequest { prefix: "america/new".into(), at: "2026-07-01T16:00:00Z".into() },
            ListResponse { zones: vec![noon_in_new_york()] },
        )
        .example(
            "Look up two places at once",
            BatchRequest { locations: vec![london(), "Narnia".into()], at: at() },
            BatchResponse {
                zones: vec![BatchZone { query: london(), zone: london_in_2021() }],
                failed: vec![BatchFailure {
                    query: "Narnia".into(),
                    reason: "location_not_found".into(),
                    detail: "location not found".into(),
                }],
            },
        )
        .example(
            "Get the time at a street address",
            NowRequest { location: "10 Downing Street, London".into(), at: at() },
            now_in_london(),
        )
        .example(
            "Get the zone of a city in a given country",
            ZoneRequest { location: "London UK".into(), at: at() },
            london_in_2021(),
        )
        .example(
            "Convert a time between a state and a country",
            ConvertRequest::default().time("2026-07-01 12:00".into()).from("Maine".into()).to("India".into()),
            ConvertResponse { from_place: "Maine, United States".into(), to_place: "India".into(), ..noon_in_india() },
        )
        .example(
            "Look up a list of places by their names in other languages",
            BatchRequest { locations: vec!["Londres".into()], at: at() },
            BatchResponse::default().zones(vec![BatchZone { query: "Londres".into(), zone: london_in_2021() }]),
        )
}

fn now_in_london() -> NowResponse {
    NowResponse {
        localtime: "15:35:44".into(),
        timestamp: "2021-09-13T15:35:44.144293723+01:00".into(),
        location: "Europe/London".into(),
        timezone: "BST".into(),
        unix: 1_631_543_744,
        place: "London, England, United Kingdom".into(),
        alternatives: vec![],
    }
}

fn noon_in_india() -> ConvertResponse {
    ConvertResponse {
        from: noon_in_new_york(),
        to: Moment {
            timezone: "Asia/Kolkata".into(),
            abbreviation: "IST".into(),
            localtime: "2026-07-01 21:30:00".into(),
            timestamp: "2026-07-01T21:30:00.000000000+05:30".into(),
            offset_seconds: 19_800,
            dst: false,
        },
        unix: 1_782_921_600,
        difference_seconds: 34_200,
        from_place: "New York City, New York, United States".into(),
        to_place: "Kolkata, West Bengal, India".into(),
        ..Default::default()
    }
}

fn london_in_2021() -> ZoneResponse {
    ZoneResponse {
        location: "London".into(),
        region: "England".into(),
        country: "United Kingdom".into(),
        latitude: 51.50853,
        longitude: -0.12574,
        timezone: "Europe/London".into(),
        abbreviation: "BST".into(),
        localtime: "2021-09-13 15:35".into(),
        dst: true,
        offset: 1,
        offset_seconds: 3600,
        is_weekend: false,
        next_change: "2021-10-31T01:00:00Z".into(),
        next_offset_seconds: 0,
        next_abbreviation: "GMT".into(),
        place: "London, England, United Kingdom".into(),
        alternatives: vec![],
    }
}

fn noon_in_new_york() -> Moment {
    Moment {
        timezone: "America/New_York".into(),
        abbreviation: "EDT".into(),
        localtime: "2026-07-01 12:00:00".into(),
        timestamp: "2026-07-01T12:00:00.000000000-04:00".into(),
        offset_seconds: -14_400,
        dst: true,
    }
}
