//! The `face` style, which draws a background, face, clothes, mouth, hair and eyes.

use super::drawing::Shape::{self, Line, Oval, Rect};
use super::drawing::{Drawing, NameRng};
use super::patterns::STRONG;
use service_support_picture::Color;

const BACKGROUNDS: &[u32] = &[0xcfe8f5, 0xd8f0d2, 0xfdeeb8, 0xf9d9e3, 0xe1dbf7];
/// Each skin colour in the light and in the shade.
const SKINS: &[[u32; 2]] = &[
    [0xfcdcc4, 0xeabfa0],
    [0xf3c7a0, 0xdda97e],
    [0xe0a878, 0xc78c5c],
    [0xc68b59, 0xab7143],
    [0xa56d45, 0x8a5733],
    [0x80522f, 0x684022],
];
const HAIRS: &[u32] = &[0x211c1c, 0x3d2818, 0x5c3a21, 0xa8431f, 0xd9a640, 0x9a9a9e, 0x2f3557];
const IRISES: &[u32] = &[0x33241a, 0x2f5d8c, 0x3c6b44, 0x5c3b1e];
const INK: Color = Color(0x2b2024);

/// The hair behind the head, and the hair in front of it.
type Cut = (&'static [Shape], &'static [Shape]);

const CROWN: Shape = Oval(200, 150, 98, 82);
const PARTED: &[Shape] = &[Line(186, 98, 126, 146, 22), Line(214, 98, 274, 146, 22)];
const SWEPT: &[Shape] = &[Line(226, 98, 134, 130, 28), Line(240, 104, 276, 146, 18)];
const CURLS: &[Shape] = &[
    Oval(128, 136, 26, 26),
    Oval(156, 104, 32, 32),
    Oval(200, 92, 34, 34),
    Oval(244, 104, 32, 32),
    Oval(272, 136, 26, 26),
];
const SHORT: &[Cut] = &[
    (&[CROWN], &[Oval(200, 106, 72, 28)]),
    (&[CROWN], SWEPT),
    (&[CROWN], CURLS),
    (&[CROWN], &[Line(156, 104, 250, 86, 30)]),
    (&[Line(120, 170, 130, 96, 16), Line(280, 170, 270, 96, 16)], &[Line(142, 98, 258, 98, 28)]),
    (&[Oval(200, 168, 98, 40)], &[]),
];
const LONG: &[Cut] = &[
    (&[Line(200, 170, 200, 280, 108)], PARTED),
    (&[Line(200, 170, 200, 250, 108)], SWEPT),
    (&[Oval(200, 170, 110, 104), Rect(90, 170, 220, 110)], &[Line(146, 126, 254, 126, 22), Oval(200, 106, 70, 26)]),
    (&[CROWN, Oval(200, 58, 38, 34)], PARTED),
    (&[CROWN, Line(100, 170, 82, 280, 24), Line(300, 170, 318, 280, 24)], PARTED),
    (&[Oval(200, 166, 134, 124)], CURLS),
];
/// The details on the clothes. Only the left halves are listed.
const TRIMS: &[&[Shape]] =
    &[&[], &[Line(162, 322, 190, 354, 9)], &[Line(172, 352, 170, 390, 3)], &[Line(110, 376, 200, 376, 6)]];
const BROWS: &[Shape] = &[Line(152, 168, 178, 168, 4), Line(152, 170, 178, 163, 3), Line(152, 164, 178, 167, 3)];
const BEARDS: &[&[Shape]] = &[&[], &[], &[Line(195, 233, 172, 239, 6)], &[Oval(196, 286, 24, 14)]];

pub fn draw(rng: &mut NameRng, background: Option<Color>, gender: &str) -> Drawing {
    let is_female = gender == "female";
    // Pick a random background even if the caller supplied one, so that the remaining random choices, and therefore the
    // face, stay the same.
    let own = Color(rng.pick(BACKGROUNDS));
    let mut drawing = Drawing::on(background.unwrap_or(own));
    let ([skin, shade], hair) = (rng.pick(SKINS).map(Color), Color(rng.pick(HAIRS)));
    let (behind, in_front) = rng.pick(if is_female { LONG } else { SHORT });
    drawing.add(hair, behind);
    drawing.add(Color(rng.pick(STRONG)), &[Oval(200, 412, if is_female { 128 } else { 148 }, 100)]);
    drawing.add(shade, &[Line(200, 270, 200, 314, 33)]);
    drawing.pair(Color::WHITE, rng.pick(TRIMS));
    drawing.pair(shade, &[Oval(114, 200, 15, 21)]);
    drawing.add(skin, &[rng.pick(&[Oval(200, 192, 86, 102), Oval(200, 192, 90, 98), Line(200, 176, 200, 210, 85)])]);
    mouth(&mut drawing, rng, skin, Color(if is_female { 0xb3243f } else { 0x4d1f1f }));
    drawing.add(shade, &[rng.pick(&[Oval(200, 220, 12, 8), Line(200, 206, 200, 220, 7)])]);
    if !is_female {
        drawing.pair(hair, rng.pick(BEARDS));
    }
    eyes(&mut drawing, rng, skin);
    drawing.pair(hair, &[rng.pick(BROWS)]);
    drawing.add(hair, in_front);
    drawing
}

fn mouth(drawing: &mut Drawing, rng: &mut NameRng, skin: Color, lips: Color) {
    let width = rng.pick(&[22, 28, 34]);
    drawing.add(lips, &[Oval(200, 244, width, 21)]);
    if rng.pick(&[true, false]) {
        drawing.add(Color::WHITE, &[Oval(200, 244, width - 6, 9)]);
        drawing.add(skin, &[Rect(160, 220, 80, 24)]);
    } else {
        drawing.add(skin, &[Oval(200, 236, width + 5, 21)]);
    }
}

fn eyes(drawing: &mut Drawing, rng: &mut NameRng, skin: Color) {
    let has_glasses = rng.pick(&[true, false, false, false]);
    if has_glasses {
        drawing.pair(INK, &[Oval(165, 194, 27, 23), Line(116, 186, 200, 191, 2)]);
        drawing.pair(skin, &[Oval(165, 194, 23, 19)]);
    }
    drawing.pair(Color::WHITE, &[Oval(165, 193, 14, rng.pick(&[9, 11, 13]))]);
    drawing.pair(Color(rng.pick(IRISES)), &[Oval(166, 193, 8, 9)]);
    drawing.pair(INK, &[Oval(166, 193, 4, 4)]);
}
