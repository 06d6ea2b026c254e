//! Opens the engine of a [compute node](crate::compute), which has no log, no hot store and no maintenance.

use std::path::Path;
use std::sync::Arc;

use sightline_cipher::values::ValueCipher;
use sightline_macros::boxed;
use sightline_parts::integrity::Integrity;
use tokio::sync::mpsc::unbounded_channel;
use tokio::sync::watch;

use super::{Engine, Options};
use crate::ageing::Ager;
use crate::apply::GroupState;
use crate::budget::{Budget, Sizes};
use crate::catalog::MetaCatalog;
use crate::clock::Clock;
use crate::cluster::{Identity, all_groups, run_blocking};
use crate::column_cache::ColumnCache;
use crate::compute::{Copies, Scratch};
use crate::encryption::{Encryption, Key};
use crate::error::{Error, Result};
use crate::flush::Flusher;
use crate::keys::Finder;
use crate::local::LocalLog;
use crate::objects::cache::Cache;
use crate::objects::place::open_cluster_bucket;
use crate::published::Published;
use crate::table::PartStore;

impl Engine {
    /// Opens the engine of a compute node. Whatever needs the log fails with 57P01.
    ///
    /// # Errors
    /// 55000 if the bucket is not the cluster's; those of the bucket and the disk.
    #[boxed]
    pub async fn open_compute(
        options: Options,
        scratch: Scratch,
        identity: Identity,
        meta: MetaCatalog,
        clock: Arc<dyn Clock>,
    ) -> Result<Arc<Engine>> {
        let (url, s3) = options.parts.as_ref().ok_or_else(|| Error::internal("a compute node has no bucket"))?;
        let bucket = open_cluster_bucket(url, s3, &identity.cluster).await?;
        let (temporary, cache_bytes) = (scratch.temporary.clone(), options.part_cache_bytes);
        let folder = temporary.join("cache");
        let cache = run_blocking(move || (cache_bytes > 0).then(|| create_cache(&folder, cache_bytes)).transpose());
        let memory = Budget::new(options.memory_limit);
        let mut parts = PartStore::in_bucket(bucket, cache.await?).with_memory(memory.clone());
        let damage_clock = clock.clone();
        parts.integrity = Arc::new(Integrity::new(&temporary, &memory, Box::new(move || damage_clock.now_us())));
        let groups = all_groups().map(|group| GroupState::new(group, None)).collect::<Vec<_>>();
        let published = Arc::new(Published::new(&groups, memory.clone(), Some(identity)));
        published.replace_meta(meta);
        let Options { flush_bytes, hot_bytes_max, .. } = options;
        let log = LocalLog::new(unbounded_channel().0, published.clone(), hot_bytes_max);
        let flusher = Flusher {
            published: published.clone(),
            log: log.clone(),
            store: parts.clone(),
            clock: clock.clone(),
            flush_bytes,
            hot_bytes_max,
            turn: Arc::default(),
        };
        let columns_max = options.column_cache_bytes.unwrap_or(Sizes::new(options.memory_limit).column_cache);
        let (columns, wished) = ColumnCache::new(parts.clone(), memory.clone(), columns_max);
        let copies = Arc::new(Copies::new(published.clone(), parts.cache.clone(), scratch));
        let engine = Engine {
            encryption: Some(Encryption::generate(&temporary)?),
            finder: Finder::new(parts.clone(), &memory),
            ager: Ager::new(&flusher, options.memory_limit, options.maintenance_rate),
            clock,
            memory,
            temporary,
            published,
            log,
            parts,
            cluster_parts: None,
            copies: Some(copies.clone()),
            columns: columns.clone(),
            flusher,
            requests: unbounded_channel().0,
            scrub_interval: watch::Sender::default(),
            reserved_oids: Default::default(),
            background: Default::default(),
        };
        engine.background.lock().tasks.extend([tokio::spawn(columns.run(wished)), tokio::spawn(copies.maintain())]);
        Ok(Arc::new(engine))
    }
}

/// Its key is stored nowhere, so the disk of a node that has died holds no rows that an erasure would have to reach.
fn create_cache(folder: &Path, bytes: u64) -> Result<Cache> {
    Ok(Cache::open(folder.to_path_buf(), bytes)?.with_cipher(ValueCipher::new(vec![Key::generate()?])?))
}
