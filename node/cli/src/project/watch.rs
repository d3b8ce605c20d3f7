//! Follows the edits of a project, for `commons push --watch`.

use node_command::output;
use node_push::model::file::{self, File};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

const LOOK_EVERY: Duration = Duration::from_millis(300);
const IGNORED: [&str; 3] = ["node_modules", "target", "commons-dev"];

/// The time of the last change and the size of each file.
type Stamps = BTreeMap<PathBuf, (Option<SystemTime>, u64)>;

/// Calls `push` now, and again whenever the project's files have changed and then stayed the same for a moment.
pub fn follow(folder: &Path, environment: Option<&str>, push: impl Fn()) -> ! {
    let (mut pushed, mut last) = (None, stamps(folder, environment));
    loop {
        let now = stamps(folder, environment);
        if now == last && pushed.as_ref() != Some(&now) {
            push();
            output::remark("watching for changes; press Ctrl-C to stop");
            pushed = Some(now.clone());
        }
        last = now;
        // tidy: sleep because polling works on every file system, and with editors that replace a file to save it.
        std::thread::sleep(LOOK_EVERY);
    }
}

/// Returns the modification times and sizes of the project file, the files and folders that it names, and the project's
/// other code files, which scripts may import. Watching other files, such as a log or a node's data, would cause
/// endless pushes.
fn stamps(folder: &Path, environment: Option<&str>) -> Stamps {
    let mut stamps = Stamps::new();
    add(&mut stamps, &folder.join(file::NAME), &|_| true);
    add(&mut stamps, &folder.join(file::SERVICES), &|path| path.ends_with(file::NAME));
    let is_code = |path: &Path| {
        let extension = path.extension().unwrap_or_default().to_string_lossy();
        ["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx", "wasm", "wat"].contains(&&*extension)
    };
    add(&mut stamps, &Path::new(".").join(folder), &is_code);
    let root =
        File::read(folder).and_then(|file| file.in_environment(environment)).map(|file| file.root).unwrap_or_default();
    let folders = root.apps.values().filter_map(|app| app.folder.typed());
    for path in root.scripts().filter_map(|code| code.file.typed()).chain(root.api.main.typed()).chain(folders) {
        add(&mut stamps, &folder.join(path), &|_| true);
    }
    stamps
}

fn add(stamps: &mut Stamps, path: &Path, is_wanted: &dyn Fn(&Path) -> bool) {
    match std::fs::metadata(path) {
        Ok(found) if found.is_dir() => {
            for entry in std::fs::read_dir(path).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                let is_link = entry.file_type().is_ok_and(|kind| kind.is_symlink());
                if !is_link && !name.starts_with('.') && !IGNORED.contains(&name.as_str()) {
                    add(stamps, &entry.path(), is_wanted);
                }
            }
        }
        Ok(found) if is_wanted(path) => drop(stamps.insert(path.into(), (found.modified().ok(), found.len()))),
        _ => {}
    }
}
