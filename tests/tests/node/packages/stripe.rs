//! Checks `packages/subscriptions` against Stripe's library. The assertions are in `tests/clients/stripe/check.cjs`.

use anyhow::Result;
use std::path::Path;
use std::time::Duration;
use tests::applications::path;
use tests::binary;
use tests::npm::Program;
use tests::place::TempDir;

#[test]
fn subscriptions_agrees_with_stripes_library() -> Result<()> {
    let check = Program::new(&path("tests/clients/stripe"), "check.cjs", Path::new(env!("CARGO_TARGET_TMPDIR")))?;
    let folder = TempDir::new()?;
    let args = [binary::commons()?, binary::wasm_cache()?, folder.path().into()].map(|arg| arg.display().to_string());
    check.run_within(Duration::from_secs(600), &args.each_ref().map(String::as_str))?;
    Ok(())
}
