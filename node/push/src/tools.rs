//! What a push borrows from the binary that runs it.

use crate::document::Object;
use crate::error::Result;
use crate::model::kind::{Keys, Kind};
use crate::model::project::Script;
use crate::model::spec::Spec;
use guest::engine::SharedEngine;
use node_server::ingress::Catalogue;
use sdk::Service;
use sdk::describe::{Field, field};
use serde_json::Value;
use std::path::Path;
use std::sync::OnceLock;

/// The key that a push adds to code. No entry of a file has it.
const RELEASE: &str = "release";

/// The binary's services, script engine and bundler.
pub trait Toolchain: Send + Sync {
    fn services(&self) -> &[Service];

    /// Starts the engine that runs scripts, if this machine has a folder for its cache.
    fn engine(&self) -> Option<SharedEngine>;

    /// Reads a script or a WebAssembly file.
    fn script(&self, file: &Path, imports: Imports) -> Result<Script>;

    /// Returns whether a script imports more than types.
    fn has_imports(&self, file: &Path, code: &[u8]) -> bool;

    /// Packs the folder of an app as `app.Upload` takes it.
    fn archive(&self, folder: &Path) -> Result<Vec<u8>, String>;

    /// Migrates the state that a push has saved for a rollback before format 8.
    fn upgrade_saved_release(&self, saved: &mut Value) -> Result<()>;
}

#[derive(Clone, Copy, PartialEq)]
pub enum Imports {
    Bundle,
    /// No bundler runs, and no other file is read.
    Leave,
}

/// A toolchain, with what is derived from its services on first use.
pub struct Tools {
    pub(crate) chain: &'static dyn Toolchain,
    request_fields: [OnceLock<Vec<Field>>; Kind::ALL.len()],
    catalogue: OnceLock<Catalogue>,
}

impl Tools {
    pub const fn new(chain: &'static dyn Toolchain) -> Tools {
        Tools { chain, request_fields: [const { OnceLock::new() }; Kind::ALL.len()], catalogue: OnceLock::new() }
    }

    /// Returns the keys that an entry may have. An empty list allows any key.
    pub(crate) fn keys(&self, kind: Kind) -> Vec<String> {
        let names: Vec<&str> = match kind.keys() {
            Keys::Any => vec![],
            Keys::Listed(keys) => keys.into(),
            Keys::OfRequest { except, more } => {
                let fields = self.request_fields(kind).iter().map(|field| field.name.as_str());
                let own = fields.filter(|name| !except.contains(name) && *name != RELEASE);
                own.chain(more.iter().copied()).collect()
            }
            Keys::InsideRequest => {
                let fields = self.request_fields(kind).iter().flat_map(|all| &all.fields);
                fields.map(|field| field.name.as_str()).collect()
            }
        };
        names.into_iter().map(String::from).collect()
    }

    /// Picks the keys of an entry from a service's reply, in the order of [`Tools::keys`].
    pub(crate) fn spec_in(&self, kind: Kind, mut reply: Object) -> Spec {
        let mut keys = self.keys(kind);
        keys.extend(kind.has_code().then(|| RELEASE.to_string()));
        Spec::new(kind, keys.iter().filter_map(|key| reply.remove_entry(key)).collect())
    }

    /// Returns the fields of the request that sets an entry.
    fn request_fields(&self, kind: Kind) -> &[Field] {
        self.request_fields[kind as usize].get_or_init(|| {
            let (service, name) = kind.endpoints()[0].split_once('.').unwrap_or_default();
            let service = self.chain.services().iter().find(|one| one.name() == service);
            let endpoint = service.and_then(|service| service.public_endpoint(name));
            endpoint.map(|endpoint| field::of(&(endpoint.request)())).unwrap_or_default()
        })
    }

    /// Refuses unless the scopes `wanted` exist, and the scopes `held` allow them.
    pub(crate) fn check_scopes(&self, held: &[String], wanted: &[String]) -> Result<(), wire::Error> {
        node_server::ingress::check_for_code(
            held,
            wanted,
            self.catalogue.get_or_init(|| Catalogue::new(self.chain.services())),
        )
    }

    /// Returns whether a name in a call or a scope is that of an installation.
    pub fn is_installation(&self, name: &str) -> bool {
        let is_linked = || self.chain.services().iter().any(|service| service.name().eq_ignore_ascii_case(name));
        wire::installation::is_name(name) && !name.contains('.') && !is_linked()
    }
}
