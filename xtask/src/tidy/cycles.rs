//! Checks that sibling modules have no dependency cycle, so that each can be read without the modules that use it.
//! The rule covers the top level of every crate, the module `service` of every service, and every folder with more than
//! [`LARGE_FOLDER_LINES`] lines of Rust, counting its subfolders.
//!
//! A module depends on a sibling if it has a path starting with `crate` or `super` that names the sibling, or an item
//! that their parent imports from it. Test code does not count. `// tidy: cycle because …` exempts the paths on one
//! line or, in the crate root, the crate's top level.
//!
//! The check reads paths and knows no types, so it does not see a call of a method that a sibling adds to a type.

use super::Finding;
use super::paths::{self, Source};
use super::scan::excuse;
use super::workspace::{File, Workspace};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const LARGE_FOLDER_LINES: usize = 2_000;

/// For each module, the modules that it uses, with the file and line of the first use.
type Graph<'a> = BTreeMap<&'a str, BTreeMap<&'a str, (&'a str, usize)>>;

struct Crate<'a> {
    root: &'a File,
    /// Each file with its module, as a path from the crate root.
    files: Vec<(Vec<String>, &'a File)>,
}

pub fn between_modules(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for krate in crates(workspace) {
        let tests = krate.test_modules();
        for parent in krate.checked_parents() {
            findings.extend(cycles(&graph(&krate.sources(parent, &tests))));
        }
    }
    findings
}

fn cycles(graph: &Graph) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut reported = BTreeSet::new();
    for cycle in graph.keys().filter_map(|module| shortest_cycle(graph, module)) {
        if !reported.insert(BTreeSet::from_iter(cycle.clone())) {
            continue;
        }
        let edge = |pair: &[&str]| {
            let (path, line) = graph[pair[0]][pair[1]];
            format!("{} uses {} at {path}:{line}", pair[0], pair[1])
        };
        let names = cycle.join(" -> ");
        let edges = cycle.windows(2).map(edge).collect::<Vec<_>>().join(", ");
        let (path, line) = graph[cycle[0]][cycle[1]];
        let what = format!("modules form the cycle {names} ({edges}): move what they share into a lower module");
        findings.push(Finding::new(path, line, what));
    }
    findings
}

fn crates(workspace: &Workspace) -> Vec<Crate<'_>> {
    let roots = workspace.rust().filter_map(|root| Some((root_dir(root)?, Crate { root, files: Vec::new() })));
    let mut crates: BTreeMap<&str, Crate> = roots.collect();
    for file in workspace.rust() {
        let Some((dir, krate)) = crates.iter_mut().rfind(|(dir, _)| file.path.starts_with(**dir)) else { continue };
        let name = file.path[dir.len()..].trim_end_matches(".rs").trim_end_matches("/mod");
        let module = if root_dir(file).is_some() { vec![] } else { name.split('/').map(String::from).collect() };
        krate.files.push((module, file));
    }
    crates.into_values().collect()
}

impl<'a> Crate<'a> {
    /// The modules whose children must have no cycle. The crate root is the empty path.
    fn checked_parents(&self) -> Vec<&[String]> {
        let mut sizes: BTreeMap<&[String], usize> = BTreeMap::new();
        for (module, file) in &self.files {
            let lines = file.text.lines().count();
            for depth in 0..=module.len() {
                *sizes.entry(&module[..depth]).or_default() += lines;
            }
        }
        sizes.retain(|module, lines| match module {
            [] => !self.root.text.lines().any(|line| excuse(line, "cycle")),
            [name] if name == "service" && self.root.layer() == "services" => true,
            _ => *lines > LARGE_FOLDER_LINES,
        });
        sizes.into_keys().collect()
    }

    /// The modules that are declared under `#[cfg(test)]`.
    fn test_modules(&self) -> Vec<Vec<String>> {
        let declaring = self.files.iter().filter(|(_, file)| file.text.contains("#[cfg("));
        declaring.flat_map(|(module, file)| paths::read(file, &[], module.clone()).test_modules).collect()
    }

    /// Reads the files of the module `parent`, except those of the modules in `tests`.
    fn sources(&self, parent: &[String], tests: &[Vec<String>]) -> Vec<Source<'a>> {
        self.files
            .iter()
            .filter(|(module, _)| !tests.iter().any(|test| module.starts_with(test)))
            .filter_map(|(module, file)| Some(paths::read(file, parent, module.strip_prefix(parent)?.to_vec())))
            .collect()
    }
}

/// Returns the file's directory if the file is the root of a crate.
fn root_dir(file: &File) -> Option<&str> {
    ["lib.rs", "main.rs"].iter().find_map(|name| file.path.strip_suffix(name)).filter(|dir| dir.ends_with('/'))
}

