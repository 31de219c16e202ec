//! Derives layouts from the declarations of classes.

use std::collections::BTreeMap;
use std::sync::Arc;

use marchland::engine::hash;
use marchland::schema::Scalar;
use marchland_gdscript::{ClassId, Compound, EnumId, Kind, Packed, Plain, Program, Type, Variable};

use super::naming::Declarations;
use super::options::{FieldOptions, NUMBER_MAX, field_options, stored_name};
use super::{Enum, Field, Form, Item, Layout, Migration, value_type};
use crate::limits::CLASS_NESTING_MAX;
use crate::mistake::Mistake;
use crate::names::{is_identifier, keep};
use crate::pack::RULES_FOLDER;
use crate::run::Env;

const STORABLE: &str = "use bool, int, float, String, a vector or a type like it, an enum, Entity, CharacterId, \
    ItemId, another class, or a typed container of these, such as `Array[int]` or `Dictionary[String, int]`";
const BY_REFERENCE: &str = "store its id or its `resource_path` as a String, and look the resource up when you need it";
const AS_RESOURCE: &str = "A class that is only a row of JSON can extend `Resource` instead, and then needs no types";
const NESTED: &str = "put the inner container into a class of its own, and store objects of that class";
const GENERATOR: &str = "store its `seed` and its `state` as ints, and give them to a new one in this order";
const RESOURCE: &str = "Resource";
const UNTYPED: &str = "give it a type, as in `health: int`, or write `:=` before its initial value";

#[derive(Clone, Default)]
pub(crate) struct Layouts {
    pub(crate) by_class: BTreeMap<ClassId, Arc<Layout>>,
    pub(crate) enums: BTreeMap<EnumId, Arc<Enum>>,
    /// The classes whose layouts are being derived, outermost first.
    open: Vec<ClassId>,
    declarations: Option<Arc<Declarations>>,
}

fn at(variable: &Variable<'_>, problem: String) -> Mistake {
    Mistake::new(variable.path, variable.line, problem)
}

fn is_same_family(a: Scalar, b: Scalar) -> bool {
    let family = |scalar| match scalar {
        Scalar::U8 | Scalar::U16 | Scalar::U32 | Scalar::U64 | Scalar::I8 | Scalar::I16 | Scalar::I32 => Scalar::I64,
        Scalar::F32 | Scalar::Time | Scalar::Duration => Scalar::F64,
        other => other,
    };
    family(a) == family(b)
}

fn engine_base(program: &Program, class: ClassId) -> Option<ClassId> {
    program.lineage(class).find(|base| program.is_engine(*base))
}

/// The objects of other engine classes have state that no variable shows.
fn has_only_variables(program: &Program, class: ClassId) -> bool {
    engine_base(program, class).is_none_or(|base| base != class && program.class(base).name == RESOURCE)
}

fn can_be_key(item: &Item) -> bool {
    match item {
        Item::Scalar(scalar) => *scalar != Scalar::Bytes,
        Item::Enum(_) => true,
        Item::Vector(kind) => value_type(*kind).described.is_flat(),
        Item::Message(_) => false,
    }
}

impl Layouts {
    fn declarations(&mut self, e: &Env<'_, '_, '_>) -> &Declarations {
        self.declarations.get_or_insert_with(|| Declarations::of(&e.values).into())
    }

    pub(crate) fn of_class(&mut self, e: &mut Env<'_, '_, '_>, class: ClassId) -> Result<Arc<Layout>, Mistake> {
        if let Some(known) = self.by_class.get(&class) {
            return Ok(known.clone());
        }
        let info = e.values.program.class(class);
        let here = |problem: String| Mistake::new(info.path, info.line, problem);
        if self.open.contains(&class) {
            let mistake = here(format!("class `{}` is stored, but contains itself", info.name));
            return Err(mistake.remedy("keep the nodes in one array, and let them refer to each other by index"));
        }
        if self.open.len() >= CLASS_NESTING_MAX {
            return Err(here(format!("stored classes are nested more than {CLASS_NESTING_MAX} deep")));
        }
        self.open.push(class);
        let layout = self.derive(e, class);
        self.open.pop();
        Ok(self.by_class.entry(class).insert_entry(layout?.into()).get().clone())
    }

