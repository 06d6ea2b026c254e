//! Set operations on the stored rows of one table.

use sightline_storage::table::Deletes;

pub(crate) fn add_rows(all: &mut Deletes, more: &Deletes) {
    all.hot |= &more.hot;
    for (path, positions) in &more.parts {
        *all.parts.entry(path.clone()).or_default() |= positions;
    }
}

pub(crate) fn subtract_rows(all: &Deletes, others: &Deletes) -> Deletes {
    let mut rest = Deletes { hot: &all.hot - &others.hot, ..all.clone() };
    rest.parts.retain(|path, positions| {
        others.parts.get(path).inspect(|others| *positions -= *others);
        !positions.is_empty()
    });
    rest
}
