//! Addresses of Bitcoin's main network.

use crate::api::INVALID_ADDRESS;
use sdk::Result;

pub struct Address {
    /// The address in the canonical form that servers use.
    pub text: String,
    /// The hash or witness program, in hex.
    pub hash: String,
}

impl Address {
    /// Parses Base58Check, Bech32 or Bech32m, and verifies the checksum.
    pub fn parse(typed: &str) -> Result<Address> {
        let typed = typed.trim();
        if let Ok((network, _, program)) = bech32::segwit::decode(typed)
            && network == bech32::hrp::BC
        {
            return Ok(Address { text: typed.to_ascii_lowercase(), hash: sdk::hex(&program) });
        }
        match bs58::decode(typed).with_check(None).into_vec().as_deref() {
            // The first byte is the version: 0 for the hash of a public key, and 5 for the hash of a script.
            Ok([0 | 5, hash @ ..]) if hash.len() == 20 => Ok(Address { text: typed.into(), hash: sdk::hex(hash) }),
            _ => Err(INVALID_ADDRESS.because("invalid address")),
        }
    }
}
