//! Black-box tests that need the release binary. Only `cargo xtask test --full` runs them.

mod package;
