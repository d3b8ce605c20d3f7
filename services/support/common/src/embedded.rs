//! Data sets in the binary: the files in a service's `data` folder, which `cargo xtask data` makes. Each is unpacked on first use, in a
//! `LazyLock`; tests read them all, so none can be broken in a release.

/// The text of a compressed file. It stays for good, so that tables may point into it.
pub fn text(packed: &[u8]) -> &'static str {
    String::from_utf8(unpack(packed)).expect("a data set is UTF-8").leak()
}

/// The bytes of a compressed file, or of one of its frames.
pub fn unpack(packed: &[u8]) -> Vec<u8> {
    zstd::decode_all(packed).expect("a data set is zstd")
}

/// Lines of `N` columns with tabs between them.
pub fn rows<const N: usize>(text: &str) -> impl Iterator<Item = [&str; N]> {
    text.lines().map(|line| line.split('\t').collect::<Vec<_>>().try_into().expect("a row has all columns"))
}
