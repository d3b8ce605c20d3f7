//! The computation of a picture's dominant colour and its BlurHash.

use super::edit::reduction;
use crate::api::DetectResponse;
use sdk::Result;
use service_support_picture::{Color, Decoded, Footprint, Picture, WorkMemory};
use std::collections::BTreeMap;
use std::f64::consts::PI;

/// The side length of the thumbnail from which the dominant colour and the BlurHash are computed.
const SIDE: u32 = 64;
/// The number of horizontal and vertical cosine components.
const COMPONENTS: (u32, u32) = (4, 3);
const BASE83: &[u8; 83] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz#$%*+,-.:;=?@[]^_{|}~";

pub fn describe(file: &[u8], memory: &WorkMemory) -> Result<DetectResponse> {
    let footprint = Footprint::of(file)?;
    let needed = footprint.to_edit(reduction(footprint.size, (SIDE, SIDE), false), (SIDE, SIDE));
    let _reserved = footprint.reserve(memory, needed)?;
    let decoded = Decoded::new(file)?;
    let (size, format) = (decoded.size(), decoded.format);
    let (picture, profile) = decoded.into_picture(reduction(size, (SIDE, SIDE), false));
    let small = profile.to_srgb(picture.resize(SIDE, SIDE)?);
    let (color, blurhash) = (dominant(&small).to_string(), blurhash(&small));
    Ok(DetectResponse { format: format.into(), width: size.0.into(), height: size.1.into(), color, blurhash })
}

/// Sorts the pixels into 512 colour bins, and returns the mean colour of the bin with the most pixels. The mean of all
/// pixels could be a colour that the picture does not contain.
fn dominant(picture: &Picture) -> Color {
    let mut bins: BTreeMap<[u8; 3], Vec<[u8; 4]>> = BTreeMap::new();
    for pixel in picture.pixels().iter().filter(|pixel| pixel[3] >= 128) {
        bins.entry([pixel[0] >> 5, pixel[1] >> 5, pixel[2] >> 5]).or_default().push(*pixel);
    }
    let Some(fullest) = bins.into_values().max_by_key(Vec::len) else { return Color::WHITE };
    let count = fullest.len() as u32;
    let mean = |n: usize| (fullest.iter().map(|pixel| u32::from(pixel[n])).sum::<u32>() + count / 2) / count;
    Color(mean(0) << 16 | mean(1) << 8 | mean(2))
}

fn blurhash(picture: &Picture) -> String {
    let (across, down) = COMPONENTS;
    let light: Vec<[f64; 4]> = picture.pixels().iter().map(|pixel| Color::WHITE.under(*pixel).map(linear)).collect();
    let waves: Vec<_> =
        (1..across * down).map(|n| component(&light, n % across, n / across).map(|it| 2.0 * it)).collect();
    let strongest = waves.iter().flatten().fold(0.0, |most, wave| wave.abs().max(most));
    let scale = ((strongest * 166.0 - 0.5) as u32).min(82);
    let step =
        |wave: f64| (((wave.abs() * 166.0 / f64::from(scale + 1)).sqrt().copysign(wave) * 9.0 + 9.5) as u32).min(18);
    let mean = component(&light, 0, 0).into_iter().fold(0, |all, part| all << 8 | srgb(part));
    let mut numbers = vec![(across - 1 + 9 * (down - 1), 1), (scale, 1), (mean, 4)];
    numbers.extend(waves.iter().map(|wave| (wave.iter().fold(0, |all, part| all * 19 + step(*part)), 2)));
    let digits = |(number, length): (u32, u32)| (0..length).rev().map(move |place| number / 83_u32.pow(place) % 83);
    numbers.into_iter().flat_map(digits).map(|digit| char::from(BASE83[digit as usize])).collect()
}

fn component(light: &[[f64; 4]], across: u32, down: u32) -> [f64; 3] {
    let cosine = |steps: u32| (PI * f64::from(steps) / f64::from(SIDE)).cos();
    let share = |n: u32| cosine(across * (n % SIDE)) * cosine(down * (n / SIDE)) / f64::from(SIDE * SIDE);
    [0, 1, 2].map(|part| (0..).zip(light).map(|(n, pixel)| pixel[part] * share(n)).sum())
}

fn linear(srgb: u8) -> f64 {
    let value = f64::from(srgb) / 255.0;
    if value <= 0.04045 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
}

fn srgb(linear: f64) -> u32 {
    let value = if linear <= 0.003_130_8 { linear * 12.92 } else { 1.055 * linear.powf(1.0 / 2.4) - 0.055 };
    (value * 255.0).round() as u32
}
