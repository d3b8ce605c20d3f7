//! Encodes meta as rows. The same encoding is used in the meta group, between nodes and in the data directory.
//!
//! A row is one byte with the version of its layout, followed by the value. A row with an unknown name is ignored, and
//! one with an unknown version is an error that names the row. New rows and versions are written only when the format
//! that introduced them is active ([`wire::format`]), so no node meets a row that it cannot read. A missing optional
//! row has its default value.

use super::eviction::Voters;
use super::{BackupHealth, Backups, DataKey, Meta, MetaError, NodeRow, key, put};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, de::DeserializeOwned, ser};
use std::collections::BTreeMap;
use storage::state::Op;
use wire::ids::NodeId;
use wire::{Format, codec};

/// Rows by name. The name of a node's row ends in the node's id.
pub(super) type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

const TOPOLOGY: &str = "topology";
const DATA_KEY: &str = "data_key";
const BACKUPS: &str = "backups";
const FORMAT: &str = "format";
const ROTATION: &str = "rotation";
const DUTIES: &str = "duties";
const REMOVED: &str = "removed";
/// Format 4 introduced this row and the next.
const ABSENT: &str = "absent";
const REBUILDS: &str = "rebuilds";
/// Format 5 introduced this row and the next two.
const FOUNDED: &str = "founded";
const VOTERS: &str = "voters";
const BACKUP_HEALTH: &str = "backup_health";
/// Format 6 introduced this row.
const DIFFERENCES: &str = "differences";
/// Format 7 introduced this row. It says whether each electorate in `voters` uses leases, and is missing if the
/// replication factor implies that.
const LEASES: &str = "leases";
/// Format 7 introduced this row too.
const SECRET_SOURCES: &str = "secret_sources";
/// Format 8 introduced this row and the next.
const MIGRATION: &str = "migration";
const LAYOUTS: &str = "layouts";
const NODE: &str = "node/";

/// The layout version of all rows except a wrapped data key.
const VERSION: u8 = 1;
/// The layout version of a wrapped data key, which format 3 introduced.
const WRAPPED: u8 = 2;

impl Meta {
    /// Encodes all of meta as rows.
    pub(super) fn rows(&self) -> Result<Rows, codec::CodecError> {
        // Destructure, so that a new field without a row does not compile.
        let Meta {
            topology,
            nodes,
            data_key,
            backups,
            backup_health,
            active,
            founded,
            rotation,
            duties,
            removed,
            absent,
            rebuilds,
            voters,
            differences,
            secret_sources,
            migration,
            layouts,
        } = self;
        let mut rows = Rows::from([
            (TOPOLOGY.into(), row(topology)?),
            (DATA_KEY.into(), key_row(data_key)?),
            (FORMAT.into(), row(active)?),
        ]);
        if *backups != Backups::default() {
            rows.insert(BACKUPS.into(), row(backups)?);
        }
        if *backup_health != BackupHealth::default() {
            rows.insert(BACKUP_HEALTH.into(), row(backup_health)?);
        }
        if let Some(founded) = founded {
            rows.insert(FOUNDED.into(), row(founded)?);
        }
        if let Some(rotation) = rotation {
            rows.insert(ROTATION.into(), row(rotation)?);
        }
        if !duties.is_empty() {
            rows.insert(DUTIES.into(), row(duties)?);
        }
        if !removed.is_empty() {
            rows.insert(REMOVED.into(), row(removed)?);
        }
        if !absent.is_empty() {
            rows.insert(ABSENT.into(), row(absent)?);
        }
        if !rebuilds.is_empty() {
            rows.insert(REBUILDS.into(), row(rebuilds)?);
        }
        if let Some(voters) = voters {
            rows.insert(VOTERS.into(), row(voters)?);
        }
        if let Some(leases) = voters.as_ref().and_then(|voters| voters.leases_to_store(topology)) {
            rows.insert(LEASES.into(), row(&leases)?);
        }
        if !differences.is_empty() {
            rows.insert(DIFFERENCES.into(), row(differences)?);
        }
        if !secret_sources.is_empty() {
            rows.insert(SECRET_SOURCES.into(), row(secret_sources)?);
        }
        if let Some(migration) = migration {
            rows.insert(MIGRATION.into(), row(migration)?);
        }
        if let Some(layouts) = layouts {
            rows.insert(LAYOUTS.into(), row(layouts)?);
        }
        for node in nodes {
            rows.insert(node_key(node.node), row(node)?);
        }
        Ok(rows)
    }

