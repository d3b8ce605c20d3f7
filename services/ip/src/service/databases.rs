//! The MaxMind DB files that an operator adds. A file is stored in pieces, and a node joins them in memory on first use.

use maxminddb::Reader;
use sdk::{Bytes, Cx, Result, Time};
use serde::Deserialize;
use service_support_data::{DataSet, Files, Loaded, Pack, has_extension};
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;

/// A database of cities.
pub static CITY_DATA: DataSet = DataSet {
    name: "ip-city",
    description: "GeoLite2 City, GeoIP2 City or DB-IP City Lite, as an .mmdb file",
    import: |files| import(files, &["city", "country", "enterprise"]),
};

/// A database of autonomous systems.
pub static ASN_DATA: DataSet = DataSet {
    name: "ip-asn",
    description: "GeoLite2 ASN or DB-IP ASN Lite, as an .mmdb file",
    import: |files| import(files, &["asn", "isp"]),
};

const PIECE_BYTES: usize = 64 << 10;
const FILE_BYTES_MAX: u64 = 512 << 20;

/// Imports the only `.mmdb` file among `files`. The name of its database type must contain one of `kinds`.
fn import(files: &mut dyn Files, kinds: &[&str]) -> Result<Pack, String> {
    let mut pack = Pack::default();
    files.each(&|path| has_extension(path, &["mmdb"]), &mut |_, file| {
        let mut bytes = vec![];
        file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(|why| why.to_string())?;
        if bytes.len() as u64 > FILE_BYTES_MAX {
            return Err(format!("a database may have at most {} MiB", FILE_BYTES_MAX >> 20));
        }
        if !pack.summary.is_empty() {
            return Err("this is a second database; add one at a time".into());
        }
        let reader = Reader::from_source(&bytes[..]).map_err(|why| format!("this is not a MaxMind DB file: {why}"))?;
        let kind = &reader.metadata().database_type;
        if !kinds.iter().any(|wanted| kind.to_lowercase().contains(wanted)) {
            return Err(format!("this is a {kind} database, and this data set needs one of the type {}", kinds[0]));
        }
        reader.verify().map_err(|why| format!("the database is damaged: {why}"))?;
        pack.summary = format!("{kind} of {:.10}", built(&reader).to_string());
        for (n, piece) in bytes.chunks(PIECE_BYTES).enumerate() {
            pack.insert_bytes(format!("{n:08}"), piece.to_vec());
        }
        Ok(())
    })?;
    if pack.summary.is_empty() { Err("there is no .mmdb file".into()) } else { Ok(pack) }
}

pub fn built(reader: &Reader<impl AsRef<[u8]>>) -> Time {
    Time::default().plus(Duration::from_secs(reader.metadata().build_epoch))
}

/// A database in memory. `IS_CITY` gives each data set its own type, and therefore its own copy in memory.
pub struct Database<const IS_CITY: bool>(pub Reader<Vec<u8>>);

impl<const IS_CITY: bool> Database<IS_CITY> {
    pub fn data_set() -> &'static DataSet {
        if IS_CITY { &CITY_DATA } else { &ASN_DATA }
    }

    pub async fn get(cx: &Cx) -> Result<Option<Arc<Self>>> {
        Ok(Loaded::get(cx, Self::data_set(), Self::join).await?.map(|found| found.value))
    }

    fn join(pieces: Vec<(String, Bytes)>) -> Result<Self> {
        let mut bytes = Vec::with_capacity(pieces.len() * PIECE_BYTES);
        pieces.into_iter().for_each(|(_, piece)| bytes.extend_from_slice(&piece.0));
        Reader::from_source(bytes).map(Database).map_err(|_| Self::data_set().damaged())
    }

    /// Returns the record of an address.
    pub fn find<'a, T: Deserialize<'a>>(&'a self, address: core::net::IpAddr) -> Result<Option<T>> {
        if address.is_ipv6() && self.0.metadata().ip_version == 4 {
            return Ok(None);
        }
        self.0.lookup(address).and_then(|found| found.decode()).map_err(|_| Self::data_set().damaged())
    }
}
