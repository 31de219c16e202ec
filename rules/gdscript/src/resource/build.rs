//! Makes values from literals.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use super::literal::{Construct, Literal, excerpt};
use crate::run::{Error, Evaluator, Fault, Value};
use crate::types::{Compound, Kind, Packed, Plain, Type};

/// The native stack of reading and building the deepest literal, in levels of a tree.
pub(super) const READING_HEIGHT: u32 = 160;
/// Of `str_to_var`. It also bounds the memory of the literal, which is up to 64 times that of its text.
const READING_STEPS_PER_BYTE: usize = 4;

/// Why a literal gives no value.
pub(super) enum Unbuilt {
    /// Godot would not read it either.
    Malformed(String),
    /// Godot has this type, but scripts do not.
    Unsupported(String),
    /// The cause has a place of its own, such as another file.
    Fault(Box<Fault>),
}

impl From<Box<Fault>> for Unbuilt {
    fn from(fault: Box<Fault>) -> Self {
        Self::Fault(fault)
    }
}

pub(super) type Built<T = Value> = Result<T, Unbuilt>;

pub(super) fn malformed<T>(problem: impl Into<String>) -> Built<T> {
    Err(Unbuilt::Malformed(problem.into()))
}

/// What `ExtResource`, `SubResource` and `Resource` stand for.
pub(super) trait References {
    fn find(&self, e: &mut Evaluator<'_>, reference: &Construct<'_>) -> Built;
}

pub(super) struct Builder<'b, 'e> {
    pub(super) e: &'b mut Evaluator<'e>,
    pub(super) references: &'b dyn References,
}

fn number(name: &str, literal: &Literal<'_>) -> Built<Value> {
    match *literal {
        Literal::Int(int) => Ok(Value::Int(int)),
        Literal::Float(float) => Ok(Value::Float(float)),
        _ => malformed(format!("`{name}` takes only numbers")),
    }
}

impl Builder<'_, '_> {
    pub(super) fn value(&mut self, literal: &Literal<'_>) -> Built {
        self.e.spend(1)?;
        Ok(match literal {
            Literal::Null => Value::Null,
            Literal::Bool(it) => Value::Bool(*it),
            Literal::Int(it) => Value::Int(*it),
            Literal::Float(it) => Value::Float(*it),
            Literal::String(text) => self.e.string(text)?,
            Literal::StringName(text) => self.text_as(Kind::StringName, text)?,
            Literal::HexColor(digits) => self.text_as(Compound::Color.into(), &format!("#{digits}"))?,
            Literal::Array(items) => self.array(Plain::Any, items)?,
            Literal::Dictionary(entries) => self.dictionary(Kind::Dictionary.into(), entries)?,
            Literal::Name(name) => return malformed(format!("expected a value, found `{}`", excerpt(name))),
            Literal::Construct(construct) => self.construct(construct)?,
        })
    }

    fn text_as(&mut self, kind: Kind, text: &str) -> Built {
        let text = self.e.string(text)?;
        Ok(self.e.coerce(kind, text)?)
    }

