//! Tests with damaged files and false headers. Set `PICTURE_MUTANTS=100000` to try more random damage.

use super::*;
use rand::{Rng, SeedableRng, rngs::SmallRng};

/// Returns a test file in which the bytes at `offset` from the start of `mark` are overwritten with `lie`.
fn forged(name: &str, mark: &[u8], offset: usize, lie: &[u8]) -> Vec<u8> {
    let mut file = file(name);
    let at = file.windows(mark.len()).position(|bytes| bytes == mark).expect(name) + offset;
    file[at..at + lie.len()].copy_from_slice(lie);
    file
}

#[test]
fn decompression_bombs_are_rejected_from_their_headers() {
    // A width and height of 0x2020 (8,224) make 68 megapixels, which is over the limit.
    let square = &[0x20; 4];
    for (what, file) in [
        ("png", forged("sideways.png", b"IHDR", 4, &[0, 0, 0x20, 0x20, 0, 0, 0x20, 0x20])),
        ("a long thin png", forged("sideways.png", b"IHDR", 4, &[0, 1, 0, 0])),
        ("jpeg", forged("progressive.jpeg", b"\xff\xc2", 5, square)),
        ("gif", forged("animated.gif", b"GIF", 6, square)),
        ("a gif's frame", forged("animated.gif", b",\0\0\0\0", 5, square)),
        ("bmp", forged("palette.bmp", b"BM", 22, &i32::MIN.to_le_bytes())),
        ("tiff", forged("sideways.tiff", &[0, 1, 3, 0, 1, 0], 2, &[4, 0, 1, 0, 0, 0, 0, 0, 0, 1])),
        ("a tiff's tile", forged("sideways.tiff", &[18, 1, 3, 0], 0, &[66, 1, 4, 0, 1, 0, 0, 0, 0, 0, 0, 1])),
        ("webp", forged("lossless.webp", b"VP8L", 9, &[0xff, 0xff, 0xff, 0x0f])),
        ("a webp's canvas", forged("animated.webp", b"VP8X", 12, &[0xff; 6])),
        ("a webp's frame", forged("animated.webp", b"VP8 ", 14, square)),
        ("bytes", [file("sideways.png"), vec![0; BYTES_MAX]].concat()),
    ] {
        assert!(Picture::decode(&file).expect_err(what).is(&TOO_LARGE), "{what}");
    }
}

#[test]
fn data_whose_size_cannot_be_checked_never_reaches_a_decoder() {
    for file in [
        include_bytes!("files/jpeg.tiff").to_vec(),
        forged("sideways.webp", b"EXIF", 4, &[0xff; 4]),
        forged("sideways.tiff", &[17, 1, 4, 0], 4, &[0, 0, 0, 1]),
        b"<svg xmlns='http://www.w3.org/2000/svg' onload='alert(1)'/>".to_vec(),
    ] {
        assert!(header::read(&file).is_none());
    }
    let profile = forged("sideways.png", b"eXIf", 0, b"iCCP");
    assert!(!header::read(&profile).unwrap().stripped.unwrap().windows(4).any(|kind| kind == b"iCCP"));
}

#[test]
fn a_webp_frame_cannot_hide_data_from_the_header_check() {
    // Keeps only the first frame, whose length is at offset 48 and whose pixels are at 68..160, and inserts a raw alpha
    // chunk before the pixels.
    let with_alpha = |whole: Vec<u8>| {
        let mut file = [&whole[..68], &b"ALPH\x02\x02\0\0"[..], &[0; 0x202][..], &whole[68..160]].concat();
        for at in [4, 48] {
            let rest = (file.len() - at - 4) as u32;
            file[at..at + 4].copy_from_slice(&rest.to_le_bytes());
        }
        file
    };
    assert_eq!(Picture::decode(&with_alpha(file("animated.webp"))).unwrap().0.width, 32);
    for (what, file) in [
        ("more pixels than the frame", with_alpha(forged("animated.webp", b"ANMF", 14, &[0]))),
        ("pixels by another name", with_alpha(forged("animated.webp", b"VP8 ", 0, b"JUNK"))),
        ("a chunk that covers the next frame", forged("animated.webp", b"VP8 ", 4, &[190])),
    ] {
        assert!(header::read(&file).is_none(), "{what}");
    }
}

#[test]
fn excessive_work_is_rejected_before_it_begins() {
    let wide = Picture::from_fn(60_000, 8, &|_, _| [0; 4]);
    assert!(wide.encode(Format::Webp, QUALITY).unwrap_err().is(&TOO_LARGE));
    assert!(wide.clone().resize(10_000, 10_000).unwrap_err().detail.contains("megapixels"));
    assert!(wide.resize(1, 10_000).unwrap_err().detail.contains("work"));
}

#[test]
fn damaged_files_are_either_decoded_or_rejected() {
    let mutants = std::env::var("PICTURE_MUTANTS").map_or(500, |count| count.parse().unwrap());
    let mut random = SmallRng::seed_from_u64(0);
    for (name, whole) in FILES.iter().chain(OTHER_FILES) {
        let cut = (0..whole.len()).map(|end| whole[..end].to_vec());
        let bent = (0..mutants).map(|_| {
            let mut file = whole.to_vec();
            for _ in 0..random.random_range(1..5) {
                file[random.random_range(0..whole.len())] = [0, 1, 0xff, random.random()][random.random_range(0..4)];
            }
            file
        });
        for file in cut.chain(bent) {
            match std::panic::catch_unwind(|| (strip_metadata(&file), Picture::decode(&file)).1) {
                Ok(Ok((picture, _))) => assert_eq!(picture.pixels().len() as u32, picture.width * picture.height),
                Ok(Err(error)) => assert!(error.is(&UNRECOGNISED) || error.is(&TOO_LARGE), "{name}: {error}"),
                Err(_) => panic!("{name} as {}", sdk::hex(&file)),
            }
        }
    }
}
