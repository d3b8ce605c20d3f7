//! Resizing and blurring, both done by one separable convolution that works row by row.
//!
//! The `image` crate's filters are not used. They keep 16 bytes per pixel between their passes, which is gigabytes at
//! the sizes that are allowed, and they let the colour of transparent pixels bleed into their neighbours.

use super::{Picture, check_size};
use crate::TOO_LARGE;
use sdk::Result;
use std::f64::consts::PI;

/// The most multiplications of a pixel by a weight in one convolution. They take a few seconds on one core, and are
/// enough to resize the largest picture.
const WORK_MAX: usize = 1_000_000_000;

/// The weights of the source rows or columns, starting at `first`, that make up one row or column of the result.
struct Taps {
    first: usize,
    weights: Vec<f32>,
}

impl Picture {
    /// Resizes the picture with a Lanczos-3 filter.
    pub fn resize(self, width: u32, height: u32) -> Result<Picture> {
        if (width, height) == (self.width, self.height) {
            return Ok(self);
        }
        let sinc = |x: f64| if x == 0.0 { 1.0 } else { (PI * x).sin() / (PI * x) };
        self.convolve(width, height, 3.0, &|x| sinc(x) * sinc(x / 3.0))
    }

    pub fn blur(self, sigma: f64) -> Result<Picture> {
        self.convolve(self.width, self.height, 3.0 * sigma, &|x| (-x * x / (2.0 * sigma * sigma)).exp())
    }

    fn convolve(&self, width: u32, height: u32, radius: f64, kernel: &dyn Fn(f64) -> f64) -> Result<Picture> {
        check_size(width, height)?;
        let (columns, rows) = (taps(self.width, width, radius, kernel), taps(self.height, height, radius, kernel));
        let count = |all: &[Taps]| all.iter().map(|taps| taps.weights.len()).sum::<usize>();
        if count(&rows) * self.width as usize + count(&columns) * rows.len() > WORK_MAX {
            return Err(TOO_LARGE.because("too much work for one call: ask for a smaller size or less blur"));
        }
        let mut rgba = Vec::with_capacity(4 * columns.len() * rows.len());
        for row in &rows {
            let line = self.mix_rows(row);
            columns.iter().for_each(|column| rgba.extend_from_slice(&mix_columns(&line, column)));
        }
        Ok(Picture { width, height, rgba })
    }

    /// Returns the weighted sum of source rows, with colours multiplied by their alpha.
    fn mix_rows(&self, taps: &Taps) -> Vec<[f32; 4]> {
        let mut line = vec![[0.0; 4]; self.width as usize];
        for (row, weight) in self.pixels().chunks_exact(line.len()).skip(taps.first).zip(&taps.weights) {
            for (sum, &[red, green, blue, alpha]) in line.iter_mut().zip(row) {
                add(sum, [red.into(), green.into(), blue.into(), 1.0], weight * f32::from(alpha));
            }
        }
        line
    }
}

fn mix_columns(line: &[[f32; 4]], taps: &Taps) -> [u8; 4] {
    let mut sum = [0.0; 4];
    for (pixel, weight) in line[taps.first..].iter().zip(&taps.weights) {
        add(&mut sum, *pixel, *weight);
    }
    let [red, green, blue, alpha] = sum;
    if alpha < 0.5 { [0; 4] } else { [red / alpha, green / alpha, blue / alpha, alpha].map(|part| (part + 0.5) as u8) }
}

fn add(sum: &mut [f32; 4], pixel: [f32; 4], by: f32) {
    *sum = [sum[0] + pixel[0] * by, sum[1] + pixel[1] * by, sum[2] + pixel[2] * by, sum[3] + pixel[3] * by];
}

fn taps(old: u32, new: u32, radius: f64, kernel: &dyn Fn(f64) -> f64) -> Vec<Taps> {
    let ratio = f64::from(old) / f64::from(new);
    // When shrinking, widen the kernel so that every source pixel contributes to the result.
    let scale = ratio.max(1.0);
    let of = |n: u32| {
        let center = (f64::from(n) + 0.5) * ratio;
        let (first, end) =
            ((center - radius * scale).round() as u32, old.min((center + radius * scale).round() as u32));
        let weights: Vec<f64> = (first..end).map(|at| kernel((f64::from(at) + 0.5 - center) / scale)).collect();
        let sum: f64 = weights.iter().sum();
        Taps { first: first as usize, weights: weights.iter().map(|weight| (weight / sum) as f32).collect() }
    };
    (0..new).map(of).collect()
}
