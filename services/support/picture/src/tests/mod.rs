mod hostile;

use super::*;

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_bytes!(concat!("files/", $name)))),*] };
}

/// Upright, each is 32 × 16: red and green above blue and white.
const FILES: &[(&str, &[u8])] = files!(
    "sideways.png" "sideways.jpeg" "sideways.webp" "sideways.tiff" "progressive.jpeg" "cmyk.jpeg" "palette.bmp" "lossless.webp"
    "animated.gif" "animated.webp"
);

fn file(name: &str) -> Vec<u8> {
    FILES.iter().find(|(known, _)| *known == name).unwrap().1.to_vec()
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
fn resizing_is_pillows_lanczos() {
    let row = Picture::from_fn(8, 1, &|x, _| [[10, 200, 30, 90, 250, 0, 120, 60][x as usize], 0, 0, 255]);
    for theirs in [&[87, 125, 81][..], &[0, 135, 176, 24, 45, 212, 210, 5, 72, 113, 52]] {
        let side = theirs.len() as u32;
        for ours in [row.clone().resize(side, 1), row.clone().turn(Orientation::Rotate90).resize(1, side)] {
            assert_eq!(ours.unwrap().pixels().iter().map(|pixel| pixel[0]).collect::<Vec<_>>(), theirs);
        }
    }
}

#[test]
fn what_is_transparent_has_no_colour() {
    let picture = Picture::from_fn(16, 8, &|x, _| if x < 8 { [255, 0, 0, 255] } else { [0, 255, 0, 0] });
    let again = |format| Picture::decode(&picture.encode(format, QUALITY).unwrap()).unwrap().0;
    assert_eq!((again(Format::Png).at(15, 0)[3], again(Format::Jpeg).at(15, 0)), (0, [255; 4]));
    let mixed = picture.resize(1, 1).unwrap().at(0, 0);
    assert!(matches!(mixed, [255, 0, 0, 127 | 128]), "{mixed:?}");
}
