//! Colour profiles and palettes. The expected colours are those that Little CMS computes in `files/make_more.py`.

use super::*;

#[track_caller]
fn assert_color(file: &[u8], expected: [u8; 3], name: &str) {
    let found = Picture::decode(file).expect(name).0.at(0, 0);
    assert!(found.iter().zip(expected).all(|(a, b)| a.abs_diff(b) <= 2) && found[3] == 255, "{name}: {found:?}");
}

#[test]
fn colours_are_converted_from_the_embedded_profile_to_srgb() {
    for (name, expected) in [
        ("p3.jpeg", [215, 93, 31]),
        ("p3.webp", [215, 93, 31]),
        ("adobe.png", [227, 100, 42]),
        ("adobe.tiff", [227, 100, 42]),
        ("linear.png", [168; 3]),
    ] {
        assert_color(&file(name), expected, name);
        assert_color(&strip_metadata(&file(name)).unwrap(), expected, name);
    }
    assert_eq!(Picture::decode(&file("srgb.png")).unwrap().0.at(0, 0), [200, 100, 50, 255]);
}

#[test]
fn the_parts_of_a_jpeg_profile_are_joined_by_number_and_a_damaged_profile_is_ignored() {
    let original = file("p3.jpeg");
    let header = header::read(&original).unwrap();
    let (plain, (first, second)) = (header.stripped.unwrap(), header.icc.split_at(200));
    let segment = |number: u8, part: &[u8]| {
        [&[0xff, 0xe2][..], &(16 + part.len() as u16).to_be_bytes(), header::JPEG_ICC, &[number, 2], part].concat()
    };
    assert_color(&[&plain[..2], &segment(2, second), &segment(1, first), &plain[2..]].concat(), [215, 93, 31], "both");
    assert_color(&[&plain[..2], &segment(2, second), &plain[2..]].concat(), [200, 100, 50], "one part");
}

#[test]
fn a_palette_tiff_whose_rows_end_in_the_middle_of_a_byte_is_decoded() {
    let expected = Picture::from_fn(21, 2, &|x, _| Color(if x < 16 { 0xff0000 } else { 0x00ff00 }).rgba());
    for name in ["palette1.tiff", "palette2.tiff"] {
        assert_eq!(Picture::decode(&file(name)).expect(name), (expected.clone(), "tiff"), "{name}");
    }
}
