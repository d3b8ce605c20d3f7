//! Estimates the cosines of a search's vector from [codes](super::codes), for a *group* of sixteen codes at once.
//!
//! Each dimension of the search's residual is rounded to one of sixteen *levels*. Nearly all the work is to add up the
//! levels of the dimensions whose sign is set in a code. With AVX2, each four signs select their sum from a table, by a
//! byte shuffle. Other processors count the bits that the signs share with each bit of the levels.

use super::codes::{self, product, residual};

/// The number of codes in a group.
pub const LANES: usize = 16;
const LEVEL_BITS: usize = 4;
/// A bound lies this many standard deviations above the estimate. A larger number misses less, and reads more vectors.
const DEVIATIONS: f32 = 2.0;
/// This covers the rounding of 32-bit floats.
const MARGIN: f32 = 1e-5;

/// The codes of a stored block, arranged in groups. The last group is padded with zeros.
pub struct Block {
    /// The position of each code, in ascending order.
    pub positions: Vec<i64>,
    numbers: Vec<Numbers>,
    /// For each group, the first byte of the signs of all its codes, then their second byte, and so on.
    signs: Vec<[u8; LANES]>,
}

#[derive(Clone, Default)]
struct Numbers {
    offsets: [f32; LANES],
    scales: [f32; LANES],
    spreads: [f32; LANES],
    /// How many signs of each code are set.
    ones: [u16; LANES],
}

impl Block {
    pub fn new(stored: &[u8], centre: &[f32]) -> Block {
        let (all, sign_bytes) = (stored.chunks_exact(codes::length(centre)), centre.len() / 8);
        let groups = all.len().div_ceil(LANES);
        let mut numbers = vec![Numbers::default(); groups];
        let mut signs = vec![[0; LANES]; groups * sign_bytes];
        for (at, code) in all.clone().enumerate() {
            let (group, lane) = (at / LANES, at % LANES);
            let Numbers { offsets, scales, spreads, ones } = &mut numbers[group];
            [offsets[lane], scales[lane], spreads[lane]] = codes::numbers(code);
            let own = codes::signs(code);
            ones[lane] = own.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word).count_ones() as u16).sum();
            for (lanes, byte) in signs[group * sign_bytes..].iter_mut().zip(own) {
                lanes[lane] = *byte;
            }
        }
        Block { positions: all.map(codes::position).collect(), numbers, signs }
    }

    /// Returns the memory that the block uses.
    pub fn bytes(&self) -> usize {
        size_of::<Block>() + size_of_val(&*self.positions) + size_of_val(&*self.numbers) + size_of_val(&*self.signs)
    }
}

/// The vector of a search, prepared for comparisons with codes.
pub struct Estimator {
    /// The product of the vector and the centre.
    base: f32,
    /// The length of its residual.
    length: f32,
    /// Each dimension of the residual is rounded to `low + step * level`.
    levels: Levels,
    low: f32,
    step: f32,
    /// The sum of the rounded dimensions.
    total: f32,
    /// The length of what the rounding has lost.
    rounding: f32,
}

impl Estimator {
    pub fn new(vector: &[f32], centre: &[f32]) -> Estimator {
        let rotated = codes::rotated(vector);
        let own = residual(&rotated, centre);
        let low = own.iter().copied().fold(f32::INFINITY, f32::min);
        let high = own.iter().copied().fold(low, f32::max);
        let highest_level = ((1 << LEVEL_BITS) - 1) as f32;
        let step = ((high - low) / highest_level).max(f32::MIN_POSITIVE);
        let levels: Vec<u8> = own.iter().map(|number| ((number - low) / step).round() as u8).collect();
        let rounded: Vec<f32> = levels.iter().map(|level| low + step * f32::from(*level)).collect();
        let lost = residual(&own, &rounded);
        Estimator {
            base: product(&rotated, centre),
            length: product(&own, &own).sqrt(),
            levels: Levels::new(&levels),
            low,
            step,
            total: rounded.iter().sum(),
            rounding: product(&lost, &lost).sqrt(),
        }
    }

    /// Returns the *bound* of each code of a group, which is a value that its cosine is unlikely to exceed.
    pub fn bounds(&self, block: &Block, group: usize) -> [f32; LANES] {
        let sign_bytes = self.levels.bits.len();
        let sums = self.levels.sums(&block.signs[group * sign_bytes..][..sign_bytes]);
        let Numbers { offsets, scales, spreads, ones } = &block.numbers[group];
        std::array::from_fn(|lane| {
            let signed_sum = 2.0 * (self.low * f32::from(ones[lane]) + self.step * f32::from(sums[lane])) - self.total;
            let deviation = ((self.length * spreads[lane]).powi(2) + (self.rounding * scales[lane]).powi(2)).sqrt();
            self.base + offsets[lane] + scales[lane] * signed_sum + DEVIATIONS * deviation + MARGIN
        })
    }
}

