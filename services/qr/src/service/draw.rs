//! Rendering of a QR symbol as PNG, SVG or text.

use super::symbol::Symbol;
use crate::api::*;
use sdk::Result;
use service_support_picture::{self as picture, Color, Footprint, Picture, WorkMemory};

/// The options for rendering a code.
pub struct RenderOptions {
    format: Format,
    level: Level,
    size: u32,
    margin: u32,
    dark: Color,
    light: Color,
    logo: String,
}

/// A code with its quiet zone.
struct Modules {
    code: Symbol,
    margin: u32,
    side: u32,
}

impl Format {
    pub(super) fn extension(self) -> &'static str {
        match self {
            Format::Png => "png",
            Format::Svg => "svg",
            Format::Terminal => "txt",
        }
    }

    pub(super) fn content_type(self) -> &'static str {
        match self {
            Format::Png => "image/png",
            Format::Svg => "image/svg+xml",
            Format::Terminal => "text/plain; charset=utf-8",
        }
    }
}

impl RenderOptions {
    pub fn of(req: &GenerateRequest) -> Result<RenderOptions> {
        let size = match req.size {
            ..=0 => 256,
            64..=2048 => req.size as u32,
            _ => return Err(BAD_SIZE.because("size: 64–2048")),
        };
        if !req.logo.is_empty() && req.format != Format::Png {
            return Err(BAD_CONTENT.because("logo: allowed only in a png"));
        }
        Ok(RenderOptions {
            format: req.format,
            level: if req.logo.is_empty() { req.level } else { Level::H },
            size,
            margin: if req.margin > 0 { req.margin.unsigned_abs() } else { 4 },
            dark: Color::parse("color", &req.color)?.unwrap_or(Color::BLACK),
            light: Color::parse("background", &req.background)?.unwrap_or(Color::WHITE),
            logo: req.logo.clone(),
        })
    }

    pub fn draw(&self, text: &str, memory: &WorkMemory) -> Result<Vec<u8>> {
        let code = Symbol::encode(text, self.level)?;
        let modules = Modules { side: code.size + 2 * self.margin, margin: self.margin, code };
        match self.format {
            Format::Png => self.png(&modules, memory),
            Format::Svg => Ok(self.svg(&modules).into()),
            Format::Terminal => Ok(modules.blocks().into()),
        }
    }

    fn png(&self, modules: &Modules, memory: &WorkMemory) -> Result<Vec<u8>> {
        let (scale, border) = (self.size / modules.side, self.size % modules.side / 2);
        if scale == 0 {
            return Err(BAD_SIZE.because(format!("size: this text needs at least {} pixels", modules.side)));
        }
        let is_dark =
            |x: u32, y: u32| modules.is_dark(x.saturating_sub(border) / scale, y.saturating_sub(border) / scale);
        if self.logo.is_empty() {
            return Ok(self.one_bit_png(&is_dark).expect("writing whole rows to memory cannot fail"));
        }
        // The logo covers a twenty-fifth of the modules. Error correction level H tolerates the loss of three tenths.
        let room = modules.code.size * scale / 5;
        let file = picture::from_base64(&self.logo)?;
        let footprint = Footprint::of(&file)?;
        let _reserved = footprint.reserve(memory, footprint.to_edit(1, (self.size, self.size)))?;
        let logo = Picture::decode(&file)?.0.contain(room, room)?;
        let (left, top) = ((self.size - logo.width) / 2, (self.size - logo.height) / 2);
        let pixel = |x: u32, y: u32| match (x.wrapping_sub(left), y.wrapping_sub(top)) {
            (x, y) if x < logo.width && y < logo.height => self.light.under(logo.at(x, y)),
            _ if is_dark(x, y) => self.dark.rgba(),
            _ => self.light.rgba(),
        };
        Picture::from_fn(self.size, self.size, &pixel).encode(picture::Format::Png, picture::QUALITY)
    }

    fn one_bit_png(&self, is_dark: &dyn Fn(u32, u32) -> bool) -> Result<Vec<u8>, png::EncodingError> {
        let byte = |left: u32, y| (left..left + 8).fold(0, |bits, x| bits << 1 | u8::from(is_dark(x, y)));
        let rows: Vec<u8> = (0..self.size).flat_map(|y| (0..self.size).step_by(8).map(move |x| byte(x, y))).collect();
        let mut file = vec![];
        let mut encoder = png::Encoder::new(&mut file, self.size, self.size);
        encoder.set_color(png::ColorType::Indexed);
        encoder.set_depth(png::BitDepth::One);
        encoder.set_palette([&self.light.rgba()[..3], &self.dark.rgba()[..3]].concat());
        encoder.write_header()?.write_image_data(&rows)?;
        Ok(file)
    }

    fn svg(&self, modules: &Modules) -> String {
        let (RenderOptions { size, dark, light, .. }, side) = (self, modules.side);
        let mut path = String::new();
        for y in 0..side {
            for x in (1..side).filter(|x| modules.is_dark(*x, y) && !modules.is_dark(x - 1, y)) {
                let run = (x..side).take_while(|x| modules.is_dark(*x, y)).count();
                path += &format!("M{x} {y}.5h{run}");
            }
        }
        format!(
            "<svg xmlns='http://www.w3.org/2000/svg' width='{size}' height='{size}' viewBox='0 0 {side} {side}' \
             shape-rendering='crispEdges'><rect width='{side}' height='{side}' fill='{light}'/>\
             <path stroke='{dark}' d='{path}'/></svg>"
        )
    }
}

impl Modules {
    /// Returns whether a module is dark. The quiet zone is light.
    fn is_dark(&self, x: u32, y: u32) -> bool {
        self.code.is_dark(x.wrapping_sub(self.margin), y.wrapping_sub(self.margin))
    }

    /// Renders two rows per line of text. The printed blocks are the light modules.
    fn blocks(&self) -> String {
        let block =
            |x, y| ['█', '▄', '▀', ' '][usize::from(self.is_dark(x, y)) + 2 * usize::from(self.is_dark(x, y + 1))];
        (0..self.side).step_by(2).flat_map(|y| (0..self.side).map(move |x| block(x, y)).chain(['\n'])).collect()
    }
}
