//! Tests that mistakes in a service do not compile, and checks the compiler's messages. Each file has one mistake.
//!
//! If the compiler or SDK changes, run `TRYBUILD=overwrite cargo test -p sdk --test compile_fail` and read the diff.

#[test]
fn mistakes_are_compile_errors() {
    trybuild::TestCases::new().compile_fail("tests/compile_fail/*.rs");
}
