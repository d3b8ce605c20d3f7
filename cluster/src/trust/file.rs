//! Reads and writes the secret file. Its first line is the current secret, and any further lines are secrets that are
//! also accepted. A node with a secret source keeps the file in an encrypted form ([`super::vault`]).

use super::source::{Source, SourceError};
use super::vault::{self, Vault};
use super::{Keyring, Secret, SecretError, TrustError};
use std::fs;
use std::io::{self, Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The file's name in the data directory.
pub const FILE: &str = "secret";

/// The maximum number of secrets in the file. A cluster rotates one secret at a time, so a longer list indicates a
/// mistake.
const LINES_MAX: usize = 8;
/// The size limit of the file, which allows for comments.
const BYTES_MAX: u64 = 4 << 10;

/// The contents of a secret file.
#[derive(Clone, Debug)]
pub struct Secrets {
    pub current: Secret,
    pub accepted: Vec<Secret>,
    /// The file that they were read from, if any. A rotation writes the new secrets there.
    pub(super) file: Option<PathBuf>,
    /// Set if the secrets are stored encrypted.
    pub vault: Option<Vault>,
}

/// Equality ignores how the secrets are stored.
impl PartialEq for Secrets {
    fn eq(&self, other: &Secrets) -> bool {
        (&self.current, &self.accepted) == (&other.current, &other.accepted)
    }
}

/// An error in reading or writing a secret file. Each message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("there is no secret in {}: copy the file from a node of the cluster, or name it with --secret-file (`commons secret new` creates one for a new cluster)", .0.display())]
    Missing(PathBuf),
    #[error("cannot read {}: {error}", path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error("cannot write {}: {error}", path.display())]
    Write { path: PathBuf, error: io::Error },
    #[error("{}, line {line}: {error}", path.display())]
    Line { path: PathBuf, line: usize, error: SecretError },
    #[error("{} holds no secret: copy in the output of `commons secret show` on another node", .0.display())]
    Empty(PathBuf),
    #[error("{} holds more than {LINES_MAX} secrets, or more than {BYTES_MAX} bytes: is it the right file?", .0.display())]
    TooMuch(PathBuf),
    #[error("{0}")]
    Source(#[from] SourceError),
}

impl Secrets {
    /// Creates secrets that have no file.
    pub fn new(current: Secret, accepted: Vec<Secret>) -> Secrets {
        Secrets { current, accepted, file: None, vault: None }
    }

    /// Creates secrets that belong to the secret file of a data directory, without writing it.
    pub fn of_directory(data: &Path, current: Secret, accepted: Vec<Secret>, vault: Option<Vault>) -> Secrets {
        Secrets { current, accepted, file: Some(data.join(FILE)), vault }
    }

    /// Returns the current secret, followed by the accepted ones.
    pub fn all(&self) -> impl Iterator<Item = &Secret> {
        std::iter::once(&self.current).chain(&self.accepted)
    }

    /// Returns a new set of secrets that belongs to the same file, and is stored in the same form.
    pub fn with(&self, current: Secret, accepted: Vec<Secret>) -> Secrets {
        let mut vault = self.vault.clone();
        if let Some(vault) = vault.as_mut().filter(|_| current != self.current) {
            vault.former.push(self.current.key_id());
        }
        Secrets { current, accepted, file: self.file.clone(), vault }
    }

    /// Creates a keyring that holds these secrets.
    pub fn keyring(self) -> Result<Keyring, TrustError> {
        Keyring::holding(self)
    }
}

/// Reads the secrets from a file, and logs a warning if other users can access it.
pub fn load(path: &Path) -> Result<Secrets, FileError> {
    let read = |error: io::Error| match error.kind() {
        io::ErrorKind::NotFound => FileError::Missing(path.into()),
        _ => FileError::Read { path: path.into(), error },
    };
    let file = fs::File::open(path).map_err(read)?;
    let about = file.metadata().map_err(read)?;
    let mut bytes = Vec::new();
    file.take(BYTES_MAX).read_to_end(&mut bytes).map_err(read)?;
    if bytes.starts_with(vault::HEADER) {
        return Err(SourceError::Encrypted(path.into()).into());
    }
    if about.len() > BYTES_MAX {
        return Err(FileError::TooMuch(path.into()));
    }
    let secrets = parse(path, &charset::read_from(&bytes[..]).map_err(read)?)?;
    let mode = about.permissions().mode() & 0o777;
    let credentials = std::env::var_os("CREDENTIALS_DIRECTORY").map(PathBuf::from);
    if is_shared(path, mode, credentials.as_deref()) {
        let path = path.display();
        tracing::warn!(
            %path, mode = %format!("{mode:o}"),
            "other users of this machine can access the cluster secret; run chmod 600 on the file"
        );
    }
    Ok(secrets)
}

/// Returns whether other users can access a file of this mode. systemd creates the files in the directory `credentials`
/// with mode 0400, and lets the service's user read them through an ACL, whose mask shows as the group's read bit.
fn is_shared(path: &Path, mode: u32, credentials: Option<&Path>) -> bool {
    let is_credential = credentials.is_some() && path.parent() == credentials;
    let others = if is_credential { 0o037 } else { 0o077 };
    mode & others != 0
}

/// Returns whether the secret file of a data directory has the encrypted form.
pub fn is_encrypted(path: &Path) -> bool {
    let mut start = [0; vault::HEADER.len()];
    fs::File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == vault::HEADER
}

/// Reads the secrets of a data directory. The encrypted form is opened with `given`, or else with the source that the
/// node last started with.
pub fn load_directory(data: &Path, given: Option<&Source>) -> Result<Secrets, FileError> {
    let path = data.join(FILE);
    if !is_encrypted(&path) {
        return load(&path);
    }
    let bytes = fs::read(&path).map_err(|error| FileError::Read { path: path.clone(), error })?;
    vault::decode(&path, &bytes, given)
}

fn parse(path: &Path, text: &str) -> Result<Secrets, FileError> {
    let mut secrets = Vec::new();
    for (at, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let line_error = |error| FileError::Line { path: path.into(), line: at + 1, error };
        secrets.push(Secret::parse(line).map_err(line_error)?);
    }
    if secrets.len() > LINES_MAX {
        return Err(FileError::TooMuch(path.into()));
    }
    let mut secrets = secrets.into_iter();
    let current = secrets.next().ok_or_else(|| FileError::Empty(path.into()))?;
    Ok(Secrets { current, accepted: secrets.collect(), file: Some(path.into()), vault: None })
}

/// Reads the secrets from a file, or creates it with a new secret. Only a node that may bootstrap a cluster calls this.
pub fn load_or_create(path: &Path) -> Result<Secrets, FileError> {
    match load(path) {
        Err(FileError::Missing(_)) => {
            let secrets = Secrets { file: Some(path.into()), ..Secrets::new(Secret::random(), Vec::new()) };
            save(path, &secrets)?;
            Ok(secrets)
        }
        found => found,
    }
}

/// Returns the secrets of a data directory when a node starts. The directory's own file comes first, because rotations
/// rewrite it. If there is none, `given` (`--secret-file`) is copied. Without either, a new secret is created if
/// `fresh` allows it.
pub fn init(folder: &Path, given: Option<&Path>, fresh: Fresh) -> Result<Secrets, FileError> {
    let path = folder.join(FILE);
    match (load(&path), given) {
        (Err(FileError::Missing(_)), Some(given)) => {
            let secrets = Secrets { file: Some(path.clone()), ..load(given)? };
            save(&path, &secrets)?;
            Ok(secrets)
        }
        (Err(FileError::Missing(_)), None) if fresh == Fresh::MayCreate => load_or_create(&path),
        (Ok(held), Some(given)) => {
            // After a rotation the given file is out of date, but the directory's own file is current.
            let listed = load(given).inspect_err(|why| {
                tracing::warn!(%why, "ignoring --secret-file: it cannot be used, and the data directory has a secret")
            });
            let other = listed.map(|given| given.current).ok().filter(|given| *given != held.current);
            if let Some(other) = other {
                let (kept, other, given) = (held.current.key_id(), other.key_id(), given.display());
                tracing::warn!(
                    %kept, %other, %given,
                    "ignoring --secret-file: the data directory has another secret; see `commons secret set`"
                );
            }
            Ok(held)
        }
        (found, _) => found,
    }
}

/// Whether a data directory without a secret may get a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fresh {
    /// The node bootstraps a cluster.
    MayCreate,
    /// The node belongs to a cluster or joins one, and a new secret would lock it out.
    MustExist,
}