    fn derive(&mut self, e: &mut Env<'_, '_, '_>, class: ClassId) -> Result<Layout, Mistake> {
        let program = e.values.program;
        let info = program.class(class);
        let resource_base = engine_base(program, class);
        let first_index = resource_base.map_or(0, |base| program.fields(base).len());
        let variables = program.fields(class);
        let options = field_options(&mut e.values, class)?;
        let initial = e.values.with_initial_values(e.host, class).map_err(|fault| e.mistake(fault.into(), class))?;
        let mut fields: Vec<Field> = Vec::new();
        let mut numbers = BTreeMap::new();
        for (index, variable) in (0..).zip(&variables).skip(first_index) {
            let options = options.get(variable.name).copied().unwrap_or_default();
            let number = options.number.unwrap_or(fields.last().map_or(1, |last| last.number + 1));
            if numbers.insert(number, variable.name).is_some() || number > NUMBER_MAX {
                let mistake = at(variable, format!("`{}` cannot have the number {number}", variable.name));
                return Err(mistake.remedy("give it a free `number` in `FIELDS`"));
            }
            let value = e.values.field(initial, index).map_err(|fault| e.mistake(fault.into(), class))?;
            let form = match self.form(e, variable, options)? {
                Form::One(item @ Item::Message(_)) if value.kind() == Kind::Nil => Form::Optional(item),
                Form::One(item) if options.is_optional => Form::Optional(item),
                form => form,
            };
            let default = match &form {
                Form::One(item) if variable.has_value => Some(e.encode_item(item, value).map_err(|failure| {
                    at(variable, format!("the initial value of `{}` cannot be stored: {failure}", variable.name))
                })?),
                Form::One(_) | Form::Optional(_) | Form::List(_) | Form::Map(..) => None,
            };
            let field = Field::new(variable.name, number, form, variable.ty);
            let field = Field {
                doc: variable.doc.to_owned(),
                bar: options.bar,
                default,
                has_setter: variable.has_setter,
                ..field
            };
            let mut initial = Vec::new();
            let is_plain = matches!(field.form, Form::One(Item::Scalar(_) | Item::Enum(_) | Item::Vector(_)));
            // A value that cannot be stored may never have to be.
            if is_plain || e.write_field(&field, false, value, &mut initial).is_err() {
                initial.clear();
            }
            fields.push(Field { initial, ..field });
        }
        let migration = self.migration(e, class)?;
        let version = migration.as_ref().map_or(1, |it| it.previous.version + 1);
        let path = keep(&format!("{} ({RULES_FOLDER}/{}:{})", info.name, info.path, info.line));
        let layout = Layout::new(stored_name(&mut e.values, class)?, path, fields);
        let api = &e.host.game.api;
        let bases = program.lineage(class).skip(1).filter(|base| !api.declares(*base) && !program.is_engine(*base));
        let bases = bases.filter_map(|base| stored_name(&mut e.values, base).ok()).collect();
        Ok(Layout {
            bases,
            names: self.declarations(e).of_class(program, class, layout.name),
            doc: info.doc.to_owned(),
            class: Some(class),
            resource_base,
            first_index: first_index as u32,
            migration,
            version,
            ..layout
        })
    }

