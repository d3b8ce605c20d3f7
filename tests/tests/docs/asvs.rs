//! Checks that the page about OWASP ASVS is complete, and that the tests which it names exist.

use crate::root;
use anyhow::{Result, ensure};
use std::path::Path;

/// The requirements of levels 1 and 2 in chapters 6 and 7 of version 5.0.
const REQUIREMENTS: usize = 53;
const FOLDERS: [&str; 4] =
    ["services/user/tests", "services/otp/tests", "node/server/src/accounts/end_users", "tests/tests/node/projects"];

fn sources(path: &Path) -> Result<String> {
    if path.is_dir() {
        return std::fs::read_dir(path)?.map(|entry| sources(&entry?.path())).collect();
    }
    Ok(String::from_utf8_lossy(&std::fs::read(path)?).into())
}

#[test]
fn each_met_requirement_of_asvs_names_an_existing_test() -> Result<()> {
    let sources = FOLDERS.iter().map(|folder| sources(&root().join(folder))).collect::<Result<String>>()?;
    let page = std::fs::read_to_string(root().join("docs/reference/asvs.md"))?;
    let rows = Vec::from_iter(page.lines().filter(|line| line.starts_with("| 6.") || line.starts_with("| 7.")));
    assert_eq!(rows.len(), REQUIREMENTS);
    for row in rows {
        let cells = Vec::from_iter(row.split('|').map(str::trim));
        let (number, state, tests) = (cells[1], cells[3], cells[4]);
        // Section 6.1 asks only for documentation.
        ensure!(!state.starts_with("Met") || !tests.is_empty() || number.starts_with("6.1."), "{number} names no test");
        for name in tests.split('`').skip(1).step_by(2) {
            ensure!(sources.contains(&format!("fn {name}()")), "{number}: there is no test {name}");
        }
    }
    Ok(())
}
