//! Rules for dependencies between layers. A layer is a top-level directory with the packages in it.

use super::Finding;
use super::manifest::{Kind, dependencies};
use super::workspace::Workspace;

/// A layer, the layers that it may depend on, and those that only its tests and examples may depend on.
const LAYERS: &[(&str, &[&str], &[&str])] = &[
    ("wire", &[], &[]),
    ("sdk", &["wire"], &[]),
    ("charset", &[], &[]),
    ("guest", &["sdk", "wire"], &["services"]),
    ("places", &[], &[]),
    ("services", &["charset", "guest", "places", "sdk", "wire"], &[]),
    ("storage", &["wire"], &[]),
    ("cluster", &["charset", "storage", "wire"], &[]),
    ("actors", &["cluster", "storage", "sdk", "wire"], &["services"]),
    ("backup", &["cluster", "storage", "wire"], &[]),
    ("migrations", &["sdk", "guest", "services", "wire"], &[]),
    ("client", &["charset", "wire", "services"], &[]),
    ("confine", &[], &[]),
    ("wasm", &["charset", "wire", "guest", "confine"], &[]),
    ("sql", &["wire", "services", "confine"], &[]),
    (
        "node",
        &[
            "charset",
            "wire",
            "sdk",
            "guest",
            "services",
            "storage",
            "cluster",
            "actors",
            "backup",
            "migrations",
            "client",
            "wasm",
            "sql",
        ],
        &[],
    ),
    ("simulations", &["wire", "sdk", "guest", "services", "storage", "cluster", "actors", "backup", "client"], &[]),
    ("tests", &["client", "sdk", "services", "wire"], &[]),
    ("benchmarks", &["client", "services", "wire"], &[]),
    ("fuzz", &["services", "wire"], &[]),
    ("examples", &["node", "sdk", "wire", "client", "services"], &["simulations"]),
    ("xtask", &[], &[]),
];

/// Each of these crates is used by one layer, so that it can be replaced in one place.
const OWNED: &[(&str, &[&str])] = &[
    ("bincode", &["wire"]),
    ("chardetng", &["charset"]),
    ("rocksdb", &["storage"]),
    ("raft", &["cluster"]),
    ("chitchat", &["cluster", "simulations"]),
    ("ractor", &["actors"]),
    ("axum", &["node"]),
    ("wasmtime", &["wasm"]),
    ("rusqlite", &["sql", "benchmarks"]),
];

pub fn direction(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for manifest in workspace.manifests() {
        let layer = manifest.layer();
        let Some((_, may, tests_may)) = LAYERS.iter().find(|(name, ..)| *name == layer) else {
            findings.push(Finding::new(
                &manifest.path,
                1,
                "add this directory to xtask/src/tidy/layers.rs, with the layers that it may use",
            ));
            continue;
        };
        for dependency in dependencies(manifest) {
            let Some(used) = layer_of(&dependency.name) else { continue };
            let for_tests = dependency.kind == Kind::Dev;
            let allowed = used == layer || may.contains(&used) || for_tests && tests_may.contains(&used);
            // In the `node` layer, only the binary may link `services`, `wasm` and `sql`. Otherwise the server crate
            // would be recompiled after every edit to a service, or would wait for an engine to compile.
            let links_catalogue = ["services", "wasm", "sql"].contains(&dependency.name.as_str())
                && layer == "node"
                && manifest.path != "node/Cargo.toml";
            // The same holds for `migrations`, but a rollback reads the saved releases of earlier formats through it.
            let links_migrations = dependency.name == "migrations"
                && !["node/Cargo.toml", "node/push/Cargo.toml"].contains(&manifest.path.as_str());
            if !allowed || (links_catalogue || links_migrations) && !for_tests {
                let what = format!("this package may not use {}: see xtask/src/tidy/layers.rs", dependency.name);
                findings.push(Finding::new(&manifest.path, dependency.line, what));
            }
        }
    }
    findings
}

/// The layer of one of our packages, or `None` for an outside crate.
fn layer_of(package: &str) -> Option<&'static str> {
    let name = match package.split_once('-') {
        Some(("service", _)) => "services",
        Some(("node", _)) => "node",
        _ => package,
    };
    LAYERS.iter().map(|(layer, ..)| *layer).find(|layer| *layer == name)
}

pub fn owners(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for manifest in workspace.manifests() {
        for dependency in dependencies(manifest) {
            if let Some((name, layers)) = OWNED.iter().find(|(name, _)| *name == dependency.name)
                && !layers.contains(&manifest.layer())
            {
                let what = format!("only {} may depend on {name}: use its wrapper instead", layers.join(", "));
                findings.push(Finding::new(&manifest.path, dependency.line, what));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::super::{clean, found};
    use super::*;

    #[test]
    fn dependencies_go_one_way() {
        let bad = "[dependencies]\nwire.workspace = true\nactors.workspace = true\n";
        assert_eq!(found(direction, "storage/Cargo.toml", bad), [3]);
        clean(direction, "node/Cargo.toml", bad);
    }

    #[test]
    fn tests_may_depend_on_additional_layers() {
        let text = "[package]\n[dev-dependencies]\nservices = { workspace = true }\n";
        clean(direction, "actors/Cargo.toml", text);
        assert_eq!(found(direction, "actors/Cargo.toml", &text.replace("dev-", "")), [3]);
    }

    #[test]
    fn only_the_binary_links_the_catalogue() {
        let text = "[dependencies]\nservice-file.workspace = true\nservices.workspace = true\n";
        assert_eq!(found(direction, "node/server/Cargo.toml", text), [3]);
        clean(direction, "node/Cargo.toml", text);
    }

    #[test]
    fn only_the_binary_and_the_push_link_the_migrations() {
        let text = "[dependencies]\nmigrations.workspace = true\n";
        clean(direction, "node/Cargo.toml", text);
        clean(direction, "node/push/Cargo.toml", text);
        assert_eq!(found(direction, "node/server/Cargo.toml", text), [2]);
        assert_eq!(found(direction, "services/db/Cargo.toml", text), [2]);
    }

    #[test]
    fn a_layer_that_is_missing_from_the_table_is_reported() {
        assert_eq!(found(direction, "helpers/Cargo.toml", ""), [1]);
    }

    #[test]
    fn a_crate_reserved_for_one_layer_is_rejected_in_others() {
        let text = "[dev-dependencies]\nbincode.workspace = true\n";
        assert_eq!(found(owners, "storage/Cargo.toml", text), [2]);
        clean(owners, "wire/Cargo.toml", text);
    }
}
