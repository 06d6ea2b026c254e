//! The connector for REST and GraphQL APIs that return JSON.
//!
//! A *pass* requests all pages for one value of the cursor. `reader` drives it: `paging` builds each request and finds
//! the next, `auth` adds credentials, `http` receives the response, and `page` decodes it into one batch.
//! With the option `reader`, `driver` takes the place of `paging` and `page`.

mod auth;
mod driver;
mod http;
mod jwt;
mod page;
mod paging;
mod position;
mod reader;
mod settings;
mod template;

use std::sync::Arc;

use async_trait::async_trait;
use sightline_connectors::Context;
use sightline_connectors::options::OptionSpec;
use sightline_connectors::stream::{ReadRequest, Reader, SourceColumn, SourceSpec, SourceType};
use sightline_formats::{Decoder, Plugin};
use sightline_types::error::Result;

use crate::reader::ApiReader;
use crate::settings::Settings;

/// `TYPE http`.
#[derive(Clone, Copy, Debug)]
pub struct Rest;

#[async_trait]
impl SourceType for Rest {
    fn name(&self) -> &'static str {
        "http"
    }

    fn list_options(&self) -> &'static [OptionSpec] {
        settings::OPTIONS
    }

    fn list_hidden_columns(&self) -> Vec<SourceColumn> {
        Vec::new()
    }

    fn can_follow(&self) -> bool {
        false
    }

    fn check(&self, spec: &SourceSpec) -> Result<()> {
        Settings::parse(spec)?;
        Decoder::new(spec).map(drop)
    }

    async fn open(&self, context: &Context, spec: &SourceSpec, request: ReadRequest) -> Result<Box<dyn Reader>> {
        Ok(Box::new(ApiReader::open(context, spec, request, None)?))
    }
}

/// `TYPE http`, with the function that the option `reader` or `FORMAT wasm` names.
pub struct RestWithPlugin(pub Arc<dyn Plugin>);

#[async_trait]
impl SourceType for RestWithPlugin {
    fn name(&self) -> &'static str {
        Rest.name()
    }

    fn list_options(&self) -> &'static [OptionSpec] {
        Rest.list_options()
    }

    fn list_hidden_columns(&self) -> Vec<SourceColumn> {
        Rest.list_hidden_columns()
    }

    fn can_follow(&self) -> bool {
        Rest.can_follow()
    }

    fn check(&self, spec: &SourceSpec) -> Result<()> {
        Rest.check(spec)
    }

    async fn open(&self, context: &Context, spec: &SourceSpec, request: ReadRequest) -> Result<Box<dyn Reader>> {
        Ok(Box::new(ApiReader::open(context, spec, request, Some(self.0.clone()))?))
    }
}
