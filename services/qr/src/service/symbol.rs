//! Encoding of a text as a QR symbol: a square of dark and light cells, which the standard calls modules.
//!
//! A reader has to guess the character set of a symbol that has no ECI (Extended Channel Interpretation) marker, so
//! non-ASCII text gets the marker for UTF-8. Only the `qrcodegen` crate can write that marker. ASCII text is still
//! encoded by `fast_qr`, because the two crates may choose different masks, and a call that is retried across an
//! upgrade must store the same bytes.

use crate::api::{Level, TOO_LONG};
use fast_qr::{ECL, QRBuilder};
use qrcodegen::{QrCode, QrCodeEcc, QrSegment, Version};
use sdk::Result;

const ECI_UTF8: u32 = 26;

/// A QR symbol without its quiet zone.
pub struct Symbol {
    /// The number of modules on each side.
    pub size: u32,
    /// Whether each module is dark, row by row.
    modules: Vec<bool>,
}

impl Symbol {
    pub fn encode(text: &str, level: Level) -> Result<Symbol> {
        let (plain_level, marked_level, bytes_max) = match level {
            Level::L => (ECL::L, QrCodeEcc::Low, 2953),
            Level::M => (ECL::M, QrCodeEcc::Medium, 2331),
            Level::Q => (ECL::Q, QrCodeEcc::Quartile, 1663),
            Level::H => (ECL::H, QrCodeEcc::High, 1273),
        };
        // The marker takes one byte of the capacity. A text that needs that byte is encoded without the marker.
        if let Some(symbol) = (!text.is_ascii()).then(|| Symbol::with_eci(text, marked_level)).flatten() {
            return Ok(symbol);
        }
        let too_long = |_| TOO_LONG.because(format!("text: max {bytes_max} bytes at level {level:?}"));
        let code = QRBuilder::new(text).ecl(plain_level).build().map_err(too_long)?;
        let modules = code.data[..code.size * code.size].iter().map(|module| module.value()).collect();
        Ok(Symbol { size: code.size as u32, modules })
    }

    fn with_eci(text: &str, level: QrCodeEcc) -> Option<Symbol> {
        let segments = [QrSegment::make_eci(ECI_UTF8), QrSegment::make_bytes(text.as_bytes())];
        let code = QrCode::encode_segments_advanced(&segments, level, Version::MIN, Version::MAX, None, false).ok()?;
        let size = code.size();
        let modules = (0..size * size).map(|n| code.get_module(n % size, n / size)).collect();
        Some(Symbol { size: size.unsigned_abs(), modules })
    }

    /// Returns whether a module is dark. Everything outside the symbol is light.
    pub fn is_dark(&self, x: u32, y: u32) -> bool {
        x < self.size && y < self.size && self.modules[(y * self.size + x) as usize]
    }
}
