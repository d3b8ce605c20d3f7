//! Parses the `Range` header (RFC 9110, section 14.2). Only a single range is supported.

/// The part of the content to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestedRange {
    All,
    /// The offset of the first byte, and the length.
    Part(u64, u64),
    /// The range lies entirely outside the content.
    Nothing,
}

/// Parses the range for content of `size` bytes. Multiple ranges, other units and malformed values are ignored, as the
/// RFC allows.
pub fn parse(range: Option<&str>, size: u64) -> RequestedRange {
    let span = range.and_then(|range| range.trim().strip_prefix("bytes=")).and_then(|span| span.trim().split_once('-'));
    let Some((first, last)) = span else { return RequestedRange::All };
    let number =
        |text: &str| text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse::<u64>().unwrap_or(u64::MAX));
    match (first, last) {
        ("", "") => RequestedRange::All,
        ("", last) => match number(last) {
            Some(0) => RequestedRange::Nothing,
            Some(_) if size == 0 => RequestedRange::Nothing,
            Some(last) => RequestedRange::Part(size - last.min(size), last.min(size)),
            None => RequestedRange::All,
        },
        (first, last) => match (number(first), if last.is_empty() { Some(u64::MAX) } else { number(last) }) {
            (Some(first), Some(last)) if first <= last && first >= size => RequestedRange::Nothing,
            (Some(first), Some(last)) if first <= last => RequestedRange::Part(first, last.min(size - 1) - first + 1),
            _ => RequestedRange::All,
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
            (RequestedRange::All, RequestedRange::Part(0, 5), RequestedRange::Part(1, 2))
        );
        assert_eq!(
            (of("bytes=4-99", 5), of("bytes=-2", 5), of("bytes=-9", 5)),
            (RequestedRange::Part(4, 1), RequestedRange::Part(3, 2), RequestedRange::Part(0, 5))
        );
        for nothing in [of("bytes=5-", 5), of("bytes=-0", 5), of("bytes=0-", 0), of("bytes=-1", 0)] {
            assert_eq!(nothing, RequestedRange::Nothing);
        }
        for header in ["", "bytes", "bytes=-", "bytes=a-", "bytes=1-x", "lines=1-2", "bytes=2-1", "bytes=0-1,3-4"] {
            assert_eq!(of(header, 5), RequestedRange::All, "{header:?}");
        }
    }
}
