//! Steps, triggers and the calls of actors during a long outage.

use anyhow::{Result, ensure};
use tests::applications::{path, run};

#[test]
fn work_outlasts_an_outage_and_keeps_its_protection() -> Result<()> {
    let ran = run(&path("tests/tests/node/applications/outage"), &["--seeds", "1"])?;
    ensure!(ran.code == Some(0), "{}{}", ran.out, ran.err);
    Ok(())
}