    fn migration(&mut self, e: &mut Env<'_, '_, '_>, class: ClassId) -> Result<Option<Migration>, Mistake> {
        let program = e.values.program;
        // An inherited method does not count.
        if !program.methods(class).contains(&"migrate") {
            return Ok(None);
        }
        let Some(function) = program.method(class, "migrate") else { return Ok(None) };
        let mistake = |problem: &str| Mistake::new(function.path, function.line, problem);
        let is_valid = function.is_static && function.returns.base == Plain::Class(class);
        match function.parameters[..] {
            [Variable { ty: Type { base: Plain::Class(old), .. }, .. }] if is_valid => {
                let previous = self.of_class(e, old)?;
                if usize::from(previous.version) >= CLASS_NESTING_MAX {
                    return Err(mistake(&format!("a class can have at most {CLASS_NESTING_MAX} versions")));
                }
                let mut code_hash = hash(0, program.fingerprint(&function).as_bytes());
                // An edit of a file that it reads must be tried like one of its code.
                if program.reaches_files(&function) {
                    let texts = e.host.game.project.resources.iter().flat_map(|(path, text)| [&**path, text]);
                    code_hash = texts.map(str::as_bytes).fold(code_hash, hash);
                }
                Ok(Some(Migration { previous, class, code_hash }))
            }
            _ => {
                let remedy = format!("write `static func migrate(old: OldClass) -> {}`", program.class(class).name);
                Err(mistake("`migrate` must convert the previous version of its class").remedy(remedy))
            }
        }
    }

    /// How a parameter or a result is sent.
    pub(crate) fn form_of(&mut self, e: &mut Env<'_, '_, '_>, variable: &Variable<'_>) -> Result<Form, Mistake> {
        self.form(e, variable, FieldOptions::default())
    }

    fn form(
        &mut self,
        e: &mut Env<'_, '_, '_>,
        variable: &Variable<'_>,
        options: FieldOptions,
    ) -> Result<Form, Mistake> {
        let name = variable.name;
        let ty = variable.ty;
        if !is_identifier(name) {
            return Err(
                at(variable, format!("`{name}` cannot be stored or sent")).remedy("use ASCII letters in its name")
            );
        }
        if variable.has_getter {
            let mistake = at(variable, format!("`{name}` is stored or sent, so it cannot have a getter"));
            return Err(mistake.remedy("make it a function, or a plain variable that you keep up to date"));
        }
        if options.is_optional && ty.base != Plain::Any {
            return Err(
                at(variable, format!("`{name}` is optional")).remedy("make it a `Variant`, so that it can be null")
            );
        }
        let scalar = |scalar| Ok(Some(Item::Scalar(scalar)));
        let packed = |packed| match packed {
            Packed::Byte => Form::One(Item::Scalar(Scalar::Bytes)),
            Packed::Int32 => Form::List(Item::Scalar(Scalar::I32)),
            Packed::Int64 => Form::List(Item::Scalar(Scalar::I64)),
            Packed::Float32 => Form::List(Item::Scalar(Scalar::F32)),
            Packed::Float64 => Form::List(Item::Scalar(Scalar::F64)),
            Packed::String => Form::List(Item::Scalar(Scalar::String)),
            Packed::Vector2 => Form::List(Item::Vector(Kind::Vector2)),
            Packed::Vector3 => Form::List(Item::Vector(Kind::Vector3)),
            Packed::Vector4 => Form::List(Item::Vector(Compound::Vector4.into())),
            Packed::Color => Form::List(Item::Vector(Compound::Color.into())),
        };
        let mut item = |plain| match (self.item(e, variable, plain)?, options.scalar) {
            (None, Some(wanted)) if options.is_optional => scalar(wanted),
            (Some(Item::Scalar(own)), Some(wanted)) if is_same_family(own, wanted) => scalar(wanted),
            (Some(_), Some(_)) => Err(at(variable, format!("the `type` of `{name}` in `FIELDS` does not fit it"))),
            (item, _) => Ok(item),
        };
        let form = match ty.base {
            Plain::Of(Kind::Array) => item(ty.item)?.map(Form::List),
            Plain::Of(Kind::Dictionary) => match (item(ty.item)?, self.item(e, variable, ty.key)?) {
                (Some(item), Some(key)) if can_be_key(&key) => Some(Form::Map(key, item)),
                (Some(_), Some(_)) => {
                    let mistake = at(variable, format!("the keys of `{name}` cannot be stored"));
                    let remedy = "use a number, String, bool, an enum, a vector, Color, Entity, CharacterId or ItemId";
                    return Err(mistake.remedy(remedy));
                }
                _ => None,
            },
            Plain::Of(Kind::Packed(it)) if options.scalar.is_none() => Some(packed(it)),
            plain => item(plain)?.map(Form::One),
        };
        let type_name = e.values.program.type_name(ty);
        let has_resource = [ty.base, ty.key, ty.item]
            .into_iter()
            .any(|plain| matches!(plain, Plain::Class(class) if e.values.program.is_resource(class)));
        let remedy = match ty.base {
            Plain::Any => UNTYPED,
            _ if has_resource => BY_REFERENCE,
            _ if matches!(ty.item, Plain::Of(Kind::Array | Kind::Dictionary | Kind::Packed(_))) => NESTED,
            _ if type_name == "RandomNumberGenerator" => GENERATOR,
            _ => STORABLE,
        };
        let is_untyped = ty.base == Plain::Any || type_name == "Array" || type_name == "Dictionary";
        let is_in_class = is_untyped && self.open.last().is_some_and(|class| !e.values.program.is_resource(*class));
        let remedy = if is_in_class { format!("{remedy}. {AS_RESOURCE}") } else { remedy.to_owned() };
        form.ok_or_else(|| {
            at(variable, format!("`{name}` is stored or sent, so it cannot be a `{type_name}`")).remedy(remedy)
        })
    }

