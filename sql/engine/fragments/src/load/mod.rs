//! Lets each node write the rows that it has computed for `INSERT … SELECT` and its kin, in place of sending them to the home.
//!
//! Each attempt has a [lease](sightline_storage::table::Lease) of its own. The last stage ends in a [`WriteExec`], whose rows are
//! [`Progress`] messages. The home charges them as they come, and keeps the lease only if every node has reported its parts. So
//! an attempt that fails leaves nothing, and can be repeated at any point.
//!
//! COPY and pipelines have no stages. Their input is dealt in [`pieces`].

mod pieces;
mod write_exec;

use std::sync::Arc;

use arrow::array::AsArray;
use bytes::Bytes;
use futures::TryStreamExt;
use prost::Message;
use sightline_context::error::from_datafusion;
use sightline_context::meter::Size;
use sightline_context::query::QueryContext;
use sightline_plan::destination::{Destination, RowMapping};
use sightline_storage::catalog::TableDef;
use sightline_storage::catalog::format::catalog::TableMessage;
use sightline_storage::table::partition::check_partition_count;
use sightline_storage::table::{Grant, Lease, PartMessage};
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

pub(crate) use self::pieces::{PieceRequest, deal_pieces, list_workers, serve_piece};
pub(crate) use self::write_exec::WriteExec;
use crate::Batches;
use crate::coordinator::Attempt;
use crate::protocol::{decode_values, encode_values, invalid_message};

/// What one node needs to write its share.
pub(crate) struct Load {
    pub ctx: Arc<QueryContext>,
    pub mapping: RowMapping,
    pub grant: Grant,
}

/// The table travels whole, since it may be the transaction's own.
#[derive(Clone, Message)]
pub(crate) struct LoadMessage {
    #[prost(message, required, tag = "1")]
    grant: Grant,
    /// A `TableMessage`.
    #[prost(bytes = "bytes", tag = "2")]
    table: Bytes,
    /// Of its columns, with what their stored form leaves out.
    #[prost(string, repeated, tag = "3")]
    column_types: Vec<String>,
    #[prost(message, repeated, tag = "4")]
    sources: Vec<SourceColumn>,
    /// The positions of the table's columns that have a constant, and those constants.
    #[prost(uint64, repeated, tag = "5")]
    constant_positions: Vec<u64>,
    #[prost(bytes = "bytes", tag = "6")]
    constants: Bytes,
    #[prost(uint64, repeated, tag = "7")]
    targets: Vec<u64>,
}

#[derive(Clone, Message)]
struct SourceColumn {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    ty: String,
    #[prost(bool, tag = "3")]
    is_untyped: bool,
}

impl LoadMessage {
    pub(crate) fn new(Load { ctx: _, mapping, grant }: &Load) -> Result<LoadMessage> {
        let describe = |(column, source): (&Column, &Column)| SourceColumn {
            name: column.name.clone(),
            ty: column.ty.encode(),
            is_untyped: source.ty == SqlType::Unknown,
        };
        let constants = (0..).zip(&mapping.constants).filter_map(|(at, value)| Some((at, value.clone()?)));
        let (constant_positions, constants): (Vec<u64>, Vec<_>) = constants.unzip();
        Ok(LoadMessage {
            grant: *grant,
            table: TableMessage::from(&*mapping.table).encode_to_vec().into(),
            column_types: mapping.table.columns.iter().map(|column| column.ty.encode()).collect(),
            sources: mapping.columns.iter().zip(&mapping.sources).map(describe).collect(),
            constant_positions,
            constants: encode_values(&constants)?,
            targets: mapping.targets.iter().map(|at| *at as u64).collect(),
        })
    }

    pub(crate) fn to_load(&self, ctx: &Arc<QueryContext>) -> Result<Load> {
        let parse_type = |text: &str| SqlType::parse(text).ok_or_else(invalid_message);
        let mut table = TableDef::try_from(TableMessage::decode(&self.table[..]).map_err(|_| invalid_message())?)?;
        for (column, ty) in table.columns.iter_mut().zip(&self.column_types) {
            column.ty = parse_type(ty)?;
        }
        let mut constants = vec![None; table.columns.len()];
        for (at, value) in self.constant_positions.iter().zip(decode_values(&self.constants)?) {
            *constants.get_mut(*at as usize).ok_or_else(invalid_message)? = Some(value);
        }
        let (mut columns, mut sources) = (Vec::new(), Vec::new());
        for SourceColumn { name, ty, is_untyped } in &self.sources {
            let column = Column { name: name.clone(), ty: parse_type(ty)?, table: 0, number: 0, collation: None };
            sources.push(if *is_untyped { Column { ty: SqlType::Unknown, ..column.clone() } } else { column.clone() });
            columns.push(column);
        }
        let targets = self.targets.iter().map(|at| *at as usize).collect();
        let mapping = RowMapping { table: Arc::new(table), columns: columns.into(), sources, targets, constants };
        Ok(Load { ctx: ctx.clone(), mapping, grant: self.grant })
    }
}

/// What a node has written since its start.
#[derive(Message)]
struct Progress {
    #[prost(uint64, tag = "1")]
    node: u64,
    #[prost(uint64, tag = "2")]
    rows: u64,
    /// As quotas count them.
    #[prost(uint64, tag = "3")]
    bytes: u64,
    #[prost(uint64, tag = "4")]
    stored_bytes: u64,
    /// Each is reported once, after the node has written all.
    #[prost(message, repeated, tag = "5")]
    parts: Vec<PartMessage>,
}

/// Reads the rows of the last stage to their end, and gives the destination the lease.
///
/// # Errors
/// Those of the nodes; 53400; 54000 for too many partitions.
pub(crate) async fn collect_parts(
    ctx: &QueryContext,
    destination: &Destination,
    Attempt { nodes, links, .. }: &Attempt,
    mut lease: Lease,
    mut messages: Batches,
) -> Result<()> {
    let (meter, mut latest) = (ctx.limits.meter(), Vec::from_iter(nodes.iter().map(|_| Progress::default())));
    while let Some(batch) = messages.try_next().await.map_err(from_datafusion)? {
        for message in batch.column(0).as_binary::<i32>().iter().flatten() {
            let mut progress = Progress::decode(message).map_err(|_| invalid_message())?;
            let position = nodes.iter().position(|node| node.0 == progress.node).ok_or_else(invalid_message)?;
            latest[position].parts.append(&mut progress.parts);
            latest[position] = Progress { parts: std::mem::take(&mut latest[position].parts), ..progress };
        }
        let sum = |count: fn(&Progress) -> u64| latest.iter().map(count).sum::<u64>();
        destination.charge_total(meter, sum(|progress| progress.bytes))?;
        meter.check_size(Size::Load, &|| sum(|progress| progress.stored_bytes))?;
        (destination.report_progress)(sum(|progress| progress.rows));
    }
    // The stage has counted its messages.
    for (task, progress) in links[links.len() - 1].tasks.lock().iter_mut().zip(&latest) {
        task.report.iter_mut().for_each(|report| (report.rows, report.bytes) = (progress.rows, progress.stored_bytes));
    }
    let rows = latest.iter().map(|progress| progress.rows).sum::<u64>();
    // In the order of the nodes, which is that of the files.
    for part in latest.into_iter().flat_map(|progress| progress.parts) {
        lease.add_part(part.into_meta()?)?;
    }
    assert_eq!(lease.parts().iter().map(|part| part.rows).sum::<u64>(), rows, "each written row is in a reported part");
    check_partition_count(&destination.root, lease.parts())?;
    *destination.lease.lock() = Some(lease);
    Ok(())
}
