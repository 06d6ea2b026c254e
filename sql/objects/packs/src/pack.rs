//! The list of packs.

use sightline_types::error::{Error, Result, SqlState};

use crate::locale::Label;

pub(crate) struct Pack {
    pub(crate) name: &'static str,
    pub(crate) description: Label,
    /// The dashboard to open first.
    pub(crate) dashboard: Option<&'static str>,
    /// None for a pack that reads only system relations.
    pub(crate) data: Option<PackData>,
    /// The script of its views, charts, alerts and other objects.
    pub(crate) objects: &'static str,
}

pub(crate) struct PackData {
    /// The tables that the argument `tables` can bind.
    pub(crate) tables: &'static [&'static str],
    /// Creates the tables, and sets the variables that `generator.sql` reads.
    pub(crate) script: &'static str,
    /// Rows per minute, for a call that has `history` but no `rate`.
    pub(crate) default_rate: f64,
}

/// The script of a pack that has only alerts.
const ALERTS: &str = "CALL sys.install_pack({{ pack }}, {{ channel }});";

static PACKS: [Pack; 8] = [
    Pack {
        name: "ecommerce",
        description: (
            "E-commerce: live sales, funnel, customer value and recommendations",
            "电商：实时销售、转化漏斗、客户价值与商品推荐",
        ),
        dashboard: Some("live"),
        data: Some(PackData {
            tables: &["products", "users", "events"],
            script: include_str!("scripts/ecommerce/tables.sql"),
            default_rate: 10.0,
        }),
        objects: include_str!("scripts/ecommerce/objects.sql"),
    },
    Pack {
        name: "customers",
        description: ("Customers: growth, composition and churn", "客户：增长、构成与流失"),
        dashboard: Some("overview"),
        data: Some(PackData {
            tables: &["customers"],
            script: include_str!("scripts/customers/tables.sql"),
            default_rate: 0.2,
        }),
        objects: include_str!("scripts/customers/objects.sql"),
    },
    Pack {
        name: "orders",
        description: ("Orders: revenue, forecast and monthly report", "订单：营收、预测与月度报表"),
        dashboard: Some("overview"),
        data: Some(PackData {
            tables: &["orders"],
            script: include_str!("scripts/orders/tables.sql"),
            default_rate: 0.5,
        }),
        objects: include_str!("scripts/orders/objects.sql"),
    },
    Pack {
        name: "service",
        description: ("Service records: backlog, overdue records and time to close", "服务记录：积压、逾期与处理时长"),
        dashboard: Some("overview"),
        data: Some(PackData {
            tables: &["records"],
            script: include_str!("scripts/service/tables.sql"),
            default_rate: 0.05,
        }),
        objects: include_str!("scripts/service/objects.sql"),
    },
    Pack {
        name: "organisations",
        description: ("Organisations: active users, logins and roles", "组织：活跃用户、登录与角色"),
        dashboard: Some("overview"),
        data: Some(PackData {
            tables: &["organisations", "users", "logins"],
            script: include_str!("scripts/organisations/tables.sql"),
            default_rate: 0.5,
        }),
        objects: include_str!("scripts/organisations/objects.sql"),
    },
    Pack {
        name: "server",
        description: ("Server: resources, statements, requests and probes", "服务器：资源、语句、请求与探测"),
        dashboard: Some("overview"),
        data: None,
        objects: include_str!("scripts/server.sql"),
    },
    Pack {
        name: "cluster",
        description: ("Cluster: alerts on nodes, leaders and clocks", "集群：节点、主节点与时钟告警"),
        dashboard: None,
        data: None,
        objects: ALERTS,
    },
    Pack {
        name: "security",
        description: ("Security: alerts on the audit log", "安全：审计日志告警"),
        dashboard: None,
        data: None,
        objects: ALERTS,
    },
];

/// The columns that were appended to `pack.table` after its release. A bound relation may lack them, and `sys.generate` returns
/// them only on request, because the generators of installed packs insert all its columns into their tables.
pub(crate) fn list_added_columns(table: &str) -> &'static [&'static str] {
    match table {
        "customers.customers" => &["type", "channel", "size"],
        "ecommerce.events" => &["device"],
        "orders.orders" => &["service_type", "category"],
        _ => &[],
    }
}

impl Pack {
    pub(crate) fn find(name: &str) -> Result<&'static Pack> {
        PACKS.iter().find(|pack| pack.name == name).ok_or_else(|| {
            let names = Vec::from_iter(PACKS.iter().map(|pack| pack.name)).join(", ");
            Error::new(SqlState::UNDEFINED_OBJECT, format!("pack \"{name}\" does not exist"))
                .hint(format!("Valid packs are {names}."))
        })
    }
}
