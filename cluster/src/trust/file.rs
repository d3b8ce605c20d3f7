//! Reads and writes the secret file. Its first line is the current secret, and any further lines are secrets that are
//! also accepted.

use super::{Keyring, Secret, SecretError, TrustError};
use std::fs;
use std::io::{self, Write};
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
}

/// Equality ignores the file.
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
}

impl Secrets {
    /// Creates secrets that have no file.
    pub fn new(current: Secret, accepted: Vec<Secret>) -> Secrets {
        Secrets { current, accepted, file: None }
    }

    /// Returns a new set of secrets that belongs to the same file.
    pub(super) fn with(&self, current: Secret, accepted: Vec<Secret>) -> Secrets {
        Secrets { current, accepted, file: self.file.clone() }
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
    if about.len() > BYTES_MAX {
        return Err(FileError::TooMuch(path.into()));
    }
    let mode = about.permissions().mode() & 0o777;
    if mode & 0o077 != 0 {
        let path = path.display();
        tracing::warn!(
            %path, mode = %format!("{mode:o}"),
            "other users of this machine can access the cluster secret; run chmod 600 on the file"
        );
    }
    parse(path, &wire::text_file::read_from(io::Read::take(file, BYTES_MAX)).map_err(read)?)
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
    Ok(Secrets { current, accepted: secrets.collect(), file: Some(path.into()) })
}

/// Reads the secrets from a file, or creates it with a new secret. Only a node that may bootstrap a cluster calls this.
pub fn load_or_create(path: &Path) -> Result<Secrets, FileError> {
    match load(path) {
        Err(FileError::Missing(_)) => {
            let secrets = Secrets { current: Secret::random(), accepted: Vec::new(), file: Some(path.into()) };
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
            let other = load(given).map(|given| given.current).ok().filter(|given| *given != held.current);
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
    let lines = std::iter::once(&secrets.current).chain(&secrets.accepted);
    let text: String = lines.map(|secret| secret.text() + "\n").collect();
    replace(path, &text).map_err(|error| FileError::Write { path: path.into(), error })
}

fn replace(path: &Path, text: &str) -> io::Result<()> {
    let draft = path.with_extension("new");
    let _ = fs::remove_file(&draft);
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
    file.write_all(text.as_bytes())?;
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
