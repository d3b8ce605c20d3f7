//! The stored secret and operator token of a data directory, for commands that must handle both the plain form and
//! the encrypted form of a node with a secret source.

use super::token;
use cluster::trust::Secret;
use cluster::trust::file::{self, FILE, Secrets};
use cluster::trust::source::Source;
use cluster::trust::vault::Vault;
use std::io;
use std::path::Path;

/// Writes the secret and the token of a restored directory, encrypted if it has a source.
pub(crate) fn write_restored(data: &Path, secret: &Secret, token: &str, source: Option<&Source>) -> io::Result<()> {
    let vault = source.map(|source| Vault { source: source.clone(), former: Vec::new(), token: Some(token.into()) });
    let secrets = Secrets::of_directory(data, secret.clone(), Vec::new(), vault);
    file::save(&data.join(FILE), &secrets).map_err(io::Error::other)?;
    if source.is_some() { Ok(()) } else { token::adopt(data, token) }
}

/// Returns the operator token of a data directory, in whichever form it is stored. `given` replaces the source that
/// the directory names.
pub fn operator_token(data: &Path, given: Option<&Source>) -> io::Result<String> {
    let kept = match file::is_encrypted(&data.join(FILE)) {
        true => file::load_directory(data, given).map_err(io::Error::other)?.vault.and_then(|vault| vault.token),
        false => token::read(data)?,
    };
    kept.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, format!("{} holds no token", data.display())))
}
