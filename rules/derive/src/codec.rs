//! Generates a type's codec and its description.
//!
//! A struct is a protobuf message. An enum is a message with a `oneof`, in which each variant is a message of its own.
//! An enum without data that is neither a component nor a resource is a protobuf enum.

use proc_macro2::TokenStream;
use quote::{format_ident, quote, quote_spanned};
use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{Data, DataEnum, DeriveInput, Fields, Ident};

use crate::attributes::{Member, Options, Role, doc, members};

pub(crate) fn expand(input: &DeriveInput, options: &Options, role: Role) -> syn::Result<TokenStream> {
    let body = match &input.data {
        Data::Struct(data) => structure(input, options, &Body::of(quote!(Self), &options.name, &data.fields)?),
        Data::Enum(data) => {
            let variants = variants(input, data)?;
            let has_data = data.variants.iter().any(|variant| !matches!(variant.fields, Fields::Unit));
            if !has_data && role == Role::Message && options.from.is_none() {
                return Ok(plain_enum(input, options, data, &variants));
            }
            oneof(input, options, data, &variants)?
        }
        Data::Union(_) => return Err(syn::Error::new(input.ident.span(), "only structs and enums can be derived")),
    };
    let (ident, name) = (&input.ident, &options.name);
    let migration = options.from.as_ref().map(|old| {
        quote_spanned! {old.span()=>
            const VERSION: u8 = <#old as ::marchland::Message>::VERSION + 1;
            fn migrate(version: u8, bytes: &[u8]) -> ::core::result::Result<Self, wire::DecodeError> {
                ::marchland::decode_version::<#old>(version, bytes).map(<Self as ::core::convert::From<#old>>::from)
            }
            fn earlier_versions() -> ::std::vec::Vec<schema::Shape> {
                schema::Shape::versions_of::<#old>()
            }
        }
    });
    Ok(scoped(quote! {
        impl ::marchland::Message for #ident {
            const NAME: &'static str = #name;
            #body
            #migration
        }
    }))
}

fn scoped(implementation: TokenStream) -> TokenStream {
    quote! {
        const _: () = {
            use ::marchland::{schema, wire};
            #[automatically_derived]
            #[allow(unused_variables, unreachable_patterns, clippy::all)]
            #implementation
        };
    }
}

/// The fields of a struct or of one variant. The generated code binds them by matching `pattern`.
struct Body {
    pattern: TokenStream,
    fixed_size: TokenStream,
    lossy: TokenStream,
    zero: TokenStream,
    duplicate: TokenStream,
    write: TokenStream,
    read: TokenStream,
    describe: TokenStream,
}

