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
/// A query's residual is rounded to this many bits for each dimension.
const PLANES: usize = 4;
/// A bound lies this many standard deviations above the estimate. A larger number misses less, and reads more vectors.
const DEVIATIONS: f32 = 2.0;
/// A bound is a cosine in millionths.
const BOUND_UNIT: f32 = 1e6;
/// This covers the rounding of 32-bit floats.
const BOUND_MARGIN: i32 = 10;

/// A value that a record's cosine is unlikely to exceed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bound(i32);

impl Bound {
    /// The bound of a vector that has no code.
    pub const UNKNOWN: Bound = Bound(i32::MAX);

    pub fn is_below(self, cosine: f64) -> bool {
        f64::from(self.0) < cosine * f64::from(BOUND_UNIT)
    }
}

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

fn product(left: &[f32], right: &[f32]) -> f32 {
    left.iter().zip(right).map(|(left, right)| left * right).sum()
}

fn residual(rotated: &[f32], centre: &[f32]) -> Vec<f32> {
    rotated.iter().zip(centre).map(|(number, middle)| number - middle).collect()
}

fn word<T>(items: &[T], is_set: impl Fn(&T) -> bool) -> u64 {
    items.iter().enumerate().map(|(at, item)| u64::from(is_set(item)) << at).sum()
}

pub fn encode(position: i64, vector: &[f32], centre: &[f32]) -> Vec<u8> {
    let residual = residual(&rotated(vector), centre);
    let squares = product(&residual, &residual);
    let scale = squares / residual.iter().map(|number| number.abs()).sum::<f32>().max(f32::MIN_POSITIVE);
    let spread = (scale * scale - squares / residual.len() as f32).max(0.0).sqrt();
    let mut code = position.to_le_bytes().to_vec();
    code.extend([product(centre, &residual), scale, spread].into_iter().flat_map(f32::to_le_bytes));
    code.extend(residual.chunks(WORD_BITS).flat_map(|block| word(block, |number| *number > 0.0).to_le_bytes()));
    code
}

/// Returns the length of each code of a table with this centre.
pub fn length(centre: &[f32]) -> usize {
    HEADER_BYTES + centre.len() / 8
}

#[inline(always)]
pub fn position(code: &[u8]) -> i64 {
    i64::from_le_bytes(*code.first_chunk().expect("a code begins with a position"))
}

/// The vector of a search, prepared for comparisons with codes.
pub struct Estimator {
    /// The product of the vector and the centre.
    base: f32,
    /// The length of its residual.
    length: f32,
    /// Each dimension of the residual is rounded to `low + step * level`. These are the bits of the levels.
    planes: Vec<[u64; PLANES]>,
    low: f32,
    step: f32,
    /// The sum of the rounded dimensions.
    total: f32,
    /// The length of what the rounding has lost.
    rounding: f32,
}

impl Estimator {
    pub fn new(vector: &[f32], centre: &[f32]) -> Estimator {
        let rotated = rotated(vector);
        let residual = residual(&rotated, centre);
        let low = residual.iter().copied().fold(f32::INFINITY, f32::min);
        let high = residual.iter().copied().fold(low, f32::max);
        let step = ((high - low) / ((1 << PLANES) - 1) as f32).max(f32::MIN_POSITIVE);
        let levels: Vec<u8> = residual.iter().map(|number| ((number - low) / step).round() as u8).collect();
        let rounded: Vec<f32> = levels.iter().map(|level| low + step * f32::from(*level)).collect();
        let lost = self::residual(&residual, &rounded);
        let planes = |block: &[u8]| std::array::from_fn(|plane| word(block, |level| (level >> plane) & 1 == 1));
        Estimator {
            base: product(&rotated, centre),
            length: product(&residual, &residual).sqrt(),
            planes: levels.chunks(WORD_BITS).map(planes).collect(),
            low,
            step,
            total: rounded.iter().sum(),
            rounding: product(&lost, &lost).sqrt(),
        }
    }

    /// Adds the bound and the position of each code in `block`, with the best instructions that the processor has.
    #[cfg_attr(target_arch = "x86_64", allow(unsafe_code))]
    pub fn add_bounds(&self, block: &[u8], bounds: &mut Vec<(Bound, i64)>) {
        #[cfg(target_arch = "x86_64")]
        if is_x86_feature_detected!("avx2") && is_x86_feature_detected!("popcnt") {
            // SAFETY: The processor has both features that the function enables.
            return unsafe { self.add_bounds_with_avx2(block, bounds) };
        }
        self.add_bounds_portably(block, bounds);
    }

    #[cfg(target_arch = "x86_64")]
    #[target_feature(enable = "avx2,popcnt")]
    fn add_bounds_with_avx2(&self, block: &[u8], bounds: &mut Vec<(Bound, i64)>) {
        self.add_bounds_portably(block, bounds);
    }

    /// This is inlined, so that each caller compiles it with its own instructions.
    #[inline(always)]
    fn add_bounds_portably(&self, block: &[u8], bounds: &mut Vec<(Bound, i64)>) {
        for code in block.chunks_exact(HEADER_BYTES + 8 * self.planes.len()) {
            let (header, signs) = code.split_at(HEADER_BYTES);
            let mut ones = 0_u32;
            let mut levels = 0_u32;
            for (signs, planes) in signs.as_chunks().0.iter().zip(&self.planes) {
                let signs = u64::from_le_bytes(*signs);
                ones = ones.wrapping_add(signs.count_ones());
                for (plane, bits) in planes.iter().enumerate() {
                    levels = levels.wrapping_add((signs & bits).count_ones() << plane);
                }
            }
            let numbers = header.as_chunks().0;
            let offset = f32::from_le_bytes(numbers[2]);
            let scale = f32::from_le_bytes(numbers[3]);
            let spread = f32::from_le_bytes(numbers[4]);
            let signed_sum = 2.0 * (self.low * ones as f32 + self.step * levels as f32) - self.total;
            let deviation = ((self.length * spread).powi(2) + (self.rounding * scale).powi(2)).sqrt();
            let bound = self.base + offset + scale * signed_sum + DEVIATIONS * deviation;
            bounds.push((Bound(((bound * BOUND_UNIT) as i32).saturating_add(BOUND_MARGIN)), position(code)));
        }
    }
}