fn graph<'a>(sources: &'a [Source]) -> Graph<'a> {
    let (owners, mut graph) = (owners(sources), Graph::new());
    for source in sources {
        for path in source.paths.iter().filter(|path| !path.is_excused) {
            let to = path.segments.first().and_then(|name| owners.get(name.as_str()));
            if let (Some(from), Some(to)) = (path.within.first(), to)
                && from != to
            {
                graph.entry(from).or_default().entry(to).or_insert((source.file, path.line));
            }
        }
    }
    graph
}

/// Maps each name in the parent module to the child that it comes from.
fn owners<'a>(sources: &'a [Source]) -> BTreeMap<&'a str, &'a str> {
    let all_paths = || sources.iter().flat_map(|source| &source.paths);
    let modules = sources.iter().map(|source| &source.module).chain(all_paths().map(|path| &path.within));
    let modules: BTreeSet<&str> = modules.filter_map(|module| module.first()).map(String::as_str).collect();
    let mut owners = BTreeMap::new();
    for import in all_paths().filter(|path| path.within.is_empty()) {
        let Some(module) = import.segments.first().and_then(|name| modules.get(name.as_str())) else { continue };
        match import.imported_as.as_deref() {
            Some("*") => {
                let globbed = sources.iter().filter(|source| source.module.starts_with(&import.segments));
                owners.extend(globbed.flat_map(|source| &source.public_items).map(|item| (item.as_str(), *module)));
            }
            name => owners.extend(name.map(|name| (name, *module))),
        }
    }
    owners.extend(modules.iter().map(|module| (*module, *module)));
    owners
}

