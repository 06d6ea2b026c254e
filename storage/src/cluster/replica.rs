//! This node's copy of all groups, as the crate `replication` drives it.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sightline_macros::boxed;

use super::{Agreement, Homes, SnapshotMeta, Task};
use crate::catalog::MetaCatalog;
use crate::directory::{disk_full, spare_bytes};
use crate::encryption::Encryption;
use crate::encryption::spool::create_spool;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::ids::GroupId;
use crate::kv::hot::snapshot::read_snapshot;
use crate::local::LocalLog;
use crate::published::Published;
use crate::writer::Request;

/// A handle to the writer. It does not keep the [`Engine`] open.
#[derive(Clone)]
pub struct Replica {
    log: LocalLog,
    published: Arc<Published>,
}

impl Replica {
    /// The engine's replica.
    pub fn new(engine: &Engine) -> Replica {
        Replica { log: engine.log.clone(), published: engine.published.clone() }
    }

    /// Connects the engine with consensus, which begins with [`Task::Load`].
    ///
    /// # Errors
    /// XX000 if it is connected already.
    pub fn attach(&self, agreement: Arc<dyn Agreement>) -> Result<()> {
        self.published.agreement.set(agreement).map_err(|_| Error::internal("replication has started already"))
    }

    /// Who leads each group.
    pub fn homes(&self) -> Arc<Homes> {
        self.published.homes.clone()
    }

    /// A reader of the current meta catalog. The [`Agreement`] may hold it without creating a cycle.
    pub fn meta_reader(&self) -> impl Fn() -> Arc<MetaCatalog> + Send + Sync + use<> {
        let published = Arc::downgrade(&self.published);
        move || published.upgrade().map(|published| published.meta()).unwrap_or_default()
    }

    /// Queues a task for the writer. False if the writer has ended.
    pub fn submit(&self, task: Task) -> bool {
        self.log.send(Request::Task(task)).is_ok()
    }

    /// Whether no command of the group is on its way.
    ///
    /// # Errors
    /// 57P01 after the engine has closed.
    #[boxed]
    pub async fn is_idle(&self, group: GroupId) -> Result<bool> {
        self.log.call_async(move |writer| writer.pipeline.is_idle(group)).await
    }

    /// Whether this node refuses to write rows.
    ///
    /// # Errors
    /// 57P01 after the engine has closed.
    #[boxed]
    pub async fn is_disk_full(&self) -> Result<bool> {
        self.log.call_async(|writer| writer.disk_is_full()).await
    }

    /// This node's limit for hot rows, in bytes.
    ///
    /// # Errors
    /// 57P01 after the engine has closed.
    #[boxed]
    pub async fn hot_bytes_max(&self) -> Result<u64> {
        self.log.call_async(|writer| writer.hot_bytes_max).await
    }

    /// Writes a snapshot of the group as it is applied now. It blocks.
    ///
    /// # Errors
    /// Those of `out` and of the disk.
    pub fn export(&self, group: GroupId, out: &mut dyn Write) -> Result<()> {
        let hot = self.log.call(|writer| writer.store.written().map(|_| writer.store.hot.clone()))?;
        hot.ok_or_else(disk_full)?.export(group, out)
    }

    /// Stores a snapshot that arrives in chunks, checks it and syncs it, ready for [`Task::Install`]. It blocks.
    ///
    /// # Errors
    /// XX001 if it is incomplete or damaged, 53100 on a full disk; no file is left then.
    pub fn spool(&self, chunks: impl Iterator<Item = impl AsRef<[u8]>>) -> Result<(SnapshotMeta, PathBuf)> {
        let (folder, encryption) =
            self.log.call(|writer| (writer.store.spool.clone(), writer.store.hot.encryption.clone()))?;
        fs::create_dir_all(&folder)?;
        let path = folder.join(uuid::Uuid::new_v4().simple().to_string());
        let meta = write_spool(&path, encryption.as_deref(), chunks).inspect_err(|_| drop(fs::remove_file(&path)))?;
        Ok((meta, path))
    }
}

fn write_spool(
    path: &Path,
    encryption: Option<&Encryption>,
    chunks: impl Iterator<Item = impl AsRef<[u8]>>,
) -> Result<SnapshotMeta> {
    let (mut file, mut bytes) = (create_spool(path, encryption)?, 0);
    for chunk in chunks {
        file.write_all(chunk.as_ref())?;
        bytes += chunk.as_ref().len() as u64;
        // The hot store needs about as much again.
        if spare_bytes(path).is_none_or(|spare| spare < bytes) {
            return Err(disk_full());
        }
    }
    path.ancestors().take(3).try_for_each(|path| File::open(path)?.sync_all())?;
    read_snapshot(path, encryption, |_, _, _| Ok(()))
}
