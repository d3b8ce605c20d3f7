//! The endpoints Generate, Types and Sequence. Generate checks the type, then the prefix, then the nanoid options.

use super::formats::text;
use super::kind::{KINDS, Kind};
use super::mint::{NanoidOptions, mint};
use crate::api::*;
use sdk::prelude::*;

/// The last number of a sequence.
pub static LAST: Row<i64> = Row::new("last");

/// Generates new ids on every call, even if the call repeats a request id.
pub fn generate(here: &NodeContext, req: GenerateRequest) -> Result<GenerateResponse> {
    let kind = match req.r#type.as_str() {
        "" => Kind::Uuid,
        name => Kind::named(name).ok_or_else(|| UNSUPPORTED_TYPE.because(UNSUPPORTED_TYPE_DETAIL))?,
    };
    let prefix = prefix(&req.prefix)?;
    let nanoid = nanoid_options(kind, &req)?;
    let new = |_| Ok(format!("{prefix}{}", mint(here, kind, &nanoid)?));
    let mut ids = (0..req.count.max(1)).map(new).collect::<Result<Vec<String>>>()?;
    let id = ids[0].clone();
    if req.count == 0 {
        ids.clear();
    }
    Ok(GenerateResponse { id, r#type: kind.name().into(), ids })
}

pub fn types(_: &NodeContext, _: TypesRequest) -> Result<TypesResponse> {
    Ok(TypesResponse { types: KINDS.iter().map(|kind| kind.name().to_string()).collect() })
}

pub fn sequence(tx: &mut Tx, _: SequenceRequest) -> Result<SequenceResponse> {
    let last = tx.get_or_default(&LAST)?;
    let value =
        last.checked_add(1).ok_or_else(|| SEQUENCE_ENDED.because("the sequence has reached its largest value"))?;
    tx.put(&LAST, &value)?;
    Ok(SequenceResponse { value })
}

/// Validates a prefix and makes it end in one `_`, so that `Parse` can separate it from the id.
fn prefix(given: &str) -> Result<String> {
    let word = given.strip_suffix('_').unwrap_or(given);
    let fits = word.len() <= 32 && word.bytes().all(|sign| sign.is_ascii_alphanumeric() || sign == b'_');
    match (given.is_empty(), fits && !word.is_empty()) {
        (true, _) => Ok(String::new()),
        (_, true) => Ok(format!("{word}_")),
        (_, false) => Err(BAD_PREFIX.because(BAD_PREFIX_DETAIL)),
    }
}

fn nanoid_options(kind: Kind, req: &GenerateRequest) -> Result<NanoidOptions<'_>> {
    let nanoid = kind == Kind::Nanoid;
    if !nanoid && req.length != 0 {
        return Err(BAD_LENGTH.because("length applies only to nanoid"));
    }
    if !nanoid && !req.alphabet.is_empty() {
        return Err(BAD_ALPHABET.because("alphabet applies only to nanoid"));
    }
    let len = if req.length == 0 { text::NANOID_LEN } else { req.length as usize };
    let alphabet = if req.alphabet.is_empty() { text::NANOID } else { req.alphabet.as_bytes() };
    // Reject an alphabet with a repeated character, because that character would be twice as likely as the others.
    let fair = |alphabet: &[u8]| (1..alphabet.len()).all(|at| !alphabet[..at].contains(&alphabet[at]));
    if alphabet.len() < 2 || !alphabet.iter().all(u8::is_ascii_graphic) || !fair(alphabet) {
        return Err(BAD_ALPHABET.because(BAD_ALPHABET_DETAIL));
    }
    Ok(NanoidOptions { alphabet, len })
}
