//! Compares searches with an exact scan, over random writes and for vectors of several shapes.

use super::vectors::{near, pass_seconds, status};
use super::*;
use sdk::Read;
use sdk::memory::ContentCache;
use service_db::internals::vector::candidates::Candidates;
use service_db::internals::vector::estimates::{Block, Estimator, LANES, Levels};
use service_db::internals::vector::{self, codes, values};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

type Shape = fn(usize, f32) -> f32;

struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % end
    }

    /// Returns numbers that are about normally distributed, each changed by `shape` according to its dimension.
    fn vector(&mut self, dimensions: usize, shape: Shape) -> Vec<f32> {
        (0..dimensions).map(|at| shape(at, (0..3).map(|_| self.below(2001) as f32 / 1000.0 - 1.0).sum())).collect()
    }
}

fn cosine(left: &[f32], right: &[f32]) -> f64 {
    let product = |a: &[f32], b: &[f32]| a.iter().zip(b).map(|(a, b)| f64::from(*a) * f64::from(*b)).sum::<f64>();
    product(left, right) / (product(left, left) * product(right, right)).sqrt()
}

#[test]
fn a_page_is_full_current_and_visible_whatever_has_been_written() {
    let (mut hits, mut places) = (0, 0);
    for seed in 0..3 {
        let mut random = Random(seed);
        let sandbox = with_tables(json!({
            "teams": {},
            "t": {
                "vector": {"field": "v", "dimensions": 12},
                "references": {"team": "teams cascade"},
                "rules": {"read": "team.owner == $user"},
            },
        }));
        let team = |n: u64| create("teams", n, json!({"owner": if n == 0 { "ann" } else { "bo" }}));
        write(&sandbox, (0..4).map(team));
        let mut model = BTreeMap::<String, (u64, u64, Option<Vec<f32>>)>::new();
        for round in 0..400 {
            let id = random.below(150).to_string();
            match random.below(100) {
                0 => {
                    let gone = random.below(4);
                    write(&sandbox, [delete("teams", &gone.to_string())]);
                    model.retain(|_, record| record.0 != gone);
                    write(&sandbox, [team(gone)]);
                }
                1..10 => {
                    write(&sandbox, [delete("t", &id)]);
                    model.remove(&id);
                }
                10..25 => sandbox.advance(vector::DELAY),
                kind => {
                    let (team, colour) = (random.below(4), random.below(5));
                    let v = (kind > 30).then(|| random.vector(12, |_, number| number));
                    let record = json!({"team": team.to_string(), "colour": colour, "v": v});
                    write(&sandbox, [json!({"op": "upsert", "table": "t", "id": id, "record": record})]);
                    model.insert(id, (team, colour, v));
                }
            }
            if round % 5 > 0 {
                continue;
            }
            let user = [None, Some("ann"), Some("bo")][random.below(3) as usize];
            let colour = Some(random.below(10)).filter(|colour| *colour < 5);
            let (wanted, limit) = (random.vector(12, |_, number| number), 1 + random.below(8) as usize);
            let is_match = |team: u64, own: u64| {
                user.is_none_or(|user| (user == "ann") == (team == 0)) && colour.is_none_or(|colour| colour == own)
            };
            let matches = model.iter().filter(|(_, record)| is_match(record.0, record.1));
            let scores: BTreeMap<_, _> =
                matches.filter_map(|(id, record)| Some((&**id, cosine(&wanted, record.2.as_ref()?)))).collect();
            let query = colour.map(|colour| format!("colour == {colour}")).unwrap_or_default();
            let page = near(&sandbox, user, json!({"near": wanted, "query": query, "limit": limit})).unwrap();
            assert_eq!(page.records.len(), limit.min(scores.len()), "seed {seed}, round {round}");
            assert!(page.scores.is_sorted_by(|a, b| a >= b));
            let mut ids = BTreeSet::new();
            for (record, score) in page.records.iter().zip(&page.scores) {
                let id = record.0["id"].as_str().unwrap();
                assert!(ids.insert(id) && (scores[id] - score).abs() < 1e-5, "seed {seed}, round {round}");
                hits += usize::from(scores.values().filter(|other| **other > scores[id]).count() < limit);
                places += 1;
            }
        }
    }
    assert!(places > 500 && hits * 100 >= places * 99, "{hits} of {places}");
}

