//! Tests dates, zones, high latitudes and errors. `tests/peers/test_prayer.py` compares with published timetables.

use super::*;
use sdk::Sandbox;

fn sandbox() -> Sandbox {
    Sandbox::new(service()).beside(&Sandbox::new(service_time::service()))
}

fn at(location: &str, date: &str) -> TimesRequest {
    TimesRequest::default().location(location.into()).date(date.into())
}

fn day(request: TimesRequest) -> PrayerTime {
    sandbox().call(request).unwrap().times.remove(0)
}

#[test]
fn the_documented_examples_pass() {
    sandbox().run_examples();
}

#[test]
fn dates_and_times_are_local_to_the_place() {
    assert_eq!(day(at("Los Angeles", "").days(-1)).date, "1969-12-31");
    let days = sandbox().call(at("London", "2026-03-28").days(2)).unwrap().times;
    assert_eq!((&days[0].zuhr[..2], &days[1].zuhr[..2]), ("12", "13"), "summer time begins");
    assert!(day(at("Apia", "2026-12-26")).zuhr.starts_with("12:2"));
}

#[test]
fn every_method_gives_ordered_times_all_year() {
    for method in super::methods::METHODS {
        for day in sandbox().call(at("Cape Town", "2028-01-01").days(366).method(method.name.into())).unwrap().times {
            let times = [&day.fajr, &day.sunrise, &day.zuhr, &day.asr, &day.maghrib, &day.isha];
            assert!(times.is_sorted() && !day.fajr.is_empty() && day.note.is_empty(), "{}: {day:?}", method.name);
        }
    }
}

#[test]
fn high_latitudes_have_a_note() {
    let london = day(at("London", "2026-06-21"));
    assert_eq!((london.fajr.as_str(), london.sunrise.as_str(), london.isha.as_str()), ("02:16", "04:43", "23:34"));
    assert!(london.note.contains("estimated"));
    let polar = day(at("Tromsø", "2026-12-21"));
    assert_eq!([polar.fajr, polar.sunrise, polar.asr, polar.maghrib, polar.isha].concat(), "");
    assert!(polar.zuhr.starts_with("11:4") && polar.note.contains("does not rise"));
}

#[test]
fn errors_name_their_cause() {
    let rows = [
        (at("", "soon").method("mine".into()), UNKNOWN_METHOD),
        (at("", "2026-02-30"), INVALID_DATE),
        (at("", "9999-12-31"), INVALID_DATE),
        (at("", "").asr("late".into()), UNKNOWN_METHOD),
        (at(" ", ""), INVALID_LOCATION),
        (at("91,0", ""), INVALID_LOCATION),
        (at("Narnia", ""), LOCATION_NOT_FOUND),
        (at("UTC", ""), LOCATION_NOT_FOUND),
        (at("PST", ""), LOCATION_NOT_FOUND),
    ];
    for (request, reason) in rows {
        assert!(sandbox().call(request.clone()).unwrap_err().is(&reason), "{request:?}");
    }
}
