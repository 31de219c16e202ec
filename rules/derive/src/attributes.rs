//! Parses the attributes of a type and of its fields.

use proc_macro2::Span;
use syn::ext::IdentExt;
use syn::{Attribute, DeriveInput, Expr, ExprLit, Ident, Lit, LitInt, LitStr, Meta, Type};

/// Protobuf reserves the numbers from 19,000.
const NUMBER_MAX: u32 = 18_999;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Message,
    Component,
    Resource,
}

/// `#[component(…)]`, `#[message(…)]` or `#[resource(…)]`.
#[derive(Default)]
pub(crate) struct Options {
    pub(crate) name: String,
    pub(crate) from: Option<Type>,
    pub(crate) seen_by: Option<Ident>,
    pub(crate) on_ghosts: bool,
    pub(crate) colour: Option<LitStr>,
}

impl Options {
    pub(crate) fn parse(input: &DeriveInput, role: Role) -> syn::Result<Self> {
        let (attribute, known) = match role {
            Role::Message => ("message", "`name` or `from`"),
            Role::Resource => ("resource", "`name` or `from`"),
            Role::Component => ("component", "`seen_by`, `on_ghosts`, `colour`, `name` or `from`"),
        };
        let mut options = Self { name: input.ident.unraw().to_string(), ..Self::default() };
        for attribute in input.attrs.iter().filter(|found| found.path().is_ident(attribute)) {
            attribute.parse_nested_meta(|meta| {
                match (meta.path.get_ident().map(Ident::to_string).as_deref(), role) {
                    (Some("name"), _) => options.name = name(&meta.value()?.parse()?)?,
                    (Some("from"), _) => options.from = Some(meta.value()?.parse()?),
                    (Some("seen_by"), Role::Component) => options.seen_by = Some(seen_by(meta.value()?)?),
                    (Some("on_ghosts"), Role::Component) => options.on_ghosts = true,
                    (Some("colour" | "color"), Role::Component) => {
                        options.colour = Some(colour(meta.value()?.parse()?)?);
                    }
                    _ => return Err(meta.error(format!("unknown option; expected {known}"))),
                }
                Ok(())
            })?;
        }
        Ok(options)
    }
}

fn name(name: &LitStr) -> syn::Result<String> {
    let parsed = syn::parse_str::<Ident>(&name.value());
    parsed
        .map(|name| name.unraw().to_string())
        .map_err(|_| syn::Error::new(name.span(), "the name must be an identifier"))
}

fn seen_by(input: syn::parse::ParseStream<'_>) -> syn::Result<Ident> {
    let span = input.span();
    match input.parse::<Ident>().map(|who| who.to_string()).as_deref() {
        Ok("everyone") => Ok(Ident::new("Everyone", span)),
        Ok("owner") => Ok(Ident::new("Owner", span)),
        Ok("server") => Ok(Ident::new("Server", span)),
        _ => Err(syn::Error::new(span, "expected `everyone`, `owner` or `server`")),
    }
}

fn colour(colour: LitStr) -> syn::Result<LitStr> {
    match colour.value().strip_prefix('#') {
        Some(hex) if hex.len() == 6 && hex.bytes().all(|digit| digit.is_ascii_hexdigit()) => Ok(colour),
        _ => Err(syn::Error::new(colour.span(), "expected a colour like \"#c9a227\"")),
    }
}

/// A field or a variant, with its `#[field(…)]`.
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) number: u32,
    pub(crate) doc: String,
    pub(crate) default: Option<Expr>,
    pub(crate) bar: Option<Expr>,
}

/// Numbers the members of one type: each has the number after the previous one, unless it names its own.
pub(crate) fn members<'a>(all: impl Iterator<Item = (String, Span, &'a [Attribute])>) -> syn::Result<Vec<Member>> {
    let mut members: Vec<Member> = Vec::new();
    for (name, span, attributes) in all {
        let number = members.last().map_or(1, |last| last.number + 1);
        let mut member = Member { name, number, doc: doc(attributes), default: None, bar: None };
        for attribute in attributes.iter().filter(|found| found.path().is_ident("field")) {
            attribute.parse_nested_meta(|meta| {
                match meta.path.get_ident().map(Ident::to_string).as_deref() {
                    Some("number") => member.number = meta.value()?.parse::<LitInt>()?.base10_parse()?,
                    Some("default") => member.default = Some(meta.value()?.parse()?),
                    Some("bar") => member.bar = Some(meta.value()?.parse()?),
                    _ => return Err(meta.error("unknown option; expected `number`, `default` or `bar`")),
                }
                Ok(())
            })?;
        }
        if !(1..=NUMBER_MAX).contains(&member.number) {
            return Err(syn::Error::new(span, format!("the number must be between 1 and {NUMBER_MAX}")));
        }
        if let Some(other) = members.iter().find(|other| other.number == member.number) {
            let text = format!("`{}` and `{}` both have the number {}", other.name, member.name, member.number);
            return Err(syn::Error::new(span, text));
        }
        members.push(member);
    }
    Ok(members)
}

/// The doc comment, on one line.
pub(crate) fn doc(attributes: &[Attribute]) -> String {
    let lines = attributes.iter().filter_map(|attribute| match &attribute.meta {
        Meta::NameValue(pair) if pair.path.is_ident("doc") => match &pair.value {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
            _ => None,
        },
        _ => None,
    });
    lines.collect::<Vec<_>>().join(" ").split_whitespace().collect::<Vec<_>>().join(" ")
}
