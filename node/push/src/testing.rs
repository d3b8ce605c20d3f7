//! A toolchain and projects for tests, without files.

use crate::apply::rehearsal::Rehearsal;
use crate::error::Result;
use crate::model::archive::{self, Files};
use crate::model::file::File;
use crate::model::project::Script;
use crate::tools::{Imports, Toolchain, Tools};
use guest::engine::SharedEngine;
use sdk::Service;
use std::path::Path;
use std::sync::LazyLock;

pub static TOOLS: Tools = Tools::new(&InMemory);

/// Each script's text is a comment with its path, and each site is one page.
struct InMemory;

impl Toolchain for InMemory {
    fn services(&self) -> &[Service] {
        static ALL: LazyLock<Vec<Service>> = LazyLock::new(services::all);
        &ALL
    }

    fn engine(&self) -> Option<SharedEngine> {
        None
    }

    fn script(&self, file: &Path, _: Imports) -> Result<Script> {
        Ok(Script { runtime: "js".into(), source: Some(format!("// {}", file.display())), upload: None })
    }

    fn has_imports(&self, _: &Path, _: &[u8]) -> bool {
        false
    }

    fn archive(&self, _: &Path) -> Result<Vec<u8>, String> {
        archive::pack(&Files::from([("index.html".into(), b"<p>".into())])).map_err(|why| why.detail())
    }

    fn upgrade_saved_release(&self, saved: &mut serde_json::Value) -> Result<()> {
        migrations::upgrade_saved_release(saved);
        Ok(())
    }
}

pub fn parse(text: &str) -> File {
    File::parse(Path::new(""), text).unwrap()
}

pub fn empty_account(scopes: &[String]) -> Rehearsal {
    Rehearsal::start(&TOOLS, &crate::runtime().unwrap(), scopes)
}
