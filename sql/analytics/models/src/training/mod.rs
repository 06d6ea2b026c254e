//! Training: which columns a model reads, and the path from its query to its parameters.

mod interactions;
mod sample;
mod tabular;

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use futures::TryStreamExt;
use sightline_context::answer::RowStream;
use sightline_context::object::Object;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_plan::{plan_query, run};
use sightline_syntax::parser;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use self::interactions::InteractionLog;
use self::sample::Sample;
use crate::control::Control;
use crate::model::{Header, Parameters};
use crate::onnx::OnnxModel;
use crate::options::{ModelType, Options};
use crate::stored::{ModelColumn, Signature, TrainedModel, ValueKind};
use crate::values::{classify_type, invalid_parameter};

const MAX_ONNX_BYTES: usize = 256 << 20;

/// The roles of the columns of a training query.
pub(crate) struct Layout {
    options: Options,
    /// Those of an ONNX model are known only from its file.
    signature: Signature,
    /// The positions of the features in the query, then that of the label.
    positions: Vec<usize>,
}

impl Layout {
    /// Fails with 42703 for a missing column, and with 42804 for one whose type does not suit its role.
    pub(crate) fn new(model: &Object, columns: &[Column]) -> Result<Layout> {
        let options = Options::new(model)?;
        let signature = Signature { model_type: options.type_name.to_string(), ..Signature::default() };
        let mut layout = Layout { options, signature, positions: Vec::new() };
        for (position, column) in columns.iter().enumerate() {
            if columns[..position].iter().any(|earlier| earlier.name == column.name) {
                let text = format!("column \"{}\" specified more than once", column.name);
                return Err(Error::new(SqlState::DUPLICATE_COLUMN, text));
            }
        }
        match layout.options.model_type {
            ModelType::Onnx if matches!(columns, [only] if only.ty == SqlType::Bytea) => {}
            ModelType::Onnx => {
                let text = "the query of an onnx model must return one column of type bytea";
                return Err(Error::new(SqlState::DATATYPE_MISMATCH, text));
            }
            ModelType::MatrixFactorization => layout.assign_interactions(columns)?,
            _ => layout.assign_features(columns)?,
        }
        Ok(layout)
    }

    fn assign_interactions(&mut self, columns: &[Column]) -> Result<()> {
        const KEYS: &[ValueKind] = &[ValueKind::Integer, ValueKind::Text, ValueKind::Uuid];
        for option in ["user_col", "item_col"] {
            let position = self.find_column(option, columns)?;
            self.signature.features.push(require_kind(&columns[position], KEYS, "an integer, text or uuid")?);
            self.positions.push(position);
        }
        if self.options.text("rating_col").is_some() {
            let position = self.find_column("rating_col", columns)?;
            self.signature.label = Some(require_number(&columns[position])?);
            self.positions.push(position);
        }
        if (1..self.positions.len()).any(|n| self.positions[..n].contains(&self.positions[n])) {
            return Err(invalid_parameter("user_col, item_col and rating_col must name different columns"));
        }
        Ok(())
    }

    fn assign_features(&mut self, columns: &[Column]) -> Result<()> {
        let model_type = self.options.model_type;
        let label = (model_type != ModelType::KMeans).then(|| self.find_column("label", columns)).transpose()?;
        self.positions = (0..columns.len()).filter(|position| Some(*position) != label).collect();
        self.signature.features =
            self.positions.iter().map(|position| describe_feature(&columns[*position])).collect::<Result<_>>()?;
        if self.positions.is_empty() {
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "the query of the model returns no features"));
        }
        let Some(label) = label else {
            let outputs = [("centroid_id", ValueKind::Integer), ("distance", ValueKind::Number)];
            self.signature.outputs = outputs.map(|(name, kind)| ModelColumn { name: name.to_string(), kind }).into();
            return Ok(());
        };
        self.positions.push(label);
        self.signature.has_classes = matches!(model_type, ModelType::LogisticRegression | ModelType::TreeClassifier);
        let label = if self.signature.has_classes {
            let kinds = [ValueKind::Boolean, ValueKind::Integer, ValueKind::Text];
            require_kind(&columns[label], &kinds, "a boolean, an integer or text")?
        } else {
            require_number(&columns[label])?
        };
        self.signature.outputs = vec![ModelColumn { name: format!("predicted_{}", label.name), kind: label.kind }];
        self.signature.label = Some(label);
        Ok(())
    }

    fn find_column(&self, option: &str, columns: &[Column]) -> Result<usize> {
        let name = self.options.text(option).unwrap_or_default();
        let find = |name: &str| columns.iter().position(|column| column.name == name);
        find(name).or_else(|| find(&name.to_lowercase())).ok_or_else(|| {
            Error::new(SqlState::UNDEFINED_COLUMN, format!("the query of the model has no column \"{name}\""))
                .hint(format!("Name the column with the option {option}."))
        })
    }

    /// A query that returns the features and then the label, as `c0`, `c1` … and in the types of their kinds.
    fn write_query(&self, query: &str, width: usize) -> String {
        let columns = self.signature.features.iter().chain(&self.signature.label).zip(&self.positions).enumerate();
        let casts = columns.map(|(n, (column, from))| format!("CAST(q{from} AS {}) AS c{n}", column.kind.sql_type()));
        let names = Vec::from_iter((0..width).map(|position| format!("q{position}"))).join(", ");
        format!("SELECT {} FROM ({query}\n) AS q({names})", Vec::from_iter(casts).join(", "))
    }
}

