//! Rules for the text of Rust files.

use super::Finding;
use super::scan::{Line, excuse};
use super::workspace::{File, Workspace};

const LINES_MAX: usize = 500;

/// The layers that must be deterministic for a given simulation seed.
const ORDERED: &[&str] = &["cluster", "actors", "storage", "guest", "places", "services", "sdk"];

/// Code that gets its clock, disk, network and randomness as arguments, so that simulations can replay it.
const PURE: &[&str] = &[
    "guest/src/",
    "places/src/",
    "services/",
    "sdk/src/",
    "cluster/src/consensus",
    "cluster/src/placement",
    "cluster/src/topology",
    "node/push/src/model/",
    "node/push/src/plan/",
];

const OUTSIDE: &[&str] = &[
    "SystemTime::now",
    "Instant::now",
    "std::fs",
    "std::net",
    "std::env",
    "thread::spawn",
    "tokio::spawn",
    "rand::rng",
    "rand::random",
    "thread_rng",
    "OsRng",
    "from_os_rng",
];

/// An outside crate, the layer that depends on it, and the only module there that may use it.
const WRAPPED: &[(&str, &str, &str)] = &[
    ("bincode", "wire/", "wire/src/codec"),
    ("raft", "cluster/", "cluster/src/consensus"),
    ("rocksdb", "storage/", "storage/src/state"),
];

/// Reports each line of the wanted files for which `broken` is true, unless the line has an exception for `rule`.
fn lines(
    workspace: &Workspace,
    rule: &str,
    what: &str,
    wanted: impl Fn(&File) -> bool,
    broken: impl Fn(&Line) -> bool,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in workspace.rust().filter(|file| wanted(file)) {
        let lines = file.lines();
        let broken = lines.iter().filter(|line| broken(line) && !line.excused(rule));
        findings.extend(broken.map(|line| Finding::new(&file.path, line.number, what)));
    }
    findings
}

pub fn unfinished(workspace: &Workspace) -> Vec<Finding> {
    let what = "unfinished code: finish it, or return a typed error that says it is not implemented";
    lines(
        workspace,
        "unfinished",
        what,
        |_| true,
        |line| ["todo!", "unimplemented!", "dbg!", "#[ignore"].iter().any(|word| line.says(word)),
    )
}

pub fn sleeps(workspace: &Workspace) -> Vec<Finding> {
    let what = "a sleep hides a race: wait for the condition instead, or add `// tidy: sleep because …`";
    // `clock.sleep(…)` is the injected clock; `fn sleep(` defines one.
    let sleeps = |line: &Line| {
        line.says("thread::sleep")
            || line.says("time::sleep")
            || line.says("sleep_ms")
            || line.says("sleep(") && !line.code.contains(".sleep(") && !line.code.contains("fn sleep(")
    };
    lines(workspace, "sleep", what, |_| true, sleeps)
}

pub fn hash_order(workspace: &Workspace) -> Vec<Finding> {
    let what = "std's hash order differs in each run: use BTreeMap or BTreeSet, or add `// tidy: order because …`";
    lines(
        workspace,
        "order",
        what,
        |file| ORDERED.contains(&file.layer()),
        |line| !line.test && (line.says("HashMap") || line.says("HashSet")),
    )
}

pub fn outside_world(workspace: &Workspace) -> Vec<Finding> {
    let what = "inject the clock, disk, network, threads and randomness, so that simulations can replay this code";
    let pure = |file: &File| PURE.iter().any(|prefix| file.path.starts_with(prefix)) && file.path.contains("/src/");
    lines(workspace, "outside", what, pure, |line| !line.test && OUTSIDE.iter().any(|word| line.says(word)))
}

