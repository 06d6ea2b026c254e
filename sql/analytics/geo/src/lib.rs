//! Places: the extension types `geometry`, `geography` and `h3index`, with functions named as in PostGIS and h3-pg.

mod accessors;
mod arguments;
mod cells;
mod codec;
mod constructors;
mod format;
mod measures;
mod predicates;
mod shape;
mod sphere;

use sightline_context::registry::Registry;

pub fn register(registry: &mut Registry) {
    codec::register(registry);
    cells::register(registry);
    let overloads = [constructors::list(), accessors::list(), measures::list(), predicates::list()];
    overloads.into_iter().flatten().for_each(|overload| registry.add(overload));
}
