//! `pg_catalog`: one file a relation that has rows. The list of all relations and their columns is `relations.tsv`.

pub(crate) mod pg_am;
mod pg_attrdef;
mod pg_attribute;
mod pg_class;
pub(crate) mod pg_collation;
mod pg_constraint;
mod pg_cursors;
mod pg_database;
mod pg_db_role_setting;
mod pg_default_acl;
mod pg_depend;
pub(crate) mod pg_description;
mod pg_enum;
pub(crate) mod pg_extension;
mod pg_index;
mod pg_init_privs;
mod pg_locks;
mod pg_namespace;
pub mod pg_opclass;
mod pg_policy;
mod pg_prepared_statements;
pub(crate) mod pg_rewrite;
mod pg_roles;
mod pg_seclabels;
pub(crate) mod pg_sequence;
mod pg_settings;
pub(crate) mod pg_shdescription;
mod pg_stat_activity;
mod pg_stat_database;
mod pg_stat_progress_copy;
mod pg_stat_tables;
mod pg_stats;
mod pg_tables;
mod pg_tablespace;
mod pg_timezone_names;
pub(crate) mod pg_views;

use sightline_context::catalog::{Build, fixed, pg_type};

/// What builds the rows of this relation; none if it is always empty.
pub(crate) fn builder(name: &str) -> Option<Build> {
    Some(match name {
        "pg_aggregate" => crate::routines::build_aggregates,
        "pg_language" => crate::routines::build_languages,
        "pg_amop"
        | "pg_amproc"
        | "pg_cast"
        | "pg_conversion"
        | "pg_opclass"
        | "pg_operator"
        | "pg_opfamily"
        | "pg_range"
        | "pg_timezone_abbrevs"
        | "pg_ts_config"
        | "pg_ts_config_map"
        | "pg_ts_dict"
        | "pg_ts_parser"
        | "pg_ts_template" => fixed::build,
        "pg_am" => pg_am::build,
        "pg_available_extension_versions" => pg_extension::build_versions,
        "pg_available_extensions" => pg_extension::build_available,
        "pg_attrdef" => pg_attrdef::build,
        "pg_attribute" => pg_attribute::build,
        "pg_auth_members" => pg_roles::build_members,
        "pg_authid" => pg_roles::build_authid,
        "pg_class" => pg_class::build,
        "pg_collation" => pg_collation::build,
        "pg_constraint" => pg_constraint::build,
        "pg_cursors" => pg_cursors::build,
        "pg_database" => pg_database::build,
        "pg_db_role_setting" => pg_db_role_setting::build,
        "pg_default_acl" => pg_default_acl::build,
        "pg_depend" => pg_depend::build,
        "pg_description" => pg_description::build,
        "pg_enum" => pg_enum::build,
        "pg_event_trigger" => pg_seclabels::build_event_triggers,
        "pg_extension" => pg_extension::build,
        "pg_group" => pg_roles::build_group,
        "pg_index" => pg_index::build,
        "pg_indexes" => pg_index::build_view,
        "pg_inherits" => crate::partition::build_inherits,
        "pg_partitioned_table" => crate::partition::build_partitioned,
        "pg_init_privs" => pg_init_privs::build,
        "pg_locks" => pg_locks::build,
        "pg_namespace" => pg_namespace::build,
        "pg_policies" => pg_policy::build_view,
        "pg_policy" => pg_policy::build,
        "pg_prepared_statements" => pg_prepared_statements::build,
        "pg_proc" => crate::routines::build_procs,
        "pg_rewrite" => pg_rewrite::build,
        "pg_roles" => pg_roles::build_roles,
        "pg_seclabels" => pg_seclabels::build,
        "pg_sequence" => pg_sequence::build,
        "pg_sequences" => pg_sequence::build_view,
        "pg_settings" => pg_settings::build,
        "pg_shdescription" => pg_shdescription::build,
        "pg_shseclabel" => pg_seclabels::build_shared,
        "pg_stat_activity" => pg_stat_activity::build,
        "pg_stat_all_tables" | "pg_stat_sys_tables" | "pg_stat_user_tables" => pg_stat_tables::build,
        "pg_stat_xact_all_tables"
        | "pg_stat_xact_sys_tables"
        | "pg_stat_xact_user_tables"
        | "pg_statio_all_tables"
        | "pg_statio_sys_tables"
        | "pg_statio_user_tables" => pg_stat_tables::build_names,
        "pg_stat_all_indexes"
        | "pg_stat_sys_indexes"
        | "pg_stat_user_indexes"
        | "pg_statio_all_indexes"
        | "pg_statio_sys_indexes"
        | "pg_statio_user_indexes" => pg_stat_tables::build_indexes,
        "pg_statio_all_sequences" | "pg_statio_sys_sequences" | "pg_statio_user_sequences" => {
            pg_stat_tables::build_sequences
        }
        "pg_stat_database" => pg_stat_database::build,
        "pg_stat_database_conflicts" => pg_stat_database::build_conflicts,
        "pg_stat_gssapi" => pg_stat_database::build_gssapi,
        "pg_stat_progress_copy" => pg_stat_progress_copy::build,
        "pg_stats" => pg_stats::build,
        "pg_tables" => pg_tables::build,
        "pg_tablespace" => pg_tablespace::build,
        "pg_timezone_names" => pg_timezone_names::build,
        "pg_type" => pg_type::build,
        "pg_user" => pg_roles::build_user,
        "pg_shadow" => pg_roles::build_shadow,
        "pg_matviews" => pg_views::build_materialized,
        "pg_views" => pg_views::build,
        _ => return None,
    })
}
