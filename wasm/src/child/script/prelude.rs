//! The modules of the prelude, which import each other by relative paths.

macro_rules! modules {
    ($($name:literal,)*) => {
        &[$((concat!("./", $name), include_str!(concat!("../../../prelude/", $name)))),*]
    };
}

const MODULES: &[(&str, &str)] = modules![
    "actor.js",
    "blob.js",
    "bodies.js",
    "body.js",
    "buffer.js",
    "builtins.js",
    "changes.js",
    "client.js",
    "clone.js",
    "collator.js",
    "console.js",
    "crypto.js",
    "curves.js",
    "data-url.js",
    "dates.js",
    "decimals.js",
    "der.js",
    "edition.js",
    "encoding.js",
    "endpoints.js",
    "events.js",
    "express.js",
    "failures.js",
    "fetch.js",
    "flow-options.js",
    "flow-step.js",
    "form.js",
    "globals.js",
    "headers.js",
    "history.js",
    "host.js",
    "intl.js",
    "keys.js",
    "locales.js",
    "main.js",
    "messages.js",
    "network.js",
    "node/asymmetric.js",
    "node/buffer.js",
    "node/ciphers.js",
    "node/crypto.js",
    "node/events.js",
    "node/hashes.js",
    "node/key-objects.js",
    "node/module.js",
    "node/stream.js",
    "node/support.js",
    "node/util.js",
    "numbers.js",
    "races.js",
    "replay.js",
    "require.js",
    "rsa.js",
    "stored.js",
    "subtle.js",
    "symmetric.js",
    "test.js",
    "transforms.js",
    "trigger.js",
    "url.js",
    "visitor.js",
    "webidl.js",
    "workflow.js",
];

/// Returns the source of the module that the prelude imports as `path`.
pub fn source(path: &str) -> Option<&'static str> {
    match path {
        "./packages.js" => Some(crate::PACKAGES),
        "../../client/typescript/actor.js" => Some(include_str!("../../../../client/typescript/actor.js")),
        "../../client/typescript/ids.js" => Some(include_str!("../../../../client/typescript/ids.js")),
        "../../client/typescript/transaction.js" => Some(include_str!("../../../../client/typescript/transaction.js")),
        _ => MODULES.iter().chain(&crate::NODE_BUNDLES).find(|(known, _)| *known == path).map(|(_, source)| *source),
    }
}
