//! The definition of a campaign, with its segment and entity looked up.

use std::sync::Arc;

use sightline_channels::types::{Addressing, ChannelType};
use sightline_context::duration::parse_duration_us;
use sightline_context::object::Object;
use sightline_lifecycle::kind::require_clause;
use sightline_storage::catalog::{ObjectDef, TableDef, TenantCatalog};
use sightline_syntax::parser::object::campaign::{CampaignClauses, Entry, Rate, Step};
use sightline_syntax::parser::object::{OptionValue, Reference};
use sightline_syntax::words::{ident, qualified_ident};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

/// A hundred years, so that adding a duration to a time cannot overflow.
pub(crate) const DURATION_US_MAX: i64 = 36_525 * 86_400_000_000;

/// An entity whose key can be stored as text.
#[derive(Debug)]
pub(crate) struct Entity {
    pub(crate) object: Object,
    pub(crate) table: Arc<TableDef>,
    pub(crate) key: String,
    pub(crate) key_type: SqlType,
}

impl Entity {
    pub(crate) fn load(catalog: &TenantCatalog, def: &Arc<ObjectDef>) -> Result<Entity> {
        use SqlType::{BigInt, Integer, SmallInt, Text, Uuid, Varchar};
        let object = Object::load(def)?;
        let (table, key) = object.entity(catalog)?.ok_or_else(|| Error::internal("an entity has no table"))?;
        let column = if let [key] = key.as_slice() { table.column(key) } else { None };
        let Some(column) = column.filter(|c| matches!(c.ty, SmallInt | Integer | BigInt | Text | Varchar(_) | Uuid))
        else {
            let message = format!("the key of entity \"{}\" is not supported for campaigns and consent", def.name);
            return Err(Error::unsupported(message).hint("Use one column of an integer, text or uuid type."));
        };
        // A cast to varchar(n) would cut a longer key down to another entity's.
        let key_type = if matches!(column.ty, Varchar(_)) { Text } else { column.ty.clone() };
        Ok(Entity { key: column.name.clone(), key_type, table, object })
    }

    /// The column with the address for a type of channel.
    pub(crate) fn find_contact(&self, channel_type: &str) -> Option<&String> {
        let contacts = self.object.clauses.contact.as_deref().unwrap_or_default();
        let find = |wanted: &&str| contacts.iter().find(|(kind, _)| kind == wanted).map(|(_, column)| column);
        list_contact_kinds(channel_type).iter().find_map(find)
    }
}

/// The kinds of contacts that a type of channel sends to, the preferred one first. Empty if it needs no address.
pub(crate) fn list_contact_kinds(channel_type: &str) -> &'static [&'static str] {
    find_addressing(channel_type).map_or(&[], |addressing| addressing.contacts)
}

/// Whether a value is exactly one address for a type of channel.
pub(crate) fn is_address(channel_type: &str, text: &str) -> bool {
    find_addressing(channel_type).map_or(!text.is_empty(), |addressing| (addressing.is_address)(text))
}

fn find_addressing(channel_type: &str) -> Option<&'static Addressing> {
    ChannelType::find(channel_type)?.addressing.as_ref()
}

/// A segment that is ON an entity.
#[derive(Debug)]
pub(crate) struct Segment {
    pub(crate) id: ObjectId,
    pub(crate) entity: ObjectId,
    /// Its columns are the key, the traits, `entered_at` and `since_version`.
    pub(crate) table: Arc<TableDef>,
    /// The table's name in SQL.
    pub(crate) name: String,
}

