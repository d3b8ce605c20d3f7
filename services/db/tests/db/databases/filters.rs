//! Tests of optional filters, of `distance()` and of the order of numbered fields.

use super::*;

fn found(s: &Sandbox, query: &str, params: Value, order: &str) -> String {
    ids(s, json!({"table": "app/t", "query": query, "params": params, "orderBy": order, "limit": 2}))
}

fn explain(s: &Sandbox, query: &str, params: Value, order: &str) -> ExplainResponse {
    s.ask::<ExplainRequest>(json!({"table": "app/t", "query": query, "params": params, "orderBy": order})).unwrap()
}

fn tasks() -> Sandbox {
    let rules = json!({"read": "org == $user", "update": "true"});
    let s = with_tables(json!({"t": {"indexes": [{"fields": ["org"]}, {"fields": ["status"]}], "rules": rules}}));
    let task = |id, org, status, n| create("t", id, json!({"org": org, "status": status, "n": n}));
    write(&s, [task("a", "x", "open", 1), task("b", "x", "done", 2), task("c", "y", "open", 3)]);
    s
}

const OPTIONAL: &str = "($status is null or status == $status) and ( $org IS NULL or org == $org)";

#[test]
fn an_optional_filter_applies_only_if_its_parameter_has_a_value() {
    let s = tasks();
    let nested = "($low is null or n >= $low and ($high is null or n <= $high) and status != ')') and n < 9";
    for (query, params, expected) in [
        (OPTIONAL, json!({}), "abc"),
        (OPTIONAL, json!({"status": null, "org": "x"}), "ab"),
        (OPTIONAL, json!({"status": "open", "org": "x"}), "a"),
        (nested, json!({"high": 1}), "abc"),
        (nested, json!({"low": 2, "high": null}), "bc"),
        (nested, json!({"low": 2, "high": 2}), "b"),
        ("($orgs is null or org in $orgs)", json!({"orgs": ["y"]}), "c"),
        ("($größe is null or lower(status) startswith $größe)", json!({"größe": null}), "abc"),
        ("status == '($a is null or b)'", json!({}), ""),
    ] {
        assert_eq!(found(&s, query, params.clone(), ""), expected, "{query} with {params}");
    }
    let request = json!({"table": "app/t", "query": OPTIONAL});
    assert_eq!(call::<CountRequest>(&s, Some("x"), request).unwrap().count, 2);
    let plan = explain(&s, OPTIONAL, json!({"status": "done"}), "");
    assert_eq!((&*plan.index, plan.examined), ("status", 1));

    let alone = holding(0, json!([{"id": "a", "status": "open"}, {"id": "b"}]));
    assert_eq!(ids(&alone, json!({"query": OPTIONAL, "params": {"status": "open"}})), "a");
}

#[test]
fn mistakes_around_an_optional_filter_are_refused() {
    let s = tasks();
    for (query, params, why) in [
        (OPTIONAL, json!({"stauts": "open"}), "params.stauts: is not used"),
        ("($a is null or n == $a) and status == $a", json!({"a": null}), "params.a: is null"),
        ("n == 1 and $a is null or n == $a", json!({}), "only as ($a is null or CONDITION)"),
        ("($a is null or n == $a", json!({}), "only as ($a is null or CONDITION)"),
        ("($a is null or größe == $a) and n =", json!({}), "position 35"),
        ("($user is null or org == $user)", json!({}), "$user cannot be optional"),
    ] {
        refused(s.ask::<ReadRequest>(json!({"table": "app/t", "query": query, "params": params})), BAD_QUERY, why);
    }
}

#[test]
fn deletions_writes_and_rules_refuse_an_optional_filter() {
    let (s, why) = (tasks(), "only in a query that reads");
    for params in [json!({}), json!({"status": "open", "org": "x"})] {
        // A read has parsed the same text before.
        found(&s, OPTIONAL, params.clone(), "");
        let deletion = json!({"table": "app/t", "query": OPTIONAL, "params": params});
        refused(s.ask::<DeleteWhereRequest>(deletion), BAD_QUERY, why);
        let write = json!({"op": "delete", "table": "t", "id": "a", "where": OPTIONAL, "params": params});
        refused(transact(&s, None, &[write]), BAD_QUERY, why);
    }
    let rules = json!({"read": "($org is null or org == $user)"});
    refused(set_schema(&s, json!({"tables": {"t": {"rules": rules}}})), BAD_SCHEMA, why);
    assert_eq!(visible(&s, None, "t"), "abc");
}

