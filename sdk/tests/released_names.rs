//! Tests that code written against the names of the first release still compiles and works.
#![allow(deprecated)]

use sdk::prelude::*;
use sdk::runtime::{Hear, Heard, Letter, Line, Lines, Machine, Wanted, keys, portable};
use serde_json::json;
use wire::fit::{Fit, Misfit, Origin, Told};

#[test]
fn the_former_names_of_wire_work() {
    let fit = Fit::of(&json!({"type": "object", "properties": {"n": {"type": "integer", "format": "int64"}}}));
    assert_eq!(fit.show(fit.take(json!({"n": "5"}), Origin::Json).unwrap()), json!({"n": "5"}));
    let Misfit { field, told, .. } = fit.take_part(json!({"n": "x"}), Origin::Text).unwrap_err();
    assert_eq!((field.as_str(), told), ("n", Told::Type));
    assert_eq!(wire::limits::words(&json!({"maxItems": 2})), ["up to 2 items"]);
    assert_eq!(wire::Formats::KNOWN.amiss(wire::Format(3)), None);
}

#[test]
fn the_former_names_of_the_sdk_work() {
    let machine: std::sync::Arc<dyn Machine> = std::sync::Arc::new(sdk::Sandbox::new(Service::new("demo", "")));
    assert_eq!(Here::new(machine).node(), 1);
    let (hear, mut line): (Hear, Line) = Lines::default().line();
    assert!(hear.tell("a".into()));
    assert_eq!(futures::executor::block_on(Heard::next(&mut line)).unwrap(), "a");
    assert_eq!(Wanted { limit: 1, skip: 0, cursor: "161".into() }.behind().unwrap(), Some(b"a".to_vec()));
    let table = Table::<u8, ()>::new("t");
    assert_eq!(table.behind(&table.cursor(&7)).unwrap(), Some(7));
    assert_eq!(keys::place_of(keys::RowKey::entity("a", "s", "t", "e").as_bytes()), Some(keys::place("a", "s", "e")));
    assert_eq!((sdk::names::Heard {}, sdk::public::Visit::default().at), (Default::default(), 0));
    let _: Option<(Letter, portable::Holding, portable::Placed)> = None;
    let _ = (Cx::here, sdk::Sandbox::visit, sdk::runtime::gone, portable::due_place, portable::Holding::place);
}
