//! Invented names of people and companies, and the regions that several data sets share.

use super::random::Random;
use crate::locale::{Label, Locale};

#[rustfmt::skip]
const FAMILY_NAMES: [Label; 16] = [
    ("Smith", "王"), ("Garcia", "李"), ("Chen", "张"), ("Patel", "刘"), ("Miller", "陈"), ("Okafor", "杨"), ("Kim", "黄"), ("Rossi", "赵"),
    ("Novak", "吴"), ("Silva", "周"), ("Nguyen", "徐"), ("Brown", "孙"), ("Cohen", "马"), ("Larsen", "朱"), ("Khan", "胡"), ("Dubois", "林"),
];
#[rustfmt::skip]
const GIVEN_NAMES: [Label; 20] = [
    ("Ada", "伟"), ("Ben", "芳"), ("Carla", "娜"), ("David", "敏"), ("Elena", "静"), ("Farid", "磊"), ("Grace", "洋"),
    ("Hugo", "婷"), ("Iris", "浩然"), ("Jonas", "子涵"), ("Kira", "雨桐"), ("Leo", "欣怡"), ("Maya", "俊杰"), ("Noah", "思远"),
    ("Olivia", "佳琪"), ("Pablo", "明轩"), ("Rosa", "晓燕"), ("Sam", "志强"), ("Tara", "文博"), ("Victor", "丽华"),
];
#[rustfmt::skip]
pub(super) const COMPANY_NAMES: [Label; 20] = [
    ("Alder", "青杉"), ("Beacon", "明塔"), ("Cobalt", "蓝钴"), ("Dune", "金沙"), ("Ember", "星火"), ("Fjord", "海湾"), ("Granite", "磐石"),
    ("Harbor", "港源"), ("Indigo", "靛青"), ("Juniper", "松柏"), ("Kestrel", "飞隼"), ("Lumen", "流明"), ("Maple", "红枫"), ("Nimbus", "云际"),
    ("Orchid", "兰亭"), ("Prairie", "绿野"), ("Quartz", "晶石"), ("Ridge", "峻岭"), ("Summit", "凌峰"), ("Tundra", "北原"),
];
pub(super) const INDUSTRIES: [(i64, Label); 6] = [
    (28, ("Retail", "零售")),
    (23, ("Software", "软件")),
    (18, ("Manufacturing", "制造")),
    (13, ("Finance", "金融")),
    (10, ("Health", "医疗")),
    (8, ("Education", "教育")),
];
pub(super) const REGIONS: [(i64, Label); 5] = [
    (34, ("East", "华东")),
    (24, ("North", "华北")),
    (20, ("South", "华南")),
    (13, ("West", "西部")),
    (9, ("Central", "华中")),
];

pub(super) fn draw_person(random: &mut Random, locale: Locale) -> String {
    let (given, family) = (random.choose(&GIVEN_NAMES), random.choose(&FAMILY_NAMES));
    match locale {
        Locale::English => format!("{} {}", given.0, family.0),
        Locale::Chinese => format!("{}{}", family.1, given.1),
    }
}

pub(super) fn write_company(name: Label, industry: Label, locale: Locale) -> String {
    [locale.choose(name), locale.choose(industry)].join(locale.choose((" ", "")))
}

/// An address in a domain that is reserved for examples, so that no mail reaches anybody.
pub(super) fn write_email(prefix: &str, id: i64) -> String {
    format!("{prefix}{id}@example.com")
}
