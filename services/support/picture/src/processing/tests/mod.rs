mod colors;
mod hostile;
mod metadata;

use super::*;
use crate::*;

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_bytes!(concat!("files/", $name)))),*] };
}

/// When upright, each of these is 32 × 16 pixels, with red and green above blue and white.
const FILES: &[(&str, &[u8])] = files!(
    "sideways.png" "sideways.jpeg" "sideways.webp" "sideways.tiff" "progressive.jpeg" "cmyk.jpeg" "palette.bmp"
    "lossless.webp" "animated.gif" "animated.webp" "palette.tiff" "palette4.tiff" "tiled.tiff" "gps.jpeg"
    "gps.png" "gps.webp" "gps.tiff" "gps.gif"
);

/// Files with a colour profile, or with a palette whose indexes have fewer than 8 bits.
const OTHER_FILES: &[(&str, &[u8])] =
    files!("p3.jpeg" "p3.webp" "adobe.png" "adobe.tiff" "linear.png" "srgb.png" "palette1.tiff" "palette2.tiff");

fn file(name: &str) -> Vec<u8> {
    FILES.iter().chain(OTHER_FILES).find(|(known, _)| *known == name).unwrap().1.to_vec()
}

#[track_caller]
fn is_upright(picture: &Picture, name: &str) {
    assert_eq!((picture.width, picture.height), (32, 16), "{name}");
    for (x, y, color) in [(4, 2, 0xff0000), (28, 2, 0x00ff00), (4, 13, 0x0000ff), (28, 13, 0xffffff)] {
        assert!(
            picture.at(x, y).iter().zip(Color(color).rgba()).all(|(a, b)| a.abs_diff(b) < 40),
            "{name} at {x}, {y}"
        );
    }
}

#[test]
fn every_format_is_read_upright_and_written_without_its_orientation() {
    for (name, file) in FILES {
        let (picture, format) = Picture::decode(file).expect(name);
        assert!(name.ends_with(format));
        is_upright(&picture, name);
        for format in [Format::Png, Format::Jpeg, Format::Webp] {
            let (again, written) = Picture::decode(&picture.encode(format, QUALITY).unwrap()).unwrap();
            assert_eq!(written, format.name());
            is_upright(&again, name);
        }
    }
}

#[test]
fn the_memory_estimate_covers_the_decoded_pixels_and_the_decoders_buffers() {
    let per_pixel = |name| {
        let (file, footprint) = (file(name), Footprint::of(&file(name)).expect(name));
        (footprint.to_decode() - 2 * file.len() as u64) / u64::from(footprint.size.0 * footprint.size.1)
    };
    assert_eq!(["sideways.jpeg", "sideways.png"].map(per_pixel), [3, 4]);
    assert!(per_pixel("progressive.jpeg") >= 9 && per_pixel("sideways.tiff") >= 7);
    let footprint = Footprint::of(&file("sideways.jpeg")).unwrap();
    assert_eq!((footprint.size, footprint.to_edit(1, (1000, 1000))), ((32, 16), 12_000_000));
    let refused = footprint.reserve(&WorkMemory::new(8 << 20, 0), 12_000_000).err().unwrap();
    assert!(refused.is(&TOO_LARGE) && refused.detail.contains("needs 12 MiB, and this node has 8 MiB"), "{refused}");
}

#[test]
fn resizing_matches_the_lanczos_filter_of_pillow() {
    let row = Picture::from_fn(8, 1, &|x, _| [[10, 200, 30, 90, 250, 0, 120, 60][x as usize], 0, 0, 255]);
    for theirs in [&[87, 125, 81][..], &[0, 135, 176, 24, 45, 212, 210, 5, 72, 113, 52]] {
        let side = theirs.len() as u32;
        for ours in [row.clone().resize(side, 1), row.clone().turn(Orientation::Rotate90).resize(1, side)] {
            assert_eq!(ours.unwrap().pixels().iter().map(|pixel| pixel[0]).collect::<Vec<_>>(), theirs);
        }
    }
}

#[test]
fn the_colour_of_transparent_pixels_does_not_show_in_the_result() {
    let picture = Picture::from_fn(16, 8, &|x, _| if x < 8 { [255, 0, 0, 255] } else { [0, 255, 0, 0] });
    let again = |format| Picture::decode(&picture.encode(format, QUALITY).unwrap()).unwrap().0;
    assert_eq!((again(Format::Png).at(15, 0)[3], again(Format::Jpeg).at(15, 0)), (0, [255; 4]));
    let mixed = picture.resize(1, 1).unwrap().at(0, 0);
    assert!(matches!(mixed, [255, 0, 0, 127 | 128]), "{mixed:?}");
}

#[test]
fn downscaling_averages_each_block_of_pixels_and_applies_the_orientation() {
    let pixel = |x: u32, y: u32| if x == 3 { [9, 9, 9, 0] } else { [10 * x as u8, 20 * y as u8, 7, 255] };
    let png = Picture::from_fn(5, 2, &pixel).encode(Format::Png, QUALITY).unwrap();
    let reduced = Decoded::new(&png).unwrap().into_picture(2).0;
    assert_eq!(reduced.pixels(), [[5, 10, 7, 255], [20, 10, 7, 128], [40, 10, 7, 255]]);
    for (name, file) in FILES {
        let decoded = Decoded::new(file).unwrap();
        assert_eq!(decoded.size(), (32, 16), "{name}");
        is_upright(&decoded.into_picture(2).0.resize(32, 16).unwrap(), name);
    }
}

#[test]
fn the_error_for_an_unsupported_format_names_it_and_the_accepted_ones() {
    for (start, name) in [
        (&b"\0\0\0\x18ftypheic\0\0\0\0mif1heic"[..], "HEIC"),
        (b"\0\0\0\x18ftypmif1\0\0\0\0mif1heix", "HEIC"),
        (b"\0\0\0\x1cftypavif\0\0\0\0avifmif1miaf", "AVIF"),
        (b"\0\0\0\x18ftypmif1\0\0\0\0mif1avif", "AVIF"),
        (b"<?xml version='1.0'?><svg/>", "SVG"),
    ] {
        let error = Picture::decode(start).unwrap_err();
        let advice = format!("{name} is not supported; convert it to PNG, JPEG, GIF, BMP, TIFF or WebP");
        assert!(error.is(&UNRECOGNISED) && error.detail.ends_with(&advice), "{error}");
    }
    assert_eq!(Picture::decode(b"\0\0\0\x10ftypmp42\0\0\0\0").unwrap_err().detail, "Unrecognised image format");
}