/// The levels of a search's dimensions. Those of 4,096 dimensions add up to less than 2^16.
pub struct Levels {
    /// For each eight dimensions, a byte for each bit of their levels.
    bits: Vec<[u8; LEVEL_BITS]>,
    #[cfg(target_arch = "x86_64")]
    tables: Vec<avx2::Tables>,
}

impl Levels {
    pub fn new(levels: &[u8]) -> Levels {
        let byte = |eight: &[u8], bit: usize| (0..8).map(|at| ((eight[at] >> bit) & 1) << at).sum();
        Levels {
            bits: levels.chunks(8).map(|eight| std::array::from_fn(|bit| byte(eight, bit))).collect(),
            #[cfg(target_arch = "x86_64")]
            tables: levels.as_chunks().0.iter().map(avx2::Tables::new).collect(),
        }
    }

    /// Adds up the levels that the signs of each code select, with the best instructions that the processor has.
    #[cfg_attr(target_arch = "x86_64", allow(unsafe_code))]
    pub fn sums(&self, signs: &[[u8; LANES]]) -> [u16; LANES] {
        #[cfg(target_arch = "x86_64")]
        if is_x86_feature_detected!("avx2") {
            // SAFETY: The processor has the feature that the function enables.
            return unsafe { avx2::sums(&self.tables, signs) };
        }
        self.portable_sums(signs)
    }

    /// The compiler turns the loop over the lanes into vector instructions.
    pub fn portable_sums(&self, signs: &[[u8; LANES]]) -> [u16; LANES] {
        let mut sums = [0; LANES];
        for (lanes, bits) in signs.iter().zip(&self.bits) {
            for (sum, signs) in sums.iter_mut().zip(lanes) {
                let shared = |bit: usize| ((signs & bits[bit]).count_ones() as u8) << bit;
                *sum += u16::from(shared(0) + shared(1) + shared(2) + shared(3));
            }
        }
        sums
    }
}

#[cfg(target_arch = "x86_64")]
#[allow(unsafe_code)]
mod avx2 {
    use super::LANES;
    use std::arch::x86_64::*;
    use std::mem::transmute;

    /// The sums of levels for sixteen dimensions, which are two bytes of signs. Each byte has a table for its low four
    /// bits, and one for its high four bits.
    pub struct Tables {
        low: __m256i,
        high: __m256i,
    }

    impl Tables {
        pub fn new(levels: &[u8; 16]) -> Tables {
            let table = |first: usize| -> [u8; 16] {
                std::array::from_fn(|signs| {
                    (0..4).filter(|at| (signs >> at) & 1 == 1).map(|at| levels[first + at]).sum()
                })
            };
            Tables { low: load([table(0), table(8)]), high: load([table(4), table(12)]) }
        }
    }

    #[target_feature(enable = "avx2")]
    pub fn sums(tables: &[Tables], signs: &[[u8; LANES]]) -> [u16; LANES] {
        let four_bits = _mm256_set1_epi8(0x0f);
        let mut sums = _mm256_setzero_si256();
        for (two_bytes, tables) in signs.as_chunks::<2>().0.iter().zip(tables) {
            let signs = load(*two_bytes);
            let low = _mm256_shuffle_epi8(tables.low, _mm256_and_si256(signs, four_bits));
            let high = _mm256_shuffle_epi8(tables.high, _mm256_and_si256(_mm256_srli_epi16::<4>(signs), four_bits));
            let both = _mm256_add_epi8(low, high);
            // Sixteen levels add up to at most 240.
            let sixteen = _mm_add_epi8(_mm256_castsi256_si128(both), _mm256_extracti128_si256::<1>(both));
            sums = _mm256_add_epi16(sums, _mm256_cvtepu8_epi16(sixteen));
        }
        // SAFETY: Both types are 32 bytes, of which every value is valid.
        unsafe { transmute::<__m256i, [u16; LANES]>(sums) }
    }

    #[inline]
    fn load(halves: [[u8; 16]; 2]) -> __m256i {
        // SAFETY: Both types are 32 bytes, of which every value is valid.
        unsafe { transmute::<[[u8; 16]; 2], __m256i>(halves) }
    }
}
