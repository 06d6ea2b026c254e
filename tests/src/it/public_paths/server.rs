//! The paths of `sightline-sql` and the crates of the server.

#[rustfmt::skip]
mod released {
    use sightline_sql::{answer as _, authorize as _, catalog as _, chart as _, codec as _, database as _,
        encoding as _, error as _, exec as _, files as _, fragments as _, input as _, latency as _, live as _,
        login as _, meter as _, notify as _, parser as _, password as _, plan as _, session as _, settings as _,
        statement as _, trace as _, trigger as _, watch as _, work as _};
    use sightline_sql::answer::{Answer as _, Column as _, Notice as _, RowStream as _, RowsTag as _};
    use sightline_sql::authorize::{Action as _, Allowed as _, ISSUERS as _, authorize as _, default_roles as _,
        members as _, privileges as _, unchangeable as _};
    use sightline_sql::authorize::default_roles::{SUPER_ADMIN as _, TENANT_ROLES as _, build_ops as _,
        define_super_admin as _};
    use sightline_sql::authorize::members::{MANAGE_TENANT as _, READ_AUDIT as _, READ_CONFIDENTIAL as _,
        READ_SECRET as _, SIGHTLINE_ROLES as _, VIEW_CHARTS as _, is_member as _, is_of_data as _,
        is_sightline_role as _, roles_of as _};
    use sightline_sql::authorize::privileges::{Object as _, has as _, has_columns as _, held as _, held_column as _,
        unreadable as _};
    use sightline_sql::catalog::{is_system_relation as _, is_system_view as _, relation_oid as _,
        system_function as _, system_function_names as _, system_relations as _, system_table as _, table as _};
    use sightline_sql::catalog::table::{Table as _, TableOptions as _};
    use sightline_sql::chart::{Attachment as _, Format as _, PageAssets as _, Picture as _, Request as _,
        add_fonts as _, count_drawings as _, pass as _, policy as _, wrap_query as _};
    use sightline_sql::chart::pass::{SIGNATURE as _, open_pass as _, refuse_pass as _};
    use sightline_sql::codec::{Cells as _, DateForm as _, DateOrder as _, Format as _, INCORRECT_BINARY as _,
        IntervalStyle as _, Style as _, array as _, binary as _, binary_form as _, binary_texts as _, build as _,
        cells as _, copy as _, datetime as _, datetime_input as _, faithful as _, float as _, from_encoding as _,
        in_encoding as _, input as _, interval as _, interval_input as _, is_text as _, json as _, numeric as _,
        precise as _, record as _, scalar as _, system as _, text as _};
    use sightline_sql::codec::array::{Element as _, parse as _, write_element as _};
    use sightline_sql::codec::binary::{with_length as _};
    use sightline_sql::codec::build::{ColumnBuilder as _};
    use sightline_sql::codec::cells::{Cells as _};
    use sightline_sql::codec::copy::{CopyDecoder as _, CopyEncoder as _, CopyFormat as _, CopyOptions as _,
        Force as _, Header as _, Reject as _, decode as _, encode as _};
    use sightline_sql::codec::copy::decode::{CopyDecoder as _, Reject as _};
    use sightline_sql::codec::copy::encode::{CopyEncoder as _};
    use sightline_sql::codec::datetime::{END_DAY_OF_DATE as _, END_DAY_OF_TIMESTAMP as _, FIRST_DAY as _,
        PG_EPOCH_DAYS as _, PG_EPOCH_US as _, US_PER_DAY as _, US_PER_SECOND as _, civil_from_days as _,
        days_from_civil as _, days_in_month as _, write_date as _, write_time as _, write_timestamp as _};
    use sightline_sql::codec::datetime_input::{parse_date as _, parse_time as _, parse_timestamp as _,
        parse_timestamptz as _};
    use sightline_sql::codec::faithful::{Faithful as _, Form as _, Fractions as _, Number as _, Shape as _};
    use sightline_sql::codec::float::{has_nan as _, normalize_f32 as _, normalize_f64 as _, normalize_nans as _,
        parse_f32 as _, parse_f64 as _, write_f32 as _, write_f64 as _};
    use sightline_sql::codec::input::{ScalarValue as _, null as _, only_scalar as _, parse_binary as _,
        parse_text as _, parse_text_styled as _};
    use sightline_sql::codec::interval::{write as _};
    use sightline_sql::codec::interval_input::{parse as _};
    use sightline_sql::codec::json::{check as _, normalize as _};
    use sightline_sql::codec::numeric::{of_scaled as _, overflow as _, parse_i128 as _, parse_i256 as _,
        to_scaled as _, write_i128 as _, write_i256 as _};
    use sightline_sql::codec::precise::{fields as _, interval as _, time as _, timestamp as _};
    use sightline_sql::codec::scalar::{fit_char as _, fit_varchar as _, invalid_syntax as _, parse_bool as _,
        parse_bytea as _, parse_int as _, parse_oid as _, parse_uuid as _, text_of as _, write_bytea as _,
        write_int as _, write_uuid as _};
    use sightline_sql::codec::system::{binary_form as _};
    use sightline_sql::database::{Activity as _, Credential as _, Database as _, DatabaseOptions as _,
        QueueOptions as _, SessionInfo as _, calls as _, home as _, tenants as _};
    use sightline_sql::database::calls::{SERVICE as _, SessionOwner as _};
    use sightline_sql::database::home::{WorkGuard as _, find_largest_lag as _};
    use sightline_sql::database::tenants::{QualifierRemover as _, Question as _, SERVICE as _, list_owned as _,
        measure_tenant as _};
    use sightline_sql::encoding::{Decoding as _, Encoding as _, Named as _, Result as _};
    use sightline_sql::error::{from_datafusion as _, to_datafusion as _};
    use sightline_sql::exec::{scan as _, write as _};
    use sightline_sql::exec::scan::{ZoneCache as _, register_objects as _};
    use sightline_sql::exec::write::{TableWriter as _, Written as _};
    use sightline_sql::files::{ExportFormat as _, S3Files as _, export as _};
    use sightline_sql::fragments::{Channel as _, FRAME_BYTES_MAX as _, FragmentCounts as _, Fragments as _,
        Transport as _};
    use sightline_sql::input::{ScalarValue as _, null as _, only_scalar as _, parse_binary as _, parse_text as _,
        parse_text_styled as _};
    use sightline_sql::latency::{Histogram as _, Latencies as _, StatementKind as _};
    use sightline_sql::live::{Inputs as _, LiveQueries as _, LiveQueryEntry as _, LiveRun as _,
        RetainedMemory as _};
    use sightline_sql::login::{Claims as _, Delegation as _, External as _, Login as _, LoginAction as _,
        LoginEvent as _, LoginObserver as _, Method as _, Scope as _, UserKey as _, end_sessions_of as _,
        list_logouts as _, list_sessions as _, make_logout_key as _, make_session_key as _,
        make_session_prefix as _};
    use sightline_sql::meter::{Account as _, AccountOpener as _, Meter as _, Metric as _, QuerySlot as _,
        ReadMeter as _, Size as _, SlotGuard as _, TimingGuard as _, Weight as _, estimate_batch_bytes as _};
    use sightline_sql::notify::{Change as _, Mark as _, Notification as _, Notifier as _, NotifyState as _,
        Pending as _};
    use sightline_sql::parser::{Body as _, Clauses as _, EXCLUDE as _, JOIN_ALIAS as _, NAME_BYTES_MAX as _,
        NESTING_MAX as _, SET_OPERATORS_MAX as _, Statement as _, VARIADIC as _, bush as _, chain as _, change as _,
        char_position as _, clause as _, clauses as _, cluster as _, conflict as _, copy as _, cursor as _,
        cut_name as _, definition as _, describe as _, extension as _, feature as _, function as _, grant as _,
        index as _, insert as _, key as _, list_union_arms as _, load as _, lock as _, maintain as _, marks as _,
        merge as _, notify as _, object as _, overriding as _, packed_query as _, parse as _, parse_expr as _,
        parse_type as _, partition as _, plan_slot as _, plpgsql as _, query as _, restore as _, sequence as _,
        split as _, starred as _, tenant as _, too_deep as _, user_type as _, utility as _, visualise as _};
    use sightline_sql::parser::chain::{Chain as _, Link as _, is_write as _, writes as _};
    use sightline_sql::parser::change::{Change as _};
    use sightline_sql::parser::clause::{asof_join as _, frames as _, grouping as _, joins as _, pivot as _,
        rows as _, subscripts as _, with as _};
    use sightline_sql::parser::clause::asof_join::{MARK as _};
    use sightline_sql::parser::clause::frames::{EXCLUDE as _};
    use sightline_sql::parser::clause::grouping::{CUBE as _, DISTINCT as _, EMPTY as _, ROLLUP as _, SETS as _};
    use sightline_sql::parser::clause::joins::{ALIAS as _};
    use sightline_sql::parser::clause::pivot::{GROUP_BY as _};
    use sightline_sql::parser::clause::rows::{Plain as _, Rows as _};
    use sightline_sql::parser::clause::subscripts::{Step as _, steps as _};
    use sightline_sql::parser::clause::with::{is as _, order as _, references as _};
    use sightline_sql::parser::cluster::{ClusterStatement as _};
    use sightline_sql::parser::conflict::{Conflict as _, Target as _, conflict as _};
    use sightline_sql::parser::copy::{Copy as _, CopySource as _, Endpoint as _, Value as _};
    use sightline_sql::parser::cursor::{ALL as _, Declare as _, Direction as _, Fetch as _};
    use sightline_sql::parser::definition::{AlterAction as _, AlterTable as _, CommentOn as _, CreateTable as _,
        CreateView as _, Drop as _, Kind as _, LikeClause as _, LikeOption as _, OnCommit as _, Rename as _,
        RenameTo as _, SchemaStatement as _, Truncate as _, Tuning as _, parse_exprs as _};
    use sightline_sql::parser::describe::{ALIAS as _};
    use sightline_sql::parser::extension::{CreateExtension as _};
    use sightline_sql::parser::feature::{FeatureStatement as _, backup as _, credential as _, default_roles as _,
        encryption as _, erasure as _, foreign as _, hypertable as _, mask as _, network as _, pack as _,
        policy as _, privacy as _, quota as _, recovery as _, routine as _, source as _, system as _};
    use sightline_sql::parser::feature::backup::{BackupScope as _, BackupStatement as _, BackupVerb as _};
    use sightline_sql::parser::feature::credential::{CreateKey as _, CredentialStatement as _, Options as _,
        UnboundKey as _};
    use sightline_sql::parser::feature::default_roles::{CreateDefaultRoles as _};
    use sightline_sql::parser::feature::encryption::{RotateKey as _};
    use sightline_sql::parser::feature::erasure::{Erase as _, KeyValue as _};
    use sightline_sql::parser::feature::foreign::{CreateForeignTable as _, CreateServer as _, ForeignColumn as _,
        ForeignStatement as _, Import as _, OptionChange as _, ServerChange as _, TableAction as _,
        TableChange as _};
    use sightline_sql::parser::feature::hypertable::{HypertableCall as _, Output as _};
    use sightline_sql::parser::feature::mask::{ColumnChange as _, CreateMask as _, MaskChange as _,
        MaskStatement as _};
    use sightline_sql::parser::feature::network::{AddressRules as _, IdentityProviderStatement as _,
        NetworkPolicyStatement as _, PolicyAction as _, PolicyAssignment as _, ProviderAction as _, Target as _};
    use sightline_sql::parser::feature::pack::{PackArgument as _, PackCall as _};
    use sightline_sql::parser::feature::policy::{PolicyAction as _, PolicyClauses as _, PolicyStatement as _,
        Switch as _};
    use sightline_sql::parser::feature::privacy::{PrivacyAction as _, PrivacyClauses as _, PrivacyStatement as _};
    use sightline_sql::parser::feature::quota::{Maxima as _, QuotaClauses as _, QuotaStatement as _, Targets as _};
    use sightline_sql::parser::feature::recovery::{ResumeRestored as _, SwapTenants as _};
    use sightline_sql::parser::feature::routine::{AggregateOption as _, CreateAggregate as _, CreateFunction as _,
        Fragment as _, FunctionOption as _, Parameter as _, RoutineChange as _, RoutineKind as _,
        RoutineStatement as _, Signature as _};
    use sightline_sql::parser::feature::source::{CreateSource as _, ExecuteSource as _, Options as _,
        SourceChange as _, SourceColumn as _, SourceStatement as _};
    use sightline_sql::parser::feature::system::{AlterSystem as _, REDACTED as _, is_secret_setting as _};
    use sightline_sql::parser::function::{Function as _, FunctionStatement as _, first_relation as _};
    use sightline_sql::parser::grant::{AccessStatement as _, GrantStatement as _, On as _, Privilege as _};
    use sightline_sql::parser::index::{AlterIndex as _, CreateIndex as _, DropIndex as _, IndexPart as _,
        IndexStatement as _, PartOf as _, Reindex as _};
    use sightline_sql::parser::insert::{Heads as _, Insert as _};
    use sightline_sql::parser::key::{KeyClause as _, KeyRule as _};
    use sightline_sql::parser::load::{Load as _};
    use sightline_sql::parser::lock::{Lock as _};
    use sightline_sql::parser::maintain::{Choice as _, Maintain as _, Named as _};
    use sightline_sql::parser::marks::{shown as _};
    use sightline_sql::parser::merge::{ACTION_NAME as _, Action as _, Merge as _, New as _, Side as _, When as _};
    use sightline_sql::parser::notify::{Notify as _};
    use sightline_sql::parser::object::{AlterObject as _, Block as _, Clauses as _, Click as _, ClickAction as _,
        Command as _, CreateObject as _, Mode as _, Name as _, ObjectStatement as _, OptionValue as _,
        Parameter as _, ROW_WIDTH as _, Reference as _, Route as _, Row as _, Source as _, TableBlock as _,
        TriggerClause as _, Verb as _, Window as _, campaign as _, clauses as _, data as _, literal as _,
        object_name as _, stored as _, trigger as _, written as _};
    use sightline_sql::parser::object::campaign::{CampaignClauses as _, Entry as _, Goal as _, Rate as _,
        Reentry as _, SendWindow as _, Step as _, StepAction as _};
    use sightline_sql::parser::object::clauses::{Clauses as _, Command as _, Mode as _, OptionValue as _,
        Parameter as _, Reference as _, Route as _, Row as _, Source as _, row as _};
    use sightline_sql::parser::object::data::{BadRowAction as _, DataClauses as _, OnConflict as _};
    use sightline_sql::parser::object::trigger::{TriggerClause as _};
    use sightline_sql::parser::overriding::{Overriding as _, overriding as _};
    use sightline_sql::parser::partition::{BoundClause as _, PartitionKeyClause as _, PartitionOf as _};
    use sightline_sql::parser::plan_slot::{PlanSlot as _};
    use sightline_sql::parser::plpgsql::{Block as _, Leave as _, Sql as _, Step as _, condition as _, name as _,
        parse as _, words as _};
    use sightline_sql::parser::restore::{MARKER as _, PROVIDER as _, RestoreStatement as _};
    use sightline_sql::parser::sequence::{AlterSequence as _, ColumnAction as _, CreateSequence as _,
        SequenceOption as _, Setting as _, identity_options as _};
    use sightline_sql::parser::split::{split as _};
    use sightline_sql::parser::tenant::{DEFAULT_ROLES as _, RoleOptions as _, RoleStatement as _,
        TenantStatement as _};
    use sightline_sql::parser::user_type::{AlterDomain as _, AlterType as _, CreateDomain as _, CreateType as _,
        DomainAction as _, DomainOption as _, NewType as _, TypeAction as _};
    use sightline_sql::parser::utility::{Change as _, Discard as _, Explain as _, Modes as _, Set as _,
        Transaction as _};
    use sightline_sql::parser::visualise::{ALIAS as _};
    use sightline_sql::password::{Verifier as _, random as _, stored as _};
    use sightline_sql::plan::{KeptPlans as _, Planned as _, QueryContext as _, Relation as _, Shared as _,
        assignment_cast as _, cast_to as _, compile as _, evaluate as _, explain as _, find_index as _,
        find_index_by_parts as _, fold as _, plan_expr as _, plan_query as _, positioned as _,
        resolve_creation as _, resolve_relation as _, resolve_temporary as _, run as _, sql_type as _,
        sql_type_in as _, type_name as _, types_of as _, unassignable as _, user_type as _};
    use sightline_sql::session::{Identity as _, Limits as _, Portal as _, Prepared as _, Session as _, Startup as _,
        portal as _};
    use sightline_sql::session::portal::{Portal as _};
    use sightline_sql::settings::{Acting as _, Actor as _, Context as _, ISOLATION as _, Kind as _, Setting as _,
        Settings as _, Unit as _, all as _, at_startup as _, find as _, find_audit_retention_us as _,
        find_replica_lag as _, in_kilobytes as _, in_unit as _, page as _, significant as _, system as _};
    use sightline_sql::settings::page::{page as _};
    use sightline_sql::settings::system::{Configuration as _, Limits as _, Parameter as _, ReloadConfiguration as _,
        SessionDefault as _, Source as _, SystemSettings as _, check_session_default as _};
    use sightline_sql::statement::{chain as _, change as _, comment as _, copy as _, cursor as _, explain as _,
        index as _, insert as _, load as _, merge as _, names as _, prepare as _, query as _, role as _,
        schema as _, set as _, table as _, tenant as _, user_type as _, view as _};
    use sightline_sql::statement::copy::{Copied as _, CopyFormat as _, CopyIn as _, CopyOptions as _, Force as _};
    use sightline_sql::statement::load::{Load as _};
    use sightline_sql::trace::{Attribute as _, Origin as _, SAMPLE_ALL as _, Span as _, SpanRecord as _,
        TraceComment as _, TraceContext as _, TraceId as _, Tracer as _};
    use sightline_sql::trigger::{Times as _, is_at_start as _, set_start_time as _};
    use sightline_sql::watch::{Object as _, alert as _, options as _, outbox as _, samples as _, secret as _,
        template as _};
    use sightline_sql::watch::alert::{Fields as _, machine as _};
    use sightline_sql::watch::alert::machine::{Event as _, Fallback as _, Input as _, Phase as _, Rule as _,
        Severity as _, State as _, Step as _, next as _, orphaned as _};
    use sightline_sql::watch::outbox::{Delivery as _, Failure as _, Next as _, Outcome as _, RecentSends as _,
        Recipients as _, files as _, load_recent_sends as _};
    use sightline_sql::watch::outbox::files::{LoadFiles as _, MailFile as _, MailOrder as _, ReportMailer as _,
        StoredReports as _};
    use sightline_sql::watch::samples::{Probed as _, Sample as _};
    use sightline_sql::watch::secret::{Endpoint as _, SecretKey as _};
    use sightline_sql::watch::template::{Excerpt as _, Message as _, Wording as _, render as _};
    use sightline_sql::work::{Lease as _, Work as _, Worked as _, record_end as _, tenant_name as _};
    use sightline_server_core::{VERSION as _, authenticate as _, config as _, homes as _, logging as _,
        metrics as _, parameters as _, readiness as _, relay as _, request_trace as _, secret_key as _, tls as _};
    use sightline_server_core::authenticate::{Demand as _, Door as _, is_this_machine as _, load_signer as _,
        revocation as _, visit as _, wrong_password as _};
    use sightline_server_core::authenticate::revocation::{watch as _};
    use sightline_server_core::authenticate::visit::{Challenge as _, DEVICE_CHARS_MAX as _, Verified as _,
        Visit as _, refuse_token as _};
    use sightline_server_core::config::{Config as _, DEFAULT as _, LogFormat as _, PREFIX as _, Sources as _,
        stored as _, unknown_variables as _};
    use sightline_server_core::config::stored::{Wanted as _, check_value as _};
    use sightline_server_core::homes::{list_tenants_at_home as _, read_at_home as _};
    use sightline_server_core::logging::{LogGuard as _, connection_span as _, parse_filter as _,
        record_connection as _, record_tenant as _, request_span as _, run_span as _, set_level as _, start as _,
        start_with as _, statement_span as _, traced_statement_span as _};
    use sightline_server_core::metrics::{Statements as _, TenantStatements as _, cluster as _, render as _,
        render_totals as _, requests as _, sample as _, sample_every as _};
    use sightline_server_core::metrics::cluster::{SAMPLES_SERVICE as _, receive_samples as _};
    use sightline_server_core::metrics::requests::{RequestClass as _, RequestDurations as _};
    use sightline_server_core::parameters::{padded as _, unlimited as _};
    use sightline_server_core::readiness::{Phase as _, Readiness as _};
    use sightline_server_core::relay::{HomeSearch as _, LAST_RESPONSE_TIMEOUT as _, Relay as _, RemoteHome as _,
        Route as _, home_lost as _, response_lost as _};
    use sightline_server_core::request_trace::{RequestTrace as _};
    use sightline_server_core::secret_key::{check_unchanged as _, derive as _, is_external as _, path as _,
        read as _, read_again as _, read_shared as _};
    use sightline_server_core::tls::{TlsVersion as _, acceptor as _, build_http_acceptor as _,
        has_certificate as _};
    use sightline_server_http::{body as _, call as _, caller as _, cookie as _, destination as _, drawing as _,
        edge as _, encode as _, envelope as _, error as _, interface as _, json as _, list as _, listener as _,
        observe as _, params as _, relay as _, respond as _, route as _, router as _, schema as _, statements as _,
        status as _, stop as _, tasks as _, template as _, upload as _, work as _};
    use sightline_server_http::body::{BodyReader as _, STALL_TIMEOUT as _, read_body as _};
    use sightline_server_http::call::{BODY_BYTES_MAX as _, Call as _};
    use sightline_server_http::caller::{Caller as _, Open as _, find_open as _, read_authorization as _};
    use sightline_server_http::cookie::{LOGIN as _, SESSION as _, adapt_issuer as _, clear as _,
        describe_session as _, find as _, get_csrf_token as _, has_room_for_login as _, name_login as _, set as _};
    use sightline_server_http::destination::{find as _, find_bearer_tenant as _, read_body as _};
    use sightline_server_http::drawing::{IMAGE_FORMATS as _, build_drawing as _, take_query as _};
    use sightline_server_http::edge::{Edge as _, find_base_url as _, guard as _};
    use sightline_server_http::encode::{ChunkStream as _, Format as _, JsonOptions as _, RowWriter as _,
        describe_columns as _, find_arrow_type as _, rename_duplicates as _};
    use sightline_server_http::envelope::{Failure as _, JSON as _, build_response as _, close as _, succeed as _};
    use sightline_server_http::error::{answer as _, refused as _};
    use sightline_server_http::interface::{Interface as _, Protocol as _, install_interfaces as _,
        list_routes as _};
    use sightline_server_http::json::{DEPTH_MAX as _, Fields as _, Json as _, VALUES_MAX as _};
    use sightline_server_http::list::{LIMIT_DEFAULT as _, LIMIT_MAX as _, Listing as _, PAGE_MAX as _, Page as _,
        choose_tie_breakers as _, fetch_integer as _, push_order as _};
    use sightline_server_http::listener::{HttpListener as _, Remote as _};
    use sightline_server_http::observe::{RequestId as _, inherit as _, observe as _};
    use sightline_server_http::params::{Argument as _, bind_json as _, check_text as _, format_value as _};
    use sightline_server_http::relay::{Destination as _, route as _, start as _};
    use sightline_server_http::respond::{Renderer as _, Reply as _, describe_notices as _, render as _};
    use sightline_server_http::route::{Route as _, Service as _, relay_home as _};
    use sightline_server_http::router::{Live as _, Shared as _, build_router as _};
    use sightline_server_http::schema::{array as _, boolean as _, choice as _, describe_components as _,
        envelope as _, integer as _, object as _, open_object as _, reference as _, string as _};
    use sightline_server_http::statements::{parse_request as _};
    use sightline_server_http::status::{map_status as _};
    use sightline_server_http::stop::{end_requests as _};
    use sightline_server_http::tasks::{PREFER_HEADER as _, describe_envelope as _, describe_headers as _,
        describe_schema as _, describe_task as _};
    use sightline_server_http::template::{FILTERS_MAX as _, Identifier as _, Template as _, VALUES_MAX as _,
        parse_names as _, parse_qualified as _, read_name as _};
    use sightline_server_http::upload::{Refusal as _, Upload as _, Uploads as _, describe as _, put as _};
    use sightline_server_http::work::{Output as _, Presentation as _, Step as _, Values as _, Work as _};
    use sightline_server_api::{DOCUMENTATION as _, PLAIN as _, TENANTS as _};
    use sightline_server_graphql::{INTERFACE as _};
    use sightline_server_flight::{INTERFACE as _, build_router as _, route_methods as _};
    use sightline_server_live::{INTERFACE as _, configure as _, relay as _, stop as _};
    use sightline_server_live::relay::{start as _};
    use sightline_server_push::{INTERFACE as _};
    use sightline_server_console::{INTERFACE as _, PATH as _};
    use sightline_server::{authenticate as _, cli as _, cluster as _, config as _, demo as _, http as _, jobs as _,
        live as _, logging as _, metrics as _, node as _, outbound as _, parquet_to_csv as _, pg as _,
        telemetry as _, tls as _};
    use sightline_server::authenticate::{Demand as _, Door as _, is_this_machine as _, load_signer as _,
        revocation as _, visit as _, wrong_password as _};
    use sightline_server::authenticate::revocation::{watch as _};
    use sightline_server::authenticate::visit::{Challenge as _, DEVICE_CHARS_MAX as _, Verified as _, Visit as _,
        refuse_token as _};
    use sightline_server::cli::{run as _};
    use sightline_server::cluster::{relay as _};
    use sightline_server::cluster::relay::{HomeSearch as _, LAST_RESPONSE_TIMEOUT as _, Relay as _, RemoteHome as _,
        Route as _, home_lost as _, response_lost as _};
    use sightline_server::config::{Config as _, DEFAULT as _, LogFormat as _, PREFIX as _, Sources as _,
        stored as _, unknown_variables as _};
    use sightline_server::config::stored::{Wanted as _, check_value as _};
    use sightline_server::demo::{Demo as _, run as _};
    use sightline_server::http::{caller as _, health as _, router as _, upload as _};
    use sightline_server::http::caller::{Caller as _, Open as _, find_open as _, read_authorization as _};
    use sightline_server::http::health::{Phase as _, Readiness as _};
    use sightline_server::http::router::{Shared as _, router as _};
    use sightline_server::http::upload::{Refusal as _, Upload as _, Uploads as _, describe as _, put as _};
    use sightline_server::jobs::{Scheduler as _, outbox as _, serve as _};
    use sightline_server::jobs::outbox::{serve as _};
    use sightline_server::live::{Live as _};
    use sightline_server::logging::{LogGuard as _, connection_span as _, parse_filter as _, record_connection as _,
        record_tenant as _, request_span as _, run_span as _, set_level as _, start as _, start_with as _,
        statement_span as _, traced_statement_span as _};
    use sightline_server::metrics::{Statements as _, TenantStatements as _, cluster as _, render as _,
        render_totals as _, requests as _, sample as _, sample_every as _};
    use sightline_server::metrics::cluster::{SAMPLES_SERVICE as _, receive_samples as _};
    use sightline_server::metrics::requests::{RequestClass as _, RequestDurations as _};
    use sightline_server::node::{Node as _, VERSION as _, run as _, start as _};
    use sightline_server::outbound::{Outbound as _};
    use sightline_server::parquet_to_csv::{convert as _};
    use sightline_server::pg::{listen as _};
    use sightline_server::pg::listen::{PgOptions as _, serve as _};
    use sightline_server::telemetry::{request as _};
    use sightline_server::telemetry::request::{RequestId as _, inherit as _, observe as _};
    use sightline_server::tls::{TlsVersion as _, acceptor as _, build_http_acceptor as _, has_certificate as _};
}
