//! Gives DataFusion's SQL planner PostgreSQL's type names.

use std::sync::Arc;

use arrow::datatypes::FieldRef;
use datafusion::logical_expr::planner::TypePlanner;
use datafusion::sql::sqlparser::ast;
use sightline_syntax::type_names::sql_type;
use sightline_types::sql_type::SqlType;

/// Gives DataFusion's planner our types, each field carrying the SQL type.
#[derive(Debug)]
pub struct PgTypePlanner;

impl TypePlanner for PgTypePlanner {
    fn plan_type_field(&self, ty: &ast::DataType) -> datafusion::common::Result<Option<FieldRef>> {
        match sql_type(ty) {
            // A cast to a nameless field without metadata would keep that of what is cast: `regclass::oid`.
            Ok(t @ SqlType::Oid) => Ok(Some(Arc::new(t.field("oid", true)))),
            // A cast to a nameless field without metadata would keep that of what is cast: `json::text` would be `json`.
            Ok(t @ SqlType::Text) => Ok(Some(Arc::new(t.field("text", true)))),
            Ok(t @ SqlType::Extension(ty, _)) => Ok(Some(Arc::new(t.field(ty.name(), true)))),
            Ok(t) => Ok(Some(Arc::new(t.field("", true)))),
            Err(e) => Err(sightline_functions::error::to_datafusion(e)),
        }
    }
}
