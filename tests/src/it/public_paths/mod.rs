//! The public paths of every crate in the release at commit 2f8edf2. This module compiles only while all of them resolve.

#![expect(unused_imports, reason = "resolving them is the test")]
#![expect(deprecated, reason = "a released path stays when its item is superseded")]

mod base;
mod server;
mod sql;