#[test]
fn bounds_hold_and_exclude_most_vectors_of_any_shape() {
    let shapes: [(&str, usize, Shape); 5] = [
        ("even", 384, |_, number| number),
        ("far from the origin", 100, |_, number| number + 5.0),
        ("never negative", 100, |_, number| number.max(0.0)),
        ("a few large dimensions", 384, |at, number| number / (1 + at) as f32),
        ("three dimensions", 3, |_, number| number),
    ];
    for (name, dimensions, shape) in shapes {
        let mut random = Random(1);
        let all: Vec<_> = (0..300).map(|_| random.vector(dimensions, shape)).collect();
        let first: Vec<_> = all[..50].iter().map(|vector| codes::rotated(vector)).collect();
        let centre: Vec<f32> = (0..first[0].len()).map(|at| first.iter().map(|it| it[at] / 50.0).sum()).collect();
        let block: Vec<u8> = (0..).zip(&all).flat_map(|(at, vector)| codes::encode(at, vector, &centre)).collect();
        let block = Block::new(&block, &centre);
        let (mut exceeded, mut read) = (0, 0);
        for _ in 0..10 {
            let wanted = random.vector(dimensions, shape);
            let estimator = Estimator::new(&wanted, &centre);
            let groups = (0..all.len().div_ceil(LANES)).flat_map(|group| estimator.bounds(&block, group));
            let bounds: Vec<f64> = groups.take(all.len()).map(f64::from).collect();
            let unit = values::unit(&wanted);
            let scores: Vec<f64> = all.iter().map(|vector| values::cosine(&unit, &values::to_bytes(vector))).collect();
            let best = scores.iter().copied().fold(-1.0, f64::max);
            exceeded += bounds.iter().zip(&scores).filter(|(bound, score)| bound < score).count();
            read += bounds.iter().filter(|bound| **bound >= best).count();
        }
        assert!(exceeded < 150 && read < 1000, "{name}: of 3000 bounds, {exceeded} are too low and {read} are read");
    }
}

#[test]
fn every_processor_adds_up_the_levels_that_the_signs_select() {
    let mut random = Random(2);
    for (dimensions, is_highest) in [(64, false), (384, false), (4096, false), (4096, true)] {
        let mut next = |end: u64| if is_highest { end - 1 } else { random.below(end) } as u8;
        let levels: Vec<u8> = (0..dimensions).map(|_| next(16)).collect();
        let signs: Vec<[u8; LANES]> = (0..dimensions / 8).map(|_| std::array::from_fn(|_| next(256))).collect();
        let expected: [u16; LANES] = std::array::from_fn(|lane| {
            let selected = (0..dimensions).filter(|at| (signs[at / 8][lane] >> (at % 8)) & 1 == 1);
            selected.map(|at| u16::from(levels[at])).sum()
        });
        let levels = Levels::new(&levels);
        assert_eq!((levels.sums(&signs), levels.portable_sums(&signs)), (expected, expected));
    }
}

/// Returns the bound and the position of every candidate, in their order.
fn candidates(sandbox: &Sandbox, wanted: &[f32], listed: Option<Vec<i64>>, limit: usize) -> Vec<(f32, i64)> {
    sandbox.view("app/", |view| {
        let section = view.read_section("t");
        let state = section.get_or_default(&vector::STATE).unwrap();
        let mut candidates = Candidates::near(&section, &state, wanted, listed, limit).unwrap();
        std::iter::from_fn(|| candidates.next(&section).unwrap()).map(|it| (it.bound, it.position)).collect()
    })
}

#[test]
fn candidates_are_the_same_whether_all_some_or_none_of_the_codes_are_cached() {
    let mut random = Random(3);
    let declared = json!({"t": {"vector": {"field": "v", "dimensions": 12}}});
    let sandbox = with_tables(declared.clone());
    let caches = [0, 6000, 1 << 20].map(|bytes| Arc::new(ContentCache::new(bytes)));
    for round in 0..400 {
        let id = random.below(120).to_string();
        match random.below(10) {
            // The vectors move into their records and out again, and get another centre.
            _ if round == 240 => {
                for tables in [json!({"t": {}}), declared.clone()] {
                    set_schema(&sandbox, json!({"tables": tables})).unwrap();
                    pass_seconds(&sandbox, 10);
                }
            }
            0 => write(&sandbox, [delete("t", &id)]),
            1..4 => sandbox.advance(vector::DELAY),
            _ => {
                let record = json!({"v": random.vector(12, |_, number| number)});
                write(&sandbox, [json!({"op": "upsert", "table": "t", "id": id, "record": record})]);
            }
        }
        // Some gaps are longer than the list of changed blocks.
        if round % 50 < 25 {
            continue;
        }
        let wanted = random.vector(12, |_, number| number);
        let [none, some, all] = caches.each_ref().map(|cache| {
            sandbox.provide(cache.clone());
            candidates(&sandbox, &wanted, None, 1)
        });
        assert_eq!((&some, &all), (&none, &none), "round {round}");
        assert_eq!(all, candidates(&sandbox, &wanted, None, 1000), "round {round}: one pass keeps all");
        assert!(all.is_sorted_by(|one, other| one.0 >= other.0) && all.len() >= status(&sandbox).count as usize);
        let chosen: Vec<_> = all.into_iter().filter(|_| random.below(4) == 0).collect();
        let listed: BTreeSet<i64> = chosen.iter().map(|(_, position)| *position).collect();
        assert_eq!(candidates(&sandbox, &wanted, Some(Vec::from_iter(listed)), 1), chosen, "round {round}");
    }
    let [none, some, all] = caches.map(|cache| cache.used_bytes());
    assert!(none == 0 && some > 3000 && all > some, "{none}, {some} and {all} bytes are cached");
}

/// Stored codes would become meaningless if the rotation or the layout changed.
#[test]
fn a_code_never_changes() {
    let vector: Vec<f32> = (0..100).map(|at| (at % 7) as f32 - 2.5).collect();
    let code = codes::encode(5, &vector, &[0.0; 128]);
    assert_eq!((code.len(), codes::position(&code)), (36, 5));
    assert_eq!(sdk::hex(&code[20..]), "97eedc98eda69725abe44fe95896f69c");
}
