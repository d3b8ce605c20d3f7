//! Runs a project's seed script, which fills a new preview with data.

use super::account::Account;
use crate::api::code::{self, CallMigration, ScriptStep};
use crate::apply::deploy;
use crate::error::{Error, Result};
use crate::model::file::File;
use crate::model::kind::Kind;
use crate::read::migrations;
use crate::tools::Imports;
use std::path::PathBuf;

/// The temporary function that runs the script.
const FUNCTION: &str = "commons-seed";

impl File {
    /// Returns the project's seed script, if it has one.
    pub fn seed(&self) -> Result<Option<PathBuf>> {
        let mut found = ["seed.js", "seed.ts"].map(|name| self.folder.join(name)).into_iter().filter(|it| it.exists());
        match (found.next(), found.next()) {
            (Some(_), Some(_)) => Err(Error::Usage("the project has both seed.js and seed.ts: remove one".into())),
            (only, _) => Ok(only),
        }
    }
}

impl Account {
    pub fn seed(&self, path: &std::path::Path) -> Result<()> {
        let api = &self.api;
        let code = migrations::load_seed(api.tools.chain.script(path, Imports::Bundle)?)?;
        let call = CallMigration { name: FUNCTION.into(), request: ScriptStep::default() };
        let ran =
            deploy::run(api, Kind::Function, FUNCTION, &code, None).and_then(|_| api.write(code::CALL_MIGRATION, call));
        // The function has all the scopes of the token.
        let deleted = api.write(code::FUNCTION.delete, String::from(FUNCTION).into());
        ran.map_err(|why| Error::Run(format!("{}: {}", path.display(), why.detail()))).and(deleted.map(drop))
    }
}
