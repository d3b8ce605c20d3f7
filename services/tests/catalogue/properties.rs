//! Generates the files that list the endpoints' properties, and checks that the declarations fit their endpoints.

use sdk::{Endpoint, Service};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use wire::endpoint::property::Property::{self, *};

fn built_in() -> Vec<Service> {
    services::all().into_iter().filter(|service| service.properties().contains(&BuiltIn)).collect()
}

fn endpoints() -> Vec<Endpoint> {
    built_in().iter().flat_map(Service::endpoints).cloned().collect()
}

fn words(properties: impl Iterator<Item = Property>) -> String {
    properties.map(|property| format!(" {property:?}")).collect()
}

/// Returns the text of `services/properties.txt`.
pub fn table() -> String {
    let mut out = String::from(
        "# What the endpoint tables declare. Written by `cargo xtask openapi`; see docs/internals/properties.md.\n\
         # The properties of SERVICE.* apply to all of its endpoints.\n\
         # Internal endpoints are listed only if they have properties of their own.\n",
    );
    for service in built_in() {
        out += &format!("\n{}.*{}\n", service.name(), words(service.properties().iter().copied()));
        for endpoint in service.endpoints() {
            let own = words(endpoint.properties().skip(service.properties().len()));
            if endpoint.internal && own.is_empty() {
                continue;
            }
            let flags =
                [(endpoint.internal, " internal"), (endpoint.reads, " reads"), (endpoint.destructive, " destructive")];
            let flags: String = flags.into_iter().filter_map(|(is_set, word)| is_set.then_some(word)).collect();
            out += &format!("{}.{}{flags}{own}\n", service.name(), endpoint.name);
        }
    }
    out
}

/// Returns the text of `services/package/src/api/built_in.rs`.
pub fn for_packages() -> String {
    let services = built_in();
    let with = |property: Property| -> Vec<&str> {
        services.iter().filter(|service| service.properties().contains(&property)).map(Service::name).collect()
    };
    let row = |service: &Service| {
        let grantable = service.endpoints().filter(|endpoint| endpoint.has(Grantable));
        let names: BTreeSet<&str> = grantable.map(|endpoint| endpoint.name).collect();
        format!("    ({:?}, {:?}),\n", service.name(), Vec::from_iter(names).join(" "))
    };
    format!(
        "//! What the endpoint tables allow packages, for programs that do not link every service.\n\
         //! Written by `cargo xtask openapi`. Do not edit it.\n\n\
         /// The services in which an installation has its own data.\n\
         #[rustfmt::skip]\npub const IN_PACKAGES: &[&str] = &{:?};\n\n\
         /// The services to which accounts deploy code.\n\
         #[rustfmt::skip]\npub(super) const HOSTS_CODE: &[&str] = &{:?};\n\n\
         /// Every built-in service, with the endpoints that can be granted.\n\
         #[rustfmt::skip]\npub(super) const GRANTABLE: &[(&str, &str)] = &[\n{}];\n",
        with(InPackages),
        with(HostsCode),
        services.iter().map(row).collect::<String>()
    )
}

#[test]
fn released_endpoints_can_be_granted_exactly_as_before() {
    let all = endpoints();
    for line in include_str!("released_grants.txt").lines().filter(|line| !line.starts_with('#')) {
        let (service, names) = line.split_once(": ").unwrap();
        assert!(services::package::Grant::parse(&format!("{service}:AddedLater")).is_err(), "{service}");
        for word in names.split(' ') {
            let name = word.trim_start_matches('-');
            let endpoint = all.iter().find(|it| (it.service, it.name) == (service, name)).expect(name);
            assert_eq!(endpoint.has(Grantable), name == word, "{service}.{name}");
            let is_parsed = services::package::Grant::parse(&format!("{service}:{name}")).is_ok();
            assert_eq!(is_parsed, name == word, "{service}.{name}");
        }
    }
    assert!(services::package::Grant::parse("poll:Vote").is_ok(), "a user's own service needs no declaration");
}

#[test]
fn properties_reach_the_endpoints_outside_the_table() {
    for (service, table) in services::tables() {
        for endpoint in service.endpoints() {
            let expected: Vec<Property> = match table.iter().find(|it| it.name == endpoint.name) {
                Some(declared) => declared.properties().collect(),
                None if endpoint.name == "~UndoWrites" && endpoint.has(RestoreStep) => continue,
                None if endpoint.name == "~Receive" => [table[0].table_properties, &[PartOfJob]].concat(),
                None => table[0].table_properties.to_vec(),
            };
            assert_eq!(Vec::from_iter(endpoint.properties()), expected, "{}.{}", service.name(), endpoint.name);
        }
    }
}

