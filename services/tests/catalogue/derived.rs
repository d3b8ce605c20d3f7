//! Checks the files that are generated from the catalogue and checked in, so that an API change shows in a diff.
//! `cargo xtask openapi` regenerates them.

use sdk::describe::{Described, describe, openapi::openapi};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::PathBuf;

/// Returns the path of each file from the repository's root, and the text that it must have.
fn derived() -> Vec<(String, String)> {
    let document = openapi(&services::all(), env!("CARGO_PKG_VERSION"));
    let document = serde_json::to_string_pretty(&document).expect("a document is plain data");
    let described = describe(&services::all());
    let mut files = vec![
        ("services/openapi.json".into(), document + "\n"),
        ("services/properties.txt".into(), super::properties::table()),
        ("services/package/src/api/built_in.rs".into(), super::properties::for_packages()),
        ("client/tests/client/examples/calls.rs".into(), calls(&described)),
        ("docs/services.md".into(), services_page(&described)),
    ];
    for service in &described {
        let path = format!("docs/services/{}.md", service.name);
        let old = std::fs::read_to_string(root().join(&path)).unwrap_or_default();
        files.push((path, super::pages::page(service, &old)));
    }
    files
}

/// Returns the repository's root. It is read at run time, because clones share a target directory and this binary may
/// have been built in another clone.
fn root() -> PathBuf {
    PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets this variable")).join("..")
}

fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|why| panic!("{path}: {why}"))
}

/// Returns the page as it is on disk, with a new table between its marker lines.
fn services_page(described: &[Described]) -> String {
    const BEGIN: &str = "<!-- services:begin -->\n";
    const END: &str = "<!-- services:end -->\n";
    let page = read("docs/services.md");
    let (before, rest) = page.split_once(BEGIN).expect("docs/services.md has the line <!-- services:begin -->");
    let (_, after) = rest.split_once(END).expect("docs/services.md has the line <!-- services:end -->");
    let rows: String = described.iter().map(row).collect();
    format!("{before}{BEGIN}| Service | Purpose | What it needs |\n|---|---|---|\n{rows}{END}{after}")
}

fn row(Described { name, summary, .. }: &Described) -> String {
    format!("| [`{name}`](services/{name}.md) | {summary} | {} |\n", needs(name))
}

/// Returns the service's external requirements, which its manifest declares as `needs = "…"` in
/// `[package.metadata.commons]`.
fn needs(service: &str) -> String {
    let path = format!("services/{service}/Cargo.toml");
    let manifest: toml::Table = read(&path).parse().unwrap_or_else(|why| panic!("{path}: {why}"));
    let needs =
        manifest["package"].get("metadata").and_then(|metadata| metadata.get("commons")?.get("needs")?.as_str());
    let needs = needs.unwrap_or_else(|| panic!("{path} has no `needs` in [package.metadata.commons]"));
    let known = ["nothing", "a built-in data set", "a data set", "a provider"];
    assert!(known.iter().any(|start| needs.starts_with(start)), "{path}: `needs` must begin with one of {known:?}");
    needs.into()
}

/// Generates Rust code for every example. The client's tests compile it and check the requests that it sends.
///
/// The code is checked in, because a build script would have to compile the services again. `openapi.json` cannot
/// replace them as the source, since it has Rust code for only one example of each endpoint.
fn calls(described: &[Described]) -> String {
    let mut out = String::from(
        "// Every example of the catalogue as the docs print it. Written by `cargo xtask openapi`.\n\
         // tidy: long because it is one list that nobody edits\n\nuse super::*;\n",
    );
    for service in described {
        for endpoint in &service.endpoints {
            for (n, example) in endpoint.examples.iter().enumerate() {
                let name = format!("{}_{}_{}", service.name, endpoint.name.to_lowercase(), n + 1);
                let code = example.rust.replace('\n', "\n    ");
                write!(
                    out,
                    "\nexample!({name}, {:?}, {:?}, {}, |client| {{\n    {code}\n}});\n",
                    service.name,
                    endpoint.name,
                    raw(&example.request.to_string()),
                )
                .expect("writing to a string cannot fail");
            }
        }
    }
    out
}

/// Returns a raw string literal with as many `#` characters as the text needs.
fn raw(text: &str) -> String {
    let fence = (1..)
        .map(|n| "#".repeat(n))
        .find(|fence| !text.contains(&format!("\"{fence}")))
        .expect("the search is unbounded");
    format!("r{fence}\"{text}\"{fence}")
}

#[test]
fn generated_files_are_up_to_date_with_the_catalogue() {
    let root = root();
    for (path, want) in derived() {
        if std::env::var_os("COMMONS_WRITE_DERIVED").is_some() {
            std::fs::write(root.join(&path), &want).unwrap_or_else(|why| panic!("{path}: {why}"));
        }
        let there = std::fs::read_to_string(root.join(&path)).unwrap_or_default();
        let differs = there.lines().zip(want.lines()).position(|(there, want)| there != want);
        assert!(
            there == want,
            "{path} is not what the catalogue says (line {}): `cargo xtask openapi` writes it anew, `git diff` shows what \
             changed for callers",
            differs.unwrap_or(there.lines().count().min(want.lines().count())) + 1
        );
    }
}

#[test]
fn every_service_has_a_category() {
    for service in describe(&services::all()) {
        assert!(!service.category.is_empty(), "{} has no category: M3O's catalogue sorts by it", service.name);
    }
}

#[test]
fn no_two_types_of_a_service_share_a_schema_name() {
    for service in describe(&services::all()) {
        let mut known: BTreeMap<String, Value> = BTreeMap::new();
        let schemas = service.endpoints.iter().flat_map(|endpoint| [&endpoint.request, &endpoint.response]);
        for (name, part) in schemas.flat_map(|schema| schema["$defs"].as_object().into_iter().flatten()) {
            let before = known.entry(name.clone()).or_insert_with(|| part.clone());
            assert_eq!(before, part, "{}: two types are called {name}", service.name);
        }
    }
}