fn point((lat, lng): (f64, f64)) -> Value {
    json!({"lat": lat, "lng": lng})
}

/// Computes a distance from the chord between two points.
fn metres(a: (f64, f64), b: (f64, f64)) -> f64 {
    let vector = |(lat, lng): (f64, f64)| {
        let (lat, lng) = (lat.to_radians(), lng.to_radians());
        [lat.cos() * lng.cos(), lat.cos() * lng.sin(), lat.sin()]
    };
    let chord = vector(a).iter().zip(vector(b)).map(|(a, b)| (a - b).powi(2)).sum::<f64>().sqrt();
    2.0 * 6_371_008.8 * (chord / 2.0).min(1.0).asin()
}

#[test]
fn distances_agree_with_a_plain_computation_at_the_poles_and_the_date_line() {
    let mut seed = 112_u64;
    let mut up_to = |limit: f64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        limit * ((seed >> 32) as f64 / f64::from(1_u32 << 31) - 1.0)
    };
    let centres = [(90.0, 0.0), (-90.0, 180.0), (0.0, 180.0), (65.0, -180.0), (52.5, 13.4)];
    let mut near = |(lat, lng): (f64, f64)| {
        let spread = if lat.abs() == 90.0 { 180.0 } else { 0.1 };
        let lat = lat + up_to(0.1);
        let lng = lng + up_to(spread);
        (if lat.abs() > 90.0 { lat.signum() * 180.0 - lat } else { lat }, (lng + 540.0_f64) % 360.0 - 180.0)
    };
    let places: Vec<(f64, f64)> = (0..60).map(|n| near(centres[n % 5])).collect();
    let s = with_tables(json!({"t": {"indexes": [{"fields": ["place.lat"]}]}}));
    write(&s, places.iter().enumerate().map(|(n, at)| create("t", format!("n{n}"), json!({"place": point(*at)}))));
    let without_distance = [json!({"lat": 10}), json!({"lat": 91, "lng": 0}), json!("Berlin"), Value::Null];
    write(&s, without_distance.iter().zip(0..).map(|(place, n)| create("t", format!("x{n}"), json!({"place": place}))));

    for round in 0..20 {
        let here = if round < 5 { centres[round] } else { near(centres[round % 5]) };
        let radius = [6000.0, 12_000.0, 3e6, 2.1e7][round / 5];
        let mut sorted: Vec<usize> = (0..places.len()).collect();
        sorted.sort_by(|a, b| metres(here, places[*a]).total_cmp(&metres(here, places[*b])));
        for (query, is_inside) in [("distance(place, $here) < $r", true), ("not distance(place, $here) < $r", false)] {
            let matching = sorted.iter().filter(|n| (metres(here, places[**n]) < radius) == is_inside);
            let params = json!({"here": point(here), "r": radius});
            let request =
                json!({"table": "app/t", "query": query, "params": params, "orderBy": "distance(place, $here)"});
            assert_eq!(ids(&s, request), matching.map(|n| format!("n{n}")).collect::<String>(), "{query}: {params}");
        }
    }
    let plan = explain(&s, "distance(place, $here) <= 5000", json!({"here": point(centres[4])}), "");
    assert!(plan.index == "place.lat" && plan.examined < 12, "{plan:?}");
}

