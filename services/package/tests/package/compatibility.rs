//! Tests which changes of an interface count as breaking.

use super::*;

fn original() -> Value {
    json!({"Book": {
        "errors": {"taken": 409},
        "request": {
            "required": ["slot", "size"],
            "properties": {"slot": {"type": "string"}, "size": {"enum": [1, 2]}, "title": {"type": "string"},
                "hours": {"type": "integer", "minimum": 1, "maximum": 8},
                "room": {"oneOf": [{"maximum": 9}, {"minimum": 10}]}},
            "not": {"required": ["old"], "properties": {}},
        },
        "response": {
            "properties": {"all": {"items": {"$ref": "#/$defs/one"}}},
            "$defs": {"one": {"required": ["at"], "properties": {"at": {"maximum": 23}, "id": {"type": "string"}}}},
        },
    }})
}

#[test]
fn only_additions_wider_requests_and_narrower_replies_are_compatible() {
    // Each row sets or, with null, removes one value, and ends with the breaking change that this is.
    #[rustfmt::skip]
    let cases = [
        ("/Count", json!({"request": {"required": ["a"]}}), ""),
        ("/Book/summary", json!("Books"), ""),
        ("/Book/errors/closed", json!(409), ""),
        ("/Book/request/type", json!("object"), ""),
        ("/Book/request/required", json!(["size", "slot"]), ""),
        ("/Book/request/properties/note", json!({"required": ["text"]}), ""),
        ("/Book/request/properties/size", json!({"enum": [2, 1], "description": "People"}), ""),
        ("/Book/response/required", json!(["new"]), ""),
        ("/Book/response/$defs/one/properties/by", json!({}), ""),
        ("/Book/response/properties/all/items", json!({"required": ["at"], "properties": {"at": {"maximum": 23}, "id": {"type": ["string"]}}}), ""),
        ("/Book/request/required", json!(["slot"]), ""),
        ("/Book/request/properties/size/enum", json!([1, 2, 3]), ""),
        ("/Book/request/properties/size/enum", json!(null), ""),
        ("/Book/request/properties/hours", json!({"type": "number", "minimum": 0.5}), ""),
        ("/Book/request/properties/slot/type", json!(["string", "null"]), ""),
        ("/Book/request/properties/title/type", json!(["string", "null"]), "Book.request.title admits null, which has meant a missing value"),
        ("/Book/request/properties/hours/maximum", json!(24), ""),
        ("/Book/response/$defs/one/required", json!(["at", "id"]), ""),
        ("/Book/response/$defs/one/properties/at", json!({"type": "integer", "minimum": 0, "maximum": 12}), ""),
        ("/Book/request/properties/hours/minimum", json!(2), "Book.request.hours changes its minimum"),
        ("/Book/request/properties/title/maxLength", json!(9), "Book.request.title changes its maxLength"),
        ("/Book/request/properties/room/oneOf/0/maximum", json!(10), "Book.request.room.oneOf.0 changes its maximum"),
        ("/Book/request/not/required", json!(null), "Book.request.not.old is removed"),
        ("/Book/response/$defs/one/required", json!(null), "Book.response.all.items.at becomes optional"),
        ("/Book/response/$defs/one/properties/at/maximum", json!(24), "Book.response.all.items.at changes its maximum"),
        ("/Book", json!(null), "Book is removed"),
        ("/Book/reads", json!(true), "Book.reads becomes true"),
        ("/Book/end_users", json!(true), "Book.end_users becomes true"),
        ("/Book/stream", json!(true), "Book.stream becomes true"),
        ("/Book/limit", json!(["20/h"]), ""),
        ("/Book/errors/taken", json!(null), "Book.errors.taken is removed"),
        ("/Book/errors/taken", json!(400), "Book.errors.taken becomes 400"),
        ("/Book/request/required", json!(["slot", "size", "day"]), "Book.request.day is new and required"),
        ("/Book/request/required", json!(["slot", "size", "title"]), "Book.request.title becomes required"),
        ("/Book/request/properties/title", json!(null), "Book.request.title is removed"),
        ("/Book/request/properties/title/default", json!("a"), "Book.request.title changes its default"),
        ("/Book/request/properties/size/enum", json!([1]), "Book.request.size changes its enum"),
        ("/Book/request/additionalProperties", json!(false), "Book.request changes its additionalProperties"),
        ("/Book/request/not/properties/slot", json!({"const": "9"}), "Book.request.not.slot is added"),
        ("/Book/response/$defs/one/properties/id/type", json!("integer"), "Book.response.all.items.id changes its type"),
    ];
    for (path, value, change) in cases {
        let (sandbox, mut new) = (installed(original()), original());
        let (parent, name) = path.rsplit_once('/').unwrap();
        let parent = new.pointer_mut(parent).unwrap().as_object_mut().unwrap();
        let _ = if value.is_null() { parent.remove(name) } else { parent.insert(name.into(), value) };
        let before = sandbox.dump();
        let tried = sandbox.call(prepare(new.clone()).breaking(true).dry_run(true)).unwrap();
        assert_eq!(tried.breaking_changes.concat(), change, "{path}");
        if !change.is_empty() {
            assert!(sandbox.call(prepare(new.clone())).unwrap_err().detail.contains(change));
            assert!(sandbox.call(activate(new.clone())).unwrap_err().is(&BREAKING_CHANGE));
        }
        assert_eq!(sandbox.dump(), before, "{path}");
        sandbox.call(activate(new.clone()).breaking(!change.is_empty())).unwrap();
        assert_eq!(read(&sandbox).unwrap().interface, interface(new));
    }
}
