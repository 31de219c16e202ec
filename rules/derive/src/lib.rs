//! The derive macros `Message`, `Component` and `Resource`. Use them through the crate `marchland`, whose traits of the
//! same names document their attributes.

mod attributes;
mod codec;
mod folder;

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, parse_macro_input};

use crate::attributes::{Options, Role};

/// Derives `marchland::Message`.
#[proc_macro_derive(Message, attributes(message, field))]
pub fn message(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand(&parse_macro_input!(input), Role::Message).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// Derives `marchland::Component` and `marchland::Message`.
#[proc_macro_derive(Component, attributes(component, field))]
pub fn component(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand(&parse_macro_input!(input), Role::Component).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// Derives `marchland::Resource` and `marchland::Message`.
#[proc_macro_derive(Resource, attributes(resource, field))]
pub fn resource(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand(&parse_macro_input!(input), Role::Resource).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// Compiles all maps, tilesets and templates of a folder and its subfolders into the game, for `App::maps`. The path
/// is relative to the game's `Cargo.toml`.
#[proc_macro]
pub fn content_folder(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    folder::expand(&parse_macro_input!(input)).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// Compiles the scripts in the folder `rules`, and the maps and tables in `content`, into a game that has rules in both
/// Rust and GDScript.
#[proc_macro]
pub fn game_files(_: proc_macro::TokenStream) -> proc_macro::TokenStream {
    folder::expand_game_files().unwrap_or_else(syn::Error::into_compile_error).into()
}

fn expand(input: &DeriveInput, role: Role) -> syn::Result<TokenStream> {
    if !input.generics.params.is_empty() {
        let text = "this type is stored and sent, so it cannot have generic parameters or lifetimes";
        return Err(syn::Error::new_spanned(&input.generics, text));
    }
    refuse_recursion(input)?;
    let options = Options::parse(input, role)?;
    let codec = codec::expand(input, &options, role)?;
    let ident = &input.ident;
    let role = match role {
        Role::Message => quote!(),
        Role::Resource => quote!(impl ::marchland::Resource for #ident {}),
        Role::Component => {
            let Options { seen_by, on_ghosts, colour, .. } = &options;
            let colour = colour.as_ref().map(|colour| quote!(const COLOUR: Option<&'static str> = Some(#colour);));
            let on_ghosts = on_ghosts.then(|| {
                quote!(
                    const ON_GHOSTS: bool = true;
                )
            });
            let seen_by =
                seen_by.as_ref().map(|who| quote!(const SEEN_BY: ::marchland::SeenBy = ::marchland::SeenBy::#who;));
            quote!(impl ::marchland::Component for #ident { #seen_by #on_ghosts #colour })
        }
    };
    Ok(quote!(#codec #role))
}

/// A recursive value could be nested more deeply than a decoder's stack allows.
fn refuse_recursion(input: &DeriveInput) -> syn::Result<()> {
    let fields: Vec<_> = match &input.data {
        Data::Struct(data) => data.fields.iter().collect(),
        Data::Enum(data) => data.variants.iter().flat_map(|variant| &variant.fields).collect(),
        Data::Union(_) => Vec::new(),
    };
    for ty in fields.into_iter().map(|field| &field.ty) {
        // `v1::Stats` is another type than `Stats`.
        let text = quote!(#ty).to_string().replace(" :: ", "::");
        if text.split([' ', '<', '>', ',']).any(|word| input.ident == word || word == "Self") {
            return Err(syn::Error::new_spanned(ty, "a type cannot contain itself; keep the nodes in a list instead"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misuse_is_explained() {
        for (source, expected) in [
            ("struct Bag<T> { items: Vec<T> }", "cannot have generic parameters"),
            ("struct Tree { children: Vec<Tree> }", "cannot contain itself"),
            ("union Either { a: u32 }", "only structs and enums"),
            ("enum Never {}", "at least one variant"),
            ("enum Level { Low = 5 }", "use `#[field(number = 5)]`"),
            ("#[component(seen_by = party)] struct A;", "expected `everyone`, `owner` or `server`"),
            ("#[component(seen_by = \"owner\")] struct A;", "expected `everyone`, `owner` or `server`"),
            ("#[component(visible)] struct A;", "unknown option; expected `seen_by`"),
            ("#[component(colour = \"red\")] struct A;", "expected a colour like"),
            ("#[component(name = \"two words\")] struct A;", "must be an identifier"),
            ("struct A { #[field(tag = 1)] a: u32 }", "unknown option; expected `number`"),
            ("struct A { #[field(number = 0)] a: u32 }", "between 1 and"),
            ("struct A { a: u32, #[field(number = 1)] b: u32 }", "`a` and `b` both have the number 1"),
        ] {
            let error = expand(&syn::parse_str(source).unwrap(), Role::Component).unwrap_err().to_string();
            assert!(error.contains(expected), "{source}: {error}");
        }
    }
}
