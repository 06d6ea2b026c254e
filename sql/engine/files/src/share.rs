//! Divides the files of a relation, and slices of large ones, among the nodes of a cluster.
//!
//! The node that has opened the relation decides its columns, from samples of all files. Another node receives those columns and
//! its files, and detects only how each of them is laid out, with the same sample. Both run the same version.

use std::ops::Range;
use std::sync::Arc;

use datafusion::catalog::TableProvider;
use prost::Message;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_types::codec::DateOrder;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::bucket::{is_remote, report_change};
use crate::call::Call;
use crate::detect::FileColumn;
use crate::evidence::{Evidence, Format};
use crate::number::Separator;
use crate::source::{Options, Source};
use crate::table::{Detector, FileTable, Input, ReadContext, schema_of};
use crate::{Opened, Root};

const SEPARATORS: [Separator; 2] = [Separator::Point, Separator::Comma];
const ORDERS: [DateOrder; 3] = [DateOrder::Mdy, DateOrder::Dmy, DateOrder::Ymd];

/// Some of a relation's files, for another node.
#[derive(Clone, Message)]
pub struct FileShare {
    /// The relation's name, which has the call.
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pieces: Vec<Piece>,
    #[prost(uint64, tag = "3")]
    sample_bytes: u64,
    #[prost(message, repeated, tag = "4")]
    columns: Vec<SharedColumn>,
}

/// A file, or a part of one.
#[derive(Clone, Message)]
pub(crate) struct Piece {
    #[prost(string, tag = "1")]
    pub(crate) path: String,
    #[prost(message, optional, tag = "2")]
    pub(crate) slice: Option<Slice>,
}

/// Consecutive row groups of a Parquet file, or units of a text that is [cut](crate::cut).
#[derive(Clone, Message)]
pub(crate) struct Slice {
    #[prost(uint64, tag = "1")]
    start: u64,
    #[prost(uint64, tag = "2")]
    end: u64,
    /// All nodes must read the same version of the object.
    #[prost(string, tag = "3")]
    tag: String,
    #[prost(bool, tag = "4")]
    is_guessed: bool,
}

impl Slice {
    /// # Errors
    /// 58030 if the file, which has `count` units, is not the one that was divided.
    pub(crate) fn select_units(&self, file: &Opened, path: &str, count: usize) -> Result<Range<usize>> {
        if file.tag() != self.tag || self.end > count as u64 {
            return Err(report_change(path));
        }
        Ok(self.start as usize..self.end as usize)
    }
}

#[derive(Clone, Message)]
struct SharedColumn {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    ty: String,
    #[prost(bool, tag = "3")]
    is_inferred: bool,
    /// A position in [`SEPARATORS`].
    #[prost(uint64, optional, tag = "4")]
    separator: Option<u64>,
    #[prost(uint32, optional, tag = "5")]
    currency: Option<u32>,
    /// A position in [`ORDERS`].
    #[prost(uint64, optional, tag = "6")]
    order: Option<u64>,
    #[prost(bool, tag = "7")]
    has_digit_dates: bool,
}

impl SharedColumn {
    fn new(column: &FileColumn) -> SharedColumn {
        let Format { separator, currency, order, digit_dates } = column.evidence.format();
        SharedColumn {
            name: column.name.clone(),
            ty: column.ty.encode(),
            is_inferred: column.inferred,
            separator: SEPARATORS.iter().position(|known| Some(*known) == separator).map(|at| at as u64),
            currency: currency.map(u32::from),
            order: ORDERS.iter().position(|known| Some(*known) == order).map(|at| at as u64),
            has_digit_dates: digit_dates,
        }
    }

    fn to_column(&self) -> Option<FileColumn> {
        let evidence = Evidence::with_format(Format {
            separator: self.separator.and_then(|at| SEPARATORS.get(at as usize).copied()),
            currency: self.currency.and_then(char::from_u32),
            order: self.order.and_then(|at| ORDERS.get(at as usize).copied()),
            digit_dates: self.has_digit_dates,
        });
        let declared = FileColumn::declared(&self.name, 0, &SqlType::parse(&self.ty)?);
        Some(FileColumn { inferred: self.is_inferred, evidence, ..declared })
    }
}

/// A relation whose files are all in buckets, where every node can read them.
#[derive(Clone, Copy, Debug)]
pub struct BucketFiles<'a>(&'a FileTable);

