//! Sqids are numbers written as short texts in a shuffled alphabet, avoiding rude words. The `sqids` crate encodes and
//! decodes them.

use sqids::Sqids;

/// Encodes one number. Returns `None` only if every encoding of it contains a rude word.
pub fn encode(number: u64) -> Option<String> {
    Sqids::default().encode(&[number]).ok()
}

/// Decodes a sqid. It accepts only the text that [`encode`] writes, although the format itself maps other texts to the
/// same number.
pub fn decode(text: &str) -> Option<u64> {
    let sqids = Sqids::default();
    let [number] = sqids.decode(text)[..] else { return None };
    sqids.encode(&[number]).is_ok_and(|canonical| canonical == text).then_some(number)
}
