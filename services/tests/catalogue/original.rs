//! Names and types of fields are the original's; what we added is listed here, so that nothing is added by accident.

use super::catalogue;
use super::schema::properties;
use sdk::{Endpoint, Kind};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Endpoint, side, field, type: the additions that the catalogue's pages ask for.
const ADDED: &[(&str, &str, &str, &str)] = &[
    ("cache.get", "response", "version", "int64"),
    ("cache.set", "request", "if_version", "int64"),
    ("cache.set", "request", "if_absent", "bool"),
    ("cache.set", "response", "version", "int64"),
    ("cache.listkeys", "request", "prefix", "string"),
    ("cache.listkeys", "request", "limit", "int64"),
    ("cache.listkeys", "request", "cursor", "string"),
    ("cache.listkeys", "response", "cursor", "string"),
    ("chat.history", "request", "limit", "int32"),
    ("chat.history", "request", "before", "string"),
    ("chat.history", "request", "after", "string"),
    ("chat.list", "request", "limit", "int64"),
    ("chat.list", "request", "cursor", "string"),
    ("chat.list", "response", "cursor", "string"),
    ("chat.join", "request", "after", "string"),
    ("db.create", "response", "version", "int64"),
    ("db.read", "request", "cursor", "string"),
    ("db.read", "request", "fields", "list of string"),
    ("db.read", "response", "versions", "list of int64"),
    ("db.read", "response", "cursor", "string"),
    ("db.update", "request", "unset", "list of string"),
    ("db.update", "request", "upsert", "bool"),
    ("db.update", "request", "if_version", "int64"),
    ("db.update", "response", "version", "int64"),
    ("db.delete", "request", "if_version", "int64"),
    ("db.count", "request", "query", "string"),
    ("emoji.find", "request", "tone", "int32"),
    ("event.publish", "request", "key", "string"),
    ("event.publish", "response", "id", "string"),
    ("event.consume", "request", "after", "string"),
    ("event.consume", "request", "reset", "bool"),
    ("event.consume", "request", "manual_ack", "bool"),
    ("event.consume", "request", "ack_wait", "int64"),
    ("event.consume", "response", "key", "string"),
    ("event.consume", "response", "gap", "bool"),
    ("file.list", "request", "limit", "int64"),
    ("file.list", "request", "cursor", "string"),
    ("file.list", "response", "cursor", "string"),
    ("file.read", "response", "public", "bool"),
    ("file.read", "response", "url", "string"),
    ("file.save", "request", "if_version", "int64"),
    ("file.delete", "request", "if_version", "int64"),
    ("file.delete", "request", "upload", "string"),
    ("helloworld.call", "request", "language", "Language"),
    ("helloworld.stream", "request", "language", "Language"),
    ("helloworld.stream", "request", "interval_ms", "int64"),
    ("analytics.track", "request", "value", "int64"),
    ("analytics.track", "request", "timestamp", "string"),
    ("analytics.track", "request", "properties", "map of string"),
    ("analytics.track", "request", "id", "string"),
    ("analytics.list", "request", "prefix", "string"),
    ("analytics.list", "request", "limit", "int64"),
    ("analytics.list", "request", "cursor", "string"),
    ("analytics.list", "response", "cursor", "string"),
    ("avatar.generate", "request", "size", "int32"),
    ("avatar.generate", "request", "style", "Style"),
    ("avatar.generate", "request", "background", "string"),
    ("image.upload", "request", "private", "bool"),
    ("image.upload", "request", "variants", "bool"),
    ("image.upload", "request", "ttl", "int64"),
    ("image.resize", "request", "quality", "int32"),
    ("image.resize", "request", "fit", "Fit"),
    ("image.resize", "request", "rotate", "int32"),
    ("image.resize", "request", "flip", "Flip"),
    ("image.resize", "request", "blur", "int32"),
    ("image.resize", "request", "grayscale", "bool"),
    ("image.convert", "request", "quality", "int32"),
    ("location.save", "request", "ttl", "int64"),
    ("location.search", "request", "bounds", "Bounds"),
    ("location.search", "request", "polygon", "list of Point"),
    ("location.search", "request", "cursor", "string"),
    ("location.search", "response", "cursor", "string"),
    ("qr.generate", "request", "format", "Format"),
    ("qr.generate", "request", "inline", "bool"),
    ("qr.generate", "request", "level", "Level"),
    ("qr.generate", "request", "color", "string"),
    ("qr.generate", "request", "background", "string"),
    ("qr.generate", "request", "margin", "int32"),
    ("qr.generate", "request", "logo", "string"),
    ("qr.generate", "request", "dynamic", "bool"),
    ("qr.generate", "request", "wifi", "Wifi"),
    ("qr.generate", "request", "contact", "Contact"),
    ("qr.generate", "request", "event", "Event"),
    ("qr.generate", "request", "payment", "Payment"),
    ("qr.generate", "response", "id", "string"),
    ("qr.generate", "response", "data", "string"),
    ("qr.generate", "response", "link", "string"),
    ("qr.codes", "request", "limit", "int64"),
    ("qr.codes", "request", "cursor", "string"),
    ("qr.codes", "response", "cursor", "string"),
    ("holidays.countries", "request", "country_code", "string"),
    ("holidays.list", "request", "regions", "list of string"),
    ("holidays.list", "request", "types", "list of string"),
    ("holidays.list", "request", "from", "string"),
    ("holidays.list", "request", "to", "string"),
    ("joke.random", "request", "category", "string"),
    ("joke.random", "request", "lang", "string"),
    ("joke.random", "request", "exclude", "list of string"),
    ("id.generate", "request", "count", "int64"),
    ("id.generate", "request", "prefix", "string"),
    ("id.generate", "request", "length", "int64"),
    ("id.generate", "request", "alphabet", "string"),
    ("id.generate", "response", "ids", "list of string"),
    ("time.now", "request", "at", "string"),
    ("time.zone", "request", "at", "string"),
    ("time.zone", "response", "offset_seconds", "int32"),
    ("time.zone", "response", "is_weekend", "bool"),
    ("time.zone", "response", "next_change", "string"),
    ("time.zone", "response", "next_offset_seconds", "int32"),
    ("time.zone", "response", "next_abbreviation", "string"),
    ("otp.generate", "request", "purpose", "string"),
    ("otp.generate", "request", "alphabet", "string"),
    ("otp.generate", "response", "expires_at", "string"),
    ("otp.generate", "response", "attempts_left", "int32"),
    ("otp.validate", "request", "purpose", "string"),
    ("password.generate", "request", "exclude_ambiguous", "bool"),
    ("password.generate", "request", "exclude", "string"),
    ("password.generate", "request", "symbols", "string"),
    ("password.generate", "request", "words", "int32"),
    ("password.generate", "request", "separator", "string"),
    ("password.generate", "request", "count", "int32"),
    ("password.generate", "response", "passwords", "list of string"),
    ("password.generate", "response", "entropy_bits", "int32"),
    ("search.index", "request", "replace", "bool"),
    ("search.search", "request", "limit", "int32"),
    ("search.search", "request", "cursor", "string"),
    ("search.search", "request", "sort", "string"),
    ("search.search", "request", "order", "string"),
    ("search.search", "request", "facets", "list of string"),
    ("search.search", "request", "highlight", "list of string"),
    ("search.search", "response", "matches", "list of Match"),
    ("search.search", "response", "total", "int32"),
    ("search.search", "response", "facets", "list of Facet"),
    ("search.search", "response", "cursor", "string"),
    ("search.createindex", "request", "fields", "list of Field"),
    ("secret.get", "response", "version", "int64"),
    ("secret.get", "response", "ttl", "int64"),
    ("secret.set", "request", "ttl", "int64"),
    ("secret.set", "request", "if_version", "int64"),
    ("secret.set", "request", "if_absent", "bool"),
    ("secret.list", "request", "prefix", "string"),
    ("secret.list", "request", "limit", "int64"),
    ("secret.list", "request", "cursor", "string"),
    ("secret.list", "response", "cursor", "string"),
    ("space.create", "request", "content_type", "string"),
    ("space.create", "request", "metadata", "map of string"),
    ("space.create", "request", "ttl", "int64"),
    ("space.create", "response", "etag", "string"),
    ("space.update", "request", "content_type", "string"),
    ("space.update", "request", "metadata", "map of string"),
    ("space.update", "request", "ttl", "int64"),
    ("space.update", "request", "if_match", "string"),
    ("space.update", "response", "etag", "string"),
    ("space.delete", "request", "if_match", "string"),
    ("space.list", "request", "delimiter", "string"),
    ("space.list", "request", "limit", "int64"),
    ("space.list", "request", "cursor", "string"),
    ("space.list", "response", "folders", "list of string"),
    ("space.list", "response", "cursor", "string"),
    ("space.download", "request", "expires_in", "int64"),
    ("space.upload", "request", "content_type", "string"),
    ("space.upload", "request", "metadata", "map of string"),
    ("space.upload", "request", "ttl", "int64"),
    ("space.upload", "request", "expires_in", "int64"),
    ("space.upload", "request", "max_bytes", "int64"),
    ("sentiment.analyze", "request", "explain", "bool"),
    ("sentiment.analyze", "response", "compound", "double"),
    ("sentiment.analyze", "response", "positivity", "double"),
    ("sentiment.analyze", "response", "positive", "double"),
    ("sentiment.analyze", "response", "neutral", "double"),
    ("sentiment.analyze", "response", "negative", "double"),
    ("sentiment.analyze", "response", "sentences", "list of Scored"),
    ("sentiment.analyze", "response", "terms", "list of Scored"),
    ("spam.classify", "request", "threshold", "double"),
    ("spam.classify", "response", "is_phishing", "bool"),
    ("stream.listchannels", "request", "limit", "int64"),
    ("stream.listchannels", "request", "cursor", "string"),
    ("stream.listchannels", "response", "cursor", "string"),
    ("url.create", "request", "expiresAt", "string"),
    ("url.create", "request", "maxHits", "int64"),
    ("url.list", "request", "limit", "int64"),
    ("url.list", "request", "cursor", "string"),
    ("url.list", "response", "cursor", "string"),
    ("wallet.create", "request", "currency", "string"),
    ("wallet.create", "request", "overdraft_limit", "int64"),
    ("wallet.read", "response", "held", "int64"),
    ("wallet.read", "response", "available", "int64"),
    ("wallet.balance", "response", "held", "int64"),
    ("wallet.balance", "response", "available", "int64"),
    ("wallet.credit", "request", "metadata", "map of string"),
    ("wallet.debit", "request", "metadata", "map of string"),
    ("wallet.transfer", "request", "idempotency_key", "string"),
    ("wallet.transactions", "request", "limit", "int64"),
    ("wallet.transactions", "request", "cursor", "string"),
    ("wallet.transactions", "request", "from", "string"),
    ("wallet.transactions", "request", "to", "string"),
    ("wallet.transactions", "request", "reference", "string"),
    ("wallet.transactions", "request", "include_hidden", "bool"),
    ("wallet.transactions", "response", "cursor", "string"),
    ("wallet.list", "request", "limit", "int64"),
    ("wallet.list", "request", "cursor", "string"),
    ("wallet.list", "response", "cursor", "string"),
    ("wordle.guess", "request", "hard", "bool"),
    ("wordle.guess", "request", "date", "string"),
    ("wordle.guess", "request", "challenge", "string"),
    ("wordle.guess", "response", "share", "string"),
];

