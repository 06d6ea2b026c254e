//! Attributes that keep async functions cheap to compile. Neither changes what a function does.
//!
//! Both turn an `async fn` into a plain function that returns a boxed future, which costs one allocation for each call.

mod lifetimes;

use proc_macro::TokenStream;
use proc_macro2::Span;
use quote::{format_ident, quote};
use syn::{
    Error, FnArg, Generics, Ident, ImplItem, ImplItemFn, ItemImpl, Lifetime, Pat, PatIdent, Result, ReturnType,
    Signature, Type, parse_macro_input, parse_quote,
};

use crate::lifetimes::name_lifetimes;

/// Compiles an `async fn` once, in its own crate.
///
/// rustc compiles the body of an `async fn` in each crate that awaits it, together with all that the body awaits in turn.
/// `Box::pin` at the caller does not prevent that. Put this on each public function that is not generic.
///
/// The future must be `Send`. All lifetimes of the arguments become one. A method that consumes a `Type<'a>` names it:
/// `#[boxed('a)]`.
#[proc_macro_attribute]
pub fn boxed(lifetime: TokenStream, function: TokenStream) -> TokenStream {
    let function = box_function(parse_macro_input!(function), parse_macro_input!(lifetime));
    function.map_or_else(Error::into_compile_error, |function| quote!(#function)).into()
}

/// Replaces `#[async_trait]` on the implementation of a trait that was declared with it.
///
/// The signatures of `#[async_trait]` have lifetime bounds, under which rustc does not cache its proof that a future is `Send`.
/// If the future holds a plan, an expression or a session, each method then takes seconds to check. So each body moves to a
/// [`boxed`](macro@boxed) method of the type, which has no bounds.
#[proc_macro_attribute]
pub fn async_impl(_: TokenStream, implementation: TokenStream) -> TokenStream {
    move_bodies(parse_macro_input!(implementation)).unwrap_or_else(Error::into_compile_error).into()
}

fn box_function(mut function: ImplItemFn, given: Option<Lifetime>) -> Result<ImplItemFn> {
    let signature = &mut function.sig;
    let declared = list_lifetimes(signature);
    if signature.asyncness.is_none() || signature.generics.params.len() > declared.len() {
        return Err(Error::new_spanned(signature, "expected an async fn without type parameters"));
    }
    let mut lifetime = given;
    let mut generics = Generics::default();
    name_lifetimes(signature, &declared, || {
        let declare = || {
            generics = parse_quote!(<'call>);
            parse_quote!('call)
        };
        lifetime.get_or_insert_with(declare).clone()
    });
    signature.generics = generics;
    let output = box_output(signature, &lifetime.unwrap_or_else(|| parse_quote!('static)));
    // As in an async fn, the future owns each argument whole, even one that the body does not use.
    let receiver = signature.receiver().map(|receiver| &receiver.self_token).map(|this| quote!(let _ = &#this;));
    let (patterns, names) = replace_patterns(signature);
    let body = &function.block.stmts;
    function.block = parse_quote!({
        ::std::boxed::Box::pin(async move {
            // An async block cannot declare its type, which the coercions in the body need.
            if let ::std::option::Option::Some(output) = ::std::option::Option::None::<#output> {
                return output;
            }
            #receiver
            #(let #names = #names; let #patterns = #names;)*
            #(#body)*
        })
    });
    function.attrs.push(parse_quote!(#[inline(never)]));
    if function.sig.receiver().is_some_and(|receiver| receiver.mutability.is_some()) {
        // The lint does not see that `Drop` reads the fields of a captured `mut self`.
        function.attrs.push(parse_quote!(#[allow(unused_assignments)]));
    }
    Ok(function)
}

fn move_bodies(mut implementation: ItemImpl) -> Result<proc_macro2::TokenStream> {
    let (mut methods, future) = (Vec::new(), Lifetime::new("'future", Span::call_site()));
    for item in &mut implementation.items {
        let ImplItem::Fn(declared @ ImplItemFn { sig: Signature { asyncness: Some(_), .. }, .. }) = item else {
            continue;
        };
        let mut method = box_function(declared.clone(), None)?;
        let (signature, target) = (&mut declared.sig, format_ident!("boxed_{}", method.sig.ident));
        method.sig.ident = target.clone();
        methods.push(method);

        // After its own lifetimes, the trait's method has one for each that it elides, and one for the future.
        let mut lifetimes = list_lifetimes(signature);
        name_lifetimes(signature, &[], || {
            let lifetime = Lifetime::new(&format!("'argument{}", lifetimes.len()), Span::call_site());
            lifetimes.push(lifetime.clone());
            lifetime
        });
        signature.generics = parse_quote!(<#(#lifetimes,)* #future>);
        signature.generics.where_clause = parse_quote!(where #(#lifetimes: #future,)* Self: #future);
        box_output(signature, &future);
        let (_, names) = replace_patterns(signature);
        let receiver = signature.receiver().map(|receiver| &receiver.self_token).into_iter();
        declared.block = parse_quote!({ Self::#target(#(#receiver,)* #(#names),*) });
    }
    let (ty, (generics, _, bounds)) = (&implementation.self_ty, implementation.generics.split_for_impl());
    Ok(quote!(#implementation impl #generics #ty #bounds { #(#methods)* }))
}

fn list_lifetimes(signature: &Signature) -> Vec<Lifetime> {
    signature.generics.lifetimes().map(|parameter| parameter.lifetime.clone()).collect()
}

/// Makes the function return a boxed future instead of being async. Returns the future's output.
fn box_output(signature: &mut Signature, lifetime: &Lifetime) -> Type {
    let output = match &signature.output {
        ReturnType::Default => parse_quote!(()),
        ReturnType::Type(_, output) => Type::clone(output),
    };
    signature.asyncness = None;
    signature.output = parse_quote! {
        -> ::std::pin::Pin<::std::boxed::Box<dyn ::std::future::Future<Output = #output> + Send + #lifetime>>
    };
    output
}

/// Gives each argument but `self` a plain name. Returns the former patterns and the names.
fn replace_patterns(signature: &mut Signature) -> (Vec<Pat>, Vec<Ident>) {
    let arguments = signature.inputs.iter_mut().filter_map(|argument| match argument {
        FnArg::Typed(argument) => Some(&mut *argument.pat),
        FnArg::Receiver(_) => None,
    });
    let replace = |(number, pattern): (usize, &mut Pat)| {
        let name = match pattern {
            Pat::Ident(PatIdent { ident, .. }) => Ident::new(&ident.to_string(), Span::mixed_site()),
            _ => Ident::new(&format!("argument{number}"), Span::mixed_site()),
        };
        (std::mem::replace(pattern, parse_quote!(#name)), name)
    };
    arguments.enumerate().map(replace).unzip()
}
