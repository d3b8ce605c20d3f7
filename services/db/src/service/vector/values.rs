//! A vector as callers write it and as it is stored, and the exact cosine of two vectors.

use crate::api::DIMENSIONS_MAX;
use sdk::Bytes;
use serde_json::Value;
use wire::exact;

/// Reads a list of numbers, or says what is wrong with it.
pub fn parse(value: &Value) -> Result<Vec<f32>, String> {
    let items = value.as_array().ok_or("must be a list of numbers")?;
    let number = |(at, item): (usize, &Value)| exact::as_f64(item).ok_or_else(|| format!("item {at} is not a number"));
    narrowed(&items.iter().enumerate().map(number).collect::<Result<Vec<_>, _>>()?)
}

/// Converts numbers to 32-bit floats, or says why they have no direction that can be compared.
pub fn narrowed(numbers: &[f64]) -> Result<Vec<f32>, String> {
    if !(1..=DIMENSIONS_MAX).contains(&numbers.len()) {
        return Err(format!("has {} numbers, but a vector has 1 to {DIMENSIONS_MAX}", numbers.len()));
    }
    let vector: Vec<f32> = numbers.iter().map(|number| *number as f32).collect();
    if let Some(at) = vector.iter().position(|number| !number.is_finite()) {
        return Err(format!("item {at} is not a finite 32-bit number"));
    }
    if vector.iter().all(|number| *number == 0.0) {
        return Err("has only zeros, so it has no direction to compare".into());
    }
    Ok(vector)
}

pub fn check_dimensions(given: usize, dimensions: usize) -> Result<(), String> {
    if given == dimensions {
        return Ok(());
    }
    Err(format!("has {given} numbers, but the vectors of this table have {dimensions}"))
}

pub fn to_bytes(vector: &[f32]) -> Bytes {
    Bytes(vector.iter().flat_map(|number| number.to_le_bytes()).collect())
}

pub fn from_bytes(bytes: &Bytes) -> Vec<f32> {
    numbers(&bytes.0).collect()
}

fn numbers(bytes: &[u8]) -> impl Iterator<Item = f32> {
    bytes.as_chunks().0.iter().map(|chunk| f32::from_le_bytes(*chunk))
}

/// Gives each number the fewest digits that identify it, so that 0.1 is returned as it was written.
pub fn to_json(bytes: &Bytes) -> Value {
    numbers(&bytes.0).map(|number| number.to_string().parse().unwrap_or(f64::from(number))).collect()
}

/// Scales a vector to length 1.
pub fn unit(vector: &[f32]) -> Vec<f32> {
    let length = vector.iter().map(|number| f64::from(*number).powi(2)).sum::<f64>().sqrt();
    vector.iter().map(|number| (f64::from(*number) / length) as f32).collect()
}

/// Returns the greatest cosine of a vector of length 1 with one of the stored vectors.
pub fn cosine(unit: &[f32], stored: &Bytes) -> f64 {
    stored.0.chunks(size_of_val(unit)).map(|one| cosine_of_one(unit, one)).fold(-1.0, f64::max)
}

/// Doubles keep the squares from overflowing.
fn cosine_of_one(unit: &[f32], stored: &[u8]) -> f64 {
    let mut product = 0.0;
    let mut squares = 0.0;
    for (left, right) in unit.iter().zip(numbers(stored).map(f64::from)) {
        product += f64::from(*left) * right;
        squares += right * right;
    }
    (product / squares.sqrt()).clamp(-1.0, 1.0)
}
