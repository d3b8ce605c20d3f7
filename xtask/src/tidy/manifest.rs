//! Rules for Cargo manifests: one table of dependencies with a reason for each, and shared lints.

use super::Finding;
use super::workspace::{File, Workspace};
use toml::de::{DeTable, DeValue};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Normal,
    Build,
    Dev,
}

const TABLES: [(&str, Kind); 3] =
    [("dependencies", Kind::Normal), ("dev-dependencies", Kind::Dev), ("build-dependencies", Kind::Build)];

pub struct Dependency {
    pub name: String,
    pub line: usize,
    pub kind: Kind,
    /// Whether the dependency takes its version from the root manifest.
    inherited: bool,
    /// Whether the dependency is one of our own crates, given by its path.
    has_path: bool,
}

/// Parses a manifest. Syntax errors are ignored, because cargo would have reported them when it built xtask.
fn parse(manifest: &File) -> DeTable<'_> {
    DeTable::parse(&manifest.text).map(toml::Spanned::into_inner).unwrap_or_default()
}

fn table<'a>(parent: &'a DeTable<'a>, key: &str) -> Option<&'a DeTable<'a>> {
    parent.get(key)?.get_ref().as_table()
}

fn inherits(table: &DeTable) -> bool {
    table.get("workspace").is_some_and(|value| matches!(value.get_ref(), DeValue::Boolean(true)))
}

/// The dependencies of a package, including those for particular targets.
pub fn dependencies(manifest: &File) -> Vec<Dependency> {
    let root = parse(manifest);
    let targets = table(&root, "target").into_iter().flat_map(|targets| targets.values());
    let parents = std::iter::once(&root).chain(targets.filter_map(|target| target.get_ref().as_table()));
    let mut all: Vec<_> = parents.flat_map(|parent| dependencies_in(manifest, parent)).collect();
    all.sort_by_key(|dependency| dependency.line);
    all
}

fn dependencies_in(manifest: &File, parent: &DeTable) -> Vec<Dependency> {
    let mut found = Vec::new();
    for (key, kind) in TABLES {
        for (name, value) in table(parent, key).into_iter().flatten() {
            let fields = value.get_ref().as_table();
            found.push(Dependency {
                name: name.get_ref().to_string(),
                line: manifest.line_at(name.span().start),
                kind,
                inherited: fields.is_some_and(inherits),
                has_path: fields.is_some_and(|fields| fields.contains_key("path")),
            });
        }
    }
    found
}

/// Each outside crate has a comment on its line that says why it is needed.
pub fn reasons(workspace: &Workspace) -> Vec<Finding> {
    let Some(manifest) = workspace.file("Cargo.toml") else { return Vec::new() };
    let root = parse(manifest);
    let dependencies = table(&root, "workspace").map(|table| dependencies_in(manifest, table)).unwrap_or_default();
    let has_reason = |dependency: &Dependency| {
        let line = manifest.text.lines().nth(dependency.line - 1).unwrap_or_default();
        line.rsplit_once('#').is_some_and(|(_, reason)| reason.trim().len() >= 8)
    };
    let without = dependencies.iter().filter(|dependency| !dependency.has_path && !has_reason(dependency));
    let message = "this dependency has no reason: write `name = … # why it is needed`";
    without.map(|dependency| Finding::new(&manifest.path, dependency.line, message)).collect()
}

/// The versions of outside crates are chosen once, in the root manifest.
pub fn one_table(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for manifest in workspace.manifests() {
        for Dependency { name, line, .. } in dependencies(manifest).iter().filter(|it| !it.inherited && !it.has_path) {
            let message = format!("{name} has its own version here: write `{name}.workspace = true`");
            findings.push(Finding::new(&manifest.path, *line, message));
        }
    }
    findings
}

pub fn lints(workspace: &Workspace) -> Vec<Finding> {
    let without = workspace.manifests().filter(|manifest| !table(&parse(manifest), "lints").is_some_and(inherits));
    without.map(|manifest| Finding::new(&manifest.path, 1, "add `[lints]` with `workspace = true`")).collect()
}

#[cfg(test)]
mod tests {
    use super::super::{clean, found};
    use super::*;

    #[test]
    fn dependencies_are_read_from_all_tables_in_any_form() {
        let text = "[package]\nname = \"x\"\n[dependencies]\na.workspace = true\n# b = 1\n[dev-dependencies]\nb = { workspace = true }\n\
                    [target.'cfg(unix)'.build-dependencies]\nc = \"1\"\n[features]\nd = []\n[dependencies.e]\nversion = \"1\"\n";
        let found = dependencies(&File { path: "x/Cargo.toml".into(), text: text.into() });
        let found: Vec<_> = found.iter().map(|found| (found.name.as_str(), found.line, found.kind)).collect();
        assert_eq!(
            found,
            [("a", 4, Kind::Normal), ("b", 7, Kind::Dev), ("c", 9, Kind::Build), ("e", 12, Kind::Normal)]
        );
    }

    #[test]
    fn a_dependency_needs_a_comment_with_its_reason() {
        let text = "[workspace.dependencies]\nwire = { path = \"wire\" }\na = \"1\"\nb = \"1\" # the HTTP server\nc = \"1\" # !\n[profile.release]\nd = 1\n";
        assert_eq!(found(reasons, "Cargo.toml", text), [3, 5]);
    }

    #[test]
    fn versions_are_in_the_root_manifest() {
        let text = "[dependencies]\na = \"1\"\nb = { workspace = true, optional = true }\nc.workspace = true\n";
        assert_eq!(found(one_table, "wire/Cargo.toml", text), [2]);
    }

    #[test]
    fn a_package_must_inherit_the_workspace_lints() {
        assert_eq!(found(lints, "wire/Cargo.toml", "[package]\n"), [1]);
        clean(lints, "wire/Cargo.toml", "[package]\n\n[lints]\nworkspace = true\n");
    }
}
