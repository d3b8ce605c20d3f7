//! The `initials`, `identicon` and `rings` styles.

use super::drawing::{Drawing, NameRng, SIDE, Shape};
use service_support_picture::Color;
use unicode_normalization::UnicodeNormalization;

pub const STRONG: &[u32] =
    &[0x264653, 0x2a9d8f, 0xe76f51, 0xc1121f, 0x3a6ea5, 0x6a4c93, 0x588157, 0xd97706, 0xb5179e, 0x495057];
const PAPER: Color = Color(0xf3f3f0);

/// The glyphs 0 to 9, then A to Z. Spaces separate the strokes of a glyph. Each pair of digits is a point of the
/// stroke: x from 0 to 4, then y from 0 to 6, counted from the top.
#[rustfmt::skip]
const GLYPHS: [&str; 36] = [
    "103041453616050110", "112026 1636", "01103041420646", "01103041423323 334445361605", "36300444", "400002324345361605",
    "3010010516364544 443303", "004016", "13020110304142331304051636454433", "1636454130100102 021343",
    "062046 1434", "06003041423303 3344453606", "4130100105163645", "00304145360600", "40000646 0333", "400006 0333",
    "41301001051636454323", "0006 4046 0343", "1030 2026 1636", "4045361605", "0006 401346 0313", "000646", "0600234046",
    "06004640", "103041453616050110", "06003041423303", "103041453616050110 2446", "06003041423303 2346",
    "413010010213334445361605", "0040 2026", "000516364540", "002640", "0016223640", "0046 4006", "002340 2326", "00400646",
];
/// One step of a glyph's grid, which is also the width of its strokes.
const UNIT: i64 = 22;

pub fn initials(rng: &mut NameRng, background: Option<Color>, name: &str) -> Drawing {
    let Some(glyphs) = glyphs(name) else { return identicon(rng, background) };
    let background = background.unwrap_or(Color(rng.pick(STRONG)));
    let ink = if Color::luma(background.rgba()) > 160 { Color::BLACK } else { Color::WHITE };
    let mut drawing = Drawing::on(background);
    for (n, glyph) in (0..).zip(&glyphs) {
        let (left, top) = (SIDE / 2 + (6 * n + 1 - 3 * glyphs.len() as i64) * UNIT, SIDE / 2 - 3 * UNIT);
        for points in glyph.split(' ').flat_map(|stroke| stroke.as_bytes().windows(4).step_by(2)) {
            let at = |n: usize| i64::from(points[n] - b'0') * UNIT;
            drawing.add(ink, &[Shape::Line(left + at(0), top + at(1), left + at(2), top + at(3), UNIT / 2)]);
        }
    }
    drawing
}

/// Returns the glyphs for the first and last words, without accents. Of an email address, only the part before `@` is
/// used.
fn glyphs(name: &str) -> Option<Vec<&'static str>> {
    let name: String = name.trim_start_matches('@').split('@').next()?.nfc().collect();
    let mut letters = name.split(|letter: char| !letter.is_alphanumeric()).filter_map(|word| word.nfd().next());
    let both = [letters.next()?].into_iter().chain(letters.next_back());
    both.map(|letter| Some(GLYPHS[letter.to_digit(36)? as usize])).collect()
}

pub fn identicon(rng: &mut NameRng, background: Option<Color>) -> Drawing {
    let (mut drawing, color) = (Drawing::on(background.unwrap_or(PAPER)), Color(rng.pick(STRONG)));
    for square in (0..15).filter(|_| rng.pick(&[true, false])) {
        drawing.pair(color, &[Shape::Rect(50 + square % 3 * 60, 50 + square / 3 * 60, 60, 60)]);
    }
    drawing
}

pub fn rings(rng: &mut NameRng, background: Option<Color>) -> Drawing {
    let background = background.unwrap_or(PAPER);
    let mut drawing = Drawing::on(background);
    for outer in [176, 132, 88, 44] {
        let inner = outer - rng.pick(&[14, 24, 34]);
        drawing.add(Color(rng.pick(STRONG)), &[Shape::Oval(SIDE / 2, SIDE / 2, outer, outer)]);
        drawing.add(background, &[Shape::Oval(SIDE / 2, SIDE / 2, inner, inner)]);
    }
    drawing
}