/// Service, message, field, type: additions inside of messages.
const ADDED_INSIDE: &[(&str, &str, &str, &str)] = &[
    ("file", "Record", "encoding", "Encoding"),
    ("file", "Record", "size", "int64"),
    ("file", "Record", "version", "int64"),
    ("location", "Entity", "speed", "double"),
    ("location", "Entity", "heading", "double"),
    ("location", "Entity", "metadata", "map of string"),
    ("location", "Entity", "distance", "double"),
    ("space", "ListObject", "size", "int64"),
    ("space", "ListObject", "content_type", "string"),
    ("space", "ListObject", "etag", "string"),
    ("space", "HeadObject", "size", "int64"),
    ("space", "HeadObject", "content_type", "string"),
    ("space", "HeadObject", "etag", "string"),
    ("space", "HeadObject", "metadata", "map of string"),
    ("space", "HeadObject", "ttl", "int64"),
    ("space", "SpaceObject", "size", "int64"),
    ("space", "SpaceObject", "content_type", "string"),
    ("space", "SpaceObject", "etag", "string"),
    ("space", "SpaceObject", "metadata", "map of string"),
    ("holidays", "Country", "first_year", "int32"),
    ("holidays", "Country", "last_year", "int32"),
    ("holidays", "Country", "regions", "list of string"),
    ("holidays", "Holiday", "except_regions", "list of string"),
    ("holidays", "Holiday", "estimated", "bool"),
    ("wallet", "Account", "currency", "string"),
    ("wallet", "Account", "overdraft_limit", "int64"),
    ("wallet", "Transaction", "balance", "int64"),
    ("wallet", "Transaction", "visible", "bool"),
];

