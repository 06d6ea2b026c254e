//! Names the lifetimes that a signature elides, so that its future can be bound by them.

use syn::visit_mut::{self, VisitMut};
use syn::{Lifetime, ParenthesizedGenericArguments, Receiver, ReceiverKind, Signature, TypeFnPtr, TypeReference};

/// Calls `name` for each `&`, `'_` and lifetime in `replaced` among the arguments, from left to right.
pub(crate) fn name_lifetimes(signature: &mut Signature, replaced: &[Lifetime], name: impl FnMut() -> Lifetime) {
    let mut namer = Namer { replaced, name };
    signature.inputs.iter_mut().for_each(|argument| namer.visit_fn_arg_mut(argument));
}

struct Namer<'a, F> {
    replaced: &'a [Lifetime],
    name: F,
}

impl<F: FnMut() -> Lifetime> VisitMut for Namer<'_, F> {
    fn visit_receiver_mut(&mut self, receiver: &mut Receiver) {
        if let ReceiverKind::Reference(_, lifetime, _) = &mut receiver.kind {
            lifetime.get_or_insert_with(&mut self.name);
        }
        visit_mut::visit_receiver_mut(self, receiver);
    }

    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference.lifetime.get_or_insert_with(&mut self.name);
        visit_mut::visit_type_reference_mut(self, reference);
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" || self.replaced.contains(lifetime) {
            *lifetime = (self.name)();
        }
    }

    // In `fn(&T)` and `Fn(&T)`, the lifetime belongs to that function.
    fn visit_type_fn_ptr_mut(&mut self, _: &mut TypeFnPtr) {}

    fn visit_parenthesized_generic_arguments_mut(&mut self, _: &mut ParenthesizedGenericArguments) {}
}