pub fn biased_select(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in workspace.rust() {
        let lines = file.lines();
        for (at, line) in
            lines.iter().enumerate().filter(|(_, line)| line.says("select!") && !line.code.contains("macro_rules!"))
        {
            let head = lines[at..].iter().take(3).any(|line| line.says("biased"));
            if !head && !line.excused("select") && !line.code.trim_start().starts_with("use ") {
                findings.push(Finding::new(
                    &file.path,
                    line.number,
                    "select! picks at random unless its first word is `biased;`",
                ));
            }
        }
    }
    findings
}

pub fn named_only_at_home(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (name, layer, home) in WRAPPED {
        let what = format!("only {home} may use {name}: add a wrapper there");
        let elsewhere = |file: &File| file.path.starts_with(layer) && !file.path.starts_with(home);
        let path = format!("{name}::");
        findings.extend(lines(workspace, "home", &what, elsewhere, |line| {
            // `crate::raft::` is our own module, which only shares its name with the external crate.
            let ours = line.code.contains(&format!("::{path}"));
            line.says(&path) && !ours || line.says(&format!("use {name}"))
        }));
    }
    findings
}

pub fn length(workspace: &Workspace) -> Vec<Finding> {
    let long =
        |file: &&File| file.text.lines().count() > LINES_MAX && !file.text.lines().any(|line| excuse(line, "long"));
    let what = |file: &File| {
        let count = file.text.lines().count();
        Finding::new(
            &file.path,
            count,
            format!("{count} lines, more than {LINES_MAX}: split it by topic, or add `// tidy: long because …`"),
        )
    };
    workspace.rust().filter(long).map(what).collect()
}

#[cfg(test)]
mod tests {
    use super::super::{clean, found};
    use super::*;

    #[test]
    fn markers_of_unfinished_code_are_reported() {
        let text = "fn a() { todo!() }\n// todo! in a comment\nlet a = \"dbg!\";\n#[ignore = \"slow\"]\nfn b() { unimplemented!() }\n";
        assert_eq!(found(unfinished, "wire/src/a.rs", text), [1, 4, 5]);
    }

    #[test]
    fn a_sleep_needs_a_reason() {
        let text = "std::thread::sleep(d);\nclock.sleep(d);\n// tidy: sleep because a pid file has no event\nthread::sleep(d);\nsleep(d).await;\n";
        assert_eq!(found(sleeps, "node/src/a.rs", text), [1, 5]);
    }

    #[test]
    fn hash_collections_are_rejected_in_deterministic_layers() {
        let text = "use std::collections::HashMap;\n#[cfg(test)]\nmod tests {\n    use std::collections::HashSet;\n}\n";
        assert_eq!(found(hash_order, "actors/src/shard.rs", text), [1]);
        clean(hash_order, "node/src/http.rs", text);
    }

    #[test]
    fn deterministic_code_may_not_read_the_system_clock() {
        let text = "let now = std::time::Instant::now();\nlet t = clock.now();\nuse std::fs;\n";
        assert_eq!(found(outside_world, "cluster/src/consensus/core.rs", text), [1, 3]);
        clean(outside_world, "cluster/src/transport.rs", text);
        clean(outside_world, "services/wallet/tests/wallet/main.rs", text);
    }

    #[test]
    fn select_must_be_biased() {
        let text = "tokio::select! {\n    biased;\n}\nselect! {\n    a = b => {}\n    c = d => {}\n}\n";
        assert_eq!(found(biased_select, "node/src/a.rs", text), [4]);
    }

    #[test]
    fn a_wrapped_library_may_be_used_in_only_one_module() {
        let text = "use raft::RawNode;\nlet a = crate::raft::b();\nlet c = raft::Config::default();\n";
        assert_eq!(found(named_only_at_home, "cluster/src/meta.rs", text), [1, 3]);
        clean(named_only_at_home, "cluster/src/consensus/core.rs", text);
    }

    #[test]
    fn long_files_are_split_or_explained() {
        let text = "fn a() {}\n".repeat(501);
        assert_eq!(found(length, "wire/src/a.rs", &text), [501]);
        clean(length, "wire/src/a.rs", &("// tidy: long because it is one table of codes\n".to_owned() + &text));
    }
}
