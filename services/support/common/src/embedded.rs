//! Data sets that are embedded in the binary.
//!
//! `cargo xtask data` writes them to a service's `data` folder. Each is unpacked on first use in a `LazyLock`. Tests
//! read all of them, so a release cannot contain a broken one.

/// Returns the text of a compressed file. It is never freed, so tables can borrow from it.
pub fn text(packed: &[u8]) -> &'static str {
    String::from_utf8(unpack(packed)).expect("a data set is UTF-8").leak()
}

/// Returns the bytes of a compressed file, or of one of its frames.
pub fn unpack(packed: &[u8]) -> Vec<u8> {
    zstd::decode_all(packed).expect("an embedded data set is valid zstd data")
}

/// Splits each line into `N` tab-separated columns.
pub fn rows<const N: usize>(text: &str) -> impl Iterator<Item = [&str; N]> {
    text.lines().map(|line| line.split('\t').collect::<Vec<_>>().try_into().expect("a row has all columns"))
}