/// Service, message: those that the original did not have; only what we added uses them.
const ADDED_MESSAGES: &[(&str, &str)] = &[
    ("file", "Encoding"),
    ("helloworld", "Language"),
    ("avatar", "Style"),
    ("image", "Fit"),
    ("image", "Flip"),
    ("location", "Bounds"),
    ("qr", "Format"),
    ("qr", "Level"),
    ("qr", "Wifi"),
    ("qr", "Contact"),
    ("qr", "Event"),
    ("qr", "Payment"),
    ("search", "Facet"),
    ("search", "Match"),
    ("sentiment", "Scored"),
];

/// Endpoints that the original did not have, in the order of their tables.
const ADDED_ENDPOINTS: &[&str] = &[
    "cache.touch",
    "cache.getdelete",
    "cache.getmany",
    "cache.setmany",
    "chat.update",
    "chat.deletemessage",
    "db.batch",
    "db.aggregate",
    "db.explain",
    "db.createindex",
    "db.dropindex",
    "db.configuretable",
    "db.describetable",
    "db.watch",
    "emoji.demojize",
    "emoji.strip",
    "emoji.describe",
    "emoji.search",
    "emoji.random",
    "emoji.list",
    "holidays.next",
    "holidays.isholiday",
    "holidays.workingdays",
    "holidays.addworkingdays",
    "holidays.longweekends",
    "holidays.export",
    "joke.get",
    "joke.daily",
    "joke.search",
    "joke.categories",
    "sentiment.batch",
    "spam.batch",
    "spam.train",
    "spam.forget",
    "spam.setlists",
    "spam.read",
    "wordle.state",
    "wordle.stats",
    "wordle.leaderboard",
    "wordle.challenge",
    "wordle.delete",
    "event.publishbatch",
    "event.ack",
    "event.nack",
    "event.topics",
    "event.groups",
    "event.delete",
    "file.upload",
    "file.download",
    "analytics.query",
    "analytics.top",
    "analytics.uniques",
    "image.detect",
    "image.list",
    "image.link",
    "location.savebatch",
    "location.track",
    "location.fence",
    "location.follow",
    "location.delete",
    "qr.delete",
    "id.parse",
    "id.sequence",
    "time.convert",
    "time.list",
    "time.batch",
    "otp.enroll",
    "otp.verify",
    "otp.unenroll",
    "password.strength",
    "search.indexmany",
    "search.listindexes",
    "space.copy",
    "space.move",
    "space.deletemany",
    "stream.subscribe",
    "stream.deletemessage",
    "stream.deletechannel",
    "wallet.authorize",
    "wallet.capture",
    "wallet.void",
    "wallet.holds",
    "wallet.statement",
];