impl Segment {
    pub(crate) fn load(catalog: &TenantCatalog, reference: &Reference) -> Result<Segment> {
        let object = Object::by_oid(catalog, reference.oid)?;
        let on = object.clauses.on.as_ref().and_then(|on| catalog.object(ObjectId(on.oid)));
        let entity = on.filter(|def| def.kind == ObjectKind::Entity && object.key().len() == 1);
        let Some((entity, table)) = entity.zip(catalog.table(TableId(reference.oid))) else {
            let message = format!("segment \"{}\" is not on an entity with a key of one column", object.def.name);
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
                .hint("Use CREATE ENTITY, and name the entity in the segment's ON."));
        };
        Ok(Segment { id: object.def.id, entity: entity.id, table: table.clone(), name: qualify_table(catalog, table) })
    }

    /// The key column in SQL.
    pub(crate) fn quote_key(&self) -> String {
        ident(&self.table.columns[0].name)
    }

    pub(crate) fn list_traits(&self) -> impl Iterator<Item = &str> {
        self.table.columns[1..self.table.columns.len() - 2].iter().map(|column| column.name.as_str())
    }
}

pub(crate) fn qualify_table(catalog: &TenantCatalog, table: &TableDef) -> String {
    qualified_ident(catalog.schema(table.schema).map_or("", |schema| &schema.name), &table.name)
}

#[derive(Debug)]
pub(crate) struct Campaign {
    pub(crate) object: Object,
    pub(crate) clauses: CampaignClauses,
    pub(crate) entry: Entry,
    pub(crate) segment: Segment,
    pub(crate) entity: Entity,
}

impl Campaign {
    pub(crate) fn new(catalog: &TenantCatalog, object: Object) -> Result<Campaign> {
        let clauses = object.clauses.campaign.as_deref().cloned().unwrap_or_default();
        let (entry, segment) =
            require_clause(clauses.entry.as_ref(), ObjectKind::Campaign, "ON SEGMENT or FOR SEGMENT")?;
        require_clause(clauses.steps.as_ref(), ObjectKind::Campaign, "DO")?;
        let (entry, segment) = (*entry, Segment::load(catalog, segment)?);
        let entity = catalog.object(segment.entity).ok_or_else(|| Error::internal("an entity is missing"))?;
        Ok(Campaign { entity: Entity::load(catalog, entity)?, object, clauses, entry, segment })
    }

    pub(crate) fn load(catalog: &TenantCatalog, id: ObjectId) -> Result<Campaign> {
        Campaign::new(catalog, Object::by_oid(catalog, id.0)?)
    }

    pub(crate) fn def(&self) -> &Arc<ObjectDef> {
        &self.object.def
    }

    pub(crate) fn id(&self) -> ObjectId {
        self.object.def.id
    }

    pub(crate) fn purpose(&self) -> &str {
        self.object.option("purpose").unwrap_or_default()
    }

    /// A step's option, or else the campaign's.
    fn find_option<'a>(&'a self, step: Option<&'a Step>, key: &str) -> &'a str {
        match step.and_then(|step| step.options.iter().find(|(name, _)| name == key)) {
            Some((_, OptionValue::Text(text))) => text,
            _ => self.object.option(key).unwrap_or_default(),
        }
    }

    pub(crate) fn check_interval_us(&self, step: Option<&Step>) -> Result<i64> {
        parse_length(self.find_option(step, "check_interval"))
    }

    pub(crate) fn attempts_max(&self, step: &Step) -> u32 {
        self.find_option(Some(step), "dead_letter_after").parse().unwrap_or(1)
    }
}

/// A positive duration in microseconds.
pub(crate) fn parse_length(text: &str) -> Result<i64> {
    let us = parse_duration_us(text)?;
    if (1..=DURATION_US_MAX).contains(&us) {
        return Ok(us);
    }
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid duration \"{text}\""))
        .detail("It must be positive, and at most 100 years."))
}

/// The count, and the period in microseconds.
pub(crate) fn parse_rate(rate: &Rate) -> Result<(i64, i64)> {
    match i32::try_from(rate.count) {
        Ok(count @ 1..) => Ok((count.into(), parse_length(&rate.per)?)),
        _ => Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("the count of RATE LIMIT or CAP must be between 1 and {}", i32::MAX),
        )),
    }
}
