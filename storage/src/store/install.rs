//! Installs a snapshot so that a crash at any point is safe: the log store records the spooled file first, and the install is
//! repeated until that mark is cleared.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;

use super::{Loader, Store};
use crate::apply::GroupState;
use crate::cluster::{HardState, SnapshotMeta, all_groups};
use crate::encryption::spool::create_spool;
use crate::error::{Error, Result};
use crate::failpoint;
use crate::ids::GroupId;
use crate::kv::hot::snapshot::read_snapshot;

impl Store {
    /// Commits to installing `file`, which is synced in the spool. [`finish_install`](Store::finish_install) must follow.
    pub(crate) fn begin_install(&mut self, meta: &SnapshotMeta, hard: HardState, file: &Path) -> Result<()> {
        self.catch_up()?;
        let name = file.file_name().and_then(|name| name.to_str());
        self.raft.mark_install(meta, hard, name.ok_or_else(|| Error::internal("a snapshot has no file name"))?)?;
        failpoint::pass("install::marked");
        Ok(())
    }

    /// As [`begin_install`](Store::begin_install), for a snapshot that `write` produces and flushes on this machine.
    pub(crate) fn begin_local_install(
        &mut self,
        hard: HardState,
        write: impl FnOnce(&mut dyn Write) -> Result<()>,
    ) -> Result<()> {
        fs::create_dir_all(&self.spool)?;
        let path = self.spool.join(uuid::Uuid::new_v4().simple().to_string());
        let encryption = self.hot.encryption.as_deref();
        let spool = || {
            write(&mut BufWriter::new(create_spool(&path, encryption)?))?;
            path.ancestors().take(3).try_for_each(|path| File::open(path)?.sync_all())?;
            read_snapshot(&path, encryption, |_, _, _| Ok(()))
        };
        let meta = spool().inspect_err(|_| drop(fs::remove_file(&path)))?;
        self.begin_install(&meta, hard, &path)
    }

    /// Finishes the group's install if it has one, and returns the state that it replaced.
    pub(crate) fn finish_install(&mut self, group: GroupId) -> Result<Option<GroupState>> {
        let Some(name) = self.raft.pending_install(group)? else { return Ok(None) };
        self.hot.import(group, &self.spool.join(&name))?;
        let mut loaded = Loader::new(self.group(group).deleter.clone()).load(&self.hot, Some(group))?;
        self.raft.clear_install(group)?;
        // The next start deletes the file if this fails.
        drop(fs::remove_file(self.spool.join(name)));
        let at = group.0 as usize;
        Ok(Some(std::mem::replace(&mut self.groups[at], loaded.swap_remove(at))))
    }

    /// Repeats the installs that a crash interrupted, and empties the spool.
    pub(super) fn resume_installs(&mut self) -> Result<()> {
        for group in all_groups() {
            if let Some(name) = self.raft.pending_install(group)? {
                tracing::info!(%group, "resuming the install of a snapshot");
                self.hot.import(group, &self.spool.join(name))?;
                self.raft.clear_install(group)?;
            }
        }
        match fs::remove_dir_all(&self.spool) {
            Err(e) if e.kind() != std::io::ErrorKind::NotFound => Err(e.into()),
            _ => Ok(()),
        }
    }
}
