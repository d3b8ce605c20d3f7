//! Checks every row of the table in `docs/retention.md`, just before and just after the time that the row states.
//!
//! Each row has a probe in [`stored`] or [`cached`], or names a test in [`elsewhere`]. A row without a check fails, and
//! so does a check without a row.

mod cached;
mod elsewhere;
mod stored;

use sdk::Sandbox;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

/// Each retention check runs this long before the documented time limit, and this long after it.
const MARGIN: Duration = Duration::from_secs(1);
/// The lifetime that probes request where the caller can choose it.
const CHOSEN_SECS: u64 = 5000;

/// The first two cells of a table row, and a function that creates the row's data in a new sandbox of that service,
/// advances the clock by the given age and returns whether the data still exists.
type Probe = (&'static str, &'static str, fn(&Sandbox, Duration) -> bool);

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Returns the retention table as a map from each row's first two cells to its last cell.
fn table() -> BTreeMap<(String, String), String> {
    let row = |line: &str| match line.split('|').map(str::trim).collect::<Vec<_>>()[..] {
        ["", service, what, lasts, ""] => Some(((service.trim_matches('`').into(), what.into()), lasts.into())),
        _ => None,
    };
    read("docs/retention.md").lines().skip_while(|line| !line.starts_with("|---")).skip(1).filter_map(row).collect()
}

/// Parses an amount and a unit, such as `7` and `days` or `an` and `hour`.
fn amount(count: &str, unit: &str) -> Option<Duration> {
    let words = [("a", 1), ("an", 1), ("one", 1), ("two", 2), ("five", 5), ("seven", 7), ("ten", 10)];
    let units = [("second", 1), ("minute", 60), ("hour", 3600), ("day", 86_400), ("week", 7 * 86_400)];
    let find = |list: &[(&str, u64)], word: &str| list.iter().find(|(name, _)| *name == word).map(|(_, value)| *value);
    let count = count.parse().ok().or(find(&words, count))?;
    Some(Duration::from_secs(count * find(&units, unit.trim_end_matches('s'))?))
}

/// Parses the last cell of a row.
fn limit(cell: &str) -> Duration {
    if cell.starts_with('`') {
        return Duration::from_secs(CHOSEN_SECS);
    }
    let words: Vec<&str> = cell.split(' ').collect();
    words.chunks(2).map(|pair| amount(pair[0], pair[1]).unwrap_or_else(|| panic!("{cell} is not a time"))).sum()
}

fn sandbox(name: &str) -> Sandbox {
    static SERVICES: LazyLock<Vec<sdk::Service>> = LazyLock::new(services::all);
    Sandbox::new(SERVICES.iter().find(|service| service.name() == name).expect("the service exists").clone())
}

#[track_caller]
fn call(on: &Sandbox, endpoint: &str, request: Value) -> Value {
    on.call_json(endpoint, request).unwrap_or_else(|error| panic!("{endpoint}: {error}"))
}

fn probes() -> impl Iterator<Item = &'static Probe> {
    stored::PROBES.iter().chain(cached::PROBES)
}

#[test]
fn all_data_is_retained_until_its_documented_limit_and_no_longer() {
    let (table, mut wrong) = (table(), vec![]);
    for (service, what, probe) in probes() {
        let cell = &table[&(service.to_string(), what.to_string())];
        let ages = [limit(cell) - MARGIN, limit(cell) + MARGIN];
        match std::panic::catch_unwind(|| ages.map(|age| probe(&sandbox(service), age))) {
            Ok([true, false]) => {}
            Ok([false, _]) => wrong.push(format!("{service}: {what}: is gone before {cell}")),
            Ok([_, true]) => wrong.push(format!("{service}: {what}: is still there after {cell}")),
            Err(_) => wrong.push(format!("{service}: {what}: the probe panicked")),
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_row_has_a_check_and_every_check_has_a_row() {
    let probed = probes().map(|(service, what, _)| (*service, *what));
    let checked: Vec<_> = probed.chain(elsewhere::TESTS.iter().map(|(service, what, ..)| (*service, *what))).collect();
    let table = table();
    let rows: Vec<_> = table.keys().map(|(service, what)| (service.as_str(), what.as_str())).collect();
    let unchecked: Vec<_> = rows.iter().filter(|row| !checked.contains(row)).collect();
    let unlisted: Vec<_> = checked.iter().filter(|check| !rows.contains(check)).collect();
    assert!(unchecked.is_empty() && unlisted.is_empty(), "without a check: {unchecked:?}, without a row: {unlisted:?}");
}

/// Finds phrases such as "kept for 30 days" and "lasts seven days".
fn stated_times(text: &str) -> Vec<Duration> {
    let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let time = |at: usize| match words[at..] {
        ["kept" | "cached" | "reused" | "remembered" | "valid" | "works", "for", count, unit, ..]
        | ["lasts" | "expires", count, unit, ..] => amount(count, unit),
        _ => None,
    };
    (0..words.len()).filter_map(time).collect()
}

#[test]
fn the_retention_table_agrees_with_the_api_docs_and_service_pages() {
    let (table, mut missing) = (table(), vec![]);
    let api: Value = serde_json::from_str(&read("services/openapi.json")).unwrap();
    for service in services::all().iter().map(sdk::Service::name) {
        // Read only the hand-written part of the page, because the generated part repeats the API description. Examples
        // are left out, because the durations in them are chosen by the caller.
        let mut text = read(&format!("docs/services/{service}.md")).split("<!-- `").next().unwrap().to_string();
        let parts = [&api["paths"], &api["components"]["schemas"]].map(|part| part.as_object().unwrap());
        for (name, part) in parts.into_iter().flatten() {
            if name.trim_start_matches("/v1/").split(['/', '.']).next() == Some(service) {
                let described = part.get("post").map(|post| json!([post["summary"], post["description"]]));
                text += &described.as_ref().unwrap_or(part).to_string().replace("\\n", " ");
            }
        }
        let rows = table.iter().filter(|((of, _), _)| of == service || of == "every service");
        let listed: Vec<Duration> = rows.map(|(_, cell)| limit(cell)).collect();
        missing
            .extend(stated_times(&text).into_iter().filter(|time| !listed.contains(time)).map(|time| (service, time)));
    }
    assert!(missing.is_empty(), "docs/retention.md lacks {missing:?}");
    assert_eq!(stated_times("It is kept for 2 hours, and lasts a day."), [2, 24].map(Duration::from_hours));
}
