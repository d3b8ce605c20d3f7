//! Finds the `commons.toml` of a project and of its packages.

use crate::error::{Error, Result};
use crate::model::file::{File, NAME, SERVICES};
use std::path::{Path, PathBuf};

const BYTES_MAX: u64 = 8 << 20;

impl File {
    /// Reads the file in `folder`, which may also be the path of the file itself.
    pub fn read(folder: &Path) -> Result<File> {
        let folder = folder.parent().filter(|_| folder.ends_with(NAME)).unwrap_or(folder);
        let folder = folder.strip_prefix(".").unwrap_or(folder);
        let path = folder.join(NAME);
        let usage = |why: String| Error::Usage(format!("{}: {why}", path.display()));
        match std::fs::metadata(&path) {
            Err(why) if why.kind() == std::io::ErrorKind::NotFound => {
                Err(usage("there is no such file. Write one with `commons init` or `commons pull`".into()))
            }
            Ok(found) if found.len() > BYTES_MAX => Err(usage(format!("the limit is {} MiB", BYTES_MAX >> 20))),
            _ => File::parse(folder, &charset::read(&path).map_err(|why| usage(why.to_string()))?),
        }
    }

    /// Returns the folder of the package that this project installs as `name`.
    pub fn package_folder(&self, name: &str) -> Result<PathBuf> {
        service_package::check_name(name).map_err(|error| Error::Usage(error.detail))?;
        let folder = self.packages.get(name).cloned().unwrap_or_else(|| self.folder.join(SERVICES).join(name));
        if folder.join(NAME).exists() {
            return Ok(folder);
        }
        let source =
            self.root.services.get(name).and_then(|entry| entry.source.typed()).map_or("SOURCE", String::as_str);
        Err(Error::Usage(format!("{} has no package. Run `commons add {source} --as {name}`", folder.display())))
    }
}