#[test]
fn a_distance_follows_references_and_changes() {
    let s = with_tables(json!({"sites": {}, "t": {"references": {"site": "sites"}}}));
    let site = |id, lat| create("sites", id, json!({"place": point((lat, 0.0))}));
    write(&s, [site("far", 1.0), site("near", 0.01), create("t", "a", json!({}))]);
    write(&s, [create("t", "b", json!({"site": "far"})), create("t", "c", json!({"site": "near"}))]);
    let here = json!({"here": point((0.0, 0.0))});
    assert_eq!(found(&s, "distance(site.place, $here) < 5000", here.clone(), ""), "c");
    assert_eq!(found(&s, "", here.clone(), "distance(site.place, $here)"), "cba");
    assert_eq!(found(&s, "", here.clone(), "distance(site.place, $here) desc, id"), "bca");

    s.meanwhile(|s| write(s, [update("sites", "far", json!({"place": point((0.0, 0.0))}))]));
    let request =
        json!({"table": "app/t", "params": here, "orderBy": "distance(site.place, $here)", "limit": 1, "total": true});
    let pages = s.items(serde_json::from_value::<WatchPageRequest>(request).unwrap()).unwrap();
    let shown = pages.iter().map(|page| json!([page.records[0].0["id"], page.total]));
    assert_eq!(Value::from_iter(shown), json!([["c", 3], ["b", 3]]));

    s.meanwhile(|s| write(s, [update("sites", "near", json!({"place": point((0.0, 9.0))}))]));
    let request = json!({"table": "app/sites", "query": "distance(place, $here) < 5000", "params": here});
    let changes = s.items(serde_json::from_value::<WatchRequest>(request).unwrap()).unwrap();
    assert!(changes.iter().any(|change| change.op == "delete" && change.id == "near"), "{changes:?}");
}

#[test]
fn a_mistaken_distance_is_refused() {
    let place = json!({"properties": {"lat": {"type": "number"}, "lon": {"type": "number"}}});
    let s = with_tables(json!({"t": {}, "typed": {"schema": {"properties": {"place": place}}}}));
    let (near, order) = ("distance(place, $here) < 1", "distance(place, $here)");
    for (mut request, reason, why) in [
        (json!({"query": "distance(lat, lng, 52.5, 13.4) < 5"}), BAD_QUERY, "write distance(FIELD, $point)"),
        (json!({"query": near, "params": {"here": {"lat": 91, "lng": 0}}}), BAD_QUERY, "params.here to be an object"),
        (json!({"query": near, "table": "app/typed"}), BAD_QUERY, "has no field place.lng"),
        (json!({"query": "distance(place, $here) < '5'"}), BAD_QUERY, "distance() is a number"),
        (json!({"orderBy": order, "params": {}}), BAD_ORDER, "params.here to be an object"),
        (json!({"orderBy": "distance(place)", "params": {}}), BAD_ORDER, "write distance(FIELD, $point)"),
        (json!({"orderBy": order, "table": "alone"}), BAD_ORDER, "only the tables of a database"),
    ] {
        request.as_object_mut().unwrap().entry("params").or_insert(json!({"here": point((0.0, 0.0))}));
        refused(s.ask::<ReadRequest>(of_ruled(request)), reason, why);
    }
}

#[test]
fn numbers_sort_by_their_counter_and_equal_only_their_text() {
    let s = with_tables(json!({"t": {"numbers": {"number": {"format": "WO-{n:04}", "per": ["org"]}}}}));
    let numbers = [("d", "WO-10000"), ("b", "WO-999"), ("c", "WO-9999"), ("a", "WO-0999")];
    let writes = numbers.map(|(id, number)| create("t", id, json!({"org": "x", "number": number})));
    s.ask::<TransactRequest>(json!({"database": "app", "writes": writes, "keep_stamps": true})).unwrap();
    write(&s, [create("t", "e", json!({"org": "x"})), create("t", "f", json!({"org": "y"}))]);
    for (condition, order, expected) in [
        ("", "number", "abcde"),
        ("", "number desc", "edcba"),
        ("and number == 'WO-999'", "number", "b"),
        ("and number in ['WO-0999', 'WO-10001']", "number", "ae"),
        ("and number > 'WO-9999'", "number", "de"),
    ] {
        let query = format!("org == 'x' {condition}");
        assert_eq!(found(&s, &query, json!({}), order), expected, "{query}");
        let plan = explain(&s, &query, json!({}), order);
        assert_eq!((&*plan.index, plan.sorts), ("org,natural(number)", false), "{query}");
        assert!(plan.examined as usize <= expected.len() + 2, "{query}: {plan:?}");
    }
    assert_eq!(explain(&s, "org == 'x' and number == 'WO-999'", json!({}), "").examined, 1);
    assert_eq!(found(&s, "org == 'x' and number startswith 'WO-99'", json!({}), "number"), "bc");
    assert_eq!(found(&s, "", json!({}), "number"), "fabcde");
}
