//! Parses the `Range` header (RFC 9110, section 14.2). Only a single range is supported.

/// The part of the content to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    All,
    /// The offset of the first byte, and the length.
    Part(u64, u64),
    /// The range lies entirely outside the content.
    Nothing,
}

/// Parses the range for content of `size` bytes. Multiple ranges, other units and malformed values are ignored, as the
/// RFC allows.
pub fn parse(range: Option<&str>, size: u64) -> Wanted {
    let span = range.and_then(|range| range.trim().strip_prefix("bytes=")).and_then(|span| span.trim().split_once('-'));
    let Some((first, last)) = span else { return Wanted::All };
    let number =
        |text: &str| text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse::<u64>().unwrap_or(u64::MAX));
    match (first, last) {
        ("", "") => Wanted::All,
        ("", last) => match number(last) {
            Some(0) => Wanted::Nothing,
            Some(_) if size == 0 => Wanted::Nothing,
            Some(last) => Wanted::Part(size - last.min(size), last.min(size)),
            None => Wanted::All,
        },
        (first, last) => match (number(first), if last.is_empty() { Some(u64::MAX) } else { number(last) }) {
            (Some(first), Some(last)) if first <= last && first >= size => Wanted::Nothing,
            (Some(first), Some(last)) if first <= last => Wanted::Part(first, last.min(size - 1) - first + 1),
            _ => Wanted::All,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_parsed_as_the_rfc_specifies() {
        let of = |range, size| parse(Some(range), size);
        assert_eq!(
            (parse(None, 5), of("bytes=0-", 5), of("bytes=1-2", 5)),
            (Wanted::All, Wanted::Part(0, 5), Wanted::Part(1, 2))
        );
        assert_eq!(
            (of("bytes=4-99", 5), of("bytes=-2", 5), of("bytes=-9", 5)),
            (Wanted::Part(4, 1), Wanted::Part(3, 2), Wanted::Part(0, 5))
        );
        for nothing in [of("bytes=5-", 5), of("bytes=-0", 5), of("bytes=0-", 0), of("bytes=-1", 0)] {
            assert_eq!(nothing, Wanted::Nothing);
        }
        for said in ["", "bytes", "bytes=-", "bytes=a-", "bytes=1-x", "lines=1-2", "bytes=2-1", "bytes=0-1,3-4"] {
            assert_eq!(of(said, 5), Wanted::All, "{said:?}");
        }
    }
}