fn describe_feature(column: &Column) -> Result<ModelColumn> {
    let kind = match classify_type(&column.ty) {
        Some(ValueKind::Integer | ValueKind::Number) => ValueKind::Number,
        Some(ValueKind::Boolean) => ValueKind::Boolean,
        Some(_) => ValueKind::Text,
        None => {
            let text = format!("column \"{}\" of type {} cannot be a feature", column.name, column.ty);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, text)
                .hint("Derive numbers or text from it, for example with extract."));
        }
    };
    Ok(ModelColumn { name: column.name.clone(), kind })
}

fn require_kind(column: &Column, kinds: &[ValueKind], expected: &str) -> Result<ModelColumn> {
    let kind = classify_type(&column.ty).filter(|kind| kinds.contains(kind)).ok_or_else(|| {
        let text = format!("column \"{}\" must be {expected}, not of type {}", column.name, column.ty);
        Error::new(SqlState::DATATYPE_MISMATCH, text)
    })?;
    Ok(ModelColumn { name: column.name.clone(), kind })
}

fn require_number(column: &Column) -> Result<ModelColumn> {
    let column = require_kind(column, &[ValueKind::Integer, ValueKind::Number], "a number")?;
    Ok(ModelColumn { kind: ValueKind::Number, ..column })
}

pub(crate) async fn train_model(ctx: &Arc<QueryContext>, model: &Object, query: &str) -> Result<TrainedModel> {
    let columns = plan_query(ctx, &parser::query(query)?, &[])?.columns;
    let (layout, control) = (Layout::new(model, &columns)?, Control::new(ctx));
    let typed = layout.write_query(query, columns.len());
    let Layout { options, signature, .. } = layout;
    match options.model_type {
        ModelType::Onnx => {
            let file = read_file(ctx, query, &control).await?;
            control
                .run(move |control| import_onnx(file.as_binary::<i32>().value(0), &options, signature, control))
                .await
        }
        ModelType::MatrixFactorization => {
            let rating = if signature.label.is_some() { "c2" } else { "CAST(1 AS double precision)" };
            let sql = format!(
                "SELECT c0, c1, sum(rating), min(rating) FROM (SELECT c0, c1, {rating} AS rating FROM ({typed}) AS t) AS r \
                 WHERE c0 IS NOT NULL AND c1 IS NOT NULL AND rating IS NOT NULL GROUP BY c0, c1"
            );
            let mut log = InteractionLog::default();
            read_batches(ctx, &sql, |batch| log.push(batch, &control)).await?;
            control.run(move |control| interactions::train(log, &options, signature, control)).await
        }
        _ => {
            let mut sample = Sample::new(&signature, &options);
            read_batches(ctx, &typed, |batch| sample.push(batch, &control)).await?;
            control.run(move |control| tabular::train(sample, &options, signature, control)).await
        }
    }
}

async fn start_query(ctx: &Arc<QueryContext>, sql: &str) -> Result<RowStream> {
    let planned = plan_query(ctx, &parser::query(sql)?, &[])?;
    run(ctx, planned, Vec::new()).await
}

async fn read_batches(
    ctx: &Arc<QueryContext>,
    sql: &str,
    mut consume: impl FnMut(&RecordBatch) -> Result<()> + Send,
) -> Result<()> {
    let mut rows = start_query(ctx, sql).await?;
    while let Some(batch) = rows.try_next().await? {
        run_blocking(batch.num_rows() * batch.num_columns() > 1 << 14, || consume(&batch))?;
    }
    Ok(())
}

/// Returns an array with the one value of the query.
async fn read_file(ctx: &Arc<QueryContext>, query: &str, control: &Control) -> Result<ArrayRef> {
    let not_one = || Error::new(SqlState::CARDINALITY_VIOLATION, "the query of an onnx model must return one row");
    let mut file = None;
    read_batches(ctx, query, |batch| match batch.num_rows() {
        0 => Ok(()),
        1 if file.is_none() => {
            file = Some(batch.column(0).clone());
            control.reserve(batch.get_array_memory_size())
        }
        _ => Err(not_one()),
    })
    .await?;
    let file = file.ok_or_else(not_one)?;
    if file.is_null(0) {
        return Err(invalid_parameter("the query of the onnx model returned NULL"));
    }
    Ok(file)
}

fn import_onnx(file: &[u8], options: &Options, signature: Signature, control: &Control) -> Result<TrainedModel> {
    if file.len() > MAX_ONNX_BYTES {
        let text = format!("an ONNX file may have at most {} MB", MAX_ONNX_BYTES >> 20);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text));
    }
    let mut signature = Signature { model_type: signature.model_type, ..OnnxModel::parse(file, control)?.describe() };
    if let Some(list) = options.text("features") {
        let names = Vec::from_iter(list.split(',').map(str::trim));
        let are_distinct = names.iter().enumerate().all(|(n, name)| !name.is_empty() && !names[..n].contains(name));
        if names.len() != signature.features.len() || !are_distinct {
            let count = signature.features.len();
            return Err(invalid_parameter(format!("option \"features\" must list {count} different names")));
        }
        signature.features.iter_mut().zip(names).for_each(|(feature, name)| feature.name = name.to_string());
    }
    pack_model(&Header { evaluation: None, parameters: Parameters::Onnx }, file, signature, 0, control)
}

fn pack_model(
    header: &Header,
    arrays: &[u8],
    signature: Signature,
    rows: usize,
    control: &Control,
) -> Result<TrainedModel> {
    let _arrays = control.hold(arrays.len())?;
    let parameters = header.encode(arrays)?;
    // They are copied once more into the batches of the hidden table.
    let memory = control.hold(parameters.len() * 2)?;
    Ok(TrainedModel { signature, parameters, rows: rows as u64, memory })
}

fn too_few_rows(rows: usize) -> Error {
    invalid_parameter(format!("cannot train a model on {rows} rows")).detail("At least 2 usable rows are needed.")
}
