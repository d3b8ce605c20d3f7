//! Removal of metadata. In the `gps` files, each record that may hold a position contains the word SECRET.

use super::*;

fn has_secret(file: &[u8]) -> bool {
    file.windows(6).any(|bytes| bytes == b"SECRET")
}

#[test]
fn metadata_records_and_appended_data_are_removed() {
    for name in ["gps.jpeg", "gps.png", "gps.webp", "gps.tiff", "gps.gif"] {
        assert!(has_secret(&file(name)), "{name}");
        let with_second_picture = [file(name), file("gps.jpeg")].concat();
        assert!(!has_secret(&strip_metadata(&with_second_picture).unwrap()), "{name}");
    }
}

#[test]
fn stripping_metadata_preserves_pixels_orientation_and_format() {
    for (name, file) in FILES {
        let (picture, format) = Picture::decode(file).unwrap();
        let expected = (picture, if format == "tiff" { "png" } else { format });
        assert_eq!(Picture::decode(&strip_metadata(file).expect(name)).expect(name), expected, "{name}");
    }
}

#[test]
fn a_file_without_metadata_is_unchanged() {
    for name in ["animated.gif", "animated.webp", "progressive.jpeg", "cmyk.jpeg", "lossless.webp", "p3.jpeg"] {
        assert_eq!(strip_metadata(&file(name)).unwrap(), file(name), "{name}");
    }
}
