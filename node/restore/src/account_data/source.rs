//! Reads the rows of an account, whether a node or an export holds them.

use super::calls::try_read_rows;
use super::folder::{self, Manifest, at};
use super::installations::{self, Installations};
use actors::system::account_data::Portable;
use client::Client;
use node_command::failure::Failure;
use std::path::Path;

#[derive(Clone, Copy)]
pub enum Source<'a> {
    Node { client: &'a Client, account: &'a str },
    Export { dir: &'a Path, manifest: &'a Manifest },
}

impl Source<'_> {
    pub async fn installations(self) -> Result<Installations, Failure> {
        match self {
            Source::Node { client, account } => installations::list(client, account).await,
            Source::Export { manifest, .. } => Ok(manifest.installations.clone()),
        }
    }

    /// Passes an installation's rows in `service` to `visit`. The empty id stands for the account itself.
    pub async fn read(
        self,
        installation: &str,
        service: &str,
        mut visit: impl FnMut(Portable) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        match self {
            Source::Node { client, account } => {
                try_read_rows(client, &installations::account(account, installation), service, visit).await
            }
            Source::Export { dir, manifest } => {
                let dir = folder::of_service(dir, installation, service)?;
                for of in manifest.services.iter().filter(|of| of.installation == installation && of.service == service)
                {
                    for row in folder::read(&dir, of, |_| true).map_err(at(&dir))? {
                        visit(row.map_err(at(&dir))?)?;
                    }
                }
                Ok(())
            }
        }
    }
}
