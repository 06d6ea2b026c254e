//! The file `CLUSTER`: which cluster a data directory belongs to, and which node it is.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

use super::NodeId;
use crate::error::{Error, Result, SqlState};

const FILE: &str = "CLUSTER";

/// Who a data directory is.
#[derive(Clone, Debug, PartialEq)]
pub struct Identity {
    /// The id of the first node's directory, which a bucket of parts also records. Empty until a join has succeeded.
    pub cluster: String,
    /// 0 until a join has succeeded.
    pub node: NodeId,
    /// Random, and unique to this directory.
    pub token: String,
}

impl Identity {
    /// Reads the identity; none if the directory is in no cluster or does not exist.
    ///
    /// # Errors
    /// XX001 if the file is damaged; 58030 from the disk.
    pub fn read(directory: &Path) -> Result<Option<Identity>> {
        let text = match fs::read_to_string(directory.join(FILE)) {
            Ok(text) => text,
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(e) => return Err(e.into()),
        };
        let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        let parse = || {
            let node = NodeId(field("node")?.parse().ok()?);
            Some(Identity { cluster: field("cluster")?.to_string(), node, token: field("token")?.to_string() })
        };
        let message = || format!("file {FILE} in \"{}\" is damaged", directory.display());
        parse().map(Some).ok_or_else(|| Error::new(SqlState::DATA_CORRUPTED, message()))
    }

    /// Whether the cluster has given this directory a node id.
    pub fn has_joined(&self) -> bool {
        self.node != NodeId(0)
    }

    pub(crate) fn remove(directory: &Path) -> Result<()> {
        Ok(fs::remove_file(directory.join(FILE))?)
    }

    /// Replaces the file durably.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    pub fn write(&self, directory: &Path) -> Result<()> {
        let new = directory.join(format!("{FILE}.new"));
        let mut file = File::create(&new)?;
        writeln!(file, "cluster {}\nnode {}\ntoken {}", self.cluster, self.node, self.token)?;
        file.sync_all()?;
        fs::rename(&new, directory.join(FILE))?;
        File::open(directory)?.sync_all()?;
        Ok(())
    }
}
