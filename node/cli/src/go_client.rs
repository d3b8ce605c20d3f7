//! Writes the Go client: the files of `client/go`, and a generated package for each service.

use crate::go_types;
use node_command::failure::Failure;
use node_command::linked;
use serde_json::Value;
use std::path::Path;
use wire::endpoint::property::Property;

const MODULE: &str = include_str!("../../../client/go/go.mod");
const ACCOUNT_DOCUMENT: &str = include_str!("../../../client/account.openapi.json");
const SOURCES: [(&str, &str); 9] = [
    ("go.mod", MODULE),
    ("LICENSE", include_str!("../../../LICENSE")),
    ("README.md", include_str!("../../../client/go/README.md")),
    ("client.go", include_str!("../../../client/go/client.go")),
    ("errors.go", include_str!("../../../client/go/errors.go")),
    ("json.go", include_str!("../../../client/go/json.go")),
    ("serve.go", include_str!("../../../client/go/serve.go")),
    ("stream.go", include_str!("../../../client/go/stream.go")),
    ("transport.go", include_str!("../../../client/go/transport.go")),
];

/// Writes the module to a folder that is empty or holds an earlier copy.
pub fn write(folder: &Path) -> Result<(), Failure> {
    let is_empty = std::fs::read_dir(folder).map_or(true, |mut files| files.next().is_none());
    let module = charset::read(folder.join("go.mod")).unwrap_or_default();
    if !is_empty && (module.lines().next() != MODULE.lines().next() || !folder.join("account/types.go").is_file()) {
        return Err(Failure::Usage(format!("{} holds other files: choose an empty folder", folder.display())));
    }
    let services = sdk::describe::openapi::openapi(linked::services(), node_server::VERSION);
    let account: Value = serde_json::from_str(ACCOUNT_DOCUMENT).expect("the checked-in document is JSON");
    let generated = [account, services].map(|document| go_types::packages(&document, &widens)).concat();
    for (name, text) in SOURCES.into_iter().chain(generated.iter().map(|(name, text)| (name.as_str(), text.as_str()))) {
        let path = folder.join(name);
        let written =
            std::fs::create_dir_all(path.parent().unwrap_or(folder)).and_then(|()| std::fs::write(&path, text));
        written.map_err(|why| Failure::Run(format!("cannot write {}: {why}", path.display())))?;
    }
    Ok(())
}

/// See [`go_types::Widens`].
fn widens(service: &str, field: &str) -> bool {
    let endpoints = linked::services().iter().filter(|it| it.name() == service).flat_map(|it| it.endpoints());
    let mut properties = endpoints.flat_map(|endpoint| endpoint.properties());
    properties.any(|property| match property {
        Property::NeverEmpty(name) => name == field,
        Property::Targets(targets) => targets.iter().any(|(name, _)| *name == field),
        _ => false,
    })
}
