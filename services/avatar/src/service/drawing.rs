//! Shapes on a canvas of 400 × 400 units, their rendering as SVG or pixels, and the random generator that picks them.

use service_support_picture::{Color, Picture};

pub const SIDE: i64 = 400;
/// The number of samples along each side of a pixel.
const SAMPLES: usize = 3;
/// Samples lie on a grid that is this many times finer than the grid of the shapes.
const FINE: i64 = 32;

/// A SplitMix64 generator, seeded with the 32-bit FNV-1a hash of a name. Changing the generator, or any list that it
/// picks from, would change the avatars of existing users.
pub struct NameRng(u64);

impl NameRng {
    pub fn of(name: &str) -> NameRng {
        NameRng(
            name.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)).into(),
        )
    }

    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        from[((mixed ^ mixed >> 31) % from.len() as u64) as usize]
    }
}

/// A shape. Every shape is convex, so it covers one span of each row.
#[derive(Clone, Copy)]
pub enum Shape {
    /// The left edge, top edge, width and height.
    Rect(i64, i64, i64, i64),
    /// The centre and the two radii.
    Oval(i64, i64, i64, i64),
    /// The start, the end and half the width. The ends are round.
    Line(i64, i64, i64, i64, i64),
}

impl Shape {
    fn mirrored(self) -> Shape {
        match self {
            Shape::Rect(x, y, width, height) => Shape::Rect(SIDE - x - width, y, width, height),
            Shape::Oval(x, y, rx, ry) => Shape::Oval(SIDE - x, y, rx, ry),
            Shape::Line(x, y, to_x, to_y, radius) => Shape::Line(SIDE - x, y, SIDE - to_x, to_y, radius),
        }
    }

    /// Returns the left, top, right and bottom edges.
    fn bounds(self) -> [i64; 4] {
        match self {
            Shape::Rect(x, y, width, height) => [x, y, x + width, y + height],
            Shape::Oval(x, y, rx, ry) => [x - rx, y - ry, x + rx, y + ry],
            Shape::Line(x, y, to_x, to_y, r) => [x.min(to_x) - r, y.min(to_y) - r, x.max(to_x) + r, y.max(to_y) + r],
        }
    }

    /// Returns whether the shape covers a sample that lies within its bounds.
    fn covers(self, at_x: i64, at_y: i64) -> bool {
        let square = |n: i64| n * n;
        match self {
            Shape::Rect(..) => true,
            Shape::Oval(x, y, rx, ry) => {
                square((at_x - x * FINE) * ry) + square((at_y - y * FINE) * rx) <= square(rx * ry * FINE)
            }
            Shape::Line(x, y, to_x, to_y, radius) => {
                let (dx, dy, x, y) = (to_x - x, to_y - y, at_x - x * FINE, at_y - y * FINE);
                let whole = (square(dx) + square(dy)).max(1);
                let along = (x * dx + y * dy).clamp(0, whole * FINE);
                square(x - dx * along / whole) + square(y - dy * along / whole) <= square(radius * FINE)
            }
        }
    }

    fn svg(self, color: Color) -> String {
        match self {
            Shape::Rect(x, y, w, h) => format!("<rect x='{x}' y='{y}' width='{w}' height='{h}' fill='{color}'/>"),
            Shape::Oval(x, y, rx, ry) => format!("<ellipse cx='{x}' cy='{y}' rx='{rx}' ry='{ry}' fill='{color}'/>"),
            Shape::Line(x, y, to_x, to_y, radius) => {
                format!("<path d='M{x} {y}L{to_x} {to_y}' stroke='{color}' stroke-width='{}'/>", 2 * radius)
            }
        }
    }
}

/// A list of shapes, in which later shapes cover earlier ones.
pub struct Drawing(Vec<(Shape, Color)>);

impl Drawing {
    pub fn on(background: Color) -> Drawing {
        Drawing(vec![(Shape::Rect(0, 0, SIDE, SIDE), background)])
    }

    pub fn add(&mut self, color: Color, shapes: &[Shape]) {
        self.0.extend(shapes.iter().map(|shape| (*shape, color)));
    }

    /// Adds a shape and its mirror image.
    pub fn pair(&mut self, color: Color, shapes: &[Shape]) {
        shapes.iter().for_each(|shape| self.add(color, &[*shape, shape.mirrored()]));
    }

    pub fn svg(&self, size: u32) -> String {
        let shapes: String = self.0.iter().map(|(shape, color)| shape.svg(*color)).collect();
        format!(
            "<svg xmlns='http://www.w3.org/2000/svg' width='{size}' height='{size}' viewBox='0 0 {SIDE} {SIDE}' \
             stroke-linecap='round'>{shapes}</svg>"
        )
    }

    pub fn raster(&self, size: u32) -> Picture {
        let count = i64::from(size) * SAMPLES as i64;
        let grid: Vec<i64> = (0..count).map(|n| (2 * n + 1) * SIDE * FINE / (2 * count)).collect();
        let mut rgba = vec![];
        for rows in grid.chunks(SAMPLES) {
            let mut sums = vec![[0; 4]; size as usize];
            for (n, sample) in rows.iter().flat_map(|y| self.row(&grid, *y).into_iter().enumerate()) {
                sums[n / SAMPLES].iter_mut().zip(sample).for_each(|(sum, part)| *sum += usize::from(part));
            }
            rgba.extend(sums.iter().flatten().map(|sum| (sum / (SAMPLES * SAMPLES)) as u8));
        }
        Picture { width: size, height: size, rgba }
    }

    fn row(&self, grid: &[i64], y: i64) -> Vec<[u8; 4]> {
        let mut row = vec![[0; 4]; grid.len()];
        for (shape, color) in &self.0 {
            let [left, top, right, bottom] = shape.bounds().map(|edge| edge * FINE);
            if (top..bottom).contains(&y) {
                let within = grid.partition_point(|x| *x < left)..grid.partition_point(|x| *x < right);
                let mut covered = within.filter(|n| shape.covers(grid[*n], y));
                if let Some(first) = covered.next() {
                    row[first..=covered.next_back().unwrap_or(first)].fill(color.rgba());
                }
            }
        }
        row
    }
}
