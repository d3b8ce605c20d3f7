//! Checks the files that are generated from the node's own declarations. `cargo xtask openapi` regenerates them.
//!
//! These are not unit tests, because selecting those would compile the unit tests of every crate in the workspace.

use node_server::settings::api::SettingInfo;
use sdk::describe::openapi::{Options, document};

/// Checks that the file at `path`, relative to the repository's root, equals the text that `derive` generates from its
/// current content.
fn check(path: &str, derive: impl FnOnce(&str) -> String) {
    let file = format!("{}/../../{path}", std::env::var("CARGO_MANIFEST_DIR").unwrap());
    let current = std::fs::read_to_string(&file).unwrap();
    let derived = derive(&current);
    if std::env::var_os("COMMONS_WRITE_DERIVED").is_some() {
        return std::fs::write(file, derived).unwrap();
    }
    assert!(current == derived, "{path} is out of date: run `cargo xtask openapi`");
}

#[test]
fn the_derived_settings_page_lists_every_setting() {
    const MARKER: &str = "<!-- settings:begin -->\n";
    let mut table = String::from("| Key | Type | Default | Description |\n|---|---|---|---|\n");
    for setting in node_server::settings::describe(&services::all()) {
        let SettingInfo { key, kind, choices, secret, default_value, description, .. } = setting;
        let kind = match kind.as_str() {
            _ if secret => "secret".into(),
            "choice" => format!("`{}`", choices.join("`, `")),
            _ => kind,
        };
        let default = default_value.map(|value| format!("`{value}`")).unwrap_or_default();
        let cells = [format!("`{key}`"), kind, default, description].map(|cell| cell.replace('|', "\\|"));
        table += &format!("| {} |\n", cells.join(" | "));
    }
    check("docs/operations/settings.md", |page| format!("{}{MARKER}{table}", page.split_once(MARKER).unwrap().0));
}

#[test]
fn the_derived_account_document_is_up_to_date() {
    let described = node_server::ingress::http::describe_account();
    let derived = document(described, node_server::VERSION, &Options::default());
    check("client/account.openapi.json", |_| format!("{derived:#}\n"));
}
