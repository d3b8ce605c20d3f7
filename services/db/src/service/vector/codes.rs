//! Codes: vectors reduced to one bit for each dimension, from which a search estimates cosines.
//!
//! The method is that of RaBitQ (Gao and Long, 2024). A vector is scaled to length 1 and rotated, and the table's
//! *centre* is subtracted. The code holds the signs of this *residual*, and three numbers:
//!
//! | bytes | content |
//! |---|---|
//! | 8 | the record's position |
//! | 4 | `offset`: the product of the centre and the residual |
//! | 4 | `scale`: the factor with which the signs stand for the residual |
//! | 4 | `spread`: the standard deviation of the estimate's error, for a query's residual of length 1 |
//! | 8 for each 64 dimensions | the signs |
//!
//! The rotation spreads every vector evenly over the dimensions, so the error is close to normally distributed for any
//! data. The rotation and this layout are part of the stored format.

use super::values;

const HEADER_BYTES: usize = 20;
const WORD_BITS: usize = 64;

/// Returns the direction of a vector after the rotation. It is padded to a multiple of 64 dimensions.
pub fn rotated(vector: &[f32]) -> Vec<f32> {
    let mut numbers = values::unit(vector);
    numbers.resize(vector.len().next_multiple_of(WORD_BITS), 0.0);
    let blocks = numbers.len() / WORD_BITS;
    let mut random: u64 = 1;
    for _ in 0..3 {
        for block in numbers.chunks_mut(WORD_BITS) {
            // Knuth's linear congruential generator. Its low bits are weak, so the high ones are mixed in.
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let signs = random ^ (random >> 32);
            for (at, number) in block.iter_mut().enumerate() {
                *number *= if (signs >> at) & 1 == 1 { 0.125 } else { -0.125 };
            }
            hadamard(block);
        }
        // Each block of the next round takes its numbers from all blocks of this one.
        numbers = (0..numbers.len()).map(|at| numbers[at % blocks * WORD_BITS + at / blocks]).collect();
    }
    numbers
}

/// The Walsh-Hadamard transform. It multiplies the length of 64 numbers by 8.
fn hadamard(block: &mut [f32]) {
    for half in [1, 2, 4, 8, 16, 32] {
        for at in (0..WORD_BITS).filter(|at| at & half == 0) {
            (block[at], block[at + half]) = (block[at] + block[at + half], block[at] - block[at + half]);
        }
    }
}

pub fn product(left: &[f32], right: &[f32]) -> f32 {
    left.iter().zip(right).map(|(left, right)| left * right).sum()
}

pub fn residual(rotated: &[f32], centre: &[f32]) -> Vec<f32> {
    rotated.iter().zip(centre).map(|(number, middle)| number - middle).collect()
}

fn word_of_signs(numbers: &[f32]) -> u64 {
    numbers.iter().enumerate().map(|(at, number)| u64::from(*number > 0.0) << at).sum()
}

pub fn encode(position: i64, vector: &[f32], centre: &[f32]) -> Vec<u8> {
    let residual = residual(&rotated(vector), centre);
    let squares = product(&residual, &residual);
    let scale = squares / residual.iter().map(|number| number.abs()).sum::<f32>().max(f32::MIN_POSITIVE);
    let spread = (scale * scale - squares / residual.len() as f32).max(0.0).sqrt();
    let mut code = position.to_le_bytes().to_vec();
    code.extend([product(centre, &residual), scale, spread].into_iter().flat_map(f32::to_le_bytes));
    code.extend(residual.chunks(WORD_BITS).flat_map(|block| word_of_signs(block).to_le_bytes()));
    code
}

/// Returns the length of each code of a table with this centre.
pub fn length(centre: &[f32]) -> usize {
    HEADER_BYTES + centre.len() / 8
}

pub fn position(code: &[u8]) -> i64 {
    i64::from_le_bytes(*code.first_chunk().expect("a code begins with a position"))
}

/// Returns the `offset`, the `scale` and the `spread` of a code.
pub fn numbers(code: &[u8]) -> [f32; 3] {
    std::array::from_fn(|at| f32::from_le_bytes(code.as_chunks().0[2 + at]))
}

pub fn signs(code: &[u8]) -> &[u8] {
    &code[HEADER_BYTES..]
}
