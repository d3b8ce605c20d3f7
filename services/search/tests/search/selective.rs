//! Tests that selective searches read few rows, and return exactly what reading all postings returns.

use super::*;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use sdk::Read;
use service_search::internals::counts::COUNTS;
use service_search::internals::matcher::Matcher;
use service_search::internals::rows::POSTINGS;
use service_search::internals::{page, rules, shortcuts};
use service_support_query::sort_key::Span;

const WORDS: [&str; 9] = ["the", "cat", "cats", "runs", "running", "dog", "emu", "猫犬", "yak"];

/// Returns a word of [`WORDS`]. The earlier ones are more frequent.
fn word(random: &mut SmallRng) -> &'static str {
    let end = random.random_range(1..=WORDS.len());
    WORDS[random.random_range(0..end)]
}

fn index(sandbox: &Sandbox, id: u32, data: Value) {
    sandbox.ask::<IndexRequest>(json!({"index": "i", "id": id.to_string(), "data": data, "replace": true})).unwrap();
}

/// Returns the response and the cost in reads, with and without shortcuts.
fn both_ways(sandbox: &Sandbox, request: &Value, user: Option<&str>) -> [(SearchResponse, usize); 2] {
    [shortcuts::READS_MAX, 0].map(|budget| {
        sandbox.view("i", |view| {
            let mut matcher = Matcher::new(view).unwrap();
            matcher.shortcuts.reads_left = budget;
            if let Some(rule) = user.and_then(|user| rules::for_user(view, user).unwrap()) {
                matcher.restrict(&rule).unwrap();
            }
            let response = page::run(view, serde_json::from_value(request.clone()).unwrap(), &mut matcher).unwrap();
            (response, matcher.reads + budget - matcher.shortcuts.reads_left)
        })
    })
}

/// Checks each word's stored posting count against its postings, and returns how many words have a stored count.
fn check_counts(sandbox: &Sandbox) -> usize {
    sandbox.view("i", |view| {
        let counts = view.scan(&COUNTS).take(1000).unwrap();
        for (term, count) in &counts {
            let Span { from, to } = Span::under(term.clone());
            assert_eq!(view.scan(&POSTINGS).from(&from).before(&to).take(9999).unwrap().len(), *count as usize);
        }
        counts.len()
    })
}

#[test]
fn a_selective_search_reads_a_small_part_of_the_postings() {
    let sandbox = Sandbox::new(service());
    for n in 0..500 {
        index(&sandbox, n, json!({"t": format!("the cat w{}", n % 250), "n": n, "ok": true, "owner": format!("u{n}")}));
    }
    sandbox.call(SetRulesRequest::default().index("i".into()).read("owner == $user".into())).unwrap();
    for (request, user, total) in [
        (json!({"text": "the cat w7", "fields": ["t"]}), None, 2),
        (json!({"query": r#"t == '"the cat w7"'"#}), None, 2),
        (json!({"query": "ok == true AND t == 'the' AND n == 7"}), None, 1),
        (json!({"query": "n > 100 AND t == 'w7'"}), None, 1),
        (json!({"query": "t == 'w7' AND t != 'cat'"}), None, 0),
        (json!({"query": "t == 'w7'", "sort": "n", "facets": ["ok"]}), None, 2),
        (json!({"query": "t == 'cat'"}), Some("u7"), 1),
    ] {
        let [(fast, few), (slow, many)] = both_ways(&sandbox, &request, user);
        assert_eq!((&fast, fast.total), (&slow, total), "{request}");
        println!("{few} reads instead of {many}: {request}");
        assert!(few * 10 < many, "{few} reads with shortcuts, {many} without: {request}");
    }
}

fn condition(random: &mut SmallRng, depth: u32) -> String {
    let rare = format!("w{}", random.random_range(0..40));
    match random.random_range(0..if depth == 0 { 8 } else { 14 }) {
        0 => format!("t == '{rare}'"),
        1 => format!("t == '{} {}'", word(random), word(random)),
        2 => format!(r#"t == '"{} {}"'"#, word(random), word(random)),
        3 => format!(r#"t == '"{} {rare}"'"#, word(random)),
        4 => format!("n {} {}", ["==", ">", "<=", "!="][random.random_range(0..4)], random.random_range(0..30)),
        5 => format!("u == '{}'", word(random)),
        6 => format!("t != '{}'", word(random)),
        7 => ["t == 'ca*'", "u == '*'"][random.random_range(0..2)].into(),
        8 => format!("NOT ({})", condition(random, depth - 1)),
        9 | 10 => format!("({}) OR ({})", condition(random, depth - 1), condition(random, depth - 1)),
        _ => format!("({}) AND ({}) AND t == '{rare} yak'", condition(random, depth - 1), condition(random, depth - 1)),
    }
}

#[test]
fn search_optimisations_change_no_result_and_posting_counts_stay_exact() {
    for seed in 0..3 {
        let (sandbox, mut random) = (Sandbox::new(service()), SmallRng::seed_from_u64(seed));
        let random = &mut random;
        for step in 0..400 {
            let id = random.random_range(0..200);
            let t = format!("{} {} {} w{}", word(random), word(random), word(random), random.random_range(0..40));
            let n = [random.random_range(0..30), random.random_range(0..30)];
            index(
                &sandbox,
                id,
                if step % 3 == 0 { json!({"t": t}) } else { json!({"t": t, "u": word(random), "n": n}) },
            );
            if step % 7 == 6 {
                sandbox.ask::<DeleteRequest>(json!({"index": "i", "id": id.to_string()})).unwrap();
            }
            if step == 200 && seed > 0 {
                sandbox.ask::<ConfigureIndexRequest>(json!({"index": "i", "language": "english"})).unwrap();
            }
        }
        assert!(check_counts(&sandbox) > 0);
        sandbox.call(SetRulesRequest::default().index("i".into()).read("n >= 0 AND n == 3".into())).unwrap();
        for step in 0..150 {
            let mut request = json!({
                "query": condition(random, 2), "limit": 5, "highlight": ["t", "u"], "facets": ["n"],
                "sort": (["", "", "n", "u"][step % 4]), "order": (["asc", "desc"][random.random_range(0..2)]),
            });
            if step % 3 == 0 {
                request["text"] = format!("{} {} w{}", word(random), word(random), random.random_range(0..40)).into();
            }
            let [(fast, _), (slow, _)] = both_ways(&sandbox, &request, (step % 5 == 0).then_some("ann"));
            assert_eq!(fast, slow, "seed {seed}: {request}");
        }
        for id in 0..200 {
            let _ = sandbox.ask::<DeleteRequest>(json!({"index": "i", "id": id.to_string()}));
        }
        assert_eq!(check_counts(&sandbox), 0);
    }
}