/// Returns the shortest cycle through `start`, as a path that has `start` at both ends.
fn shortest_cycle<'a>(graph: &Graph<'a>, start: &'a str) -> Option<Vec<&'a str>> {
    let (mut ways, mut seen) = (VecDeque::from([vec![start]]), BTreeSet::new());
    while let Some(way) = ways.pop_front() {
        for &next in graph.get(way.last()?).into_iter().flat_map(BTreeMap::keys) {
            let longer = [&way[..], &[next]].concat();
            if next == start {
                return Some(longer);
            }
            if seen.insert(next) {
                ways.push_back(longer);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn findings(files: &[(&str, &str)]) -> Vec<String> {
        between_modules(&Workspace::of(files)).iter().map(Finding::to_string).collect()
    }

    /// Whether `text` in the file `name` closes a cycle, in a crate whose module `b` uses `a`.
    fn closes_cycle(root: &str, name: &str, text: &str) -> bool {
        let b = "use crate::a::A;\npub struct B;\npub const fn make() {}\n";
        !findings(&[("x/src/lib.rs", root), ("x/src/b.rs", b), (&format!("x/src/{name}"), text)]).is_empty()
    }

    #[test]
    fn a_cycle_is_reported_once_with_a_line_for_each_edge() {
        let files = [
            ("x/src/main.rs", "mod a;\nmod b;\nmod c;\nmod d;\n"),
            ("x/src/a.rs", "\nuse crate::b::B;\n"),
            ("x/src/b/inner.rs", "use crate::{\n    d::D,\n    c::C,\n};\n"),
            ("x/src/c/mod.rs", "fn c() { super::a::a() }\n"),
            ("x/src/d.rs", ""),
        ];
        let expected = "x/src/a.rs:2: modules form the cycle a -> b -> c -> a (a uses b at x/src/a.rs:2, \
                        b uses c at x/src/b/inner.rs:3, c uses a at x/src/c/mod.rs:1): \
                        move what they share into a lower module";
        assert_eq!(findings(&files), [expected]);
    }

    #[test]
    fn every_form_of_a_path_to_another_module_counts_as_a_dependency() {
        for (name, text) in [
            ("a.rs", "use crate::b;"),
            ("a.rs", "use crate::{c::{self, D as E}, b::B};"),
            ("a.rs", "use crate::*;\nfn f() { b::f() }"),
            ("a.rs", "use super::b::*;"),
            ("a.rs", "fn f() { crate::b::f::<u8>() }"),
            ("a.rs", "mod inner { use super::super::b; }"),
            ("a.rs", "mod inner {}\nuse super::b;"),
            ("a/inner.rs", "use super::super::{b, c};"),
            ("a.rs", "#[cfg(test)]\nfn f() { g(); }\nuse crate::b;"),
            ("a.rs", "#[cfg(not(test))]\nuse crate::b;"),
        ] {
            assert!(closes_cycle("", name, text), "{text}");
        }
        assert!(closes_cycle("mod a { use crate::b; }", "c.rs", ""));
    }

    #[test]
    fn using_a_re_export_of_the_crate_root_is_a_dependency_on_its_source_module() {
        assert!(closes_cycle("pub use b::B;", "a.rs", "use crate::B;"));
        assert!(closes_cycle("pub use crate::b::{C, B as Old};", "a.rs", "use super::{Error, Old};"));
        assert!(closes_cycle("pub use b::*;", "a.rs", "use crate::B;"));
        assert!(closes_cycle("pub use self::b::*;", "a.rs", "use crate::make;"));
        assert!(!closes_cycle(
            "pub use b::*;\npub use wire::Error;\npub struct Own;",
            "a.rs",
            "use crate::{Error, Own};"
        ));
    }

    #[test]
    fn comments_tests_macros_and_same_named_modules_do_not_count_as_dependencies() {
        for (name, text) in [
            ("a.rs", "/// See [`crate::b`].\nconst A: &str = \"crate::b\";"),
            ("a.rs", "#[cfg(test)]\nmod tests {\n    use crate::b;\n}"),
            ("a.rs", "#[cfg(test)]\nfn f<T, U>(t: T, u: U) { crate::b::f() }"),
            ("a.rs", "#[cfg(all(test, unix))]\nuse crate::{c, b};"),
            ("a.rs", "macro_rules! m { () => { use $crate::b::B; $crate::b::f() } }"),
            ("a/tests.rs", "use crate::b;"),
            ("a/inner.rs", "use super::b;"),
            ("a.rs", "mod inner { use super::b; }"),
            ("a.rs", "use other::b;\nuse self::b::B;\nuse crate::c::{b, d};"),
            ("bin/tool/main.rs", "mod a { use crate::b; }"),
        ] {
            assert!(!closes_cycle("", name, text), "{text}");
        }
        assert!(!closes_cycle("#[cfg(test)]\npub(crate) mod a;", "a/fixture.rs", "use crate::b;"));
    }

    /// Whether `text` in the file `name` closes a cycle, in a `service` module whose child `b` uses `a`.
    fn closes_cycle_in_service(krate: &str, name: &str, text: &str) -> bool {
        let files = [
            (&*format!("{krate}/src/lib.rs"), "mod service;"),
            (&format!("{krate}/src/service/mod.rs"), "use b::B;\npub struct Own;\n#[cfg(test)]\nmod fixture;"),
            (&format!("{krate}/src/service/b.rs"), "use super::{a::A, fixture};"),
            (&format!("{krate}/src/service/{name}"), text),
        ];
        !findings(&files).is_empty()
    }

    #[test]
    fn the_children_of_a_service_module_are_checked() {
        for (name, text, is_cycle) in [
            ("a.rs", "use super::b;", true),
            ("a.rs", "use super::B;", true),
            ("a.rs", "use super::*;\nfn f() { b::f() }", true),
            ("a/inner.rs", "use crate::{api::C as D, service::b::B};", true),
            ("a/inner.rs", "use super::b;", false),
            ("a.rs", "use super::Own;", false),
            ("a.rs", "use crate::service;\nfn f() { service::b::f() }", true),
            ("a.rs", "use crate::service::{self as parent};\nfn f(b: parent::B) {}", true),
            ("a.rs", "use other::service;\nfn f() { service::b::f() }", false),
            ("a.rs", "use crate::b;\nuse super::super::B;", false),
            ("a.rs", "// tidy: cycle because the grammar is recursive\nuse super::b;", false),
            ("fixture.rs", "use super::b;", false),
        ] {
            assert_eq!(closes_cycle_in_service("services/x", name, text), is_cycle, "{name}: {text}");
        }
        assert!(!closes_cycle_in_service("node", "a.rs", "use super::b;"));
    }

    /// The findings for a folder of so many lines, most of them in a subfolder, whose modules `a` and `b` form a cycle.
    fn findings_in_folder(root: &str, lines: usize) -> Vec<String> {
        findings(&[
            ("x/src/lib.rs", root),
            ("x/src/outer/inner/mod.rs", "pub use b::B;"),
            ("x/src/outer/inner/a.rs", "use super::B;"),
            ("x/src/outer/inner/b.rs", "use crate::outer::inner::a;"),
            ("x/src/outer/inner/c/long.rs", &"\n".repeat(lines - 3)),
            ("x/src/outer/other.rs", "pub struct Other;"),
        ])
    }

    #[test]
    fn a_folder_at_any_depth_is_checked_once_it_has_more_than_two_thousand_lines() {
        assert!(findings_in_folder("", 2_000).is_empty());
        let found = findings_in_folder("", 2_001);
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].starts_with("x/src/outer/inner/a.rs:1: modules form the cycle a -> b -> a"), "{found:?}");
    }

    #[test]
    fn a_large_folder_inside_a_test_module_is_not_checked() {
        assert!(findings_in_folder("#[cfg(test)]\nmod outer;", 2_001).is_empty());
    }

    #[test]
    fn an_exception_in_the_crate_root_does_not_cover_large_folders() {
        assert_eq!(findings_in_folder("// tidy: cycle because both are released", 2_001).len(), 1);
    }

    #[test]
    fn an_exception_covers_its_line_or_the_top_level_if_it_is_in_the_root() {
        let excused = "// tidy: cycle because both are released\nuse crate::b;\n";
        assert!(!closes_cycle("", "a.rs", excused));
        assert!(closes_cycle("", "a.rs", &format!("{excused}use crate::b::B;")));
        assert!(!closes_cycle("// tidy: cycle because both are released", "a.rs", "use crate::b;"));
    }
}
