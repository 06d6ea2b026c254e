//! The paths of the crates below `sql/`.

#[rustfmt::skip]
mod released {
    use sightline_numeric::{Decimal as _, Numeric as _, NumericError as _, Result as _, SCALE_MAX as _,
        WHOLE_DIGITS_MAX as _, bytes as _, wire as _};
    use sightline_numeric::bytes::{SCALE_BYTES as _, decode as _, encode as _, encode_small as _, key as _};
    use sightline_numeric::wire::{read as _, write as _, write_scaled as _};
    use sightline_types::{alert as _, chart_words as _, civil as _, codec as _, column as _, encoding as _,
        error as _, extension as _, function_error as _, ids as _, ipc as _, json as _, keywords as _,
        object_kind as _, password as _, privileges as _, random as _, routine as _, secret as _, size as _,
        sql_type as _, zone as _};
    use sightline_types::alert::{Event as _, Fallback as _, Severity as _, name_of as _};
    use sightline_types::civil::{DAY_US as _, civil_from_days as _, day_of_iso_week as _, days_from_civil as _,
        days_in_month as _, is_leap as _, iso_week as _};
    use sightline_types::codec::{Cells as _, DEFAULT_TEXT_SEARCH_CONFIG as _, DateForm as _, DateOrder as _,
        Format as _, INCORRECT_BINARY as _, IntervalStyle as _, Style as _, array as _, binary as _,
        binary_texts as _, build as _, cells as _, copy as _, datetime as _, datetime_input as _, float as _,
        from_encoding as _, in_encoding as _, interval as _, interval_input as _, is_text as _, json as _,
        numeric as _, precise as _, round_trip as _, scalar as _, system as _, tsquery as _, tsvector as _};
    use sightline_types::codec::array::{Element as _, parse as _, write_element as _};
    use sightline_types::codec::binary::{with_length as _};
    use sightline_types::codec::build::{ColumnBuilder as _};
    use sightline_types::codec::cells::{Cells as _};
    use sightline_types::codec::copy::{CopyDecoder as _, CopyEncoder as _, CopyFormat as _, CopyOptions as _,
        Force as _, Header as _, Reject as _, decode as _, encode as _};
    use sightline_types::codec::copy::decode::{CopyDecoder as _, Reject as _};
    use sightline_types::codec::copy::encode::{CopyEncoder as _};
    use sightline_types::codec::datetime::{END_DAY_OF_DATE as _, END_DAY_OF_TIMESTAMP as _, FIRST_DAY as _,
        PG_EPOCH_DAYS as _, PG_EPOCH_US as _, US_PER_DAY as _, US_PER_SECOND as _, write_date as _, write_time as _,
        write_timestamp as _};
    use sightline_types::codec::datetime_input::{parse_date as _, parse_time as _, parse_timestamp as _,
        parse_timestamptz as _};
    use sightline_types::codec::float::{has_nan as _, normalize_f32 as _, normalize_f64 as _, normalize_nans as _,
        parse_f32 as _, parse_f64 as _, write_f32 as _, write_f64 as _};
    use sightline_types::codec::interval::{write as _};
    use sightline_types::codec::interval_input::{parse as _};
    use sightline_types::codec::json::{check as _, normalize as _};
    use sightline_types::codec::numeric::{of_scaled as _, overflow as _, parse_i128 as _, parse_i256 as _,
        to_scaled as _, write_i128 as _, write_i256 as _};
    use sightline_types::codec::precise::{fields as _, interval as _, time as _, timestamp as _};
    use sightline_types::codec::round_trip::{Faithful as _, Form as _, Fractions as _, Number as _, Shape as _};
    use sightline_types::codec::scalar::{fit_char as _, fit_varchar as _, invalid_syntax as _, parse_bool as _,
        parse_bytea as _, parse_int as _, parse_oid as _, parse_uuid as _, text_of as _, write_bytea as _,
        write_int as _, write_uuid as _};
    use sightline_types::codec::system::{binary_form as _};
    use sightline_types::codec::tsquery::{DISTANCE_MAX as _, NODES_MAX as _, Node as _, Term as _, check_size as _,
        decode as _, encode as _, find_subtree_starts as _, make_phrase as _, parse_binary as _, parse_nodes as _,
        parse_text as _, write_binary as _, write_text as _};
    use sightline_types::codec::tsvector::{Builder as _, Entry as _, LEXEME_BYTES_MAX as _, POSITIONS_MAX as _,
        POSITION_MAX as _, Position as _, WEIGHTS as _, entries as _, is_han as _, parse_binary as _,
        parse_text as _, parse_weight as _, write_binary as _, write_text as _};
    use sightline_types::column::{CatalogTypeLookup as _, Column as _};
    use sightline_types::encoding::{Decoding as _, Encoding as _, Named as _, Result as _};
    use sightline_types::error::{Error as _, Object as _, Result as _, SqlState as _};
    use sightline_types::extension::{Codec as _, Convert as _, ExtensionType as _, Modifier as _,
        ShapeModifier as _, fold_case as _, install_codecs as _, stored_bytes as _};
    use sightline_types::function_error::{FunctionError as _, from_function as _};
    use sightline_types::ids::{DATA_GROUPS as _, FIRST_TENANT_OID as _, FIRST_USER_OID as _, HIDDEN_SCHEMA as _,
        META_GROUP as _, MONITOR as _, PG_CATALOG as _, PUBLIC_SCHEMA as _, READ_ALL_STATS as _,
        READ_SERVER_FILES as _, SIGNAL_BACKEND as _, SUPERUSER as _, WRITE_SERVER_FILES as _};
    use sightline_types::ipc::{read_message as _, read_stream as _};
    use sightline_types::json::{check as _, lexer as _, normalized as _, number as _, value as _};
    use sightline_types::json::lexer::{Lexer as _, Result as _, Token as _, check_depth as _, unescape as _};
    use sightline_types::json::number::{Decimal as _, canonical as _, compare as _};
    use sightline_types::json::value::{Value as _, key_order as _, normalize as _, normalized as _,
        write_text as _};
    use sightline_types::keywords::{RESERVED as _, quote_ident as _};
    use sightline_types::object_kind::{ForeignKeyAction as _, ObjectKind as _, Required as _};
    use sightline_types::password::{Verifier as _, random as _, stored as _};
    use sightline_types::privileges::{Grantable as _, Privileges as _, denied as _, privilege as _};
    use sightline_types::random::{SeededRandom as _};
    use sightline_types::routine::{ParallelSafety as _, ParameterMode as _, Volatility as _};
    use sightline_types::secret::{Secret as _};
    use sightline_types::size::{SIZE_UNITS as _, parse_size as _};
    use sightline_types::sql_type::{CompositeType as _, DECIMAL_PRECISION_MAX as _, DomainType as _, EnumType as _,
        IntervalFields as _, NUMERIC_ONCE as _, PG_TYPE as _, Precise as _, RegKind as _, SqlType as _,
        TypeName as _, user as _};
    use sightline_types::sql_type::user::{CompositeType as _, DomainType as _, EnumType as _, TypeName as _};
    use sightline_types::zone::{NamedZone as _, Posix as _, Tz as _, TzOffset as _, Zone as _, abbreviations as _,
        all_at as _, is_infinite as _, load_rules as _, parse_offset as _};
    use sightline_types::zone::abbreviations::{ABBREVIATIONS as _, Abbreviation as _};
    use sightline_cipher::{chunks as _, key as _, temporary as _, values as _};
    use sightline_cipher::chunks::{CHUNK_BYTES as _, ChunkCipher as _, Encryptor as _, STORED_CHUNK_BYTES as _,
        count_plain_bytes as _, locate_chunks as _};
    use sightline_cipher::key::{Key as _, build_nonce as _, generate_bytes as _};
    use sightline_cipher::temporary::{EncryptedFile as _, EncryptedReader as _};
    use sightline_cipher::values::{ValueCipher as _};
    use sightline_objects::{Bucket as _, S3Options as _, S3Url as _, abort_uploads as _, cache as _, connect as _,
        disk as _, fault as _, pause as _, place as _, traffic as _, upload as _};
    use sightline_objects::cache::{Cache as _, CacheCounts as _, Cached as _, build_get_result as _};
    use sightline_objects::disk::{spare_bytes as _};
    use sightline_objects::place::{FOLDER as _, delete_objects as _, directory_id as _, locate as _, settle as _,
        settle_member as _, sweep as _};
    use sightline_objects::traffic::{Traffic as _, TrafficCounts as _};
    use sightline_objects::upload::{IN_FLIGHT_MAX as _, PIECE_BYTES as _, Upload as _};
    use sightline_storage::{ageing as _, audit as _, backup as _, budget as _, catalog as _, clock as _,
        cluster as _, column_cache as _, command as _, encryption as _, engine as _, error as _, failpoint as _,
        ids as _, integrity as _, jobs as _, keys as _, log as _, metrics as _, numeric as _, objects as _,
        parts as _, records as _, secret as _, snapshot as _, table as _, types as _};
    use sightline_storage::ageing::{journal as _};
    use sightline_storage::ageing::journal::{Run as _};
    use sightline_storage::audit::{AUDIT_TABLE as _, AuditBatch as _, AuditEvent as _, Link as _, SEQ_COLUMN as _,
        TEXT_COLUMNS as _, list_columns as _};
    use sightline_storage::backup::{ArchiveChange as _, BACKLOG_BYTES_MAX as _, Backlog as _, Base as _,
        BaseLoader as _, ByteStream as _, PartId as _, PartSource as _, Replay as _, Reservation as _, Segment as _,
        decode_meta as _, encode_meta as _};
    use sightline_storage::budget::{Budget as _, Hold as _, Holder as _, Sizes as _};
    use sightline_storage::catalog::{Access as _, AccessDef as _, CONSENTS as _, CatchUp as _, CheckDef as _,
        ColumnDef as _, Definition as _, Definitions as _, DomainDef as _, Every as _, ForeignKeyAction as _,
        ForeignKeyDef as _, History as _, Identity as _, IndexColumn as _, IndexDef as _, IndexKey as _,
        JobOptions as _, KeyConstraint as _, MetaCatalog as _, ObjectDef as _, ObjectKind as _, Overlap as _,
        PartitionExpr as _, Paused as _, Required as _, RoleDef as _, SchemaDef as _, SequenceDef as _,
        SequenceOwner as _, SequenceState as _, Span as _, TableDef as _, TableKind as _, TenantCatalog as _,
        TenantDef as _, Trigger as _, TypeBody as _, TypeDef as _, ViewDef as _, access as _, cluster as _,
        definition as _, index as _, object as _, role as _, schema as _, sequence as _, table as _, tenant as _,
        trigger as _, user_type as _, view as _};
    use sightline_storage::catalog::access::{Access as _, AccessDef as _, Acl as _, AclItem as _, DefaultFor as _,
        EVERYBODY as _, Grantable as _, INVALID_GRANT as _, Privileges as _, list_of as _};
    use sightline_storage::catalog::cluster::{ClusterChange as _, ClusterDef as _, NodeDef as _, NodeId as _,
        NodeState as _};
    use sightline_storage::catalog::definition::{Definition as _, Definitions as _, PARTITION_KIND as _};
    use sightline_storage::catalog::index::{ForeignKeyAction as _, ForeignKeyDef as _, INDEX_COLUMNS_MAX as _,
        IndexColumn as _, IndexDef as _, IndexKey as _, KeyConstraint as _};
    use sightline_storage::catalog::object::{CatchUp as _, JobOptions as _, ObjectDef as _, ObjectKind as _,
        Overlap as _, Paused as _};
    use sightline_storage::catalog::role::{RoleDef as _};
    use sightline_storage::catalog::schema::{SchemaDef as _};
    use sightline_storage::catalog::sequence::{SequenceDef as _, SequenceOwner as _, SequenceState as _};
    use sightline_storage::catalog::table::{COLUMNS_MAX as _, CheckDef as _, ColumnDef as _, History as _,
        Identity as _, PartitionExpr as _, TableDef as _, TableKind as _};
    use sightline_storage::catalog::tenant::{DEFAULT_TENANT as _, TenantDef as _, find_tenant_group as _};
    use sightline_storage::catalog::trigger::{Every as _, Required as _, Span as _, Trigger as _};
    use sightline_storage::catalog::user_type::{DomainDef as _, TypeBody as _, TypeDef as _, first_numbers as _,
        number_between as _};
    use sightline_storage::catalog::view::{ViewDef as _};
    use sightline_storage::clock::{Clock as _, ManualClock as _, SystemClock as _};
    use sightline_storage::cluster::{ANALYSIS_LEVEL as _, API_LEVEL as _, Agreement as _, CHECK_CONTEXT as _,
        CONSOLE_LEVEL as _, ClusterChange as _, ClusterDef as _, ClusterStatus as _, DEFINITIONS_LEVEL as _,
        ENCRYPTION_LEVEL as _, ERASURE_LEVEL as _, Event as _, GATEWAYS_LEVEL as _, GroupStatus as _,
        GroupWrite as _, HardState as _, Holders as _, Home as _, Homes as _, Identity as _, Joining as _,
        LEVEL as _, LogEntry as _, Members as _, NodeDef as _, NodeId as _, NodeState as _, NodeStatus as _,
        PRIVACY_LEVEL as _, Phase as _, Premise as _, REPLICAS as _, Recovery as _, RecoveryOptions as _,
        Replica as _, ReplicaStatus as _, SOURCES_LEVEL as _, SnapshotMeta as _, StoredGroup as _, Task as _,
        Tenure as _, all_groups as _, home_moved as _, initialize as _, no_majority as _, not_held as _,
        outcome_unknown as _, parts as _, recover_alone as _, run_blocking as _};
    use sightline_storage::cluster::parts::{ClusterParts as _, Download as _, LocalCopies as _, PartId as _,
        PartPeers as _, parse_fetch_error as _};
    use sightline_storage::column_cache::{CHUNK_ROWS as _, Chunk as _, Column as _, ColumnCache as _,
        ColumnCounts as _, EncodedColumn as _, Load as _, Values as _, Zones as _, chunks as _};
    use sightline_storage::column_cache::chunks::{CHUNK_ROWS as _, Chunk as _, Zones as _, chunks as _, place as _};
    use sightline_storage::command::{Applied as _, Command as _, Op as _, Outcome as _};
    use sightline_storage::encryption::{EncryptedFile as _, EncryptedReader as _, Encryption as _, Key as _,
        MASTER_KIND as _, PartKey as _, ROTATION_KIND as _, find_generation as _};
    use sightline_storage::engine::{BulkWriter as _, Engine as _, Options as _, TenantSnapshot as _};
    use sightline_storage::error::{Error as _, Object as _, Result as _, SqlState as _};
    use sightline_storage::failpoint::{die_at as _, pass as _};
    use sightline_storage::ids::{DATA_GROUPS as _, FIRST_TENANT_OID as _, FIRST_USER_OID as _, HIDDEN_SCHEMA as _,
        META_GROUP as _, MONITOR as _, PG_CATALOG as _, PUBLIC_SCHEMA as _, READ_ALL_STATS as _,
        READ_SERVER_FILES as _, SIGNAL_BACKEND as _, SUPERUSER as _, WRITE_SERVER_FILES as _};
    use sightline_storage::integrity::{Damage as _, IntegrityReport as _, resume_crc as _};
    use sightline_storage::jobs::{CHECKS_KEPT as _, Cause as _, Decision as _, Job as _, Jobs as _, RUNS_KEPT as _,
        Run as _, RunEnd as _, RunStatus as _, Totals as _, run_id as _};
    use sightline_storage::keys::{Found as _, KeyHasher as _, KeySearch as _, Matches as _, index as _,
        read_cached_rows as _};
    use sightline_storage::keys::index::{Condition as _, FirstRows as _, Hits as _, Indexes as _, Probe as _,
        Search as _};
    use sightline_storage::log::{Log as _};
    use sightline_storage::metrics::{Metrics as _, TenantMetrics as _};
    use sightline_storage::numeric::{of_decimal as _, of_stored as _};
    use sightline_storage::objects::{Bucket as _, S3Options as _, S3Url as _, abort_uploads as _, cache as _,
        connect as _, disk as _, fault as _, pause as _, place as _, traffic as _, upload as _};
    use sightline_storage::objects::cache::{Cache as _, CacheCounts as _, Cached as _, build_get_result as _};
    use sightline_storage::objects::disk::{spare_bytes as _};
    use sightline_storage::objects::place::{FOLDER as _, delete_objects as _, directory_id as _, locate as _,
        settle as _, settle_member as _, sweep as _};
    use sightline_storage::objects::traffic::{Traffic as _, TrafficCounts as _};
    use sightline_storage::objects::upload::{IN_FLIGHT_MAX as _, PIECE_BYTES as _, Upload as _};
    use sightline_storage::parts::{Part as _};
    use sightline_storage::records::{Record as _, RecordChange as _, RecordKey as _, RecordKind as _, Records as _};
    use sightline_storage::secret::{Secret as _};
    use sightline_storage::snapshot::{TableSnapshot as _, TenantSnapshot as _};
    use sightline_storage::table::{BULK_BUFFERS as _, BulkWriter as _, ColumnStats as _, Deletes as _,
        Deletion as _, HotRows as _, LiveMasks as _, Part as _, PartDeletes as _, PartMeta as _, PartStore as _,
        ROW_COLUMN as _, TableSnapshot as _, WrittenPart as _, bulk as _, check_partitions as _, delete as _,
        hot as _, lexeme_filter as _, memory as _, part as _, partition as _, read as _, store as _, stored as _,
        stored_schema as _, to_stored as _, write_parts as _};
    use sightline_storage::table::bulk::{BULK_BUFFERS as _, BulkWriter as _};
    use sightline_storage::table::delete::{Deletes as _, Deletion as _, LiveMasks as _, PartDeletes as _};
    use sightline_storage::table::hot::{HotRows as _};
    use sightline_storage::table::lexeme_filter::{FilterLocation as _, LexemeFilter as _, indexed_columns as _,
        list_filters as _};
    use sightline_storage::table::memory::{Coalescer as _, compacted as _, held_bytes as _, used_by_rows as _,
        used_bytes as _};
    use sightline_storage::table::part::{WrittenPart as _, check_partitions as _, write_parts as _};
    use sightline_storage::table::partition::{Codes as _, PARTITIONS_MAX as _, Partitioner as _, hash_bytes as _,
        is_too_scattered as _, name_bucket as _};
    use sightline_storage::table::read::{batches as _, row_numbers as _};
    use sightline_storage::table::store::{PartStore as _, object_path as _};
    use sightline_storage::table::stored::{ROW_COLUMN as _, converted as _, missing_value as _, stored_schema as _,
        to_stored as _};
    use sightline_storage::types::{CompositeType as _, DECIMAL_PRECISION_MAX as _, DomainType as _, EnumType as _,
        IntervalFields as _, NUMERIC_ONCE as _, PG_TYPE as _, Precise as _, RegKind as _, SqlType as _,
        TypeName as _, user as _};
    use sightline_storage::types::user::{CompositeType as _, DomainType as _, EnumType as _, TypeName as _};
    use sightline_replication::{Cluster as _, JoinOptions as _, Options as _, TenureHooks as _, core as _,
        join as _, parts as _, peer as _, placement as _};
    use sightline_replication::core::{Config as _, Core as _, ELECTION_TICKS as _, GroupView as _,
        HEARTBEAT_TICKS as _, Output as _, Progress as _};
    use sightline_replication::parts::{PartsHandle as _, start as _};
    use sightline_replication::peer::{Admit as _, CALL_BYTES_MAX as _, Deliver as _, Greeting as _,
        HEADER_BYTES_MAX as _, Lane as _, MESSAGE_BYTES_MAX as _, PeerOptions as _, PeerStream as _, Peers as _,
        call_to_join as _, detect_cluster as _, read_frame as _, write_frame as _};
    use sightline_replication::placement::{Candidate as _, Layout as _, Sighting as _, Step as _, Target as _,
        choose_successor as _, find_release as _, locate_group as _, plan_step as _};
    use sightline_functions::{Documentation as _, PG_TYPE as _, VECTOR as _, aggregate as _, anomaly as _,
        array as _, broadcast as _, chart as _, check_batch as _, civil as _, comparable as _, documentation as _,
        encoding as _, error as _, input as _, interval as _, json as _, json_arguments as _, math as _,
        numeric as _, postgres as _, register_all as _, register_all_aggregates as _, scalar as _,
        scalar_function as _, set as _, set_function as _, share_memory as _, shift as _, simd as _, text as _,
        time as _, zone as _};
    use sightline_functions::aggregate::{adjacent as _, arg_max as _, arg_min as _, array_agg_of_arrays as _,
        collected as _, extreme_of_floats as _, first_by_time as _, interval_aggregate as _, median as _,
        single_value as _, size as _, string_agg as _, sum_in_order as _, sum_real as _, targets as _};
    use sightline_functions::aggregate::adjacent::{collects_rows as _, evaluate_groups as _, find_order as _};
    use sightline_functions::aggregate::collected::{order_spec as _};
    use sightline_functions::aggregate::size::{ARRAY_BYTES as _, copied_bytes as _, shared_bytes as _};
    use sightline_functions::aggregate::string_agg::{DISTINCT as _};
    use sightline_functions::anomaly::{DESCRIPTIONS as _, all as _, names as _};
    use sightline_functions::array::{any_all as _, assign as _, matching as _};
    use sightline_functions::array::any_all::{over_array as _};
    use sightline_functions::array::assign::{with_element as _, with_slice as _};
    use sightline_functions::array::matching::{AND as _, COMPARE as _, Mode as _, OR as _, is_packed as _,
        unpack_call as _};
    use sightline_functions::broadcast::{call_with_arrays as _};
    use sightline_functions::chart::{Chart as _, Result as _, Sketch as _, Thinning as _, font as _, infer as _,
        options as _, spec as _, write as _};
    use sightline_functions::chart::font::{add_folder as _, is_ideograph as _};
    use sightline_functions::chart::infer::{Asked as _, layers as _};
    use sightline_functions::chart::options::{Owner as _, check_name as _, is_color as _, is_of_chart as _};
    use sightline_functions::chart::spec::{Channel as _, Dash as _, Field as _, Fit as _, Format as _, Kind as _,
        Layer as _, Locale as _, Look as _, Mark as _, Measure as _, Note as _, Place as _, Position as _,
        Rise as _, Sort as _, Spec as _, Transform as _, words as _};
    use sightline_functions::chart::write::{Escaped as _, csv_text as _, dashboard as _, html as _, paged as _,
        policy as _};
    use sightline_functions::chart::write::dashboard::{GAP as _, Panel as _, WIDTH as _, dashboard as _,
        of_panels as _, write_description as _, write_page as _};
    use sightline_functions::chart::write::html::{PageAssets as _, policy as _};
    use sightline_functions::chart::write::paged::{Bookmark as _, Frame as _, Item as _, PagedDocument as _,
        TextStyle as _, has_glyph as _, measure_char as _};
    use sightline_functions::civil::{DAY_US as _, civil_from_days as _, day_of_iso_week as _, days_from_civil as _,
        days_in_month as _, is_leap as _, iso_week as _};
    use sightline_functions::comparable::{comparable as _, is_plain as _, one_nan as _, ordered_bytes as _,
        own_values as _};
    use sightline_functions::encoding::{Decoding as _, Encoding as _, Named as _, Result as _};
    use sightline_functions::error::{FunctionError as _, to_datafusion as _, undefined_function as _};
    use sightline_functions::input::{ScalarValue as _, null as _, only_scalar as _, parse_binary as _,
        parse_text as _, parse_text_styled as _};
    use sightline_functions::interval::{added as _, comparable as _, scaled as _};
    use sightline_functions::json::{AS_JSON as _, AS_JSONB as _, Member as _, SORT_KEY as _, Scalar as _, bare as _,
        check as _, items as _, members as _, normalized as _, scalar as _, with_member as _, write_text as _};
    use sightline_functions::numeric::{NUMERIC as _, Numbers as _, NumericBuilder as _, Operator as _,
        Rounding as _, bigint_sum as _, cast_array as _, decimal_sum as _, drop_digits as _, fits_one_decimal as _,
        from_numeric as _, is_ours as _, keys as _, list_keys as _, numeric_sum as _, operate as _,
        round_doubles as _, series as _, spread as _, targets as _, to_decimal as _, to_numeric as _};
    use sightline_functions::postgres::{partition_hash as _};
    use sightline_functions::postgres::partition_hash::{hash_partition_keys as _};
    use sightline_functions::set::{SetFunction as _, SetRows as _, list_functions as _};
    use sightline_functions::shift::{shift as _};
    use sightline_functions::simd::{find_bounds as _, map_values as _, vectorized as _};
    use sightline_functions::text::{matching as _, quote as _, substring_search as _};
    use sightline_functions::text::quote::{quote_ident as _};
    use sightline_functions::text::substring_search::{Needle as _};
    use sightline_functions::time::{bulk as _, civil as _, date_part as _, interval as _, shift as _, zone as _};
    use sightline_functions::time::bulk::{BIN_US_MAX as _, Times as _};
    use sightline_functions::time::civil::{DAY_US as _, civil_from_days as _, day_of_iso_week as _,
        days_from_civil as _, days_in_month as _, is_leap as _, iso_week as _};
    use sightline_functions::time::date_part::{WHOLE as _, bucket_epochs as _, is_whole as _,
        numerics_of_wholes as _};
    use sightline_functions::time::interval::{added as _, comparable as _, scaled as _};
    use sightline_functions::time::shift::{shift as _};
    use sightline_functions::time::zone::{NamedZone as _, Posix as _, Tz as _, TzOffset as _, Zone as _,
        abbreviations as _, all_at as _, is_infinite as _, load_rules as _, parse_offset as _};
    use sightline_functions::time::zone::abbreviations::{ABBREVIATIONS as _, Abbreviation as _};
    use sightline_functions::zone::{NamedZone as _, Posix as _, Tz as _, TzOffset as _, Zone as _,
        abbreviations as _, all_at as _, is_infinite as _, load_rules as _, parse_offset as _};
    use sightline_functions::zone::abbreviations::{ABBREVIATIONS as _, Abbreviation as _};
    use sightline_chart::{Chart as _, Result as _, Sketch as _, Thinning as _, font as _, infer as _, options as _,
        spec as _, write as _};
    use sightline_chart::font::{add_folder as _, is_ideograph as _};
    use sightline_chart::infer::{Asked as _, layers as _};
    use sightline_chart::options::{Owner as _, check_name as _, is_color as _, is_of_chart as _};
    use sightline_chart::spec::{Channel as _, Dash as _, Field as _, Fit as _, Format as _, Kind as _, Layer as _,
        Locale as _, Look as _, Mark as _, Measure as _, Note as _, Place as _, Position as _, Rise as _, Sort as _,
        Spec as _, Transform as _, words as _};
    use sightline_chart::write::{Escaped as _, csv_text as _, dashboard as _, html as _, paged as _, policy as _};
    use sightline_chart::write::dashboard::{GAP as _, Panel as _, WIDTH as _, dashboard as _, of_panels as _,
        write_description as _, write_page as _};
    use sightline_chart::write::html::{PageAssets as _, policy as _};
    use sightline_chart::write::paged::{Bookmark as _, Frame as _, Item as _, PagedDocument as _, TextStyle as _,
        has_glyph as _, measure_char as _};
    use sightline_connectors::{Context as _, chunk as _, database as _, failure as _, memory as _, network as _,
        options as _, stream as _};
    use sightline_connectors::chunk::{CHUNK_BYTES as _, CHUNK_ROWS as _, Chunk as _, ChunkBuilder as _,
        Reject as _};
    use sightline_connectors::database::{Capture as _, CaptureSpec as _, Cell as _, Chunks as _, Comparison as _,
        Condition as _, Event as _, Probe as _, RemoteColumn as _, RemoteName as _, RemoteTable as _, Scan as _,
        Wrapper as _};
    use sightline_connectors::failure::{POSITION_LOST as _, REMOTE_ERROR as _, Reaction as _, SCHEMA_CHANGED as _,
        choose_reaction as _, is_row_error as _, report_bad_response as _, report_lost_connection as _};
    use sightline_connectors::memory::{MESSAGE_BYTES_MAX as _, Memory as _, Reservation as _};
    use sightline_connectors::network::{CONNECT_TIMEOUT as _, Network as _, Socket as _, connect as _,
        report_unreachable as _, tls as _};
    use sightline_connectors::network::tls::{SSLMODE as _, SSLROOTCERT as _, Tls as _, TlsMode as _};
    use sightline_connectors::options::{OptionRole as _, OptionSpec as _, Options as _, refuse_option as _};
    use sightline_connectors::stream::{Batch as _, ReadRequest as _, Reader as _, RotatedSecrets as _,
        SourceColumn as _, SourceSpec as _, SourceType as _, Start as _};
    use sightline_formats::{AvroBlock as _, AvroContainer as _, Decoder as _, JsonPath as _, check_format as _,
        find_field_name as _, list_format_options as _};
    use sightline_postgres::{Postgres as _};
    use sightline_mysql::{Mysql as _};
    use sightline_mongodb::{Mongodb as _};
    use sightline_kafka::{Kafka as _};
    use sightline_rest::{Rest as _};
}
