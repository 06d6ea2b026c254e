//! What the compiler cannot check of the kinds of objects.

use std::sync::Arc;

use sightline_context::object::Object;
use sightline_lifecycle::kind::find_handler;
use sightline_storage::catalog::ObjectDef;
use sightline_types::object_kind::ObjectKind;

#[test]
fn every_kind_has_its_handler() {
    crate::install_features();
    assert_eq!(ObjectKind::ALL.map(|kind| find_handler(kind).spec().kind), ObjectKind::ALL);
}

#[test]
fn clauses_need_the_level_that_introduced_them() {
    use ObjectKind::{Channel, Dashboard, MaterializedView, Segment, Template};

    crate::install_features();
    for (kind, clauses, level) in [
        (Channel, "TYPE wecom", 1),
        (Channel, "TYPE push WITH (recipients = 'a')", 11),
        (Channel, "TYPE wechat", 11),
        (Channel, "TYPE email WITH (recipients = 'a@example.com')", 1),
        (Channel, "TYPE email", 6),
        (Channel, "TYPE sms WITH (request = 'recipients = 1')", 6),
        (Channel, "TYPE webhook WITH (idempotent = 'true')", 6),
        (Template, "BODY 'FOR CAMPAIGN'", 1),
        (Template, "FOR CAMPAIGN BODY 'a'", 6),
        (Dashboard, "WITH (title = 'REFRESH ON CHANGE') AS ROW (c)", 1),
        (Dashboard, "REFRESH ON CHANGE AS ROW (c)", 6),
        (Dashboard, "(region text) AS ROW (c)", 6),
        (Dashboard, "AS ROW (c ON CLICK OPEN CHART d)", 6),
        (Segment, "ON t WHERE rule = 'a'", 1),
        (Segment, "ON t WITH (rule = '{}') AS SELECT 1", 6),
        (MaterializedView, "AS SELECT 1 FROM t WHERE freeze_after = 1", 1),
        (MaterializedView, "WITH (freeze_after = '1 day') AS SELECT 1", 5),
    ] {
        let def = ObjectDef { kind, clauses: format!(" {clauses}"), ..ObjectDef::default() };
        let object = Object::load(&Arc::new(def)).unwrap_or_else(|e| panic!("{clauses}: {e}"));
        assert_eq!(find_handler(kind).find_feature_level(&object), level, "{clauses}");
    }
}
