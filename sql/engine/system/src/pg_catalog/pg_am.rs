//! `pg_am`: access methods. Tables are `heap` to clients; those of indexes are what their definitions say.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

/// `pg_am.oid` of the access method of every table.
pub(super) const HEAP: u32 = 2;

/// OID, name and handler of the access methods of indexes.
const METHODS: [(u32, &str, u32); 6] = [
    (403, "btree", 330),
    (405, "hash", 331),
    (783, "gist", 332),
    (2742, "gin", 333),
    (4000, "spgist", 334),
    (3580, "brin", 335),
];

/// The same for pgvector's methods. Each is listed while an index has it.
const VECTOR_METHODS: [(u32, &str, u32); 2] = [(15481, "hnsw", 0), (15482, "ivfflat", 0)];

/// `pg_am.oid` of an index's access method.
pub(crate) fn of_method(name: &str) -> u32 {
    METHODS.iter().chain(&VECTOR_METHODS).find(|(_, known, _)| *known == name).map_or(0, |(oid, _, _)| *oid)
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["oid", "amname", "amhandler", "amtype"]);
    rows.push([HEAP.into(), "heap".into(), 3_u32.into(), "t".into()]);
    let indexes = || ctx.snapshot.catalog.tables.values().flat_map(|table| &table.indexes);
    let used = VECTOR_METHODS.into_iter().filter(|(_, name, _)| indexes().any(|index| index.method == *name));
    for (oid, name, handler) in METHODS.into_iter().chain(used) {
        rows.push([oid.into(), name.into(), handler.into(), "i".into()]);
    }
    rows.finish()
}
