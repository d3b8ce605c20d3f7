//! Time-based one-time passwords (RFC 6238 and RFC 4226), as authenticator apps compute them.

use hmac::{Hmac, Mac};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use sha1::Sha1;

pub const PERIOD_SECS: u64 = 30;
pub const DIGITS: u32 = 6;
/// RFC 4226 recommends 160 bits.
pub const SECRET_BYTES: usize = 20;
/// Everything except the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Returns the code for a time step. A step is the Unix time in seconds divided by the period.
pub fn code(secret: &[u8], step: u64, digits: u32) -> String {
    let mut mac = Hmac::<Sha1>::new_from_slice(secret).expect("HMAC takes keys of any length");
    mac.update(&step.to_be_bytes());
    let hash = mac.finalize().into_bytes();
    let at = usize::from(hash[19] & 0xf);
    let bits = u32::from_be_bytes([hash[at] & 0x7f, hash[at + 1], hash[at + 2], hash[at + 3]]);
    format!("{:0width$}", u64::from(bits) % 10_u64.pow(digits), width = digits as usize)
}

/// Encodes bytes in base 32 (RFC 4648). The padding is omitted, because apps do not expect it.
pub fn base32(bytes: &[u8]) -> String {
    data_encoding::BASE32_NOPAD.encode(bytes)
}

/// Returns the otpauth URI that apps read from a QR code.
pub fn uri(issuer: &str, account: &str, secret: &str) -> String {
    let (issuer, account) = (escaped(issuer), escaped(account));
    let (label, named) = match issuer.as_str() {
        "" => (account, String::new()),
        issuer => (format!("{issuer}:{account}"), format!("&issuer={issuer}")),
    };
    format!("otpauth://totp/{label}?secret={secret}{named}&algorithm=SHA1&digits={DIGITS}&period={PERIOD_SECS}")
}

fn escaped(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}
