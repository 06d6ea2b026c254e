//! The paths of the crates in `sql/`.

#[rustfmt::skip]
mod released {
    use sightline_syntax::{chart_call as _, column_names as _, file_call as _, fingerprint as _, inspect as _,
        literal_array as _, parser as _, recursion as _, statement_cache as _, type_names as _, walk as _,
        words as _};
    use sightline_syntax::chart_call::{Call as _, LINES as _, Source as _, alias as _, argument as _, constant as _,
        drawn as _, function as _, query_of as _, string as _, text as _, usage as _};
    use sightline_syntax::column_names::{column_name as _, column_shown as _, hide as _, is_hidden as _,
        unhide as _};
    use sightline_syntax::file_call::{FUNCTIONS as _, Function as _, reads_files as _};
    use sightline_syntax::fingerprint::{Shape as _, TraceComment as _, redact_text as _, strip_values as _,
        without_values as _};
    use sightline_syntax::inspect::{call as _, is_default as _, is_row as _, needs_type as _, placeholder as _,
        quoted_call as _, values as _};
    use sightline_syntax::literal_array::{Constant as _, ItemType as _, LIST_ITEMS as _, Literal as _,
        LiteralArray as _, PackedArray as _, VALUES_ALIAS as _, find_packed_items as _};
    use sightline_syntax::parser::{Body as _, Clauses as _, EXCLUDE as _, JOIN_ALIAS as _, NAME_BYTES_MAX as _,
        NESTING_MAX as _, SET_OPERATORS_MAX as _, Statement as _, VARIADIC as _, bush as _, chain as _, change as _,
        char_position as _, clause as _, clauses as _, cluster as _, conflict as _, copy as _, cursor as _,
        cut_name as _, definition as _, describe as _, extension as _, feature as _, function as _, grant as _,
        index as _, insert as _, key as _, list_union_arms as _, load as _, lock as _, maintain as _, marks as _,
        merge as _, notify as _, object as _, overriding as _, packed_query as _, parse as _, parse_expr as _,
        parse_type as _, partition as _, plan_slot as _, plpgsql as _, query as _, restore as _, sequence as _,
        split as _, starred as _, tenant as _, too_deep as _, user_type as _, utility as _, visualise as _};
    use sightline_syntax::parser::chain::{Chain as _, Link as _, is_write as _, writes as _};
    use sightline_syntax::parser::change::{Change as _};
    use sightline_syntax::parser::clause::{asof_join as _, frames as _, grouping as _, joins as _, pivot as _,
        rows as _, subscripts as _, with as _};
    use sightline_syntax::parser::clause::asof_join::{MARK as _};
    use sightline_syntax::parser::clause::frames::{EXCLUDE as _};
    use sightline_syntax::parser::clause::grouping::{CUBE as _, DISTINCT as _, EMPTY as _, ROLLUP as _, SETS as _};
    use sightline_syntax::parser::clause::joins::{ALIAS as _};
    use sightline_syntax::parser::clause::pivot::{GROUP_BY as _};
    use sightline_syntax::parser::clause::rows::{Plain as _, Rows as _};
    use sightline_syntax::parser::clause::subscripts::{Step as _, steps as _};
    use sightline_syntax::parser::clause::with::{is as _, order as _, references as _};
    use sightline_syntax::parser::cluster::{ClusterStatement as _};
    use sightline_syntax::parser::conflict::{Conflict as _, Target as _, conflict as _};
    use sightline_syntax::parser::copy::{Copy as _, CopySource as _, Endpoint as _, Value as _};
    use sightline_syntax::parser::cursor::{ALL as _, Declare as _, Direction as _, Fetch as _};
    use sightline_syntax::parser::definition::{AlterAction as _, AlterTable as _, CommentOn as _, CreateTable as _,
        CreateView as _, Drop as _, Kind as _, LikeClause as _, LikeOption as _, OnCommit as _, Rename as _,
        RenameTo as _, SchemaStatement as _, Truncate as _, Tuning as _, parse_exprs as _};
    use sightline_syntax::parser::describe::{ALIAS as _};
    use sightline_syntax::parser::extension::{CreateExtension as _};
    use sightline_syntax::parser::feature::{FeatureStatement as _, backup as _, credential as _, default_roles as _,
        encryption as _, erasure as _, foreign as _, hypertable as _, mask as _, network as _, pack as _,
        policy as _, privacy as _, quota as _, recovery as _, routine as _, source as _, system as _};
    use sightline_syntax::parser::feature::backup::{BackupScope as _, BackupStatement as _, BackupVerb as _};
    use sightline_syntax::parser::feature::credential::{CreateKey as _, CredentialStatement as _, Options as _,
        UnboundKey as _};
    use sightline_syntax::parser::feature::default_roles::{CreateDefaultRoles as _};
    use sightline_syntax::parser::feature::encryption::{RotateKey as _};
    use sightline_syntax::parser::feature::erasure::{Erase as _, KeyValue as _};
    use sightline_syntax::parser::feature::foreign::{CreateForeignTable as _, CreateServer as _, ForeignColumn as _,
        ForeignStatement as _, Import as _, OptionChange as _, ServerChange as _, TableAction as _,
        TableChange as _};
    use sightline_syntax::parser::feature::hypertable::{HypertableCall as _, Output as _};
    use sightline_syntax::parser::feature::mask::{ColumnChange as _, CreateMask as _, MaskChange as _,
        MaskStatement as _};
    use sightline_syntax::parser::feature::network::{AddressRules as _, IdentityProviderStatement as _,
        NetworkPolicyStatement as _, PolicyAction as _, PolicyAssignment as _, ProviderAction as _, Target as _};
    use sightline_syntax::parser::feature::pack::{PackArgument as _, PackCall as _};
    use sightline_syntax::parser::feature::policy::{PolicyAction as _, PolicyClauses as _, PolicyStatement as _,
        Switch as _};
    use sightline_syntax::parser::feature::privacy::{PrivacyAction as _, PrivacyClauses as _,
        PrivacyStatement as _};
    use sightline_syntax::parser::feature::quota::{Maxima as _, QuotaClauses as _, QuotaStatement as _,
        Targets as _};
    use sightline_syntax::parser::feature::recovery::{ResumeRestored as _, SwapTenants as _};
    use sightline_syntax::parser::feature::routine::{AggregateOption as _, CreateAggregate as _,
        CreateFunction as _, Fragment as _, FunctionOption as _, Parameter as _, RoutineChange as _,
        RoutineKind as _, RoutineStatement as _, Signature as _};
    use sightline_syntax::parser::feature::source::{CreateSource as _, ExecuteSource as _, Options as _,
        SourceChange as _, SourceColumn as _, SourceStatement as _};
    use sightline_syntax::parser::feature::system::{AlterSystem as _, REDACTED as _, is_secret_setting as _};
    use sightline_syntax::parser::function::{Function as _, FunctionStatement as _, first_relation as _};
    use sightline_syntax::parser::grant::{AccessStatement as _, GrantStatement as _, On as _, Privilege as _};
    use sightline_syntax::parser::index::{AlterIndex as _, CreateIndex as _, DropIndex as _, IndexPart as _,
        IndexStatement as _, PartOf as _, Reindex as _};
    use sightline_syntax::parser::insert::{Heads as _, Insert as _};
    use sightline_syntax::parser::key::{KeyClause as _, KeyRule as _};
    use sightline_syntax::parser::load::{Load as _};
    use sightline_syntax::parser::lock::{Lock as _};
    use sightline_syntax::parser::maintain::{Choice as _, Maintain as _, Named as _};
    use sightline_syntax::parser::marks::{shown as _};
    use sightline_syntax::parser::merge::{ACTION_NAME as _, Action as _, Merge as _, New as _, Side as _,
        When as _};
    use sightline_syntax::parser::notify::{Notify as _};
    use sightline_syntax::parser::object::{AlterObject as _, Block as _, Clauses as _, Click as _, ClickAction as _,
        Command as _, CreateObject as _, Mode as _, Name as _, ObjectStatement as _, OptionValue as _,
        Parameter as _, ROW_WIDTH as _, Reference as _, Route as _, Row as _, Source as _, TableBlock as _,
        TriggerClause as _, Verb as _, Window as _, campaign as _, clauses as _, data as _, literal as _,
        object_name as _, stored as _, trigger as _, written as _};
    use sightline_syntax::parser::object::campaign::{CampaignClauses as _, Entry as _, Goal as _, Rate as _,
        Reentry as _, SendWindow as _, Step as _, StepAction as _};
    use sightline_syntax::parser::object::clauses::{Clauses as _, Command as _, Mode as _, OptionValue as _,
        Parameter as _, Reference as _, Route as _, Row as _, Source as _, row as _};
    use sightline_syntax::parser::object::data::{BadRowAction as _, DataClauses as _, OnConflict as _};
    use sightline_syntax::parser::object::trigger::{TriggerClause as _};
    use sightline_syntax::parser::overriding::{Overriding as _, overriding as _};
    use sightline_syntax::parser::partition::{BoundClause as _, PartitionKeyClause as _, PartitionOf as _};
    use sightline_syntax::parser::plan_slot::{PlanSlot as _};
    use sightline_syntax::parser::plpgsql::{Block as _, Leave as _, Sql as _, Step as _, condition as _, name as _,
        parse as _, words as _};
    use sightline_syntax::parser::restore::{MARKER as _, PROVIDER as _, RestoreStatement as _};
    use sightline_syntax::parser::sequence::{AlterSequence as _, ColumnAction as _, CreateSequence as _,
        SequenceOption as _, Setting as _, identity_options as _};
    use sightline_syntax::parser::split::{split as _};
    use sightline_syntax::parser::tenant::{DEFAULT_ROLES as _, RoleOptions as _, RoleStatement as _,
        TenantStatement as _};
    use sightline_syntax::parser::user_type::{AlterDomain as _, AlterType as _, CreateDomain as _, CreateType as _,
        DomainAction as _, DomainOption as _, NewType as _, TypeAction as _};
    use sightline_syntax::parser::utility::{Change as _, Discard as _, Explain as _, Modes as _, Set as _,
        Transaction as _};
    use sightline_syntax::parser::visualise::{ALIAS as _};
    use sightline_syntax::recursion::{check_recursion as _};
    use sightline_syntax::statement_cache::{SharedText as _, StatementCache as _, Template as _};
    use sightline_syntax::type_names::{encode_type_name as _, serial as _, sql_type as _, type_name as _};
    use sightline_syntax::walk::{expressions as _, expressions_mut as _, relations as _, tree as _, tree_mut as _};
    use sightline_syntax::words::{fold as _, given_name as _, given_place as _, ident as _, name_parts as _};
    use sightline_scan::{FuseScans as _, LateColumns as _, PartReaders as _, Place as _, Places as _,
        describe_file as _, direct as _, meter as _, register_objects as _, request_codes as _, table as _,
        zones as _};
    use sightline_scan::direct::{DirectRows as _, DirectScan as _, FirstRows as _, split_batch as _};
    use sightline_scan::meter::{ReadMeter as _, estimate_batch_bytes as _};
    use sightline_scan::table::{Table as _, TableOptions as _};
    use sightline_scan::zones::{ZoneCache as _};
    use sightline_passes::{coerce as _, compare as _, datatype as _, inline_udf as _, inspect as _, interrupt as _,
        lower as _, optimize as _, overload as _, planner_bypass as _, traverse as _, walk as _, workaround as _};
    use sightline_passes::coerce::{cast_semantics as _, common_type as _, element_types as _, final_types as _,
        numeric_promotion as _, recursive_cte_types as _, result_types as _, unknown_literals as _};
    use sightline_passes::coerce::cast_semantics::{Meaning as _, with_meaning as _};
    use sightline_passes::coerce::common_type::{check as _, check_in as _, parameters as _,
        resolve_common_types as _, resolve_common_types_in as _, shown as _};
    use sightline_passes::coerce::element_types::{annotate_element_types as _, item_field as _, with_types as _};
    use sightline_passes::coerce::final_types::{mark_columns as _};
    use sightline_passes::coerce::numeric_promotion::{promote_numbers as _, promote_numbers_in as _};
    use sightline_passes::coerce::recursive_cte_types::{PLAIN as _, function as _};
    use sightline_passes::coerce::result_types::{column as _, field as _, result_type as _};
    use sightline_passes::coerce::unknown_literals::{AMONG as _, BESIDE as _, cast_to as _,
        coerce_unknown_literals as _, coerce_unknown_literals_in as _, marks as _};
    use sightline_passes::compare::{lower_comparisons as _, lower_comparisons_in as _};
    use sightline_passes::datatype::{arrays as _, bpchar as _, comparison_keys as _, datetime_arithmetic as _,
        datetime_casts as _, datetime_operators as _, enum_functions as _, enums as _, generate_series as _,
        intervals as _, json as _, numeric as _, type_planner as _};
    use sightline_passes::datatype::arrays::{Arrays as _};
    use sightline_passes::datatype::bpchar::{trim_bpchar as _, trim_bpchar_in as _};
    use sightline_passes::datatype::comparison_keys::{ONE_ZERO as _, add_comparison_keys as _,
        add_comparison_keys_in as _};
    use sightline_passes::datatype::datetime_arithmetic::{comparable as _};
    use sightline_passes::datatype::datetime_casts::{united as _};
    use sightline_passes::datatype::datetime_operators::{Operators as _, compares as _};
    use sightline_passes::datatype::enum_functions::{find as _};
    use sightline_passes::datatype::enums::{keeping as _, resolve_enums as _, resolve_enums_in as _};
    use sightline_passes::datatype::generate_series::{generate_series as _};
    use sightline_passes::datatype::intervals::{is_interval as _, resolve_intervals as _, resolve_intervals_in as _,
        widened as _};
    use sightline_passes::datatype::json::{JsonOperators as _, aggregate_halves as _, announced as _,
        functions as _, is_json as _, resolve_json_types as _, resolve_json_types_in as _, subscripts as _};
    use sightline_passes::datatype::numeric::{aggregates as _, as_numeric as _, cast_body as _, is_exact as _,
        key as _, wrapped as _};
    use sightline_passes::datatype::type_planner::{PgTypePlanner as _};
    use sightline_passes::inline_udf::{Body as _, Kernel as _};
    use sightline_passes::inspect::{aggregates as _, has_subquery as _, named_by as _, with_calls as _};
    use sightline_passes::interrupt::{Check as _, check_interrupt as _, run_blocking as _, run_with_check as _,
        wrap_logical_rules as _, wrap_physical_rules as _};
    use sightline_passes::lower::{deferred_aggregates as _, distinct_on as _, grouping_sets as _, long_unions as _,
        outer_references as _, set_operations as _, short_circuit as _, subquery_order as _, tablesample as _};
    use sightline_passes::lower::deferred_aggregates::{restore_aggregates as _};
    use sightline_passes::lower::distinct_on::{KEYS as _, project_distinct_on as _};
    use sightline_passes::lower::grouping_sets::{project_grouping_sets as _};
    use sightline_passes::lower::long_unions::{flatten_unions as _};
    use sightline_passes::lower::outer_references::{Outer as _, bound as _, free as _, replaced as _, told as _};
    use sightline_passes::lower::set_operations::{WITH_TIES as _, count_set_duplicates as _,
        with_ties_function as _};
    use sightline_passes::lower::short_circuit::{Guards as _};
    use sightline_passes::lower::subquery_order::{carried as _, inherit_subquery_order as _};
    use sightline_passes::lower::tablesample::{Sample as _};
    use sightline_passes::optimize::{batch_overflow_check as _, cooperative as _, late_projection as _,
        tie_order as _};
    use sightline_passes::optimize::batch_overflow_check::{computed as _, product as _, product_type as _};
    use sightline_passes::optimize::cooperative::{Replacement as _, add_interrupt_points as _,
        add_yield_points as _};
    use sightline_passes::optimize::late_projection::{physical_rules as _};
    use sightline_passes::optimize::tie_order::{ROWS_MAX as _, Ties as _, in_order as _};
    use sightline_passes::overload::{Call as _, CastContext as _, Overload as _, can_assign as _, coerce as _,
        find_placeholder as _, install as _, planner as _, rewrite_quantified as _};
    use sightline_passes::overload::coerce::{coerce_extension_types as _, coerce_extension_types_in as _};
    use sightline_passes::overload::planner::{OverloadPlanner as _, mark_calls as _};
    use sightline_passes::planner_bypass::{Connectives as _, Detour as _, has_names as _, marked as _};
    use sightline_passes::traverse::{input_schema as _, over_expressions as _, over_plan as _};
    use sightline_passes::walk::{Order as _, Walk as _, WalkNested as _};
    use sightline_passes::workaround::{Logical as _, Physical as _, finished as _, group_dependencies as _,
        logical as _, signed_zero as _, unnest_dependencies as _};
    use sightline_passes::workaround::group_dependencies::{clear_group_dependencies as _};
    use sightline_passes::workaround::signed_zero::{add_zeros_in as _};
    use sightline_passes::workaround::unnest_dependencies::{clear_unnest_dependencies as _};
    use sightline_credentials::{digest as _, login as _, secret_key as _};
    use sightline_credentials::digest::{digest as _, identity as _};
    use sightline_credentials::login::{Claims as _, Delegation as _, External as _, Login as _, LoginAction as _,
        LoginEvent as _, Method as _, Scope as _, UserKey as _, end_sessions_of as _, list_logouts as _,
        list_sessions as _, make_logout_key as _, make_session_key as _, make_session_prefix as _};
    use sightline_credentials::secret_key::{RANDOM_PREFIX as _, SecretKey as _, generate_secret as _,
        is_placeholder as _};
    use sightline_activity::{audit as _, latency as _, live as _, session as _, slow_queries as _,
        statement_stats as _, trace as _};
    use sightline_activity::audit::{AuditQueue as _, RowCount as _, SERVICE as _, new_event as _,
        receive_events as _, write_queued as _};
    use sightline_activity::latency::{Histogram as _, Latencies as _, StatementKind as _};
    use sightline_activity::live::{InputRecorder as _, Inputs as _, LiveQueries as _, LiveQuery as _,
        LiveQueryEntry as _};
    use sightline_activity::session::{SessionInfo as _};
    use sightline_activity::slow_queries::{SlowQueries as _, SlowQuery as _};
    use sightline_activity::statement_stats::{Cost as _, Key as _, Measured as _, StatementStats as _};
    use sightline_activity::trace::{Attribute as _, Origin as _, SAMPLE_ALL as _, SessionTrace as _, Span as _,
        SpanRecord as _, TraceContext as _, TraceId as _, Tracer as _};
    use sightline_context::{advisory as _, answer as _, audit as _, authorize as _, catalog as _, chart_call as _,
        conflict_queue as _, database as _, dependencies as _, derived as _, digest as _, duration as _, error as _,
        external as _, feature_function as _, identity as _, latency as _, live as _, login as _, masking as _,
        memory as _, meter as _, notify as _, object as _, partition as _, progress as _, protect as _, query as _,
        registry as _, relation_call as _, resolve as _, routine as _, s3_files as _, secret_key as _,
        sequence as _, session_handle as _, settings as _, slow_queries as _, statement_stats as _, stored as _,
        subscript_target as _, table_columns as _, trace as _, transient_relation as _, user_types as _};
    use sightline_context::advisory::{Key as _, LockScope as _, Locks as _, Request as _, Shown as _, mode as _,
        rows as _};
    use sightline_context::advisory::rows::{Obstacle as _, Priority as _, RowRequest as _, RowSet as _};
    use sightline_context::answer::{Notice as _, RowStream as _};
    use sightline_context::audit::{AuditEvent as _, AuditSettings as _, Origin as _, StatementNotes as _,
        TEXT_BYTES_MAX as _, add_client as _, attach as _, build_op as _, describe_ops as _, is_enabled as _,
        new_event as _, queue as _, reads as _, report as _, shorten as _};
    use sightline_context::audit::queue::{AuditQueue as _, RowCount as _, SERVICE as _, flush as _,
        flush_ready as _, receive_events as _};
    use sightline_context::audit::reads::{Scans as _, may_need_event as _, record_reads as _};
    use sightline_context::authorize::{Action as _, Allowed as _, ISSUERS as _, authorize as _, default_roles as _,
        members as _, privileges as _, unchangeable as _};
    use sightline_context::authorize::default_roles::{SUPER_ADMIN as _, TENANT_ROLES as _, build_ops as _,
        define_super_admin as _};
    use sightline_context::authorize::members::{MANAGE_TENANT as _, READ_AUDIT as _, READ_CONFIDENTIAL as _,
        READ_SECRET as _, SIGHTLINE_ROLES as _, VIEW_CHARTS as _, is_member as _, is_of_data as _,
        is_sightline_role as _, roles_of as _};
    use sightline_context::authorize::privileges::{Object as _, has as _, has_columns as _, held as _,
        held_column as _, unreadable as _};
    use sightline_context::catalog::{Build as _, CTID as _, NODE_TREE as _, access as _, by_oid as _,
        column_origin as _, deparse as _, dump as _, fixed as _, history as _, indexes as _, internal as _,
        is_collation as _, is_function as _, is_never_immutable as _, is_system_relation as _, is_system_view as _,
        is_vector as _, names as _, object_view as _, objects as _, pg_proc as _, pg_type as _, provider as _,
        qualified as _, relation as _, relation_name as _, relation_named as _, relation_of_function as _,
        relation_oid as _, relation_shown as _, reported_type as _, row_cache as _, rows as _, set_columns as _,
        signatures as _, split_name as _, system_columns as _, system_index as _, system_relations as _,
        system_table as _, type_array as _, type_by_name as _, type_category as _, type_element as _,
        type_shown as _};
    use sightline_context::catalog::access::{counted as _, granted as _, has_role as _, item_shown as _,
        may_know as _, of_column as _, of_object as _, of_relation as _, of_schema as _, of_system as _, read as _,
        shown as _};
    use sightline_context::catalog::by_oid::{ByOid as _, Constraint as _, constraint as _, is_referred as _,
        object_views as _, relation as _};
    use sightline_context::catalog::deparse::{default as _, generated as _, shown as _};
    use sightline_context::catalog::dump::{DumpCatalog as _, DumpCatalogBuilder as _, DumpStatements as _,
        DumpedStatement as _, FINISH_RESTORE_OID as _, ListStatements as _};
    use sightline_context::catalog::fixed::{build as _, lines as _, rows as _};
    use sightline_context::catalog::history::{ALERTS as _, DEFINITIONS as _, EXPECTATIONS as _, History as _,
        LOADS as _, METRICS as _, NOTIFICATIONS as _, OVERRIDES as _, PROBES as _, SEGMENTS as _, hidden_table as _,
        of_kind as _};
    use sightline_context::catalog::indexes::{CLASSES as _, For as _, comparison_type as _, is_default_class as _,
        kind as _, part_names as _};
    use sightline_context::catalog::internal::{InternalTable as _, StoredRows as _, scan_internal as _};
    use sightline_context::catalog::names::{regclass_in as _, regclass_out as _, regnamespace_in as _,
        regnamespace_out as _, regproc_in as _, regproc_out as _, regrole_in as _, regrole_out as _,
        regtype_in as _, regtype_out as _, split as _};
    use sightline_context::catalog::object_view::{chart_columns as _, check_unhidden as _, of as _};
    use sightline_context::catalog::objects::{Object as _, Schema as _, checks as _, composite_relation as _,
        composites as _, defaults as _, derived_oid as _, domain_checks as _, find as _, find_visible_tenant as _,
        foreign_keys as _, indexes as _, is_member as _, is_visible as _, key_oid as _, keys as _,
        list_shown_roles as _, map_tenant_role as _, may_use as _, may_watch as _, may_watch_user as _,
        predefined_roles as _, relation as _, relations as _, role as _, role_name as _, roles as _,
        schema_name as _, schema_owner as _, schemas as _, sequences as _, tables as _, tenants as _, views as _};
    use sightline_context::catalog::pg_proc::{Function as _, all as _, build as _, by_oid as _, callable as _};
    use sightline_context::catalog::pg_type::{Type as _, all as _, build as _, by_oid as _, format as _,
        format_in as _, is_visible as _};
    use sightline_context::catalog::provider::{is_populated as _, rows as _, unpopulated as _};
    use sightline_context::catalog::qualified::{query as _, replaced as _, types as _};
    use sightline_context::catalog::relation::{CRON_OID as _, Column as _, Relation as _, SYS_OID as _, all as _,
        by_oid as _, find as _};
    use sightline_context::catalog::row_cache::{Cell as _, Indexed as _};
    use sightline_context::catalog::rows::{Rows as _, Value as _, array as _, batch as _, void_field as _};
    use sightline_context::catalog::signatures::{Fixed as _, function_as_operator as _, function_parameters as _,
        is_operator as _, regoper_in as _, regoper_out as _, regoperator_in as _, regoperator_out as _,
        regprocedure_in as _, regprocedure_out as _};
    use sightline_context::catalog::system_index::{SystemIndex as _, all as _, by_oid as _, has_any as _};
    use sightline_context::chart_call::{Call as _, LINES as _, Source as _, alias as _, argument as _,
        constant as _, drawn as _, function as _, query_of as _, string as _, text as _, usage as _};
    use sightline_context::conflict_queue::{ConflictQueue as _, Turn as _};
    use sightline_context::database::{ALIAS as _, Activity as _, Admission as _, Credential as _, Database as _,
        DatabaseOptions as _, PendingCommit as _, QueueOptions as _, Registered as _, Requested as _, Running as _,
        SessionInfo as _, Shown as _, calls as _, find_role as _, find_tenant as _, home as _, identity_of as _,
        may_connect as _, of_tenant as _, tenants as _};
    use sightline_context::database::calls::{SERVICE as _, SessionOwner as _};
    use sightline_context::database::home::{WorkGuard as _, find_largest_lag as _};
    use sightline_context::database::tenants::{QualifierRemover as _, Question as _, SERVICE as _, list_owned as _,
        measure_tenant as _};
    use sightline_context::dependencies::{named_relations as _, relations_of as _};
    use sightline_context::derived::{Derivation as _, DerivationTracer as _, Origins as _, check_history as _,
        check_readable as _, check_session as _, filter_message as _, has_protected_input as _, hides_rows as _,
        is_published as _, list_bypassed_tables as _, list_inputs as _, record_former_lineage as _,
        replaces_row_policies as _, show_pause_reason as _};
    use sightline_context::digest::{digest as _, identity as _};
    use sightline_context::duration::{parse_duration_us as _, parse_interval as _};
    use sightline_context::error::{from_datafusion as _, levenshtein as _, replacement_hint as _};
    use sightline_context::external::{ExternalRows as _, ForeignTable as _, OpenRows as _, Server as _,
        Setting as _, build_schema as _, find_external as _, is_hidden_column as _};
    use sightline_context::feature_function::{Documentation as _, FeatureFunction as _, Implementation as _,
        find as _, list as _};
    use sightline_context::identity::{Identity as _, Startup as _};
    use sightline_context::latency::{Histogram as _, Latencies as _, StatementKind as _};
    use sightline_context::live::{InputRecorder as _, Inputs as _, LiveQueries as _, LiveQuery as _,
        LiveQueryEntry as _};
    use sightline_context::login::{Claims as _, Delegation as _, External as _, Login as _, LoginAction as _,
        LoginEvent as _, LoginObserver as _, Method as _, Scope as _, UserKey as _, end_sessions_of as _,
        list_logouts as _, list_sessions as _, make_logout_key as _, make_session_key as _,
        make_session_prefix as _};
    use sightline_context::masking::{ColumnMask as _, ColumnRule as _, ColumnRules as _, DESCRIBED_KIND as _,
        DataClass as _, MaskPlanner as _, MaskUse as _, OnErase as _, PROTECTED_KIND as _, PlanMasks as _,
        check_clearance as _, has_masks as _, list_confidential as _, list_hidden as _, list_masked as _,
        plan_masks as _, refuse_masked as _};
    use sightline_context::memory::{Memory as _, Owner as _, SPILL_LIMIT as _, StatementMemory as _, Usage as _,
        find_pool_tenant as _, none as _};
    use sightline_context::meter::{Account as _, AccountOpener as _, Meter as _, Metric as _, QuerySlot as _,
        ReadMeter as _, Size as _, SlotGuard as _, TimingGuard as _, Weight as _, estimate_batch_bytes as _};
    use sightline_context::notify::{Change as _, Mark as _, Notification as _, Notifier as _, NotifyState as _,
        Pending as _};
    use sightline_context::object::{LAST_SUCCESS_AT as _, Object as _, RESTORE_PAUSE_REASON as _, RUN_ID as _,
        SCHEDULED_AT as _, as_owner as _, chart as _, endpoint as _, find as _, find_all as _, find_in as _,
        mailbox as _, options as _, primary_key as _, report as _};
    use sightline_context::object::chart::{cast_argument as _, write_default_query as _};
    use sightline_context::object::endpoint::{EndpointCall as _, RESERVED_NAMES as _, check_stored_reads as _,
        is_function as _, refuse_stored_call as _, report_usage as _};
    use sightline_context::object::mailbox::{Mailbox as _, parse_mailboxes as _};
    use sightline_context::object::options::{invalid as _, unknown as _};
    use sightline_context::object::report::{RESERVED_NAMES as _, refuse_stored_call as _};
    use sightline_context::partition::{Bound as _, KeyPart as _, Limit as _, Partition as _, PartitionKey as _,
        Strategy as _, build_constraint as _, check_readable as _, find_parent as _, find_parent_index as _,
        find_root as _, is_in_tree as _, is_partition as _, is_partitioned as _, is_same_index as _,
        list_ancestors as _, list_descendants as _, list_partitions as _, match_indexes as _, quote_value as _};
    use sightline_context::progress::{Progress as _, ProgressSource as _, Shown as _, StatementProgress as _};
    use sightline_context::protect::{Readers as _, is_protected as _, list_row_filters as _, may_protect as _,
        name_select_policies as _, policy as _, privacy as _};
    use sightline_context::protect::policy::{Bypass as _, Command as _, Condition as _, PUBLIC as _, Policy as _,
        Predicate as _, Row as _, RowSecurity as _, TablePolicy as _, ViewSecurity as _, has_bypass as _,
        is_active as _, is_owner as _, list_conditions as _, store_unless as _};
    use sightline_context::protect::privacy::{PrivacyPolicy as _, TablePrivacy as _, check_unbound as _,
        has_privacy_policies as _, hides_row_count as _, is_bound_anywhere as _};
    use sightline_context::query::{LONG_BYTES as _, QueryContext as _, Relation as _, acquire_lock as _,
        run_blocking as _};
    use sightline_context::registry::{AddressCheck as _, CreateState as _, ExpandMacros as _, ExtensionPoint as _,
        FunctionDescriptions as _, FunctionFamily as _, LogicalRule as _, NodeState as _, OptimizerRules as _,
        PhysicalRule as _, PostgresSchema as _, Registry as _, SetColumns as _, SetFunctions as _, SqlMacros as _,
        SystemRelation as _, TemplateCheck as _, bind_function as _, entries as _, expand_macros as _,
        find_macro as _, function_names as _, install as _};
    use sightline_context::relation_call::{build_usage_error as _, find_call as _, find_function as _,
        list_queries as _, split_argument as _};
    use sightline_context::resolve::{CHANGES as _, SYSTEM_SCHEMAS as _, TEMPORARY as _, check_schema as _,
        find_index as _, find_index_by_parts as _, find_known as _, find_relation as _, is_ours as _,
        is_policy_name as _, is_temporary as _, is_written as _, list_commands as _, locked_name as _,
        or_object as _, plain_name as _, policy_name as _, remove_signatures as _, resolve_creation as _,
        resolve_object_view as _, resolve_read as _, resolve_relation as _, resolve_temporary as _,
        segment_name as _, stored_column_name as _, target_name as _, written_name as _};
    use sightline_context::routine::{Aggregate as _, Attributes as _, BoundCall as _, CallForm as _,
        CallResolver as _, Lookup as _, MODULE_KIND as _, Parameter as _, Polymorphism as _, RECORD as _,
        ResolveCalls as _, Routine as _, RoutineBody as _, WASM_LANGUAGE_OID as _, describe_routine as _,
        find_signature as _, find_type as _, format_type as _, has_routines as _, is_polymorphic as _,
        is_routine as _, is_visible as _, list_calls as _, list_candidates as _, list_possible_reads as _,
        refuse_calls as _, resolve_type as _, visit_call_names as _};
    use sightline_context::s3_files::{S3Files as _, SCHEME as _};
    use sightline_context::secret_key::{RANDOM_PREFIX as _, SecretKey as _, generate_secret as _,
        is_placeholder as _};
    use sightline_context::sequence::{SEQUENCE_COLUMNS as _, Sequences as _, SessionSequences as _, column as _,
        draw as _, filling as _, hold as _, may_draw as _, place as _, reference as _, set as _};
    use sightline_context::sequence::reference::{named as _, only as _, resolve as _, written as _};
    use sightline_context::session_handle::{CursorInfo as _, NOTICES_MAX as _, PreparedStatementInfo as _,
        SessionHandle as _};
    use sightline_context::settings::{Acting as _, Actor as _, Context as _, ISOLATION as _, Kind as _,
        Setting as _, Settings as _, Unit as _, all as _, at_startup as _, find as _, find_audit_retention_us as _,
        find_replica_lag as _, in_kilobytes as _, in_unit as _, page as _, significant as _, system as _};
    use sightline_context::settings::page::{page as _};
    use sightline_context::settings::system::{Configuration as _, Limits as _, Parameter as _,
        ReloadConfiguration as _, SessionDefault as _, Source as _, SystemSettings as _,
        check_session_default as _};
    use sightline_context::slow_queries::{SlowQueries as _, SlowQuery as _};
    use sightline_context::statement_stats::{Cost as _, Key as _, Measured as _, StatementStats as _};
    use sightline_context::stored::{Stored as _, decode_value as _, encode_value as _};
    use sightline_context::subscript_target::{Part as _, WITH_PART as _, uncut as _};
    use sightline_context::table_columns::{SYSTEM_COLUMNS as _, add_column as _, add_plain_column as _, no_row as _,
        of_columns as _, stored_name as _, stored_type as _};
    use sightline_context::trace::{Attribute as _, Origin as _, SAMPLE_ALL as _, SessionTrace as _, Span as _,
        SpanRecord as _, TraceContext as _, TraceId as _, Tracer as _};
    use sightline_context::transient_relation::{ALERT_ROWS as _, TransientRelation as _};
    use sightline_context::user_types::{cast_to as _, resolve as _, row_type as _, sql_type_in as _, types_of as _,
        user_type as _};
    use sightline_analysis::{ColumnRename as _, ColumnUses as _, ResolvedNames as _, Typed as _, bare as _,
        check_change as _, check_index as _, check_insert as _, check_merge as _, check_query as _,
        check_table as _, is_call as _, list_excluded as _, meanings as _, merge_meanings as _,
        needs_column_lists as _, overload as _, printed as _, printed_condition as _, routine as _, typed as _,
        types as _, view as _};
    use sightline_analysis::overload::{Chosen as _, Found as _, Function as _, choose as _, choose_operator as _,
        functions as _, takes_text as _};
    use sightline_analysis::printed::{is_call as _, printed as _, printed_condition as _};
    use sightline_analysis::routine::{ArgumentSource as _, ResolvedCall as _, ResolvedCalls as _,
        find_body_names as _, may_call as _, qualify_calls as _, resolve_expr_calls as _, resolve_query_calls as _,
        split_argument as _};
    use sightline_analysis::types::{BOOL as _, Context as _, INTEGER as _, NUMERIC as _, TEXT as _, Ty as _,
        UNKNOWN as _, can_cast as _, shown as _};
    use sightline_files::{Call as _, Chunks as _, ExportFormat as _, Folder as _, NewFile as _, RejectedRows as _,
        Root as _, Sink as _, UNFINISHED_PREFIX as _, Upload as _, export as _, feed as _, open as _,
        relation as _};
    use sightline_files::feed::{Cancellation as _, CsvOptions as _, CsvReader as _, CsvRecord as _, FileStatus as _,
        FileText as _, ParquetReader as _, SheetOptions as _, SheetReader as _, WantedColumns as _,
        check_encoding as _, convert_read_error as _, find_folder as _, is_missing as _};
    use sightline_system::{Lookup as _, activity as _, functions as _, index_keys as _, is_extension as _,
        partition as _, pg_catalog as _, print_expression as _, reads_only_catalog as _, register as _,
        routines as _, system_function as _, system_function_names as _};
    use sightline_system::activity::{SERVICE as _, serve_request as _};
    use sightline_system::functions::{Arg as _, Function as _, Set as _, register_in_sys as _,
        register_sets_in_sys as _, returns as _};
    use sightline_system::functions::returns::{bool as _, char as _, float8 as _, int4 as _, int4s as _, int8 as _,
        name as _, names as _, oid as _, regclass as _, regclasses as _, regcollation as _, regconfig as _,
        regdictionary as _, regnamespace as _, regoper as _, regoperator as _, regproc as _, regprocedure as _,
        regrole as _, regtype as _, text as _, texts as _, timestamptz as _, void as _};
    use sightline_system::partition::{describe_bound as _, describe_key as _, describe_parts as _};
    use sightline_system::pg_catalog::{pg_opclass as _};
    use sightline_system::pg_catalog::pg_opclass::{of as _};
    use sightline_system::routines::{format_arguments as _, format_definition as _, format_result as _, users as _};
    use sightline_system::routines::users::{StoredExpr as _, list_routine_users as _};
    use sightline_operators::{register as _};
    use sightline_plan::{DomainChecks as _, PlanCache as _, Planned as _, PlannerRuntime as _, SharedQuery as _,
        TRY_CAST_PREFIX as _, VALUE as _, assignable as _, assignment_cast as _, attach_position as _,
        build_scope as _, cache as _, chart as _, check_fixed_columns as _, column_default as _, compile as _,
        conform as _, distribute as _, endpoint as _, error_position as _, evaluate as _, execute as _,
        explain as _, find_scanned_table as _, has_time as _, interrupt as _, list_group_positions as _,
        plan_expr as _, plan_for_inspection as _, plan_internal as _, plan_object_query as _, plan_query as _,
        protect as _, refine as _, register as _, relation as _, relation_function as _, routine as _, run as _,
        runtime as _, shared_plans as _, style_now as _, table_alias as _, unassignable as _, window as _};
    use sightline_plan::assignment_cast::{assignable as _, assignment_cast as _, compile as _, compile_folded as _,
        evaluate as _, plan_assignment as _, unassignable as _};
    use sightline_plan::cache::{generic as _, plans as _, small as _};
    use sightline_plan::cache::generic::{Generic as _, is_equivalent as _};
    use sightline_plan::cache::plans::{PlanCache as _, has_time as _, names_time as _};
    use sightline_plan::cache::small::{SmallRun as _};
    use sightline_plan::chart::{count_drawings as _, drawing as _, find_spec as _, named as _};
    use sightline_plan::chart::named::{DASHBOARD as _, plan_object_query as _, prepare as _};
    use sightline_plan::distribute::{Distribute as _, Distributor as _, Source as _, choose_state as _,
        create_task as _, optimize_plan as _};
    use sightline_plan::endpoint::{prepare_call as _};
    use sightline_plan::error_position::{attach_position as _};
    use sightline_plan::execute::{conform as _, explain as _, run as _};
    use sightline_plan::interrupt::{make_interruptible as _, run_planning as _};
    use sightline_plan::protect::{barrier as _, check as _, privacy as _};
    use sightline_plan::protect::barrier::{Barrier as _, BarrierExec as _, hides_figures as _};
    use sightline_plan::protect::check::{RowCheck as _, Subject as _, check_predicate as _};
    use sightline_plan::protect::privacy::{PrivacyPass as _, PrivateRows as _};
    use sightline_plan::refine::{FeaturePass as _, NodePlanner as _, PlanRefinement as _, Rewrite as _,
        list_node_planners as _, refine as _, rename_columns as _};
    use sightline_plan::relation::{cursor_positions as _};
    use sightline_plan::relation::cursor_positions::{add as _};
    use sightline_plan::relation_function::{Feed as _, Input as _, OTHER_ARGUMENTS as _, Processor as _,
        RelationCall as _, RelationFunction as _, Run as _, Worker as _, cast_to as _, evaluate_constant as _,
        plan_processor as _};
    use sightline_plan::routine::{BindQuery as _, CallScope as _, PlanRelation as _, PlannedFunction as _,
        RoutinePlanner as _, has_function as _, is_statement_time as _};
    use sightline_plan::runtime::{CachedSessionState as _, PlannerRuntime as _};
    use sightline_plan::window::{FrameSpec as _, FramedCall as _};
    use sightline_optimizer::{register as _};
    use sightline_session::{answer as _, chart as _, dead_letters as _, delegation as _, exec as _, hooks as _,
        register as _, session as _, statement as _};
    use sightline_session::answer::{Answer as _, RowsTag as _};
    use sightline_session::chart::{Picture as _, Request as _, full_name as _, is_reserved as _, token as _};
    use sightline_session::chart::token::{SIGNATURE as _, Terms as _, address as _, find_bearer as _, issue as _,
        issue_pass as _, open_pass as _, refuse_pass as _, sign_address as _};
    use sightline_session::dead_letters::{DeadLetter as _, Sender as _, build_batch as _, find_targets as _,
        prepare_table as _, store as _};
    use sightline_session::delegation::{Delegate as _, digest_roles as _, parse_claims as _,
        warn_of_exempt_role as _};
    use sightline_session::exec::{write as _};
    use sightline_session::exec::write::{OrphanPartsGuard as _, TableWriter as _, Written as _, expect as _};
    use sightline_session::exec::write::expect::{CompileEnforced as _, EnforcedRule as _, Expectations as _,
        OpenScreen as _, Screen as _};
    use sightline_session::hooks::{AfterCatalogChange as _, BeforeDrop as _, CopyEncoder as _, DumpRestore as _,
        EncodeRows as _, FeatureStatements as _, Interception as _, LineageTracer as _, ObjectStatements as _,
        RelationChangeCheck as _, StaticSegmentCommit as _, TraceLineage as _};
    use sightline_session::session::{PendingWrite as _, Prepared as _, Session as _, live as _, portal as _,
        subscribed as _, temporary as _, transaction as _};
    use sightline_session::session::live::{LiveRun as _, RetainedMemory as _};
    use sightline_session::session::portal::{Portal as _};
    use sightline_session::session::subscribed::{SUBSCRIBED_KIND as _, find_subscription as _};
    use sightline_session::session::temporary::{drop_all_schemas as _, drop_leftovers as _,
        list_temporary_drops as _};
    use sightline_session::session::transaction::{Transaction as _, joined as _};
    use sightline_session::session::transaction::joined::{join as _};
    use sightline_session::statement::{change as _, change_meta as _, changes_node as _, copy as _,
        create_default_roles as _, done as _, insert as _, names as _, plpgsql as _, reassign_routine as _,
        require_level as _, restore as _, server as _, stored_sql as _, table as _};
    use sightline_session::statement::change::{deleted as _, make as _};
    use sightline_session::statement::copy::{Copied as _, CopyIn as _};
    use sightline_session::statement::insert::{batch as _, given as _, plain as _};
    use sightline_session::statement::insert::batch::{BatchWriter as _, OnConflict as _, Verdict as _};
    use sightline_session::statement::insert::given::{check_insert as _, delete_rows as _, insert_rows as _};
    use sightline_session::statement::insert::plain::{column as _};
    use sightline_session::statement::names::{last as _, new_name as _, new_owner as _, owner as _, schema as _,
        schema_by_id as _, table as _, view as _};
    use sightline_session::statement::plpgsql::{inside as _};
    use sightline_session::statement::restore::{run_nested as _};
    use sightline_session::statement::server::{authorize_change as _, drop_server as _};
    use sightline_session::statement::stored_sql::{BuildProbes as _, Rewriter as _, Site as _, StoredSql as _,
        remove_tenant_qualifiers as _};
    use sightline_session::statement::table::{dependents as _, drop_relations as _, exists as _, keys as _,
        rename as _, routines as _, typed as _};
    use sightline_session::statement::table::dependents::{with_dependents as _};
    use sightline_session::statement::table::keys::{made_up as _};
    use sightline_session::statement::table::routines::{find_dependent as _};
    use sightline_fragments::{Channel as _, FRAME_BYTES_MAX as _, FragmentCounts as _, Fragments as _,
        Transport as _, register as _, serve_request as _};
    use sightline_watch::{alert as _, attachment as _, campaign as _, model as _, outbox as _, register as _,
        reset_tenants as _, rule as _, runner as _, samples as _, secret as _, segment_bitmap as _, template as _,
        trigger as _, work as _};
    use sightline_watch::alert::{Fields as _, erasure as _, machine as _};
    use sightline_watch::alert::erasure::{anonymize_instances as _};
    use sightline_watch::alert::machine::{Input as _, Phase as _, Rule as _, State as _, Step as _, next as _,
        orphaned as _};
    use sightline_watch::attachment::{Attachment as _};
    use sightline_watch::campaign::{ACTIONS as _, CONSENT_LOG as _, CampaignRunner as _, DryRun as _,
        ENROLMENTS as _, ExecuteOptions as _, HiddenTable as _, check_recipients as _, read_segment_version as _,
        show_definition as _};
    use sightline_watch::model::{ModelColumn as _, ModelState as _, ModelTrainer as _, Signature as _,
        TrainedModel as _, ValueKind as _, read_parameters as _};
    use sightline_watch::outbox::{Delivery as _, Failure as _, Next as _, Outcome as _, RecentSends as _,
        Recipients as _, files as _, load_recent_sends as _, next_delivery as _, record_delivery as _, try_ops as _,
        update_channel_status as _};
    use sightline_watch::outbox::files::{LoadFiles as _, MailFile as _, MailOrder as _, ReportMailer as _,
        StoredReports as _};
    use sightline_watch::rule::{OPTION as _, RuleCompiler as _};
    use sightline_watch::runner::{AfterDefine as _, BeforeDefine as _, Check as _, Cleanup as _, ErasedRows as _,
        FindErased as _, Followed as _, Minute as _, ObjectRunner as _, Progress as _, Run as _, Task as _,
        describe_state as _, find_lag as _, follow_source as _, prepare_cleanup as _, read_lag as _,
        show_trigger as _};
    use sightline_watch::samples::{Probed as _, Sample as _, create_metrics_table as _, record_samples as _};
    use sightline_watch::secret::{Endpoint as _};
    use sightline_watch::segment_bitmap::{LOAD as _};
    use sightline_watch::template::{Excerpt as _, Message as _, Wording as _, in_locale as _, language as _,
        render as _, render_batch as _, render_with as _};
    use sightline_watch::trigger::{Times as _, is_at_start as _, set_start_time as _};
    use sightline_watch::work::{Lease as _, Work as _, Worked as _, record_end as _, run_work as _,
        tenant_name as _};
    use sightline_policies::{register as _};
    use sightline_auth::{Proof as _, Realm as _, credentials as _, crypto as _, delegated as _, factor as _,
        keys as _, metrics as _, network as _, oidc as _, register as _, registration as _, report_login as _,
        revocation as _, sessions as _, tokens as _};
    use sightline_auth::credentials::{second_factor as _};
    use sightline_auth::credentials::second_factor::{confirm as _, enroll as _};
    use sightline_auth::crypto::{install as _};
    use sightline_auth::delegated::{LIFETIME_DEFAULT as _, read_tenant as _, verify as _};
    use sightline_auth::factor::{consume_code as _, is_required as _};
    use sightline_auth::keys::{find_name as _, find_verifier as _, is_id as _, read_tenant as _, restored as _,
        strip_secret as _, verify as _};
    use sightline_auth::keys::restored::{ROUTE_KIND as _, RestoredKeys as _, find_tenant as _};
    use sightline_auth::metrics::{count_logins as _};
    use sightline_auth::network::{NetworkOptions as _, check_address as _, check_session as _};
    use sightline_auth::oidc::{ExternalUser as _, ProviderRequest as _, Transport as _, flow as _,
        install_transport as _, is_current as _, verify_token as _};
    use sightline_auth::oidc::flow::{Callback as _, LOGIN_SECONDS_MAX as _, Redirect as _, finish_login as _,
        start_login as _};
    use sightline_auth::registration::{register_user as _};
    use sightline_auth::revocation::{AccountState as _, is_current as _, is_revocable as _, read_account as _,
        remove_ended as _};
    use sightline_auth::sessions::{Lifetimes as _, SessionIssuer as _, Tokens as _, read_tenant as _};
    use sightline_auth::tokens::{TokenSigner as _, read_tenant as _};
    use sightline_quotas::{Exceeded as _, MetricFamily as _, SERVICE as _, classify_error as _, list_metrics as _,
        record_usage as _, register as _, save_group as _, serve_request as _};
    use sightline_audit::{SERVICE as _, receive_events as _, register as _, run_writer as _};
    use sightline_backup::{LedgerCopy as _, Metrics as _, RestoredErasures as _, SERVICE as _, collect_metrics as _,
        copy_ledger as _, find_former_name as _, list_lagging_archives as _, list_retentions as _, register as _,
        run_archives as _, serve_call as _};
    use sightline_encryption::{KeyHost as _, Keyring as _, SERVICE as _, attach_node as _, follow_rotations as _,
        register as _, serve_request as _};
    use sightline_endpoints::{Endpoint as _, ParameterInfo as _, RESERVED_NAMES as _, Signature as _, Window as _,
        build_path as _, build_signed_request as _, compute_etag as _, idempotency as _, register as _, task as _};
    use sightline_endpoints::idempotency::{KEY_BYTES_MAX as _, KeyClaim as _, KeyUse as _, RESPONSE_BYTES_MAX as _,
        StoredResponse as _};
    use sightline_endpoints::task::{ActiveTask as _, RESULT_BYTES_MAX as _, ResultWriter as _, Task as _,
        TaskResult as _, TaskState as _, cancel_task as _, count_running as _, delete_task as _, find_task as _,
        list_tasks as _, read_result as _};
    use sightline_push::{BODY_BYTES_MAX as _, Compression as _, Outcome as _, Payload as _, Precision as _,
        Reject as _, Webhook as _, authorize_change as _, count_pushed_rows as _, is_too_large as _,
        is_webhook_source as _, list_source_rows as _, register as _, run_source_statement as _, write_lines as _,
        write_samples as _};
    use sightline_config::{NodeSettings as _, REDACTED as _, Resolution as _, SERVICE as _, SharedState as _,
        Values as _, attach_node as _, follow_changes as _, is_secret_setting as _, read_values as _, register as _,
        reload_on_signal as _, serve_request as _};
    use sightline_behaviour::{register as _};
    use sightline_statistics::{register as _};
    use sightline_series::{register as _};
    use sightline_search::{register as _};
    use sightline_geo::{register as _};
    use sightline_datatypes::{register as _};
    use sightline_routines::{register as _};
    use sightline_models::{register as _};
    use sightline_packs::{register as _};
    use sightline_rules::{register as _};
    use sightline_campaigns::{delivery as _, erasure as _, register as _, tick as _, unsubscribe as _};
    use sightline_campaigns::delivery::{Lease as _, SendResult as _, Sender as _};
    use sightline_campaigns::erasure::{erase_messages as _};
    use sightline_campaigns::tick::{run_tick as _};
    use sightline_campaigns::unsubscribe::{Subscription as _};
    use sightline_reports::{Address as _, Format as _, ReportFile as _, download as _, register as _};
    use sightline_foreign::{build_context as _, build_context_in as _, convert as _, install_network as _,
        options as _, register as _, scan as _, server as _, tables as _};
    use sightline_foreign::convert::{Converted as _, OpenChunks as _, build_exec as _, build_style as _,
        build_table_exec as _, convert_chunk as _};
    use sightline_foreign::options::{Setting as _, Settings as _, change_settings as _, list_secrets as _,
        mask_settings as _, resolve_settings as _, write_setting as _};
    use sightline_foreign::scan::{read_table as _};
    use sightline_foreign::server::{Remote as _, Server as _, check_usage as _, find_wrapper as _};
    use sightline_foreign::tables::{create_table as _, mark_external as _};
    use sightline_sources::{register as _};
    use sightline_subscriptions::{register as _};
    use sightline_quality::{register as _};
    use sightline_erasure::{Metrics as _, SERVICE as _, collect_metrics as _, register as _, run_erasures as _,
        serve_request as _};
}
