//! The `identity` file, which says which node owns a data directory. It is text that an operator can read, with a
//! checksum.
//!
//! ```text
//! commons node folder
//! format 2
//! cluster 5f0c…
//! node 17
//! incarnation 4
//! complete yes
//! crc 1a2b3c4d
//! ```
//!
//! The first two lines and the last have the same form in every format, so that an older binary can distinguish a newer
//! file from a damaged one. The format is the cluster's ([`wire::format`]), and the directory contains no data of a
//! newer format.

use super::DataDirError;
use std::path::Path;
use std::str::FromStr;
use wire::ids::{ClusterId, Incarnation, NodeId};
use wire::{Format, Formats};

const FIRST_LINE: &str = "commons node folder";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The newest format of any data in the directory.
    pub format: Format,
    pub cluster: ClusterId,
    pub node: NodeId,
    /// Counts the starts of the node.
    pub incarnation: Incarnation,
    /// Whether both engines were created and are durable. If so, a missing engine means lost data.
    pub complete: bool,
}

impl Identity {
    /// Reads the identity of a data directory without locking it. Returns `None` if it is missing or unreadable.
    pub fn peek(dir: &Path) -> Option<Identity> {
        let file = dir.join(super::IDENTITY);
        Identity::read(&std::fs::read_to_string(&file).ok()?, &file, Formats::KNOWN).ok()
    }

    pub(super) fn text(&self) -> String {
        let complete = if self.complete { "yes" } else { "no" };
        let (node, incarnation) = (self.node.0, self.incarnation.0);
        let lines = format!(
            "{FIRST_LINE}\nformat {}\ncluster {}\nnode {node}\nincarnation {incarnation}\ncomplete {complete}\n",
            self.format.0, self.cluster
        );
        let sum = crc32fast::hash(lines.as_bytes());
        format!("{lines}crc {sum:08x}\n")
    }

    pub(super) fn read(text: &str, file: &Path, known: Formats) -> Result<Identity, DataDirError> {
        let damaged = |why| DataDirError::Damaged { file: file.into(), why };
        let (lines, sum) = text.rsplit_once("crc ").ok_or_else(|| damaged("it has no checksum"))?;
        if sum != format!("{:08x}\n", crc32fast::hash(lines.as_bytes())) {
            return Err(damaged("its checksum does not match"));
        }
        let mut lines = lines.lines();
        if lines.next() != Some(FIRST_LINE) {
            return Err(damaged("it is not an identity file"));
        }
        let mut field = |name: &'static str| {
            let line = lines.next().and_then(|line| line.strip_prefix(name)?.strip_prefix(' '));
            line.ok_or_else(|| damaged("a line is missing"))
        };
        let format = number(field("format")?).map(Format).ok_or_else(|| damaged("its format is not a number"))?;
        if format > known.newest {
            return Err(DataDirError::Newer { file: file.into(), format, known });
        }
        if format < known.oldest {
            return Err(DataDirError::Older { file: file.into(), format, known });
        }
        Ok(Identity {
            format,
            cluster: cluster(field("cluster")?).ok_or_else(|| damaged("its cluster id is invalid"))?,
            node: NodeId(number(field("node")?).ok_or_else(|| damaged("its node id is invalid"))?),
            incarnation: Incarnation(
                number(field("incarnation")?).ok_or_else(|| damaged("its incarnation is invalid"))?,
            ),
            complete: match field("complete")? {
                "yes" => true,
                "no" => false,
                _ => return Err(damaged("complete is neither yes nor no")),
            },
        })
    }
}

fn number<T: FromStr>(text: &str) -> Option<T> {
    text.parse().ok()
}

fn cluster(text: &str) -> Option<ClusterId> {
    // Accept only the exact digits that `Display` writes. Another reader might interpret a sign or a capital letter
    // differently.
    let id = ClusterId(u128::from_str_radix(text, 16).ok()?.to_be_bytes());
    (id.to_string() == text).then_some(id)
}
