//! The public paths of the release at commit 42e8ef5. This file compiles only while all of them resolve.

#![expect(unused_imports, reason = "resolving them is the test")]

#[rustfmt::skip]
mod released {
    use sightline_storage::{ageing as _, budget as _, catalog as _, clock as _, column_cache as _, command as _,
        engine as _, error as _, failpoint as _, ids as _, jobs as _, keys as _, log as _, metrics as _, numeric as _,
        objects as _, parts as _, records as _, secret as _, snapshot as _, table as _, types as _};
    use sightline_storage::ageing::{journal as _};
    use sightline_storage::ageing::journal::{Run as _};
    use sightline_storage::budget::{Holder as _, Budget as _, Hold as _, Sizes as _};
    use sightline_storage::catalog::{access as _, index as _, object as _, role as _, schema as _, sequence as _,
        table as _, tenant as _, trigger as _, user_type as _, view as _, Access as _, AccessDef as _,
        ForeignKeyAction as _, ForeignKeyDef as _, IndexColumn as _, IndexDef as _, IndexKey as _, KeyConstraint as _,
        CatchUp as _, JobOptions as _, ObjectDef as _, ObjectKind as _, Overlap as _, Paused as _, RoleDef as _,
        SchemaDef as _, SequenceDef as _, SequenceOwner as _, SequenceState as _, CheckDef as _, ColumnDef as _,
        History as _, Identity as _, PartitionExpr as _, TableDef as _, TableKind as _, TenantDef as _, Every as _,
        Required as _, Span as _, Trigger as _, DomainDef as _, TypeBody as _, TypeDef as _, ViewDef as _,
        MetaCatalog as _, TenantCatalog as _};
    use sightline_storage::catalog::access::{EVERYBODY as _, INVALID_GRANT as _, Privileges as _, Grantable as _,
        AclItem as _, Acl as _, AccessDef as _, DefaultFor as _, Access as _, list_of as _};
    use sightline_storage::catalog::index::{INDEX_COLUMNS_MAX as _, IndexDef as _, KeyConstraint as _, IndexColumn as _,
        IndexKey as _, ForeignKeyDef as _, ForeignKeyAction as _};
    use sightline_storage::catalog::object::{ObjectDef as _, ObjectKind as _, Paused as _, JobOptions as _,
        Overlap as _, CatchUp as _};
    use sightline_storage::catalog::role::{RoleDef as _};
    use sightline_storage::catalog::schema::{SchemaDef as _};
    use sightline_storage::catalog::sequence::{SequenceDef as _, SequenceOwner as _, SequenceState as _};
    use sightline_storage::catalog::table::{COLUMNS_MAX as _, TableDef as _, TableKind as _, History as _,
        ColumnDef as _, Identity as _, CheckDef as _, PartitionExpr as _};
    use sightline_storage::catalog::tenant::{DEFAULT_TENANT as _, TenantDef as _};
    use sightline_storage::catalog::trigger::{Trigger as _, Every as _, Span as _, Required as _};
    use sightline_storage::catalog::user_type::{TypeDef as _, TypeBody as _, DomainDef as _, first_numbers as _,
        number_between as _};
    use sightline_storage::catalog::view::{ViewDef as _};
    use sightline_storage::clock::{Clock as _, SystemClock as _, ManualClock as _};
    use sightline_storage::column_cache::{chunks as _, CHUNK_ROWS as _, Chunk as _, Zones as _, ColumnCache as _,
        ColumnCounts as _, Column as _};
    use sightline_storage::column_cache::chunks::{CHUNK_ROWS as _, Chunk as _, chunks as _, Zones as _};
    use sightline_storage::command::{Command as _, Op as _, Outcome as _, Applied as _};
    use sightline_storage::engine::{TenantSnapshot as _, BulkWriter as _, Options as _, Engine as _};
    use sightline_storage::error::{SqlState as _, Error as _, Object as _, Result as _};
    use sightline_storage::failpoint::{die_at as _, pass as _};
    use sightline_storage::ids::{GroupId as _, TenantId as _, SchemaId as _, TableId as _, ViewId as _, IndexId as _,
        TypeId as _, SequenceId as _, ObjectId as _, RoleId as _, ColumnId as _, Index as _, META_GROUP as _,
        FIRST_TENANT_OID as _, DATA_GROUPS as _, SUPERUSER as _, READ_SERVER_FILES as _, WRITE_SERVER_FILES as _,
        SIGNAL_BACKEND as _, MONITOR as _, READ_ALL_STATS as _, PG_CATALOG as _, PUBLIC_SCHEMA as _, HIDDEN_SCHEMA as _,
        FIRST_USER_OID as _};
    use sightline_storage::jobs::{RUNS_KEPT as _, CHECKS_KEPT as _, Jobs as _, Job as _, Totals as _, Run as _,
        Cause as _, RunStatus as _, run_id as _, Decision as _, RunEnd as _};
    use sightline_storage::keys::{Found as _, KeySearch as _, KeyHasher as _};
    use sightline_storage::log::{Log as _};
    use sightline_storage::metrics::{Metrics as _, TenantMetrics as _};
    use sightline_storage::numeric::{of_stored as _, of_decimal as _};
    use sightline_storage::objects::{cache as _, fault as _, traffic as _, upload as _, S3Url as _, S3Options as _,
        Bucket as _, connect as _};
    use sightline_storage::objects::cache::{CacheCounts as _, Cache as _};
    use sightline_storage::objects::fault::{Kind as _, Fault as _};
    use sightline_storage::objects::traffic::{Traffic as _, TrafficCounts as _};
    use sightline_storage::objects::upload::{PIECE_BYTES as _, IN_FLIGHT_MAX as _, Upload as _};
    use sightline_storage::parts::{Part as _};
    use sightline_storage::records::{RecordKind as _, RecordKey as _, Record as _, RecordChange as _, Records as _};
    use sightline_storage::secret::{Secret as _};
    use sightline_storage::snapshot::{TableSnapshot as _, TenantSnapshot as _};
    use sightline_storage::table::{bulk as _, delete as _, hot as _, memory as _, part as _, partition as _, read as _,
        store as _, stored as _, BULK_BUFFERS as _, BulkWriter as _, Deletes as _, Deletion as _, LiveMasks as _,
        PartDeletes as _, HotRows as _, WrittenPart as _, check_partitions as _, write_parts as _, PartStore as _,
        ROW_COLUMN as _, stored_schema as _, to_stored as _, Part as _, TableSnapshot as _, PartMeta as _,
        ColumnStats as _};
    use sightline_storage::table::bulk::{BULK_BUFFERS as _, BulkWriter as _};
    use sightline_storage::table::delete::{Deletes as _, PartDeletes as _, Deletion as _, LiveMasks as _};
    use sightline_storage::table::hot::{HotRows as _};
    use sightline_storage::table::memory::{held_bytes as _, used_by_rows as _, compacted as _};
    use sightline_storage::table::part::{WrittenPart as _, write_parts as _, check_partitions as _};
    use sightline_storage::table::partition::{PARTITIONS_MAX as _, Partitioner as _, Codes as _, hash_bytes as _};
    use sightline_storage::table::read::{row_numbers as _, batches as _};
    use sightline_storage::table::store::{PartStore as _, object_path as _};
    use sightline_storage::table::stored::{ROW_COLUMN as _, stored_schema as _, to_stored as _, missing_value as _};
    use sightline_storage::types::{IntervalFields as _, Precise as _, CompositeType as _, DomainType as _,
        EnumType as _, TypeName as _, PG_TYPE as _, NUMERIC_ONCE as _, DECIMAL_PRECISION_MAX as _, SqlType as _,
        RegKind as _};
    use sightline_functions::{aggregate as _, anomaly as _, array as _, chart as _, comparable as _, encoding as _,
        error as _, json as _, math as _, numeric as _, postgres as _, set as _, text as _, time as _, civil as _,
        interval as _, shift as _, zone as _, check_batch as _, share_memory as _, PG_TYPE as _, VECTOR as _,
        set_function as _, json_arguments as _, scalar_function as _, register_all as _, scalar as _,
        register_all_aggregates as _, Documentation as _, documentation as _};
    use sightline_functions::aggregate::{collected as _, string_agg as _, array_agg_of_arrays as _,
        extreme_of_floats as _, interval_aggregate as _, single_value as _, sum_in_order as _, sum_real as _,
        targets as _};
    use sightline_functions::aggregate::collected::{order_spec as _};
    use sightline_functions::aggregate::string_agg::{DISTINCT as _};
    use sightline_functions::anomaly::{names as _, all as _};
    use sightline_functions::array::{any_all as _, assign as _};
    use sightline_functions::array::any_all::{over_array as _};
    use sightline_functions::array::assign::{with_element as _, with_slice as _};
    use sightline_functions::chart::{font as _, infer as _, options as _, spec as _, write as _, Sketch as _,
        Thinning as _, Result as _, Chart as _};
    use sightline_functions::chart::font::{add_folder as _, is_ideograph as _};
    use sightline_functions::chart::infer::{Asked as _, layers as _};
    use sightline_functions::chart::options::{Owner as _, is_of_chart as _, is_color as _, check_name as _};
    use sightline_functions::chart::spec::{Mark as _, Channel as _, Kind as _, Format as _, Position as _,
        Transform as _, Look as _, Locale as _, Dash as _, Sort as _, Note as _, Field as _, Layer as _, Place as _,
        Spec as _};
    use sightline_functions::chart::write::{dashboard as _, policy as _};
    use sightline_functions::chart::write::dashboard::{GAP as _, WIDTH as _, Panel as _, of_panels as _,
        dashboard as _};
    use sightline_functions::comparable::{is_plain as _, comparable as _, own_values as _, ordered_bytes as _,
        one_nan as _};
    use sightline_functions::encoding::{Encoding as _, Named as _, Decoding as _};
    use sightline_functions::error::{FunctionError as _};
    use sightline_functions::json::{with_member as _, write_text as _, check as _, normalized as _, Member as _,
        members as _, items as _, bare as _, AS_JSON as _, AS_JSONB as _, SORT_KEY as _, Scalar as _, scalar as _};
    use sightline_functions::numeric::{cast_array as _, from_numeric as _, to_decimal as _, to_numeric as _,
        is_ours as _, targets as _, Operator as _, operate as _, spread as _, series as _, numeric_sum as _,
        bigint_sum as _, decimal_sum as _, NUMERIC as _, Numbers as _, NumericBuilder as _, list_keys as _, keys as _};
    use sightline_functions::set::{SetRows as _, SetFunction as _, list_functions as _};
    use sightline_functions::text::{quote as _, matching as _};
    use sightline_functions::text::quote::{quote_ident as _};
    use sightline_functions::time::{civil as _, date_part as _, interval as _, shift as _, zone as _};
    use sightline_functions::time::civil::{civil_from_days as _, days_from_civil as _, is_leap as _, days_in_month as _,
        iso_week as _, day_of_iso_week as _};
    use sightline_functions::time::date_part::{WHOLE as _, is_whole as _, numerics_of_wholes as _};
    use sightline_functions::time::interval::{added as _, comparable as _, scaled as _};
    use sightline_functions::time::shift::{shift as _};
    use sightline_functions::time::zone::{abbreviations as _, Posix as _, Zone as _, NamedZone as _, all_at as _,
        parse_offset as _};
    use sightline_functions::time::zone::abbreviations::{Abbreviation as _, ABBREVIATIONS as _};
    use sightline_functions::civil::{civil_from_days as _, days_from_civil as _, is_leap as _, days_in_month as _,
        iso_week as _, day_of_iso_week as _};
    use sightline_functions::interval::{added as _, comparable as _, scaled as _};
    use sightline_functions::shift::{shift as _};
    use sightline_functions::zone::{abbreviations as _, Posix as _, Zone as _, NamedZone as _, all_at as _,
        parse_offset as _};
    use sightline_functions::zone::abbreviations::{Abbreviation as _, ABBREVIATIONS as _};
    use crate::{answer as _, authorize as _, catalog as _, chart as _, codec as _, database as _, error as _, exec as _,
        files as _, input as _, notify as _, parser as _, password as _, plan as _, session as _, settings as _,
        statement as _, trigger as _, watch as _, work as _, encoding as _};
    use crate::answer::{Column as _, RowStream as _, Answer as _, RowsTag as _, Notice as _};
    use crate::authorize::{privileges as _, Allowed as _, Action as _, authorize as _};
    use crate::authorize::privileges::{Object as _, held as _, held_column as _, has as _, has_columns as _,
        unreadable as _};
    use crate::catalog::{table as _, system_table as _, is_system_relation as _, is_system_view as _,
        system_relations as _, relation_oid as _, system_function as _, system_function_names as _};
    use crate::catalog::table::{TableOptions as _, Table as _};
    use crate::chart::{pass as _, add_fonts as _, Format as _, policy as _, Attachment as _, Request as _,
        Picture as _};
    use crate::chart::pass::{SIGNATURE as _};
    use crate::codec::{array as _, binary as _, build as _, cells as _, copy as _, datetime as _, datetime_input as _,
        faithful as _, float as _, interval as _, interval_input as _, json as _, numeric as _, precise as _,
        record as _, scalar as _, system as _, text as _, Cells as _, binary_form as _, input as _,
        INCORRECT_BINARY as _, Format as _, DateOrder as _, DateForm as _, IntervalStyle as _, Style as _,
        in_encoding as _, from_encoding as _, is_text as _, binary_texts as _};
    use crate::codec::array::{Element as _, parse as _, write_element as _};
    use crate::codec::binary::{with_length as _};
    use crate::codec::build::{ColumnBuilder as _};
    use crate::codec::cells::{Cells as _};
    use crate::codec::copy::{CopyDecoder as _, Reject as _, CopyEncoder as _, CopyOptions as _, CopyFormat as _,
        Header as _, Force as _};
    use crate::codec::datetime::{civil_from_days as _, days_from_civil as _, days_in_month as _, US_PER_SECOND as _,
        US_PER_DAY as _, PG_EPOCH_DAYS as _, PG_EPOCH_US as _, FIRST_DAY as _, END_DAY_OF_DATE as _,
        END_DAY_OF_TIMESTAMP as _, write_date as _, write_time as _, write_timestamp as _};
    use crate::codec::datetime_input::{parse_date as _, parse_timestamp as _, parse_timestamptz as _, parse_time as _};
    use crate::codec::faithful::{Number as _, Fractions as _, Shape as _, Form as _, Faithful as _};
    use crate::codec::float::{write_f64 as _, write_f32 as _, parse_f64 as _, parse_f32 as _};
    use crate::codec::interval::{write as _};
    use crate::codec::interval_input::{parse as _};
    use crate::codec::json::{check as _, normalize as _};
    use crate::codec::numeric::{overflow as _, to_scaled as _, of_scaled as _, parse_i128 as _, parse_i256 as _,
        write_i128 as _, write_i256 as _};
    use crate::codec::precise::{time as _, timestamp as _, fields as _, interval as _};
    use crate::codec::scalar::{invalid_syntax as _, parse_bool as _, parse_int as _, parse_oid as _, write_int as _,
        write_uuid as _, parse_uuid as _, write_bytea as _, parse_bytea as _, text_of as _, fit_varchar as _,
        fit_char as _};
    use crate::codec::system::{binary_form as _};
    use crate::codec::input::{ScalarValue as _, parse_text as _, parse_text_styled as _, parse_binary as _, null as _,
        only_scalar as _};
    use crate::database::{DatabaseOptions as _, Database as _, Credential as _, SessionInfo as _, Activity as _};
    use crate::error::{to_datafusion as _, from_datafusion as _};
    use crate::exec::{scan as _, write as _};
    use crate::exec::scan::{ZoneCache as _, register_objects as _};
    use crate::exec::write::{TableWriter as _, Written as _};
    use crate::files::{S3Files as _};
    use crate::input::{ScalarValue as _, parse_text as _, parse_text_styled as _, parse_binary as _, null as _,
        only_scalar as _};
    use crate::notify::{Notification as _};
    use crate::parser::{chain as _, change as _, conflict as _, copy as _, cursor as _, definition as _, extension as _,
        function as _, grant as _, index as _, insert as _, key as _, lock as _, maintain as _, merge as _, notify as _,
        object as _, overriding as _, plpgsql as _, sequence as _, tenant as _, user_type as _, utility as _,
        Statement as _, Body as _, parse as _, parse_expr as _, query as _, cut_name as _, char_position as _};
    use crate::parser::chain::{Chain as _, Link as _};
    use crate::parser::change::{Change as _};
    use crate::parser::conflict::{Conflict as _, Target as _, conflict as _};
    use crate::parser::copy::{Copy as _, Value as _, CopySource as _, Endpoint as _};
    use crate::parser::cursor::{Declare as _, Fetch as _, Direction as _, ALL as _};
    use crate::parser::definition::{CreateTable as _, OnCommit as _, CreateView as _, AlterTable as _, AlterAction as _,
        Tuning as _, Kind as _, Rename as _, RenameTo as _, Drop as _, Truncate as _, SchemaStatement as _,
        CommentOn as _, parse_exprs as _};
    use crate::parser::extension::{CreateExtension as _};
    use crate::parser::function::{Function as _, FunctionStatement as _, first_relation as _};
    use crate::parser::grant::{AccessStatement as _, GrantStatement as _, Privilege as _, On as _};
    use crate::parser::index::{IndexStatement as _, CreateIndex as _, IndexPart as _, PartOf as _, DropIndex as _,
        AlterIndex as _, Reindex as _};
    use crate::parser::insert::{Insert as _};
    use crate::parser::key::{KeyClause as _, KeyRule as _};
    use crate::parser::lock::{Lock as _};
    use crate::parser::maintain::{Maintain as _, Choice as _, Named as _};
    use crate::parser::merge::{Merge as _, When as _, Side as _, Action as _, New as _};
    use crate::parser::notify::{Notify as _};
    use crate::parser::object::{Clauses as _, Command as _, Mode as _, OptionValue as _, Parameter as _, Reference as _,
        Route as _, Row as _, Source as _, TriggerClause as _, Name as _, ObjectStatement as _, Verb as _,
        CreateObject as _, AlterObject as _, Window as _};
    use crate::parser::overriding::{Overriding as _, overriding as _};
    use crate::parser::plpgsql::{Block as _, Step as _, Leave as _, Sql as _, parse as _, words as _, name as _,
        condition as _};
    use crate::parser::sequence::{CreateSequence as _, AlterSequence as _, SequenceOption as _, Setting as _,
        ColumnAction as _, identity_options as _};
    use crate::parser::tenant::{TenantStatement as _, RoleStatement as _, RoleOptions as _};
    use crate::parser::user_type::{CreateType as _, NewType as _, AlterType as _, TypeAction as _, CreateDomain as _,
        DomainOption as _, AlterDomain as _, DomainAction as _};
    use crate::parser::utility::{Transaction as _, Modes as _, Set as _, Change as _, Discard as _, Explain as _};
    use crate::password::{Verifier as _, random as _, stored as _};
    use crate::plan::{assignment_cast as _, compile as _, evaluate as _, unassignable as _, type_name as _,
        KeptPlans as _, find_index as _, find_index_by_parts as _, fold as _, resolve_creation as _,
        resolve_relation as _, resolve_temporary as _, positioned as _, explain as _, run as _, Shared as _,
        sql_type as _, cast_to as _, sql_type_in as _, types_of as _, user_type as _, QueryContext as _, Planned as _,
        Relation as _, plan_query as _, plan_expr as _};
    use crate::session::{portal as _, Limits as _, Portal as _, Startup as _, Identity as _, Prepared as _,
        Session as _};
    use crate::session::portal::{Portal as _};
    use crate::settings::{page as _, Setting as _, Context as _, Kind as _, Unit as _, Settings as _, all as _,
        find as _};
    use crate::settings::page::{page as _};
    use crate::statement::{chain as _, change as _, comment as _, copy as _, cursor as _, explain as _, index as _,
        insert as _, load as _, merge as _, names as _, prepare as _, query as _, role as _, schema as _, set as _,
        table as _, tenant as _, user_type as _, view as _};
    use crate::statement::copy::{CopyFormat as _, CopyOptions as _, Force as _, CopyIn as _, Copied as _};
    use crate::statement::load::{Load as _};
    use crate::trigger::{Times as _};
    use crate::watch::{alert as _, options as _, outbox as _, samples as _, secret as _, template as _, Object as _};
    use crate::watch::alert::{machine as _, Fields as _};
    use crate::watch::alert::machine::{Severity as _, State as _, Event as _, Fallback as _, Input as _, Rule as _,
        Phase as _, Step as _, next as _, orphaned as _};
    use crate::watch::outbox::{Next as _, Delivery as _, Failure as _};
    use crate::watch::samples::{Sample as _, Probed as _};
    use crate::watch::secret::{SecretKey as _, Endpoint as _};
    use crate::watch::template::{Message as _, render as _};
    use crate::work::{Work as _, Lease as _, Worked as _};
    use crate::encoding::{Encoding as _, Named as _, Decoding as _};
}
