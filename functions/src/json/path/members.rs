//! Finds the members of a document that a `jsonpath` can see, so that the others need not be read.

use super::parse::{Head, Node, Step, parse};

/// Chains of keys such that the path has the same result on a document whose objects along these chains have no other members.
/// The value at the end of a chain, and any array on the way, must stay whole. None if the path may read anything.
/// With `tests_existence`, it does not matter what the path finds.
pub(crate) fn list_read_members(path: &str, tests_existence: bool) -> Option<Vec<Vec<String>>> {
    let (root, mut chains) = (parse(path).ok()?.root, Vec::new());
    match (&root.head, &root.steps[..]) {
        (Head::Root, [Step::Filter(condition)]) if tests_existence => add_chains(condition, true, &mut chains)?,
        _ => add_chains(&root, false, &mut chains)?,
    }
    chains.sort_unstable();
    chains.dedup_by(|longer, kept| longer.starts_with(kept));
    Some(chains)
}

/// `is_at_root` tells that `@` is the document. Any other `@` lies within a value that stays whole.
fn add_chains(node: &Node, is_at_root: bool, chains: &mut Vec<Vec<String>>) -> Option<()> {
    match &node.head {
        Head::Current if !is_at_root => {}
        Head::Root | Head::Current => {
            let keys =
                node.steps.iter().map_while(|step| if let Step::Member(key) = step { Some(key.clone()) } else { None });
            chains.push(Some(Vec::from_iter(keys)).filter(|keys| !keys.is_empty())?);
        }
        Head::Null | Head::Bool(_) | Head::Number(_) | Head::Text(_) | Head::Variable(_) | Head::Last => {}
        Head::Signed(_, inner)
        | Head::Not(inner)
        | Head::IsUnknown(inner)
        | Head::Exists(inner)
        | Head::LikeRegex(inner, _)
        | Head::Nested(inner) => add_chains(inner, is_at_root, chains)?,
        Head::Arithmetic(_, left, right)
        | Head::And(left, right)
        | Head::Or(left, right)
        | Head::Compare(_, left, right)
        | Head::StartsWith(left, right) => {
            add_chains(left, is_at_root, chains)?;
            add_chains(right, is_at_root, chains)?;
        }
    }
    node.steps.iter().try_for_each(|step| match step {
        Step::Filter(condition) => add_chains(condition, false, chains),
        Step::Items(ranges) => {
            let mut subscripts = ranges.iter().flat_map(|(from, to)| std::iter::once(from).chain(to));
            subscripts.try_for_each(|subscript| add_chains(subscript, is_at_root, chains))
        }
        Step::Member(_) | Step::AnyMember | Step::AnyItem | Step::Any(..) | Step::Method(_) => Some(()),
    })
}