fn original() -> Value {
    serde_json::from_str(include_str!("../../interface.json")).expect("interface.json is JSON")
}

/// Field to type, as `int64`, `list of Account`, `map of string`.
type Fields = BTreeMap<String, String>;

fn theirs(fields: &Value) -> Fields {
    let word = |field: &Value| {
        let name = field["type"].as_str().unwrap();
        match (field["repeated"].as_bool(), field["map"].as_bool()) {
            (Some(true), _) => format!("list of {name}"),
            (_, Some(true)) => format!("map of {name}"),
            _ => name.to_string(),
        }
    };
    let fields = fields.as_array().unwrap().iter();
    fields.map(|field| (field["name"].as_str().unwrap().to_string(), word(field))).collect()
}

fn ours(schema: &Value) -> Fields {
    properties(schema).iter().map(|(name, part)| (name.clone(), word(part))).collect()
}

fn word(part: &Value) -> String {
    // A message that may be left out.
    let part = part["anyOf"].get(0).unwrap_or(part);
    if let Some(path) = part["$ref"].as_str() {
        return path.trim_start_matches("#/$defs/").to_string();
    }
    match (part["type"].as_str().unwrap_or_default(), part["format"].as_str()) {
        ("integer" | "number", Some(format)) => format.to_string(),
        ("string", Some("byte")) => "bytes".to_string(),
        ("boolean", _) => "bool".to_string(),
        ("array", _) => format!("list of {}", word(&part["items"])),
        ("object", _) if part["additionalProperties"] == true => "object".to_string(),
        ("object", _) => format!("map of {}", word(&part["additionalProperties"])),
        (other, _) => other.to_string(),
    }
}

