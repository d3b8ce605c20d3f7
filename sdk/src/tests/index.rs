//! Tests that indexes match their rows after every command and hold no stale entries, by comparing them with a model.

use super::{pick, random};
use crate::runtime::Order;
use crate::{Index, Limit, Listing, Read, Reason, Result, Row, Sandbox, Service, Table, Tx, View};
use rand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

wire::endpoints! { demo:
    Command Put(PutRequest) -> Done, key entity;
    Command Drop(DropRequest) -> Done, key entity;
    Query   Get(GetRequest) -> Names, key entity;
    Gather  Rank(RankRequest) -> RankResponse, page(names: String, 3..9, offset);
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct PutRequest {
    entity: String,
    id: u32,
    name: String,
    lasts: bool,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct DropRequest {
    entity: String,
    id: Option<u32>,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct GetRequest {
    entity: String,
    prefix: String,
    backwards: bool,
}
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct RankRequest {
    limit: i64,
    cursor: String,
    offset: i64,
}
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct RankResponse {
    names: Vec<String>,
    cursor: String,
}
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct Names {
    names: Vec<(u32, String)>,
}
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct Done {}

const TAKEN: Reason = Reason::conflict("taken");
static PEOPLE: Table<u32, String> = Table::new("people").expiring().index(&BY_NAME);
static BY_NAME: Index<String, String> =
    Index::new("by_name", |name: &String| (!name.is_empty()).then(|| name.clone())).unique(TAKEN, "taken");
static SIZE: Row<u64> = Row::new("size").expiring().index(&BY_SIZE);
static BY_SIZE: Index<u64, u64> = Index::new("by_size", |size| Some(*size));
const SECOND: Duration = Duration::from_secs(1);

fn put(tx: &mut Tx, req: PutRequest) -> Result<Done> {
    let due = (!req.lasts).then(|| tx.now().plus(SECOND));
    tx.put_at_until(&PEOPLE, &req.id, &req.name, due)?;
    let size = tx.scan(&PEOPLE).take(100)?.len() as u64;
    tx.put_until(&SIZE, &size, due)?;
    Ok(Done {})
}

fn delete(tx: &mut Tx, req: DropRequest) -> Result<Done> {
    match req.id {
        Some(id) => tx.delete_at(&PEOPLE, &id)?,
        None => tx.delete_all()?,
    }
    Ok(Done {})
}

fn get(view: &View, req: GetRequest) -> Result<Names> {
    let found = view.scan_by(&PEOPLE, &BY_NAME);
    let found = if req.backwards { found.backwards() } else { found };
    let (mut names, mut cursor) = (vec![], String::new());
    loop {
        let part = view.scan_by(&PEOPLE, &BY_NAME);
        let part = if req.backwards { part.backwards() } else { part };
        let (page, next) = part.page(Limit { default: 2, max: 2 }, 0, &cursor)?;
        names.extend(page);
        cursor = next;
        if cursor.is_empty() {
            break;
        }
    }
    assert_eq!(names, found.take(100)?, "the pages should add up to the full scan");
    names.retain(|(_, name)| name.starts_with(&req.prefix));
    Ok(Names { names })
}

fn sandbox() -> Sandbox {
    let rank = Listing::of(&SIZE, |entity, size, _: &RankRequest| Some(format!("{entity}{size}"))).by(&BY_SIZE);
    let service = Service::new("demo", "").row(&SIZE).table(&PEOPLE);
    Sandbox::new(service.command(put).command(delete).query(get).gather(rank.backwards()))
}

#[derive(Default)]
struct Model {
    /// Maps an entity and a person's id to the person's name and a flag that is false if the row expires.
    people: BTreeMap<(String, u32), (String, bool)>,
    sizes: BTreeMap<String, (u64, bool)>,
}

#[test]
fn an_index_lists_the_same_rows_in_its_own_order() {
    for seed in 0..300 {
        let random = &mut random(seed);
        let (sandbox, mut model) = (sandbox(), Model::default());
        for _ in 0..random.random_range(1..40) {
            let (entity, id) = (pick(random, &["e", "f", "g"]).to_string(), random.random_range(0..5));
            match random.random_range(0..8) {
                0 => {
                    sandbox.call(DropRequest { entity: entity.clone(), id: None }).unwrap();
                    model.people.retain(|(of, _), _| *of != entity);
                    model.sizes.remove(&entity);
                }
                1 => {
                    sandbox.call(DropRequest { entity: entity.clone(), id: Some(id) }).unwrap();
                    model.people.remove(&(entity, id));
                }
                2 => {
                    sandbox.advance(SECOND);
                    model.people.retain(|_, (_, lasts)| *lasts);
                    model.sizes.retain(|_, (_, lasts)| *lasts);
                }
                3 => sandbox.sweep().unwrap(),
                _ => {
                    let name = pick(random, &["", "a", "a\0", "ab", "b"]).to_string();
                    let lasts = random.random();
                    let other = |((of, n), (has, _)): (&(String, u32), &(String, bool))| {
                        *of == entity && *n != id && !name.is_empty() && *has == name
                    };
                    let taken = model.people.iter().any(other);
                    let put = sandbox.call(PutRequest { entity: entity.clone(), id, name: name.clone(), lasts });
                    assert_eq!(put.is_err_and(|error| error.is(&TAKEN)), taken, "seed {seed}");
                    if !taken {
                        model.people.insert((entity.clone(), id), (name, lasts));
                        let size = model.people.keys().filter(|(of, _)| *of == entity).count() as u64;
                        model.sizes.insert(entity, (size, lasts));
                    }
                }
            }
            check(&sandbox, &model, seed);
        }
        sandbox.advance(SECOND);
        for entity in ["e", "f", "g"] {
            sandbox.call(DropRequest { entity: entity.into(), id: None }).unwrap();
        }
        sandbox.sweep().unwrap();
        assert_eq!(sandbox.row_count(), 0, "seed {seed}");
    }
}

fn check(sandbox: &Sandbox, model: &Model, seed: u64) {
    for entity in ["e", "f", "g"] {
        let mut want: Vec<_> =
            model.people.iter().filter(|((of, _), (name, _))| of == entity && !name.is_empty()).collect();
        want.sort_by_key(|((_, id), (name, _))| (name.clone(), *id));
        let mut want: Vec<_> = want.into_iter().map(|((_, id), (name, _))| (*id, name.clone())).collect();
        for backwards in [false, true] {
            let got = sandbox.call(GetRequest { entity: entity.into(), prefix: String::new(), backwards }).unwrap();
            assert_eq!(got.names, want, "seed {seed}");
            want.reverse();
        }
    }
    let mut sizes: Vec<_> = model.sizes.iter().map(|(entity, (size, _))| (*size, entity)).collect();
    sizes.sort();
    let want: Vec<_> = sizes.iter().rev().map(|(size, entity)| format!("{entity}{size}")).collect();
    let (mut got, mut cursor) = (vec![], String::new());
    loop {
        let page = sandbox.call(RankRequest { limit: 1, cursor, offset: 0 }).unwrap();
        got.extend(page.names);
        cursor = page.cursor;
        if cursor.is_empty() {
            break;
        }
    }
    assert_eq!(got, want, "seed {seed}");
    let behind = sandbox.call(RankRequest { limit: 9, cursor: String::new(), offset: 1 }).unwrap();
    assert_eq!(behind.names, want.get(1..).unwrap_or_default(), "seed {seed}");
}

#[test]
fn a_page_ends_where_a_group_reaches_its_scan_limit() {
    use crate::runtime::{Gathered, PageRequest, Part, merge};
    let line = |place: &str| Gathered { place: place.into(), item: Default::default() };
    let part = |places: &[&str], to: Option<&str>| Part {
        lines: places.iter().map(|place| line(place)).collect(),
        looked_to: to.map(|to| to.as_bytes().to_vec()),
    };
    let wanted = |limit| PageRequest { limit, skip: 0, cursor: String::new() };
    let places = |(lines, cursor): (Vec<Gathered>, String)| {
        let lines: Vec<_> = lines.into_iter().map(|line| String::from_utf8(line.place).unwrap()).collect();
        (lines.concat(), PageRequest { cursor, ..wanted(0) }.after().unwrap().map(|at| String::from_utf8(at).unwrap()))
    };
    let parts = || vec![part(&["b", "d"], Some("e")), part(&["a", "c", "f"], None), part(&[], Some("c"))];
    assert_eq!(places(merge(parts(), &wanted(9), Order::Ascending)), ("abc".into(), Some("c".into())));
    assert_eq!(places(merge(parts(), &wanted(2), Order::Ascending)), ("ab".into(), Some("b".into())));
    let parts = vec![part(&["d", "b"], Some("b")), part(&["c", "a"], None)];
    assert_eq!(places(merge(parts, &wanted(9), Order::Descending)), ("dcb".into(), Some("b".into())));
    assert_eq!(places(merge(vec![part(&[], Some("x"))], &wanted(9), Order::Ascending)), ("".into(), Some("x".into())));
}