/// Replaces the file atomically, so that a crash leaves either the complete old file or the complete new one.
pub fn save(path: &Path, secrets: &Secrets) -> Result<(), FileError> {
    let unwritten = |error| FileError::Write { path: path.into(), error };
    let Some(vault) = &secrets.vault else {
        let text: String = secrets.all().map(|secret| secret.text() + "\n").collect();
        return replace(path, text.as_bytes()).map_err(unwritten);
    };
    if !vault.source.secrets().contains(&secrets.current) {
        let (current, source) = (secrets.current.key_id(), vault.source.path().display());
        tracing::warn!(
            %current, %source,
            "the secret source lacks this node's secret, so an earlier secret still opens the data directory; put \
             the output of `commons secret show` on its first line"
        );
    }
    vault::encode(secrets, vault).map_err(io::Error::other).and_then(|bytes| replace(path, &bytes)).map_err(unwritten)
}

fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let draft = path.with_extension("new");
    let _ = fs::remove_file(&draft);
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&draft, path)?;
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::File::open(folder)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(name: &str) -> PathBuf {
        let folder = std::env::temp_dir().join(format!("commons-secret-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        folder
    }

    #[test]
    fn the_file_is_created_once_and_is_readable_only_by_its_owner() {
        let folder = folder("made");
        let path = folder.join(FILE);
        assert!(matches!(load(&path), Err(FileError::Missing(_))));
        let made = load_or_create(&path).unwrap();
        assert_eq!((load_or_create(&path).unwrap(), made.accepted.len()), (made, 0));
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let (old, new) = (Secret::random(), Secret::random());
        let both = Secrets::new(new, vec![old]);
        save(&path, &both).unwrap();
        assert_eq!(load(&path).unwrap(), both);
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 1, "a temporary file was left behind");
        fs::remove_dir_all(&folder).unwrap();
    }

    #[test]
    fn a_data_directorys_own_secret_takes_precedence_over_the_given_file() {
        let folder = folder("settled");
        let given = folder.join("given");
        assert!(matches!(init(&folder, None, Fresh::MustExist), Err(FileError::Missing(_))));
        assert!(
            matches!(init(&folder, Some(&given), Fresh::MayCreate), Err(FileError::Missing(path)) if path == given)
        );
        let first = load_or_create(&given).unwrap();
        assert_eq!(init(&folder, Some(&given), Fresh::MustExist).unwrap(), first);
        // The cluster has rotated its secret since, but the node is still started with the old file.
        let rotated = Secrets::new(Secret::random(), Vec::new());
        save(&folder.join(FILE), &rotated).unwrap();
        assert_eq!(init(&folder, Some(&given), Fresh::MustExist).unwrap(), rotated);
        assert_eq!(init(&folder, None, Fresh::MayCreate).unwrap(), rotated);
        fs::remove_dir_all(&folder).unwrap();
    }

    #[test]
    fn the_acl_of_a_systemd_credential_does_not_count_as_access_for_other_users() {
        let credentials = Some(Path::new("/run/credentials/commons.service"));
        let credential = Path::new("/run/credentials/commons.service/cluster-secret");
        assert!(!is_shared(credential, 0o400, credentials) && !is_shared(credential, 0o440, credentials));
        assert!(is_shared(credential, 0o444, credentials) && is_shared(credential, 0o440, None));
        assert!(is_shared(Path::new("/etc/commons/secret"), 0o440, credentials));
    }

    #[test]
    fn an_invalid_file_is_reported_and_never_replaced() {
        let folder = folder("spoiled");
        let path = folder.join(FILE);
        let good = Secret::random().text();
        for (text, line_error) in [
            (String::new(), "holds no secret"),
            ("# a remark\n\n".into(), "holds no secret"),
            (format!("{good}\n\ncms_12\n"), "line 3: a cluster secret has 72 digits"),
            (format!("{good}\n").repeat(9), "holds more than 8 secrets"),
            ("x".repeat(5_000), "holds more than 8 secrets"),
        ] {
            fs::write(&path, &text).unwrap();
            let error = load_or_create(&path).unwrap_err().to_string();
            assert!(error.contains(line_error) && error.contains("/secret"), "{error}");
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
        fs::write(&path, format!("# new\n {good} \n")).unwrap();
        assert_eq!(load(&path).unwrap().current.text(), good);
        fs::remove_dir_all(&folder).unwrap();
    }
}