fn check(endpoint: &Endpoint, side: &str, schema: &Value, fields: &Value, messages: &Map<String, Value>) {
    let mut want = theirs(fields);
    for (.., field, kind) in ADDED.iter().filter(|(id, at, ..)| *id == endpoint.id() && *at == side) {
        let before = want.insert(field.to_string(), kind.to_string());
        assert_eq!(before, None, "{} {side}: {field} is the original's, no addition", endpoint.id());
    }
    assert_eq!(ours(schema), want, "{} {side}", endpoint.id());
    for (name, part) in schema["$defs"].as_object().into_iter().flatten() {
        let Some(fields) = messages.get(name) else {
            let added = ADDED_MESSAGES.contains(&(endpoint.service, name.as_str()));
            assert!(added, "{} {side}: the original has no message {name}", endpoint.id());
            continue;
        };
        let mut want = theirs(fields);
        let ours_too = ADDED_INSIDE.iter().filter(|(service, at, ..)| *service == endpoint.service && at == name);
        for (.., field, kind) in ours_too {
            let before = want.insert(field.to_string(), kind.to_string());
            assert_eq!(before, None, "{name}: {field} is the original's, no addition");
        }
        assert_eq!(ours(part), want, "{} {side} {name}", endpoint.id());
    }
}

/// Those of this repository, so that none is dropped from `interface.json` and its test with it.
#[test]
fn every_service_of_the_original_is_compared() {
    let names = [
        "analytics",
        "avatar",
        "cache",
        "chat",
        "db",
        "emoji",
        "event",
        "file",
        "helloworld",
        "holidays",
        "id",
        "image",
        "location",
        "joke",
        "mq",
        "otp",
        "password",
        "qr",
        "search",
        "secret",
        "space",
        "sentiment",
        "spam",
        "stream",
        "time",
        "url",
        "wallet",
        "wordle",
    ];
    let original = original();
    let known: Vec<&str> =
        original["services"].as_array().unwrap().iter().filter_map(|of| of["name"].as_str()).collect();
    assert!(names.iter().all(|name| known.contains(name)), "{known:?}");
}

#[test]
fn endpoints_and_fields_are_the_originals() {
    let original = original();
    let known = original["services"].as_array().unwrap();
    for (service, table) in catalogue() {
        // A service that M3O never had is all its author's.
        let Some(of) = known.iter().find(|known| known["name"] == service.name()) else { continue };
        let messages = of["messages"].as_object().unwrap();
        for their in of["endpoints"].as_array().unwrap() {
            let endpoint = table.iter().find(|endpoint| their["name"] == endpoint.name);
            let endpoint = endpoint.unwrap_or_else(|| panic!("{} has no {}", service.name(), their["name"]));
            assert_eq!(endpoint.kind == Kind::Stream, their["stream"].as_bool().unwrap(), "{}", endpoint.id());
            check(endpoint, "request", &(endpoint.request)(), &their["request"], messages);
            check(endpoint, "response", &(endpoint.response)(), &their["response"], messages);
        }
        let theirs = of["endpoints"].as_array().unwrap();
        let own = table
            .iter()
            .filter(|endpoint| !endpoint.internal && !theirs.iter().any(|their| their["name"] == endpoint.name));
        let own: Vec<String> = own.map(Endpoint::id).collect();
        let added = ADDED_ENDPOINTS.iter().filter(|id| id.split('.').next() == Some(service.name()));
        assert!(added.eq(own.iter()), "{} has endpoints of its own: {own:?}", service.name());
    }
}