    /// Returns the operations that replace any existing rows with these.
    pub(super) fn overwrite_ops(&self) -> Result<Vec<Op>, codec::CodecError> {
        let mut ops = vec![Op::DeleteRange { from: key(NODE.as_bytes()).into(), to: key(b"node0").into() }];
        ops.extend(
            [
                BACKUPS,
                BACKUP_HEALTH,
                FOUNDED,
                ROTATION,
                DUTIES,
                REMOVED,
                ABSENT,
                REBUILDS,
                VOTERS,
                LEASES,
                DIFFERENCES,
                SECRET_SOURCES,
                MIGRATION,
                LAYOUTS,
            ]
            .map(|name| Op::Delete { key: key(name.as_bytes()).into() }),
        );
        ops.extend(self.rows()?.into_iter().map(|(name, row)| put(&name, row)));
        Ok(ops)
    }

    /// Decodes meta from its rows.
    pub(super) fn of_rows(rows: &Rows) -> Result<Meta, MetaError> {
        let mut nodes: Vec<NodeRow> = Vec::new();
        for (key, row) in rows.range(NODE.as_bytes().to_vec()..b"node0".to_vec()) {
            nodes.push(value(&String::from_utf8_lossy(key), row)?);
        }
        let topology = get(rows, TOPOLOGY)?.ok_or(MetaError::Missing(TOPOLOGY))?;
        let leases = get(rows, LEASES)?;
        let voters = get::<Voters>(rows, VOTERS)?.map(|voters| voters.with_leases(leases, &topology));
        Ok(Meta {
            topology,
            nodes,
            data_key: key_in(rows.get(DATA_KEY.as_bytes()).ok_or(MetaError::Missing(DATA_KEY))?)?,
            backups: get(rows, BACKUPS)?.unwrap_or_default(),
            backup_health: get(rows, BACKUP_HEALTH)?.unwrap_or_default(),
            active: get(rows, FORMAT)?.unwrap_or(Format(2)),
            founded: get(rows, FOUNDED)?,
            rotation: get(rows, ROTATION)?,
            duties: get(rows, DUTIES)?.unwrap_or_default(),
            removed: get(rows, REMOVED)?.unwrap_or_default(),
            absent: get(rows, ABSENT)?.unwrap_or_default(),
            rebuilds: get(rows, REBUILDS)?.unwrap_or_default(),
            voters,
            differences: get(rows, DIFFERENCES)?.unwrap_or_default(),
            secret_sources: get(rows, SECRET_SOURCES)?.unwrap_or_default(),
            migration: get(rows, MIGRATION)?,
            layouts: get(rows, LAYOUTS)?,
        })
    }
}

fn node_key(node: NodeId) -> Vec<u8> {
    [NODE.as_bytes(), &node.0.to_be_bytes()].concat()
}

fn get<T: DeserializeOwned>(rows: &Rows, name: &str) -> Result<Option<T>, MetaError> {
    rows.get(name.as_bytes()).map(|row| value(name, row)).transpose()
}

pub(super) fn row<T: Serialize>(value: &T) -> Result<Vec<u8>, codec::CodecError> {
    let mut row = vec![VERSION];
    codec::encode_into(value, &mut row)?;
    Ok(row)
}