    fn item(
        &mut self,
        e: &mut Env<'_, '_, '_>,
        variable: &Variable<'_>,
        plain: Plain,
    ) -> Result<Option<Item>, Mistake> {
        let api = &e.host.game.api;
        let program = e.values.program;
        Ok(Some(match plain {
            Plain::Of(Kind::Bool) => Item::Scalar(Scalar::Bool),
            Plain::Of(Kind::Int) => Item::Scalar(Scalar::I64),
            Plain::Of(Kind::Float) => Item::Scalar(Scalar::F64),
            Plain::Of(Kind::String | Kind::StringName) => Item::Scalar(Scalar::String),
            Plain::Of(Kind::Packed(Packed::Byte)) => Item::Scalar(Scalar::Bytes),
            Plain::Of(kind) if kind.components() > 0 => Item::Vector(kind),
            Plain::Enum(id) => Item::Enum(self.enumeration(e, variable, id)?),
            Plain::Class(class) if let Some(id) = api.id_of(class) => Item::Scalar(id.scalar()),
            Plain::Class(class) if !has_only_variables(program, class) => return Ok(None),
            Plain::Class(class) if program.is_resource(class) => {
                Item::Message(self.of_class(e, class).map_err(|inner| {
                    let Variable { name, path, line, .. } = variable;
                    inner.remedy(format!("`{name}` ({RULES_FOLDER}/{path}:{line}) holds this resource; {BY_REFERENCE}"))
                })?)
            }
            Plain::Class(class) if self.by_class.contains_key(&class) || !api.declares(class) => {
                Item::Message(self.of_class(e, class)?)
            }
            Plain::Any | Plain::Script | Plain::Of(_) | Plain::Class(_) => return Ok(None),
        }))
    }

    fn enumeration(
        &mut self,
        e: &mut Env<'_, '_, '_>,
        variable: &Variable<'_>,
        id: EnumId,
    ) -> Result<Arc<Enum>, Mistake> {
        if let Some(known) = self.enums.get(&id) {
            return Ok(known.clone());
        }
        let program = e.values.program;
        let (name, members) = program.enumeration(id);
        let (names, origin) = self.declarations(e).of_enum(&mut e.values, id, keep(variable.path));
        let new = Enum::of_script(name, members, names, origin).ok_or_else(|| {
            at(variable, format!("the enum `{name}` cannot be stored or sent"))
                .remedy("give it at least one member, and use ASCII letters in its names")
        })?;
        Ok(self.enums.entry(id).insert_entry(new.into()).get().clone())
    }
}