impl<'a> BucketFiles<'a> {
    /// None for any other relation.
    pub fn find(provider: &'a dyn TableProvider) -> Option<BucketFiles<'a>> {
        let table = provider.downcast_ref::<FileTable>()?;
        table.detector.call.paths.iter().all(|path| is_remote(path)).then_some(BucketFiles(table))
    }

    /// Into how many pieces they can be divided.
    pub fn count(self) -> usize {
        self.list_sources().map(|source| source.count_units()).sum()
    }

    /// Their size as stored.
    pub fn count_bytes(self) -> u64 {
        self.list_sources().map(|source| source.bytes).sum()
    }

    fn list_sources(self) -> impl Iterator<Item = &'a Arc<Source>> {
        self.0.files.iter().filter_map(|file| file.source.as_ref())
    }

    /// The name under which the planner asks for the relation.
    pub fn name(self) -> String {
        self.0.detector.call.relation_name()
    }

    /// Returns the shares of all nodes but the last, and the relation with the files of the last. Shares are consecutive and about
    /// equal in size, so the rows of all nodes in turn have the order of the files.
    pub fn divide(self, nodes: usize) -> (Vec<FileShare>, Arc<dyn TableProvider>) {
        let (table, total) = (self.0, u128::from(self.count_bytes()) + 1);
        let (mut shares, mut before) = (vec![Vec::new(); nodes], 0);
        for source in self.list_sources() {
            let (bytes, is_guessed) = (u128::from(source.bytes), !source.is_typed());
            // A cut makes every error cost a second attempt, so text is cut only where whole files would leave nodes idle.
            let stays_whole = is_guessed && bytes * 2 * (nodes as u128) < total;
            let count = if stays_whole { 1 } else { source.count_units() as u64 };
            // By where its middle is, as if the row groups of a file were equal.
            let find_node =
                |n: &u64| (before + bytes * u128::from(2 * n + 1) / u128::from(2 * count)) * nodes as u128 / total;
            for run in Vec::from_iter(0..count).chunk_by(|a, b| find_node(a) == find_node(b)) {
                let slice =
                    Slice { start: run[0], end: run[0] + run.len() as u64, tag: source.tag.clone(), is_guessed };
                let piece = Piece { path: source.path.clone(), slice: ((run.len() as u64) < count).then_some(slice) };
                shares[find_node(&run[0]) as usize].push(Input { piece, source: Some(source.clone()) });
            }
            before += bytes;
        }
        let own = FileTable { files: shares.pop().unwrap_or_default(), ..table.clone() };
        let describe = |files: Vec<Input>| FileShare {
            name: self.name(),
            pieces: files.into_iter().map(|file| file.piece).collect(),
            sample_bytes: table.detector.options.sample_bytes as u64,
            columns: table.columns.iter().map(SharedColumn::new).collect(),
        };
        (shares.into_iter().map(describe).collect(), Arc::new(own))
    }
}

impl FileShare {
    /// Whether a file is cut by a guess, so that no error of the load can be trusted.
    pub fn has_guesses(&self) -> bool {
        self.pieces.iter().any(|piece| piece.slice.as_ref().is_some_and(|slice| slice.is_guessed))
    }

    /// The relation with only these files. None of them is read yet.
    ///
    /// # Errors
    /// 42501 without the privilege; 42501 or 55000 if this node's `s3_files` lacks a file.
    pub fn open(&self, ctx: &QueryContext) -> Result<Arc<dyn TableProvider>> {
        let invalid = || Error::new(SqlState::PROTOCOL_VIOLATION, "invalid share of files");
        let (call, root) = (Call::of_relation(&self.name).ok_or_else(invalid)?, Root::of(ctx));
        authorize(&ctx.identity, Action::ReadFiles(&format!("call {}", call.function.name())))?;
        self.pieces.iter().try_for_each(|Piece { path, slice: _ }| root.remote(path)?.check_name(path))?;
        let options = Options { sample_bytes: self.sample_bytes as usize, ..Options::new(&call, 1)? };
        let columns =
            self.columns.iter().map(SharedColumn::to_column).collect::<Option<Vec<_>>>().ok_or_else(invalid)?;
        Ok(Arc::new(FileTable {
            detector: Arc::new(Detector::new(ctx, root, call, options)?),
            schema: schema_of(&columns),
            columns,
            files: self.pieces.iter().map(|piece| Input { piece: piece.clone(), source: None }).collect(),
            context: ReadContext::new(ctx),
        }))
    }
}
