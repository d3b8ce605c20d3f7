//! The templates. Each is a function from a point to a colour. The coordinates `x` and `y` run from -1 at the top left
//! to 1 at the bottom right.

use crate::api::NOT_FOUND;
use sdk::Result;
use service_support_picture::{Color, Picture};
use std::sync::OnceLock;

/// The width and height of every template, in pixels.
pub const SIDE: u32 = 600;

const INK: u32 = 0x22223b;
const WHITE: u32 = 0xffffff;
const YELLOW: u32 = 0xffd23f;
const RED: u32 = 0xd7263d;
const GREEN: u32 = 0x2a9d5c;

pub struct Design {
    pub id: &'static str,
    pub name: &'static str,
    /// The JPEG file without captions, once it has been requested.
    pub file: OnceLock<Vec<u8>>,
    color: fn(f32, f32) -> u32,
}

pub static DESIGNS: [Design; 8] = [
    Design::new("local-sunburst", "Sunburst", |x, y| rays(x, y, 0xf77f00, 0xfcbf49)),
    Design::new("local-happy", "Happy face", happy),
    Design::new("local-sad", "Sad face", sad),
    Design::new("local-shocked", "Shocked face", shocked),
    Design::new("local-no-yes", "No and yes", no_yes),
    Design::new("local-chart", "Rising chart", chart),
    Design::new("local-sunset", "Mountain sunset", sunset),
    Design::new("local-plain", "Plain", |_, _| INK),
];

impl Design {
    const fn new(id: &'static str, name: &'static str, color: fn(f32, f32) -> u32) -> Design {
        Design { id, name, file: OnceLock::new(), color }
    }

    pub fn find(id: &str) -> Result<&'static Design> {
        let design = DESIGNS.iter().find(|design| design.id.eq_ignore_ascii_case(id.trim()));
        design.ok_or_else(|| NOT_FOUND.because("template not found: memegen.Templates lists the ids"))
    }

    /// Draws the template. Each pixel is the mean of two samples, which smooths the edges.
    pub fn draw(&self) -> Picture {
        let position = |pixel: u32, offset: f32| (pixel as f32 + offset) * 2.0 / SIDE as f32 - 1.0;
        let sample = |x, y, offset| (self.color)(position(x, offset), position(y, offset));
        Picture::from_fn(SIDE, SIDE, &|x, y| Color(mix(sample(x, y, 0.25), sample(x, y, 0.75), 0.5)).rgba())
    }
}

fn mix(from: u32, to: u32, amount: f32) -> u32 {
    let channel = |shift: u32| {
        let (from, to) = (((from >> shift) & 0xff) as f32, ((to >> shift) & 0xff) as f32);
        ((from + (to - from) * amount) as u32) << shift
    };
    channel(16) | channel(8) | channel(0)
}

fn rays(x: f32, y: f32, even: u32, odd: u32) -> u32 {
    if (y.atan2(x) * 10.0).sin() > 0.0 { even } else { odd }
}

/// Returns whether a point is on a thick line through `points`.
fn is_on_line(x: f32, y: f32, points: &[(f32, f32)]) -> bool {
    points.windows(2).any(|ends| {
        let (x, y, dx, dy) = (x - ends[0].0, y - ends[0].1, ends[1].0 - ends[0].0, ends[1].1 - ends[0].1);
        let along = ((x * dx + y * dy) / (dx * dx + dy * dy)).clamp(0.0, 1.0);
        (x - along * dx).hypot(y - along * dy) < 0.035
    })
}

fn face(x: f32, y: f32, is_mouth: bool, background: u32) -> u32 {
    match x.hypot(y) {
        radius if radius > 0.45 => background,
        radius if radius > 0.425 || is_mouth || (x.abs() - 0.15).hypot((y + 0.12) * 0.7) < 0.05 => INK,
        _ => YELLOW,
    }
}

fn happy(x: f32, y: f32) -> u32 {
    face(x, y, y > 0.07 && x.hypot(y - 0.05) < 0.25, rays(x, y, GREEN, 0x57cc99))
}

fn sad(x: f32, y: f32) -> u32 {
    face(x, y, y < 0.25 && (x.hypot(y - 0.36) - 0.23).abs() < 0.02, mix(0x1d3557, 0x6096ba, (y + 1.0) / 2.0))
}

fn shocked(x: f32, y: f32) -> u32 {
    face(x, y, x.hypot((y - 0.18) * 0.7) < 0.1, rays(x, y, 0x7b2cbf, 0xc77dff))
}

fn no_yes(x: f32, y: f32) -> u32 {
    let is_cross = is_on_line(x.abs(), (y + 0.24).abs(), &[(0.0, 0.0), (0.13, 0.13)]);
    let is_tick = is_on_line(x, y, &[(-0.17, 0.25), (-0.05, 0.37), (0.18, 0.11)]);
    match (is_cross || is_tick, y < 0.0) {
        (true, _) => WHITE,
        (false, true) => RED,
        (false, false) => GREEN,
    }
}

fn chart(x: f32, y: f32) -> u32 {
    let arrow = [(-0.8, 0.4), (-0.35, 0.0), (0.0, 0.25), (0.75, -0.4), (0.52, -0.38), (0.75, -0.4), (0.7, -0.18)];
    let is_grid = |position: f32| (position * 5.0 + 0.5).rem_euclid(1.0) < 0.04;
    match (is_on_line(x, y, &arrow), is_grid(x) || is_grid(y)) {
        (true, _) => YELLOW,
        (false, true) => 0x3a6ea5,
        (false, false) => 0x14366b,
    }
}

fn sunset(x: f32, y: f32) -> u32 {
    let peak = |centre: f32, top: f32| y > top + (x - centre).abs() * 0.7;
    match (peak(-0.6, 0.15) || peak(0.8, 0.3), peak(0.35, 0.05), (x + 0.1).hypot(y - 0.1) < 0.3) {
        (true, _, _) => INK,
        (_, true, _) => 0x4a4e69,
        (_, _, true) => YELLOW,
        _ => mix(0x5a189a, 0xff9e00, ((y + 1.0) / 1.4).min(1.0)),
    }
}
