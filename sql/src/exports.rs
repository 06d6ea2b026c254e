//! The public paths of this crate. They are stable, whichever crate below holds the item.

pub use sightline_context::meter;
pub use sightline_context::{authorize, latency, login, notify, settings};
pub use sightline_functions::input;
pub use sightline_lifecycle::trigger;
pub use sightline_syntax::parser;
pub use sightline_types::{encoding, password};

pub mod answer {
    pub use sightline_context::answer::{Notice, RowStream};
    pub use sightline_session::answer::{Answer, RowsTag};
    pub use sightline_types::column::Column;
}

pub mod catalog {
    pub use crate::system_catalog::{
        is_system_relation, is_system_view, relation_oid, system_function_names, system_relations,
    };
    pub use sightline_context::catalog::system_table;
    pub use sightline_system::system_function;

    pub mod table {
        pub use sightline_scan::table::{Table, TableOptions};
    }
}

pub mod chart {
    pub use sightline_channels::attachment::Attachment;
    pub use sightline_chart::font::add_folder as add_fonts;
    pub use sightline_chart::spec::words::Format;
    pub use sightline_chart::write::html::{PageAssets, policy};
    pub use sightline_context::chart_call::drawn as wrap_query;
    pub use sightline_plan::chart::count_drawings;
    pub use sightline_session::chart::{Picture, Request};

    pub mod pass {
        pub use sightline_session::chart::token::{SIGNATURE, open_pass, refuse_pass};
    }
}

pub mod codec {
    pub use sightline_functions::input;
    pub use sightline_types::codec::cells::Cells;
    pub use sightline_types::codec::system::binary_form;
    pub use sightline_types::codec::{
        DateForm, DateOrder, Format, INCORRECT_BINARY, IntervalStyle, Style, array, binary, binary_texts, build, cells,
        copy, datetime_input, float, from_encoding, in_encoding, interval, interval_input, is_text, json, numeric,
        precise, round_trip as faithful, scalar, system,
    };

    pub mod datetime {
        pub use sightline_types::civil::{civil_from_days, days_from_civil, days_in_month};
        pub use sightline_types::codec::datetime::{
            END_DAY_OF_DATE, END_DAY_OF_TIMESTAMP, FIRST_DAY, PG_EPOCH_DAYS, PG_EPOCH_US, US_PER_DAY, US_PER_SECOND,
            write_date, write_time, write_timestamp,
        };
    }

    pub mod record {}

    pub mod text {}
}

pub mod database {
    pub use crate::node::Database;
    pub use sightline_context::database::{
        Activity, Credential, DatabaseOptions, QueueOptions, SessionInfo, calls, home, tenants,
    };
}

pub mod error {
    pub use sightline_context::error::from_datafusion;
    pub use sightline_functions::error::to_datafusion;
}

pub mod exec {

    pub mod scan {
        pub use sightline_scan::register_objects;
        pub use sightline_scan::zones::ZoneCache;
    }

    pub mod write {
        pub use sightline_session::exec::write::{TableWriter, Written};
    }
}

pub mod files {
    pub use sightline_context::s3_files::S3Files;
    pub use sightline_files::{ExportFormat, export};
}

pub mod fragments {
    pub use sightline_fragments::{Channel, FRAME_BYTES_MAX, FragmentCounts, Fragments, Transport};
}

pub mod live {
    pub use sightline_context::live::{Inputs, LiveQueries, LiveQueryEntry};
    pub use sightline_session::session::live::{LiveRun, RetainedMemory};
}

pub mod plan {
    pub use sightline_context::query::{QueryContext, Relation};
    pub use sightline_context::resolve::{
        find_index, find_index_by_parts, resolve_creation, resolve_relation, resolve_temporary,
    };
    pub use sightline_context::user_types::{cast_to, sql_type_in, types_of, user_type};
    pub use sightline_plan::assignment_cast::{assignment_cast, compile, evaluate, unassignable};
    pub use sightline_plan::error_position::attach_position as positioned;
    pub use sightline_plan::execute::{explain, run};
    pub use sightline_plan::runtime::PlannerRuntime as Shared;
    pub use sightline_plan::{Planned, plan_expr, plan_query};
    pub use sightline_syntax::parser::plan_slot::PlanSlot as KeptPlans;
    pub use sightline_syntax::type_names::{sql_type, type_name};
    pub use sightline_syntax::words::fold;
}

pub mod session {
    pub use sightline_context::identity::{Identity, Startup};
    pub use sightline_context::session_handle::SessionHandle as Limits;
    pub use sightline_session::session::portal::Portal;
    pub use sightline_session::session::{Prepared, Session};

    pub mod portal {
        pub use sightline_session::session::portal::Portal;
    }
}

pub mod statement {

    pub mod chain {}

    pub mod change {}

    pub mod comment {}

    pub mod copy {
        pub use sightline_session::statement::copy::{Copied, CopyIn};
        pub use sightline_types::codec::copy::{CopyFormat, CopyOptions, Force};
    }

    pub mod cursor {}

    pub mod explain {}

    pub mod index {}

    pub mod insert {}

    pub mod load {
        pub use sightline_syntax::parser::load::Load;
    }

    pub mod merge {}

    pub mod names {}

    pub mod prepare {}

    pub mod query {}

    pub mod role {}

    pub mod schema {}

    pub mod set {}

    pub mod table {}

    pub mod tenant {}

    pub mod user_type {}

    pub mod view {}
}

pub mod watch {
    pub use sightline_context::object::Object;

    pub mod alert {
        pub use sightline_alerts::alert::Fields;

        pub mod machine {
            pub use sightline_alerts::alert::machine::{Input, Phase, Rule, State, Step, next, orphaned};
            pub use sightline_types::alert::{Event, Fallback, Severity};
        }
    }

    pub mod options {}

    pub mod outbox {
        pub use sightline_channels::outbox::{
            Delivery, Failure, Next, Outcome, RecentSends, Recipients, files, load_recent_sends,
        };
    }

    pub mod samples {
        pub use sightline_alerts::samples::{Probed, Sample};
    }

    pub mod secret {
        pub use sightline_channels::secret::Endpoint;
        pub use sightline_context::secret_key::SecretKey;
    }

    pub mod template {
        pub use sightline_channels::template::{Excerpt, Message, Wording, render};
    }
}

pub mod work {
    pub use sightline_lifecycle::work::{Lease, Work, Worked, record_end, tenant_name};
}

pub mod trace {
    pub use sightline_context::trace::{
        Attribute, Origin, SAMPLE_ALL, Span, SpanRecord, TraceContext, TraceId, Tracer,
    };
    pub use sightline_syntax::fingerprint::TraceComment;
}
