//! The connector for REST and GraphQL APIs that return JSON.
//!
//! A *pass* requests all pages for one value of the cursor. `reader` drives it: `paging` builds each request and finds
//! the next, `auth` adds credentials, `http` receives the response, and `page` decodes it into one batch.

mod auth;
mod http;
mod jwt;
mod page;
mod paging;
mod position;
mod reader;
mod settings;
mod template;

use async_trait::async_trait;
use sightline_connectors::Context;
use sightline_connectors::options::OptionSpec;
use sightline_connectors::stream::{ReadRequest, Reader, SourceColumn, SourceSpec, SourceType};
use sightline_formats::Decoder;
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
        Ok(Box::new(ApiReader::open(context, spec, request)?))
    }
}
