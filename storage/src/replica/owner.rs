//! The row that records which node owns the state. The data directory and the log each record their owner too. Without
//! this row, a node would accept another node's state that was copied into its directory.

use super::{Error, layout};
use crate::state::{Batch, Engine, Op};
use bytes::{BufMut, Bytes, BytesMut};
use wire::ids::{ClusterId, NodeId};

const KEY: &[u8] = &[0];
const VERSION: u8 = 1;

/// Why the state is not this node's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OwnerError {
    #[error(
        "this directory holds the state of cluster {found}, not of {expected}; give the node its own data directory"
    )]
    WrongCluster { found: ClusterId, expected: ClusterId },
    #[error("this directory holds the state of {found}, not of {expected}; give each node its own data directory")]
    WrongNode { found: NodeId, expected: NodeId },
    #[error("the state in this directory does not record which node owns it")]
    Nobodys,
    #[error(transparent)]
    Rows(#[from] Error),
}

/// Checks that the state belongs to this node. If it is `new`, this durably writes the owner row. That row is written
/// before any other, so it is present whenever any part of a bootstrap is.
pub fn claim(engine: &dyn Engine, cluster: ClusterId, node: NodeId, new: bool) -> Result<(), OwnerError> {
    match read(engine)? {
        Some((found, _)) if found != cluster => Err(OwnerError::WrongCluster { found, expected: cluster }),
        Some((_, found)) if found != node => Err(OwnerError::WrongNode { found, expected: node }),
        Some(_) => Ok(()),
        None if !new => Err(OwnerError::Nobodys),
        None => {
            let mut value = BytesMut::new();
            value.put_u8(VERSION);
            value.put_slice(&cluster.0);
            value.put_u64(node.0);
            let put = Op::Put { key: Bytes::from_static(KEY), value: value.freeze() };
            engine.write(Batch { ops: vec![put] }).map_err(Error::from)?;
            // Flush now, because a joining node has nothing else to write for a while, and its directory counts as
            // complete from here on.
            Ok(engine.flush().map_err(Error::from)?)
        }
    }
}

fn read(engine: &dyn Engine) -> Result<Option<(ClusterId, NodeId)>, Error> {
    let mut row = Ok(None);
    engine.view(&mut |view| row = view.get(KEY));
    let Some(row) = row? else { return Ok(None) };
    let mut reader = layout::Reader::new(row, || "the row that records the state's owner".to_string(), VERSION)?;
    let cluster = ClusterId(reader.u128()?.to_be_bytes());
    Ok(Some((cluster, NodeId(reader.u64()?))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::Memory;

    #[test]
    fn the_owner_of_a_state_never_changes() {
        let (own, other) = (ClusterId([7; 16]), ClusterId([8; 16]));
        let engine = Memory::new();
        assert_eq!(claim(&engine, own, NodeId(1), false), Err(OwnerError::Nobodys));
        claim(&engine, own, NodeId(1), true).expect("claimed");
        for new in [false, true] {
            claim(&engine, own, NodeId(1), new).expect("the state's own node was rejected");
            let wrong = claim(&engine, other, NodeId(1), new).expect_err("another owner must be rejected");
            assert_eq!(wrong, OwnerError::WrongCluster { found: own, expected: other });
            let wrong = claim(&engine, own, NodeId(2), new).expect_err("another owner must be rejected");
            assert_eq!(wrong, OwnerError::WrongNode { found: NodeId(1), expected: NodeId(2) });
        }
        let put = Op::Put { key: Bytes::from_static(KEY), value: Bytes::from_static(&[9]) };
        engine.write(Batch { ops: vec![put] }).expect("written");
        assert!(matches!(claim(&engine, own, NodeId(1), false), Err(OwnerError::Rows(Error::Newer { .. }))));
    }
}
