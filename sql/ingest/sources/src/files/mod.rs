//! `TYPE file`: the files of a folder or bucket, each read once, and logs that grow.
//!
//! The [`reader`] lists the files, and asks its tracker which are due: [`whole`] for files that never change, [`logs`] for
//! those that grow and are rotated. The tracker's state is the position. [`records`] turns an open file into rows.
//! Other nodes may each read a [`piece`] of the files that are due.

mod head;
mod input;
mod json;
mod logs;
mod piece;
mod reader;
mod records;
mod settings;
mod tracker;
mod whole;

use std::sync::Arc;

use async_trait::async_trait;
use sightline_connectors::Context;
use sightline_connectors::options::OptionSpec;
use sightline_connectors::stream::{ReadRequest, Reader, SourceColumn, SourceSpec, SourceType};
use sightline_context::authorize::{Action, authorize};
use sightline_context::identity::Identity;
use sightline_context::query::QueryContext;
use sightline_files::Root;
use sightline_formats::Plugin;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use self::piece::{PieceTracker, parse_json};
use self::reader::{FileReader, restore_tracker};
use self::records::Format;
use self::settings::{OPTIONS, Settings};

struct FileType {
    ctx: Arc<QueryContext>,
    plugin: Option<Arc<dyn Plugin>>,
}

/// Returns the type for the role of a context, which needs the privilege to read files.
pub(crate) fn create_source_type(ctx: &Arc<QueryContext>, plugin: Option<Arc<dyn Plugin>>) -> Arc<dyn SourceType> {
    Arc::new(FileType { ctx: ctx.clone(), plugin })
}

impl FileType {
    fn count_columns(&self, spec: &SourceSpec) -> usize {
        spec.columns.len() + self.list_hidden_columns().len()
    }

    fn parse_spec(&self, spec: &SourceSpec) -> Result<(Settings, Format)> {
        authorize_reading(&self.ctx.identity)?;
        let settings = Settings::parse(spec)?;
        Root::of(&self.ctx).check_pattern(&settings.path)?;
        Ok((settings, Format::new(spec, self.plugin.clone())?))
    }
}

#[async_trait]
impl SourceType for FileType {
    fn name(&self) -> &'static str {
        "file"
    }

    fn list_options(&self) -> &'static [OptionSpec] {
        OPTIONS
    }

    fn list_hidden_columns(&self) -> Vec<SourceColumn> {
        let columns = [("_file", SqlType::Text), ("_line", SqlType::BigInt)];
        columns.into_iter().map(|(name, ty)| SourceColumn { name: name.to_string(), ty, path: None }).collect()
    }

    fn can_follow(&self) -> bool {
        true
    }

    fn check(&self, spec: &SourceSpec) -> Result<()> {
        self.parse_spec(spec).map(drop)
    }

    async fn open(&self, context: &Context, spec: &SourceSpec, request: ReadRequest) -> Result<Box<dyn Reader>> {
        let (mut settings, format) = self.parse_spec(spec)?;
        settings.is_preview = request.is_preview;
        let tracker = restore_tracker(settings.is_tail, request.start)?;
        Ok(Box::new(FileReader::new(&self.ctx, context, settings, format, self.count_columns(spec), tracker)))
    }

    async fn open_piece(&self, context: &Context, spec: &SourceSpec, piece: &str) -> Result<Box<dyn Reader>> {
        let ((settings, format), tracker) = (self.parse_spec(spec)?, PieceTracker::new(parse_json(piece)?));
        let due = tracker.list_due().collect();
        let reader = FileReader::new(&self.ctx, context, settings, format, self.count_columns(spec), Box::new(tracker));
        Ok(Box::new(reader.with_round(due)))
    }
}

fn authorize_reading(identity: &Identity) -> Result<()> {
    authorize(identity, Action::ReadFiles("use a source of type file")).map(drop)
}
