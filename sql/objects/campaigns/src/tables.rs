//! The hidden tables of a campaign.

use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_types::sql_type::SqlType::{BigInt, Boolean, Text, TimestampTz};

pub static ENROLMENTS: HiddenTable = HiddenTable::of_records(
    "enrolments",
    &[
        ("entity_key", Text),
        ("enrolment_no", BigInt),
        ("campaign_version", BigInt),
        ("arm", Text),
        ("splits", Text),
        ("state", Text),
        ("exit_reason", Text),
        ("enrolled_at", TimestampTz),
        ("ended_at", TimestampTz),
        ("goal_until", TimestampTz),
        ("traits", Text),
        ("sent", BigInt),
        ("cursors", Text),
        ("step", Text),
        ("next_due_at", TimestampTz),
        ("next_step_at", TimestampTz),
        ("next_send_at", TimestampTz),
        ("send_channel", BigInt),
        ("is_sending", Boolean),
    ],
);

pub static ACTIONS: HiddenTable = HiddenTable::of_records(
    "actions",
    &[
        ("action_id", Text),
        ("entity_key", Text),
        ("enrolment_no", BigInt),
        ("step", Text),
        ("channel", Text),
        ("state", Text),
        ("skip_reason", Text),
        ("branch", Text),
        ("attempts", BigInt),
        ("due_at", TimestampTz),
        ("sent_at", TimestampTz),
        ("ended_at", TimestampTz),
        ("provider_status", BigInt),
        ("error", Text),
    ],
);

/// Created by the first click.
pub(crate) static CLICKS: HiddenTable = HiddenTable::of_records(
    "clicks",
    &[
        ("action_id", Text),
        ("entity_key", Text),
        ("enrolment_no", BigInt),
        ("step", Text),
        ("url", Text),
        ("clicked_at", TimestampTz),
    ],
);