    fn values(&mut self, literals: &[Literal<'_>]) -> Built<Vec<Value>> {
        let mut values = Vec::with_capacity(literals.len());
        for literal in literals {
            values.push(self.value(literal)?);
        }
        Ok(values)
    }

    fn array(&mut self, item: Plain, items: &[Literal<'_>]) -> Built {
        let items = self.values(items)?;
        Ok(self.e.list(Type::array_of(item), items)?)
    }

    fn dictionary(&mut self, ty: Type, entries: &[Literal<'_>]) -> Built {
        let entries = self.values(entries)?;
        Ok(self.e.map(ty, entries.as_chunks().0)?)
    }

    fn construct(&mut self, construct: &Construct<'_>) -> Built {
        let Construct { name, parameters, arguments } = construct;
        match (*name, &parameters[..], &arguments[..]) {
            ("ExtResource" | "SubResource" | "Resource", ..) => self.references.find(self.e, construct),
            ("Array", [item], [Literal::Array(items)]) => {
                let item = self.type_parameter(item)?;
                self.array(item, items)
            }
            ("Dictionary", [key, item], [Literal::Dictionary(entries)]) => {
                let [key, item] = [self.type_parameter(key)?, self.type_parameter(item)?];
                self.dictionary(Type { key, item, ..Kind::Dictionary.into() }, entries)
            }
            ("NodePath", _, [Literal::String(path)]) => Ok(self.e.string(path)?),
            ("Callable", _, []) => Ok(self.e.zero(Kind::Callable.into())?),
            ("Object" | "Signal" | "RID" | "Projection", ..) => Err(Unbuilt::Unsupported((*name).into())),
            _ => match Kind::named(name) {
                Some(Kind::Packed(packed)) => self.packed(packed, construct),
                Some(kind) if kind.components() > 0 => self.with_components(kind, name, arguments),
                _ => malformed(format!("`{}(…)` is not a value of Godot 4", excerpt(name))),
            },
        }
    }

    fn type_parameter(&mut self, literal: &Literal<'_>) -> Built<Plain> {
        let Literal::Name(name) = *literal else {
            return match self.value(literal)? {
                Value::Class(class) => Ok(Plain::Class(class)),
                _ => malformed("expected a type or a script in the brackets"),
            };
        };
        Ok(match name {
            "Variant" => Plain::Any,
            "NodePath" => Plain::Of(Kind::String),
            "Script" | "GDScript" => Plain::Script,
            _ if let Some(kind) = Kind::named(name) => Plain::Of(kind),
            _ => self.e.program.engine_class(name).map_or(Plain::Of(Kind::Object), Plain::Class),
        })
    }

    fn with_components(&mut self, kind: Kind, name: &str, arguments: &[Literal<'_>]) -> Built {
        if arguments.len() != kind.components() {
            return malformed(format!(
                "a {kind} has {} numbers, but {} were found",
                kind.components(),
                arguments.len()
            ));
        }
        self.e.spend(arguments.len())?;
        let parts = arguments.iter().map(|it| Ok(number(name, it)?.number().unwrap_or_default()));
        Ok(self.e.with_components(kind, &parts.collect::<Built<Vec<_>>>()?)?)
    }

    fn packed(&mut self, packed: Packed, Construct { name, arguments, .. }: &Construct<'_>) -> Built {
        let kind = Kind::Packed(packed);
        let element = kind.element().unwrap_or(Kind::Nil);
        let items = match (packed, &arguments[..]) {
            (Packed::Byte, [Literal::String(encoded)]) => {
                self.e.spend(encoded.len())?;
                let Ok(bytes) = BASE64_STANDARD.decode(encoded.as_bytes()) else {
                    return malformed("the bytes are not valid Base64");
                };
                bytes.into_iter().map(|byte| Value::Int(byte.into())).collect()
            }
            (Packed::String, _) if arguments.iter().all(|it| matches!(it, Literal::String(_))) => {
                self.values(arguments)?
            }
            (Packed::String, _) => return malformed(format!("`{name}` takes only strings")),
            _ if element.components() == 0 => arguments.iter().map(|it| number(name, it)).collect::<Built<_>>()?,
            _ => {
                let elements = arguments.chunks(element.components());
                elements.map(|parts| self.with_components(element, name, parts)).collect::<Built<_>>()?
            }
        };
        Ok(self.e.list(kind.into(), items)?)
    }
}

struct NoReferences;

impl References for NoReferences {
    fn find(&self, _: &mut Evaluator<'_>, reference: &Construct<'_>) -> Built {
        Err(Unbuilt::Unsupported(reference.name.into()))
    }
}

impl Evaluator<'_> {
    /// `str_to_var`. As in Godot, it ignores what follows the value, and malformed text gives null.
    pub(crate) fn read_value(&mut self, text: &str) -> Result<Value, Box<Fault>> {
        self.spend(text.len().saturating_mul(READING_STEPS_PER_BYTE))?;
        self.descend(READING_HEIGHT, |e| {
            let Ok(literal) = super::literal::Reader::new(text).value() else { return Ok(Value::Null) };
            match (Builder { e, references: &NoReferences }).value(&literal) {
                Ok(value) => Ok(value),
                Err(Unbuilt::Malformed(_)) => Ok(Value::Null),
                Err(Unbuilt::Unsupported(_)) => {
                    Err(Error::Invalid("the text has a value of an unsupported type").into())
                }
                Err(Unbuilt::Fault(fault)) => Err(fault),
            }
        })
    }
}
