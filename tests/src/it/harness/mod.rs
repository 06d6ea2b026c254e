//! What the trials run on: server processes, a cluster, a faulty proxy, an S3 store, a driver, and shared helpers.

pub(crate) mod cluster;
pub(crate) mod driver;
pub(crate) mod proxy;
pub(crate) mod seaweedfs;
pub(crate) mod server;
pub(crate) mod support;
