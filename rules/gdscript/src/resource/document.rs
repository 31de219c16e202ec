//! The sections of a `.tres` file.

use std::borrow::Cow;

use super::literal::{Literal, Parsed, Reader, SyntaxError, excerpt};
use crate::limits::RESOURCE_MAX_BYTES;

/// Godot 4 writes the second one if the file has a long array of bytes, or a `PackedVector4Array`.
const FORMATS: std::ops::RangeInclusive<i64> = 3..=4;
const BINARY_SIGNATURES: [&str; 2] = ["RSRC", "RSCC"];

pub(super) const SAVE_AS_TEXT: &str = "this is a binary resource; save it as `.tres` in Godot";

/// An `[ext_resource]`.
pub(super) struct External {
    pub(super) line: u32,
    pub(super) id: String,
    pub(super) class: String,
    pub(super) path: String,
    pub(super) uid: Option<String>,
}

pub(super) struct Property<'a> {
    pub(super) line: u32,
    pub(super) name: Cow<'a, str>,
    pub(super) value: Literal<'a>,
}

/// A `[sub_resource]`, or the `[resource]`.
pub(super) struct Section<'a> {
    pub(super) line: u32,
    /// Empty for the `[resource]`.
    pub(super) id: String,
    /// A class of the engine.
    pub(super) class: String,
    pub(super) properties: Vec<Property<'a>>,
}

impl<'a> Section<'a> {
    /// The position of the property that gives it a script.
    pub(super) fn script(&self) -> Option<(usize, &Property<'a>)> {
        self.properties.iter().enumerate().find(|(_, it)| it.name == "script" && !matches!(it.value, Literal::Null))
    }
}

pub(super) struct Document<'a> {
    /// A class of the engine.
    pub(super) class: String,
    pub(super) externals: Vec<External>,
    pub(super) internals: Vec<Section<'a>>,
    /// Absent if the text is only a header, which is all that a project keeps of a file for clients.
    pub(super) main: Option<Section<'a>>,
}

struct Heading<'a> {
    line: u32,
    name: &'a str,
    fields: Vec<(&'a str, Literal<'a>)>,
}

impl<'a> Heading<'a> {
    fn read(reader: &mut Reader<'a>) -> Parsed<Self> {
        reader.expect(b'[')?;
        let mut heading = Self { line: reader.line, name: reader.word("the name of a section")?, fields: Vec::new() };
        while !reader.accept(b']') {
            let name = reader.word("`]`")?;
            reader.expect(b'=')?;
            heading.fields.push((name, reader.value()?));
        }
        Ok(heading)
    }

    fn fail<T>(&self, problem: impl Into<String>) -> Parsed<T> {
        Err(SyntaxError { line: self.line, problem: problem.into() })
    }

    fn field(&self, name: &str) -> Option<&Literal<'a>> {
        self.fields.iter().rfind(|(own, _)| *own == name).map(|(_, value)| value)
    }

    fn text(&self, name: &str) -> Parsed<String> {
        match self.field(name).and_then(Literal::as_id) {
            Some(text) if !text.is_empty() => Ok(text.into_owned()),
            _ => self.fail(format!("`[{}]` has no `{name}`", self.name)),
        }
    }

    fn check_format(&self) -> Parsed<()> {
        match (self.name, self.field("format")) {
            ("gd_resource", None) => Ok(()),
            ("gd_resource", Some(Literal::Int(format))) if FORMATS.contains(format) => Ok(()),
            ("gd_resource", Some(Literal::Int(format))) if format < FORMATS.start() => {
                self.fail(format!("the file has format {format} of Godot 3; open and save it in Godot 4"))
            }
            ("gd_resource", _) => self.fail("the file has a format that is newer than that of Godot 4.6"),
            ("gd_scene", _) => self.fail("this is a scene, not a resource"),
            _ => self.fail("expected `[gd_resource]` at the start of the file"),
        }
    }
}

/// Removes what editors and Git change on Windows, so that every checkout has the same values.
pub(super) fn normalise(text: &str) -> Parsed<Cow<'_, str>> {
    let fail = |line: usize, problem: String| Err(SyntaxError { line: line as u32, problem });
    if BINARY_SIGNATURES.iter().any(|signature| text.starts_with(signature)) {
        return fail(1, SAVE_AS_TEXT.into());
    }
    if text.len() > RESOURCE_MAX_BYTES {
        let limit = RESOURCE_MAX_BYTES >> 20;
        return fail(1, format!("the file exceeds the limit of {limit} MiB; save embedded art as files of its own"));
    }
    if let Some(at) = text.find('\0').or_else(|| text.find(char::REPLACEMENT_CHARACTER)) {
        return fail(text[..at].split('\n').count(), "the file is not UTF-8; save it as UTF-8, as Godot does".into());
    }
    let text = text.trim_start_matches('\u{feff}');
    Ok(if text.contains('\r') { text.replace("\r\n", "\n").into() } else { text.into() })
}

fn properties<'a>(reader: &mut Reader<'a>) -> Parsed<Vec<Property<'a>>> {
    let mut properties = Vec::new();
    loop {
        let next = reader.peek();
        let line = reader.line;
        let name = match next {
            None | Some(b'[') => return Ok(properties),
            Some(b'"') => reader.string()?,
            Some(byte) if matches!(byte, b'=' | b',') || reader.is_at_conflict() => {
                return reader.expected("the name of a property");
            }
            Some(_) => reader.take_while(|byte| byte > b' ' && byte != b'=').into(),
        };
        if !reader.accept(b'=') {
            return Err(SyntaxError { line, problem: format!("expected `=` after `{}`", excerpt(&name)) });
        }
        properties.push(Property { line, name, value: reader.value()? });
    }
}

impl<'a> Document<'a> {
    pub(super) fn parse(text: &'a str) -> Parsed<Self> {
        let reader = &mut Reader::new(text);
        if reader.peek() != Some(b'[') {
            return reader.expected("`[gd_resource]`");
        }
        let header = Heading::read(reader)?;
        header.check_format()?;
        let mut file = Self { class: header.text("type")?, externals: Vec::new(), internals: Vec::new(), main: None };
        while reader.peek().is_some() {
            let heading = Heading::read(reader)?;
            let line = heading.line;
            match heading.name {
                _ if file.main.is_some() => return heading.fail("no section can follow `[resource]`"),
                "ext_resource" if file.internals.is_empty() => file.externals.push(External {
                    line,
                    id: heading.text("id")?,
                    class: heading.text("type")?,
                    path: heading.text("path")?,
                    uid: heading.text("uid").ok(),
                }),
                "sub_resource" => file.internals.push(Section {
                    line,
                    id: heading.text("id")?,
                    class: heading.text("type")?,
                    properties: properties(reader)?,
                }),
                "resource" => {
                    let properties = properties(reader)?;
                    file.main = Some(Section { line, id: String::new(), class: file.class.clone(), properties });
                }
                other => return heading.fail(format!("a resource cannot have `[{}]` here", excerpt(other))),
            }
        }
        if file.main.is_none() && !(file.externals.is_empty() && file.internals.is_empty()) {
            return reader.expected("`[resource]`");
        }
        Ok(file)
    }
}
