//! An item that a read returns can be sent back to the update of M3O's interface.

use super::endpoints;
use super::schema::properties;
use serde_json::{Map, Value, json};

/// Each update that takes the fields of its item at the top level, with a read and the name of the item's type.
const UPDATES: &[(&str, &str, &str)] = &[
    ("app.update", "app.status", "Service"),
    ("contact.update", "contact.read", "ContactInfo"),
    ("function.update", "function.describe", "Func"),
    ("space.update", "space.head", "HeadObject"),
    ("url.update", "url.list", "URLPair"),
    ("user.update", "user.read", "Account"),
];

#[test]
fn an_update_accepts_every_field_of_its_own_item_and_no_other() {
    let all = endpoints();
    let find = |id: &str| all.iter().find(|endpoint| endpoint.id() == id).unwrap();
    for (update, read, item) in UPDATES {
        let reply = (find(read).response)();
        let fields = properties(&reply["$defs"][item]);
        assert!(!fields.is_empty(), "{read} returns no {item}");
        let mut request: Map<String, Value> = fields.keys().map(|name| (name.clone(), json!("1"))).collect();
        find(update).check_json(&request.clone().into()).unwrap_or_else(|error| panic!("{update}: {error}"));
        request.insert("colour".into(), json!("red"));
        assert_eq!(find(update).check_json(&request.into()).unwrap_err().reason, "unknown_field", "{update}");
    }
}
