//! Organisations, their users, and the users' logins.
//!
//! Planted: every tenth user never logs in, and all logins fail during an outage.

use sightline_types::sql_type::SqlType::{BigInt, Boolean, Text, TimestampTz};

use super::calendar::{OFFICE, PEAK};
use super::dataset::{Dataset, Pace, Request, Rows, Slot, list_instants};
use super::names::{COMPANY_NAMES, INDUSTRIES, draw_person, write_company, write_email};
use crate::locale::Label;

const USER_COUNT: i64 = 600;
const ROLES: [(i64, Label); 4] =
    [(55, ("Member", "成员")), (22, ("Viewer", "访客")), (15, ("Manager", "经理")), (8, ("Administrator", "管理员"))];

pub(super) static ORGANISATIONS: Dataset = Dataset {
    name: "organisations.organisations",
    columns: &[("id", BigInt), ("name", Text)],
    pace: Pace::Static(COMPANY_NAMES.len() as i64),
    write: write_organisation,
};

pub(super) static USERS: Dataset = Dataset {
    name: "organisations.users",
    columns: &[("id", BigInt), ("organisation_id", BigInt), ("name", Text), ("email", Text), ("role", Text)],
    pace: Pace::Static(USER_COUNT),
    write: write_user,
};

pub(super) static LOGINS: Dataset = Dataset {
    name: "organisations.logins",
    columns: &[("at", TimestampTz), ("user_id", BigInt), ("succeeded", Boolean)],
    pace: Pace::Rated { slots_per_row: PEAK, lags: || list_instants([0]) },
    write: write_login,
};

fn write_organisation(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    let (name, industry) = (COMPANY_NAMES[slot.number as usize - 1], slot.random.choose_weighted(&INDUSTRIES));
    rows.push([slot.number.into(), write_company(name, industry, request.locale).into()]);
}

fn write_user(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    rows.push([
        slot.number.into(),
        (1 + slot.random.draw_skewed(COMPANY_NAMES.len() as i64)).into(),
        draw_person(&mut slot.random, request.locale).into(),
        write_email("member", slot.number).into(),
        request.translate(slot.random.choose_weighted(&ROLES)),
    ]);
}

fn write_login(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    let (calendar, random) = (&request.calendar, &mut slot.random);
    if request.period.contains(&slot.time) && random.draw_bool(calendar.compute_activity(&OFFICE, slot.time)) {
        let user = 10 * random.draw_skewed(USER_COUNT / 10) + 1 + random.draw_below(9);
        rows.push([slot.time.into(), user.into(), (random.draw_bool(0.96) && !calendar.is_outage(slot.time)).into()]);
    }
}
