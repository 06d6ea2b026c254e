//! The console's files: those in the binary, or those in the folder `console_dir`.

use std::path::Path;

use bytes::Bytes;

/// Names and contents. Each file also has a gzipped copy, whose name ends in `.gz`.
static EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/console_files.rs"));

/// None if there is no such file, or the name could lead out of the folder.
pub(crate) async fn read_file(folder: Option<&Path>, name: &str) -> Option<Bytes> {
    let Some(folder) = folder else {
        return EMBEDDED.iter().find(|(known, _)| *known == name).map(|(_, content)| Bytes::from_static(content));
    };
    let file = name.strip_prefix("assets/").unwrap_or(name);
    if file.starts_with('.') || !file.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)) {
        return None;
    }
    tokio::fs::read(folder.join(name)).await.ok().map(Bytes::from)
}