#[test]
fn a_programs_own_service_gets_no_properties_from_its_name() {
    for name in ["actor", "ai", "package", "poll", "workflow"] {
        assert_eq!(Service::new(name, "Mine").properties(), [], "{name}");
    }
}

#[test]
fn no_endpoint_declares_properties_that_contradict_each_other() {
    for it in endpoints() {
        let changes = it.has(ChangesDefinitions);
        assert!(!(it.reads && (changes || it.has(Destroys))), "{} is declared to only read", it.id());
        let is_closed = it.internal || it.has(NeedsAdmin) || it.has(HostsCode) && changes;
        assert!(!(is_closed && it.has(Grantable)), "{} must not be grantable", it.id());
    }
}

#[test]
fn a_subject_is_read_from_the_field_that_is_declared() {
    let mut checked = 0;
    for endpoint in endpoints() {
        for property in endpoint.properties() {
            let Subject(path) = property else { continue };
            let encoded = |name: &str| {
                let request = path.rsplit('.').fold(json!(name), |inner, field| json!({ field: inner }));
                (endpoint.request_from_json)(request).unwrap()
            };
            assert_eq!(endpoint.subject(&encoded("shop")), Some("shop"), "{}", endpoint.id());
            for unnamed in [encoded(""), encoded(&"x".repeat(300)), vec![]] {
                assert_eq!(endpoint.subject(&unnamed), None, "{}", endpoint.id());
            }
            checked += 1;
        }
    }
    assert!(checked >= 9, "only {checked} endpoints have a subject");
}

/// Returns whether a part of the schema `root` has a field at this dotted path.
fn has_field(root: &Value, part: &Value, path: &str) -> bool {
    if path.is_empty() || part.is_null() {
        return !part.is_null();
    }
    let (field, rest) = path.split_once('.').unwrap_or((path, ""));
    let referred = part["$ref"].as_str().and_then(|target| root.pointer(&target[1..]));
    let mut inner = part["anyOf"].as_array().into_iter().flatten().chain(referred).chain(part.get("items"));
    has_field(root, &part["properties"][field], rest) || inner.any(|inner| has_field(root, inner, path))
}

/// A misspelt field would leave a package's requests unchecked.
#[test]
fn the_fields_that_properties_name_exist() {
    let all = endpoints();
    for endpoint in all.iter().filter(|endpoint| !endpoint.internal) {
        for property in endpoint.properties() {
            let (PublishesTo(path) | FetchesUrl(path) | FetchesLinks(path) | HoldsReleases(path) | Visibility(path)
            | NeverEmpty(path)) = property
            else {
                continue;
            };
            let is_of_table = endpoint.table_properties.contains(&property);
            let meant =
                all.iter().filter(|it| it.service == endpoint.service && (is_of_table || it.name == endpoint.name));
            let mut schemas = meant.map(|it| (it.request)());
            assert!(schemas.any(|schema| has_field(&schema, &schema, path)), "{}: {property:?}", endpoint.id());
        }
    }
}

#[test]
fn a_grantable_endpoint_with_a_url_says_that_it_fetches_it() {
    // These only read a name from the URL.
    let never_fetch = ["image.delete", "youtube.embed"];
    let has_url = |it: &Endpoint| !(it.request)()["properties"]["url"].is_null();
    let unchecked = endpoints().into_iter().filter(|it| it.has(Grantable) && has_url(it) && !it.has(FetchesUrl("url")));
    assert_eq!(unchecked.map(|it| it.id()).collect::<Vec<_>>(), never_fetch);
}

#[test]
fn the_javascript_client_knows_the_fields_that_are_never_empty() {
    let line = |endpoint: &Endpoint| {
        let field = |property| if let NeverEmpty(field) = property { Some(field) } else { None };
        let fields: Vec<&str> = endpoint.properties().filter_map(field).collect();
        let name = format!("{}.{}", endpoint.service, endpoint.name).to_lowercase();
        (!fields.is_empty()).then(|| format!("  {name:?}: {fields:?},"))
    };
    let declared: BTreeSet<String> = endpoints().iter().filter_map(line).collect();
    let listed = include_str!("../../../client/typescript/ids.js").lines().filter(|line| line.starts_with("  \""));
    assert_eq!(listed.map(String::from).collect::<BTreeSet<_>>(), declared);
}
