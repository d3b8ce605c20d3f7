//! The binary codec: a version byte followed by bincode 2. No other module of the workspace names bincode.
//!
//! The encoding is not self-describing. Adding a field to a plain struct makes a new version of the type, which needs a
//! `From` conversion from the old one. Structs of [`api_types!`](crate::api_types) can grow in place.
//!
//! The generic functions here are compiled for thousands of types, so they leave what they can to plain functions.

use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// The first byte of every encoded value.
pub const VERSION: u8 = 1;

/// The most bytes that one value may decode to. A false length field cannot cause a larger allocation.
pub const DECODED_BYTES_MAX: usize = 16 << 20;

/// The reason why a value could not be encoded or decoded.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    #[error("nothing to decode")]
    Empty,
    #[error("encoded with format {found}, this program reads up to {VERSION}: upgrade it")]
    Newer { found: u8 },
    #[error("{0} bytes left over after the value")]
    Trailing(usize),
    #[error("cannot encode: {0}")]
    Encode(#[from] bincode::error::EncodeError),
    #[error("cannot decode: {0}")]
    Decode(#[from] bincode::error::DecodeError),
}

/// Returns whether `E` is the error type of this codec's serializer or deserializer.
///
/// Serde's `is_human_readable` cannot identify the codec, because the limit checker is a binary serializer too, and
/// `TypeId` is not available for types that may borrow.
#[doc(hidden)]
pub fn is_codec<E>() -> bool {
    use std::any::type_name;
    [type_name::<bincode::error::EncodeError>(), type_name::<bincode::error::DecodeError>()].contains(&type_name::<E>())
}

/// Returns false if the size of `E` shows that [`is_codec`] is false. Unlike a type's name, its size can be tested in a
/// constant, which keeps the compiler from emitting the codec's branch for other formats.
#[doc(hidden)]
pub const fn may_be_codec<E>() -> bool {
    use bincode::error::{DecodeError, EncodeError};
    size_of::<E>() == size_of::<EncodeError>() || size_of::<E>() == size_of::<DecodeError>()
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<DECODED_BYTES_MAX>()
}

/// Encodes a value, starting with the version byte.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, CodecError> {
    collect(&|out| encode_into(value, out))
}

/// Returns the bytes that `write` appends to a new buffer.
#[inline]
fn collect(write: &dyn Fn(&mut Vec<u8>) -> Result<(), CodecError>) -> Result<Vec<u8>, CodecError> {
    let mut out = Vec::with_capacity(256);
    write(&mut out)?;
    Ok(out)
}

/// Encodes a value like [`encode`] and appends it to `out`.
pub fn encode_into<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
    out.push(VERSION);
    bincode::serde::encode_into_std_write(value, out, config()).map(drop).map_err(CodecError::Encode)
}

/// Decodes a value. Another version byte and trailing bytes are errors.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    decode_borrowed(bytes)
}

/// Works like [`decode`], for a value that borrows its strings from `bytes`.
#[doc(hidden)]
pub fn decode_borrowed<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, CodecError> {
    let [VERSION, body @ ..] = bytes else { return Err(version_error(bytes)) };
    match bincode::serde::borrow_decode_from_slice(body, config()) {
        Ok((value, used)) if used == body.len() => Ok(value),
        Ok((_, used)) => Err(CodecError::Trailing(body.len() - used)),
        Err(error) => Err(CodecError::Decode(error)),
    }
}

#[cold]
fn version_error(bytes: &[u8]) -> CodecError {
    bytes.first().map_or(CodecError::Empty, |&found| CodecError::Newer { found })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_survives_the_round_trip() {
        let value = (7_u64, "seven".to_string(), vec![1_i64, -2, 3], Some(false));
        let bytes = encode(&value).unwrap();
        assert_eq!(bytes[0], VERSION);
        assert_eq!(decode::<(u64, String, Vec<i64>, Option<bool>)>(&bytes).unwrap(), value);
    }

    #[test]
    fn truncated_trailing_and_newer_encodings_are_rejected() {
        let mut bytes = encode(&5_u32).unwrap();
        assert!(matches!(decode::<u32>(&[]), Err(CodecError::Empty)));
        assert!(matches!(decode::<u32>(&[9, 5]), Err(CodecError::Newer { found: 9 })));
        assert!(matches!(decode::<u64>(&bytes[..1]), Err(CodecError::Decode(_))));
        bytes.push(0);
        assert!(matches!(decode::<u32>(&bytes), Err(CodecError::Trailing(1))));
    }

    #[test]
    fn json_is_told_from_the_codec_at_compile_time() {
        assert!(may_be_codec::<bincode::error::EncodeError>() && may_be_codec::<bincode::error::DecodeError>());
        assert!(!may_be_codec::<serde_json::Error>());
    }

    #[test]
    fn a_false_length_prefix_causes_no_allocation() {
        let claim = [VERSION, 253, 255, 255, 255, 255, 255, 255, 255, 127];
        assert!(matches!(decode::<Vec<u8>>(&claim), Err(CodecError::Decode(_))));
    }
}
