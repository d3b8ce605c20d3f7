//! The rule that the runtime does not know services by name. It asks for the properties that their tables declare.

use super::Finding;
use super::scan::Line;
use super::workspace::{File, Workspace};

const RUNTIME: &[&str] = &["actors/src/", "node/server/src/", "sdk/src/", "guest/src/"];

/// The endings of the paths to which the rule does not apply.
const EXEMPT: &[&str] = &[
    // These describe earlier releases, which cannot declare anything.
    "/released.rs",
    "/released_text.rs",
    // The host of users' code calls a few services itself.
    "guest/src/built_in.rs",
    // This is a test.
    "/simulation.rs",
];

/// The names of services that are also everyday words, as in the media type `image`. They count only where the code
/// around them is about services.
const EVERYDAY: &[&str] = &[
    "address", "crypto", "email", "event", "file", "id", "image", "password", "ping", "search", "secret", "stream",
    "time", "url", "user",
];

pub fn in_runtime(workspace: &Workspace) -> Vec<Finding> {
    let services: Vec<&str> = workspace.manifests().filter_map(service_of).collect();
    let mut findings = Vec::new();
    for file in workspace.rust().filter(|file| applies_to(&file.path)) {
        let lines = file.lines();
        for (at, line) in lines.iter().enumerate().filter(|(_, line)| is_checked(line)) {
            let is_about_services = || mentions_services(line) || is_in_match_on_service(line, &lines[..at]);
            if let Some(name) = services.iter().find(|name| names(line.raw, name, is_about_services)) {
                let message = format!(
                    "the runtime names the service `{name}`: declare a property in its endpoint table, as \
                     docs/internals/properties.md describes"
                );
                findings.push(Finding::new(&file.path, line.number, message));
            }
        }
    }
    findings
}

fn service_of(manifest: &File) -> Option<&str> {
    manifest.path.strip_prefix("services/")?.strip_suffix("/Cargo.toml").filter(|name| !name.contains('/'))
}

fn applies_to(path: &str) -> bool {
    RUNTIME.iter().any(|start| path.starts_with(start)) && !EXEMPT.iter().any(|end| path.ends_with(end))
}

fn is_checked(line: &Line) -> bool {
    let text = line.raw.trim_start();
    let declares_endpoint = text.starts_with("const SERVICE: &'static str");
    text.contains('"') && !(line.test || text.starts_with("//") || declares_endpoint || line.excused("service"))
}

fn mentions_services(line: &Line) -> bool {
    line.code.to_lowercase().contains("service")
}

fn is_in_match_on_service(line: &Line, above: &[Line]) -> bool {
    let indent = |line: &Line| line.code.find(|c: char| c != ' ').and(line.raw.find(|c: char| c != ' '));
    let parent = above.iter().rfind(|other| indent(other).is_some() && indent(other) < indent(line));
    parent.is_some_and(|parent| parent.says("match") && mentions_services(parent))
}

/// Returns whether a string in the line is the service's name, or that of one of its endpoints.
fn names(line: &str, service: &str, is_about_services: impl Fn() -> bool) -> bool {
    let is_endpoint = |text: &str| text.starts_with(|c: char| c.is_ascii_uppercase() || c == '~');
    line.match_indices(&format!("\"{service}")).any(|(at, found)| {
        let rest = &line[at + found.len()..];
        let Some(after) = rest.strip_prefix('"') else {
            // A sentence that begins with an endpoint's name is a message.
            let literal = rest.split('"').next().unwrap_or_default();
            return literal.strip_prefix(['.', ':']).is_some_and(is_endpoint) && !literal.contains(' ');
        };
        let is_json_key = after.starts_with(':');
        let precedes_endpoint = after.strip_prefix(", \"").is_some_and(is_endpoint);
        !is_json_key && (!EVERYDAY.contains(&service) || precedes_endpoint || is_about_services())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(path: &str, text: &str) -> usize {
        let files = [("services/db/Cargo.toml", ""), ("services/user/Cargo.toml", ""), (path, text)];
        in_runtime(&Workspace::of(&files)).len()
    }

    #[test]
    fn the_name_of_a_service_is_refused_only_in_the_runtime() {
        for text in [
            r#"const SLOW: [&str; 1] = ["db"];"#,
            r#"if endpoint.service == "user" {}"#,
            r#"let step = "user.Suspend";"#,
            r#"let scope = "db:Read";"#,
            r#"const POLL: Name = ("user", "Events");"#,
            "match call.service {\n    OTHER => 1,\n\n    \"user\" => 2,\n}",
        ] {
            assert_eq!(count("actors/src/router.rs", text), 1, "{text}");
            for path in ["node/cli/src/push.rs", "actors/src/tests.rs", "actors/src/released.rs"] {
                assert_eq!(count(path, text), 0, "{path}: {text}");
            }
        }
    }

    #[test]
    fn other_uses_of_the_same_words_are_allowed() {
        for text in [
            "match origin {\n    \"user\" => 2,\n}",
            r#"json!({"user": service.owner})"#,
            r#"refuse("user.SignIn must come first")"#,
            r#"let names = ["dbx", "db.timeout"];"#,
            r#"// The service "db" has tables."#,
            r#"    const SERVICE: &'static str = "db";"#,
            r#"let label = "db"; // tidy: service because this is the value of a label"#,
        ] {
            assert_eq!(count("sdk/src/lib.rs", text), 0, "{text}");
        }
    }
}