pub(super) fn value<T: DeserializeOwned>(name: &str, row: &[u8]) -> Result<T, MetaError> {
    match row.split_first() {
        Some((&VERSION, value)) => Ok(codec::decode(value)?),
        version => Err(MetaError::Newer { row: name.into(), version: version.map_or(0, |(version, _)| *version) }),
    }
}

fn key_row(key: &DataKey) -> Result<Vec<u8>, codec::CodecError> {
    match key {
        DataKey::Plain(key) => row(key),
        DataKey::Wrapped(sealed) => Ok([&[WRAPPED], &sealed[..]].concat()),
    }
}

fn key_in(row: &[u8]) -> Result<DataKey, MetaError> {
    match row.split_first() {
        Some((&WRAPPED, sealed)) => Ok(DataKey::Wrapped(sealed.to_vec())),
        _ => Ok(DataKey::Plain(value(DATA_KEY, row)?)),
    }
}

/// Meta is always serialised as its rows.
impl Serialize for Meta {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let rows = self.rows().map_err(ser::Error::custom)?;
        let rows: Vec<_> = rows.into_iter().map(|(key, row)| (wire::Bytes(key), wire::Bytes(row))).collect();
        rows.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Meta {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Meta, D::Error> {
        let rows = Vec::<(wire::Bytes, wire::Bytes)>::deserialize(from)?;
        let rows = rows.into_iter().map(|(key, row)| (key.0, row.0)).collect();
        Meta::of_rows(&rows).map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::super::DesiredState;
    use super::super::tests::meta;
    use super::*;

    fn full() -> Meta {
        let mut meta = meta(3);
        meta.backups.paused = true;
        meta.backup_health.manual_failure = Some("the disk is full".into());
        meta.duties.insert(NodeId(2), DesiredState::Drain);
        meta.removed.insert(NodeId(9));
        meta.absent.insert(NodeId(3), super::super::Absence::Down);
        let rebuild = crate::meta::eviction::Rebuild { number: 1, from: None, into: wire::ids::ReplicaId(2) };
        meta.rebuilds.insert(wire::ids::GroupId(1), rebuild);
        meta.voters = Some(Voters { current: [rebuild.into].into(), uses_leases: true, next: None });
        meta.differences.insert(rebuild.into, crate::meta::differences::Difference::Minority);
        meta.secret_sources.insert(NodeId(1));
        meta.migration = Some(crate::meta::MigrationProgress { from: Format::V7, ..Default::default() });
        meta.layouts = Some(crate::meta::layouts::Layouts::new(vec![1, 2]));
        meta
    }

    #[test]
    fn meta_survives_encoding_and_decoding_as_rows_and_as_a_message() {
        assert_eq!(Meta::of_rows(&full().rows().unwrap()).unwrap(), full());
        let told = codec::encode(&full()).unwrap();
        assert_eq!(codec::decode::<Meta>(&told).unwrap(), full());
        let wrapped = Meta { data_key: DataKey::Wrapped(vec![7; 64]), ..full() };
        assert_eq!(Meta::of_rows(&wrapped.rows().unwrap()).unwrap(), wrapped);
    }

    #[test]
    fn unknown_rows_are_ignored_and_a_newer_row_version_is_named_in_the_error() {
        let mut rows = full().rows().unwrap();
        rows.insert(b"worker/1".into(), vec![200]);
        rows.insert(b"a row to come".into(), vec![9, 9]);
        assert_eq!(Meta::of_rows(&rows).unwrap(), full());
        rows.get_mut(TOPOLOGY.as_bytes()).unwrap()[0] = 2;
        let told = Meta::of_rows(&rows).unwrap_err().to_string();
        assert!(told.contains("`topology`") && told.contains("version 2"), "{told}");
        rows.remove(TOPOLOGY.as_bytes());
        assert!(matches!(Meta::of_rows(&rows), Err(MetaError::Missing(TOPOLOGY))));
    }
}
