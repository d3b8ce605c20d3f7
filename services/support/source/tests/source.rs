//! Tests of the limits on archives.

use guest::site::{BYTES_MAX, FILES_MAX};
use service_support_source::archive::{unpack, without_top_folder};
use std::io::Write;
use tar::EntryType::{self, Directory, Fifo, Link, Regular, Symlink, XGlobalHeader};

/// Writes an entry by hand, because the tar crate refuses to write a bad path.
fn entry(kind: EntryType, path: &str, size: u64, content: &str) -> Vec<u8> {
    let mut header = tar::Header::new_ustar();
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_cksum();
    let mut bytes = [header.as_bytes(), content.as_bytes()].concat();
    bytes.resize(bytes.len().next_multiple_of(512), 0);
    bytes
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(vec![], flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn the_header_and_top_folder_of_git_archive_output_are_removed() {
    let header = entry(XGlobalHeader, "pax_global_header", 14, "14 comment=ab\n");
    let archive = [header, entry(Directory, "site-ab/", 0, ""), entry(Regular, "./site-ab/a/b.txt", 2, "hi")].concat();
    for archive in [gzip(&archive), archive] {
        let files = without_top_folder(unpack(&archive).unwrap());
        assert_eq!(files, [("a/b.txt".to_string(), b"hi".to_vec())].into());
    }
}

#[test]
fn bad_archives_are_refused_with_their_cause() {
    let file = entry(Regular, "a", 1, "a");
    let mut cut = gzip(&file);
    cut.truncate(cut.len() - 6);
    let many: Vec<u8> = (0..=FILES_MAX).flat_map(|n| entry(Regular, &n.to_string(), 0, "")).collect();
    let endless = [gzip(&file), gzip(&vec![0; 1 << 20]).repeat(110)].concat();
    for (archive, cause) in [
        (entry(Symlink, "a", 0, ""), "is a link"),
        (entry(Link, "a", 0, ""), "is a link"),
        (entry(Fifo, "a", 0, ""), "neither a file"),
        (entry(Regular, "a/../../b", 0, ""), "not a path inside"),
        (entry(Regular, "..\\b", 0, ""), "not a path inside"),
        (entry(Regular, "/b", 0, ""), "not a path inside"),
        (file.repeat(2), "twice"),
        (entry(Regular, "a", BYTES_MAX + 1, ""), "more than 64 MiB"),
        (endless, "more than 64 MiB"),
        (many, "more than 10000 files"),
        (entry(Regular, "a", 9000, "a"), "damaged"),
        (cut, "damaged"),
        (b"PK\x03\x04".to_vec(), "neither .tar"),
    ] {
        let error = unpack(&archive).unwrap_err();
        assert!(error.detail.contains(cause), "{cause}: {error}");
    }
}
