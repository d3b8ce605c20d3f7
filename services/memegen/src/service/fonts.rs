//! The built-in fonts, and the shaping of a line of text into glyphs. Lengths are in ems, which are multiples of the
//! font size.

use crate::api::UNSUPPORTED_CHARACTER;
use ab_glyph::{Font as _, FontRef, GlyphId, OutlinedGlyph, point};
use rustybuzz::{Direction, Face, UnicodeBuffer};
use sdk::Result;
use service_support_common::embedded;
use std::sync::LazyLock;
use unicode_bidi::{BidiInfo, Level};

static ANTON: LazyLock<Font> = LazyLock::new(|| Font::unpack(include_bytes!("../../data/anton.zst")));
static ARIMO: LazyLock<Font> = LazyLock::new(|| Font::unpack(include_bytes!("../../data/arimo.zst")));
static DEJAVU: LazyLock<Font> = LazyLock::new(|| Font::unpack(include_bytes!("../../data/dejavu.zst")));

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Family {
    Impact,
    Arial,
}

/// Returns whether any font has the character.
pub fn is_covered(character: char) -> bool {
    ANTON.has(character) || ARIMO.has(character) || DEJAVU.has(character)
}

struct Font {
    face: Face<'static>,
    outlines: FontRef<'static>,
}

impl Font {
    fn unpack(packed: &[u8]) -> Font {
        let file: &'static [u8] = embedded::unpack(packed).leak();
        Font {
            face: Face::from_slice(file, 0).expect("a font"),
            outlines: FontRef::try_from_slice(file).expect("a font"),
        }
    }

    fn has(&self, character: char) -> bool {
        self.face.glyph_index(character).is_some()
    }

    fn ems(&self, units: i32) -> f32 {
        units as f32 / self.face.units_per_em() as f32
    }
}

/// A glyph, and its position relative to the left end of the baseline.
pub struct Glyph {
    font: &'static Font,
    id: GlyphId,
    x: f32,
    y: f32,
}

impl Glyph {
    /// Returns the glyph's outline for a line of text that starts at the pixel (`left`, `baseline`). A space has no
    /// outline.
    pub fn outline(&self, size: f32, left: f32, baseline: f32) -> Option<OutlinedGlyph> {
        // `ab_glyph` scales by the distance from the ascent to the descent, and not by the em.
        let scale = size * self.font.outlines.height_unscaled() * self.font.ems(1);
        let position = point(left + self.x * size, baseline - self.y * size);
        self.font.outlines.outline_glyph(self.id.with_scale_and_position(scale, position))
    }
}

#[derive(Default)]
pub struct Line {
    pub glyphs: Vec<Glyph>,
    pub width: f32,
}

/// The fonts of one caption, in order of preference.
pub struct Fonts(Vec<&'static Font>);

impl Fonts {
    /// Prefers a font that has all letters of the text, so that the font does not change within a word.
    pub fn choose(family: Family, field: &str, text: &str) -> Result<Fonts> {
        let mut fonts: Vec<&'static Font> = match family {
            Family::Impact => vec![&*ANTON, &*DEJAVU, &*ARIMO],
            Family::Arial => vec![&*ARIMO, &*DEJAVU, &*ANTON],
        };
        if let Some(missing) = text.chars().find(|c| *c != '\n' && !is_covered(*c)) {
            let code = u32::from(missing);
            return Err(UNSUPPORTED_CHARACTER.because(format!("{field}: no font has {missing:?} (U+{code:04X})")));
        }
        fonts.sort_by_key(|font| text.chars().any(|c| c.is_alphabetic() && !font.has(c)));
        Ok(Fonts(fonts))
    }

    /// Shapes text without line breaks. `level` is the direction of its paragraph.
    pub fn shape(&self, text: &str, level: Level) -> Line {
        let (bidi, mut line) = (BidiInfo::new(text, Some(level)), Line::default());
        for paragraph in &bidi.paragraphs {
            let (levels, runs) = bidi.visual_runs(paragraph, paragraph.range.clone());
            for run in runs {
                let is_rtl = levels[run.start].is_rtl();
                let characters: Vec<char> = text[run].chars().collect();
                let mut parts: Vec<&[char]> = characters.chunk_by(|a, b| self.index(*a) == self.index(*b)).collect();
                if is_rtl {
                    parts.reverse();
                }
                for part in parts {
                    line.append(self.0[self.index(part[0])], &part.iter().collect::<String>(), is_rtl);
                }
            }
        }
        line
    }

    fn index(&self, character: char) -> usize {
        self.0.iter().position(|font| font.has(character)).unwrap_or(0)
    }
}

impl Line {
    fn append(&mut self, font: &'static Font, text: &str, is_rtl: bool) {
        let mut buffer = UnicodeBuffer::new();
        buffer.push_str(text);
        buffer.set_direction(if is_rtl { Direction::RightToLeft } else { Direction::LeftToRight });
        let shaped = rustybuzz::shape(&font.face, &[], buffer);
        for (info, position) in shaped.glyph_infos().iter().zip(shaped.glyph_positions()) {
            let (x, y) = (self.width + font.ems(position.x_offset), font.ems(position.y_offset));
            self.glyphs.push(Glyph { font, id: GlyphId(info.glyph_id as u16), x, y });
            self.width += font.ems(position.x_advance);
        }
    }
}