impl Body {
    fn of(path: TokenStream, type_name: &str, fields: &Fields) -> syn::Result<Self> {
        let name = |(at, field): (usize, &syn::Field)| match &field.ident {
            Some(ident) => ident.unraw().to_string(),
            None if fields.len() == 1 => "value".to_owned(),
            None => format!("value_{at}"),
        };
        let named = fields.iter().enumerate().map(|(at, field)| (name((at, field)), field.span(), &field.attrs[..]));
        let members = members(named)?;
        let keys: Vec<_> = fields.members().collect();
        let locals: Vec<Ident> = (0..fields.len()).map(|at| format_ident!("field_{at}")).collect();
        // A type that cannot be encoded is reported at its field.
        let codecs: Vec<_> =
            fields.iter().map(|syn::Field { ty, .. }| quote_spanned!(ty.span()=> <#ty as wire::Field>)).collect();
        let all = || members.iter().zip(&codecs).zip(&locals);
        let zeros =
            all().map(|((member, codec), _)| member.default.as_ref().map_or(quote!(#codec::zero()), |d| quote!(#d)));
        let mut writes: Vec<_> = all().collect();
        writes.sort_by_key(|((member, _), _)| member.number);
        let writes = writes.into_iter().map(|((Member { number, default, .. }, codec), local)| {
            // A missing field would be read as its default, so a zero must be written too.
            let always = default.is_some();
            quote!(#codec::write_field(#local, #number, #always, out);)
        });
        let checks = all().filter(|((member, _), _)| member.default.is_some()).map(|((_, codec), _)| {
            let text = "only a single value can have a `default`, not an Option, a list or a map";
            quote!(const { assert!(#codec::SINGLE, #text) };)
        });
        let numbers = members.iter().map(|member| member.number);
        let described =
            all().map(|((member, codec), _)| describe(member, member.number, quote!(#codec::describe(types))));
        let names = members.iter().map(|member| &member.name);
        Ok(Self {
            pattern: quote!(#path { #(#keys: #locals),* }),
            fixed_size: quote!(true #(&& #codecs::FIXED_SIZE)*),
            lossy: quote!(false #(|| #codecs::LOSSY)*),
            zero: quote!({ #(#checks)* #path { #(#keys: #zeros),* } }),
            duplicate: quote!(#path { #(#keys: #codecs::duplicate(#locals)),* }),
            write: quote!(#(#writes)*),
            read: quote!(match key.number {
                #(#numbers => #codecs::read_field(#locals, key, input),)*
                _ => input.skip(key),
            }),
            describe: quote!({
                #(types.note_field(#type_name, #names, #codecs::SET);)*
                ::std::vec![#(#described),*]
            }),
        })
    }
}

fn describe(member: &Member, number: u32, ty: TokenStream) -> TokenStream {
    let Member { name, doc, default, bar, .. } = member;
    let (default, bar) = (default.is_some(), bar.as_ref().map_or(quote!(None), |bar| quote!(Some((#bar) as f64))));
    let number = i64::from(number);
    quote!(schema::Field { doc: #doc.into(), default: #default, bar: #bar, ..schema::Field::new(#name, #number, #ty) })
}

fn define(name: &str, doc: &str, kind: TokenStream, fields: &TokenStream) -> TokenStream {
    quote!(types.define::<Self>(#name, #doc, schema::Kind::#kind, |types| #fields))
}

fn structure(input: &DeriveInput, options: &Options, body: &Body) -> TokenStream {
    let Body { pattern, fixed_size, lossy, zero, duplicate, write, read, describe } = body;
    let define = define(&options.name, &doc(&input.attrs), quote!(Struct), describe);
    methods(
        [fixed_size, lossy],
        zero,
        &quote!(let #pattern = self; #duplicate),
        &quote!(let #pattern = self; #write),
        &quote!(let #pattern = self; #read),
        &define,
    )
}

fn methods(
    [fixed_size, lossy]: [&TokenStream; 2],
    zero: &TokenStream,
    duplicate: &TokenStream,
    write: &TokenStream,
    read: &TokenStream,
    describe: &TokenStream,
) -> TokenStream {
    quote! {
        const FIXED_SIZE: bool = #fixed_size;
        const LOSSY: bool = #lossy;
        fn zero() -> Self { #zero }
        fn duplicate(&self) -> Self { #duplicate }
        fn write_fields(&self, out: &mut ::std::vec::Vec<u8>) { #write }
        fn read_field(&mut self, key: wire::Key, input: &mut wire::Input<'_>)
            -> ::core::result::Result<(), wire::DecodeError> { #read }
        fn describe(types: &mut schema::Types) -> schema::Type {
            types.note_version::<Self>();
            #describe
        }
    }
}

fn variants(input: &DeriveInput, data: &DataEnum) -> syn::Result<Vec<Member>> {
    if data.variants.is_empty() {
        return Err(syn::Error::new(input.ident.span(), "the enum needs at least one variant"));
    }
    if let Some((_, value)) = data.variants.iter().find_map(|variant| variant.discriminant.as_ref()) {
        let text = format!("discriminants are not encoded; use `#[field(number = {})]` on the variant", quote!(#value));
        return Err(syn::Error::new(value.span(), text));
    }
    let named = data.variants.iter().map(|one| (one.ident.unraw().to_string(), one.ident.span(), &one.attrs[..]));
    let variants = members(named)?;
    if variants[0].number != 1 {
        return Err(syn::Error::new(
            data.variants[0].span(),
            "the first variant is the default, so its number must be 1",
        ));
    }
    Ok(variants)
}

fn oneof(input: &DeriveInput, options: &Options, data: &DataEnum, variants: &[Member]) -> syn::Result<TokenStream> {
    let name = |variant: &Member| format!("{}{}", options.name, variant.name);
    let body = |(syn::Variant { ident, fields, .. }, variant): (&syn::Variant, &Member)| {
        Body::of(quote!(Self::#ident), &name(variant), fields)
    };
    let bodies = data.variants.iter().zip(variants).map(body).collect::<syn::Result<Vec<_>>>()?;
    let each = |code: fn(u32, &Body) -> TokenStream| -> TokenStream {
        variants.iter().zip(&bodies).map(|(variant, body)| code(variant.number, body)).collect()
    };
    let fixed_size = each(|_, Body { fixed_size, .. }| quote!(&& #fixed_size));
    let lossy = each(|_, Body { lossy, .. }| quote!(|| #lossy));
    let duplicate = each(|_, Body { pattern, duplicate, .. }| quote!(#pattern => #duplicate,));
    let write = each(
        |number, Body { pattern, write, .. }| quote!(#pattern => wire::write_nested(#number, out, |out| { #write }),),
    );
    let read = each(|number, Body { pattern, zero, read, .. }| {
        quote!(#number => {
            if !matches!(self, #pattern) { *self = #zero; }
            input.nested(key, |key, input| match self { #pattern => #read, _ => unreachable!() })
        })
    });
    let described = variants.iter().zip(&bodies).map(|(variant, body)| {
        describe(variant, variant.number, define(&name(variant), &variant.doc, quote!(Struct), &body.describe))
    });
    Ok(methods(
        [&quote!(true #fixed_size), &quote!(false #lossy)],
        &bodies[0].zero,
        &quote!(match self { #duplicate }),
        &quote!(match self { #write }),
        &quote!(match key.number { #read _ => Err(wire::DecodeError::UnknownVariant(key.number.into())) }),
        &define(&options.name, &doc(&input.attrs), quote!(Oneof), &quote!(::std::vec![#(#described),*])),
    ))
}

/// On the wire the variants count from 0, as protobuf requires.
fn plain_enum(input: &DeriveInput, options: &Options, data: &DataEnum, variants: &[Member]) -> TokenStream {
    let ident = &input.ident;
    let names: Vec<_> = data.variants.iter().map(|variant| &variant.ident).collect();
    let numbers: Vec<_> = variants.iter().map(|variant| u64::from(variant.number - 1)).collect();
    let unit = quote!(schema::Type::Scalar(schema::Scalar::Unit));
    let described = variants.iter().map(|variant| describe(variant, variant.number - 1, unit.clone()));
    let define = define(&options.name, &doc(&input.attrs), quote!(Enum), &quote!(::std::vec![#(#described),*]));
    let first = names[0];
    scoped(quote! {
        impl wire::Value for #ident {
            const WIRE: wire::WireType = wire::WireType::Varint;
            const FIXED_SIZE: bool = true;
            fn zero() -> Self { Self::#first }
            fn is_zero(&self) -> bool { matches!(self, Self::#first) }
            fn duplicate(&self) -> Self { match self { #(Self::#names => Self::#names),* } }
            fn write(&self, out: &mut ::std::vec::Vec<u8>) {
                wire::write_varint(match self { #(Self::#names => #numbers),* }, out);
            }
            fn read(&mut self, input: &mut wire::Input<'_>) -> ::core::result::Result<(), wire::DecodeError> {
                *self = match input.varint()? {
                    #(#numbers => Self::#names,)*
                    other => return Err(wire::DecodeError::UnknownVariant(other)),
                };
                Ok(())
            }
            fn describe(types: &mut schema::Types) -> schema::Type { #define }
        }
    })
}
