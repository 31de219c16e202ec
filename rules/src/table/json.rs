//! Reads a JSON table as Godot teams write it: a list of rows, an object with a row for each id, or a single row.

use std::collections::{BTreeMap, BTreeSet};

use jsonc_parser::ast::{Object, ObjectProp, Value};
use jsonc_parser::common::Ranged;
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};
use serde_json::Value as Json;

use super::keys::{Keys, field_of, is_note};
use super::{Fault, ID, Row, RowType, csv};
use crate::schema::{Definition, JsonError, Kind, Type, plain_name};
use crate::spelling::suggest;

/// Names the row whose values a row starts with, as in the addon GLoot.
const INHERITS: &str = "inherits";
const INHERITANCE_MAX: usize = 32;
/// Serializers put the fields of an object under this key, next to their own data.
const PROPERTIES: &str = "properties";
const NESTING_MAX: usize = 64;
const SHAPES: &str = "expected a list of rows, an object with a row for each id, or one row";

/// What Godot's own parser accepts, because clients may read the same file.
const SYNTAX: ParseOptions = ParseOptions {
    allow_trailing_commas: true,
    allow_bare_decimal_point_numbers: true,
    allow_comments: false,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_single_quoted_strings: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

/// A row, with the id that its place gives it.
struct Entry<'a> {
    key: Option<&'a str>,
    value: &'a Value<'a>,
}

struct Reader<'a> {
    row_type: &'a RowType<'a>,
    /// The offset of each line.
    lines: Vec<usize>,
}

/// Passes each row to `add` until that returns false. A single row without an id gets the file's name as its id.
pub(super) fn read(
    (path, text): (&'static str, &str),
    row_type: &RowType<'_>,
    keys: &mut Keys,
    add: &mut dyn FnMut(Row<'_>) -> bool,
) -> Result<(), Fault> {
    let parsed = parse_to_ast(text, &CollectOptions::default(), &SYNTAX).map_err(|error| {
        let place = format!("line {}, column {}", error.line_display(), error.column_display());
        let found = text.get(error.range().start..).and_then(|rest| rest.lines().next()).unwrap_or_default();
        Fault::new(place, format!("{}, at `{found:.40}`", error.kind().to_string().to_lowercase()))
    })?;
    let root = parsed.value.ok_or_else(|| Fault::new("line 1", format!("the file is empty; {SHAPES}")))?;
    let lines = [0].into_iter().chain(text.match_indices('\n').map(|(at, _)| at + 1)).collect();
    let reader = Reader { row_type, lines };
    reader.check_keys(&root, 0)?;
    let entries = reader.entries(&root)?;
    let by_id = BTreeMap::from_iter(entries.iter().filter_map(|entry| Some((entry.id()?, entry.value))));
    let is_single = matches!(&entries[..], [Entry { key: None, .. }]) && !has_list(&root, &entries[0]);
    for (number, entry) in (1..).zip(&entries) {
        let properties = reader.properties(entry.value, &by_id)?;
        let place = |path: &[String]| {
            let row = entry.key.map_or_else(|| number.to_string(), |key| format!("`{key:.64}`"));
            let Some(field) = path.first() else { return (format!("{} (row {row})", reader.line(entry.value)), 0) };
            let value = find(properties.values().copied(), path).unwrap_or(entry.value);
            (format!("{} (row {row}, {field})", reader.line(value)), 1)
        };
        let mut values = Json::Object(properties.iter().map(|(key, it)| ((*key).into(), json(&it.value))).collect());
        let unused = |key: &[String]| {
            let value = find(properties.values().copied(), key).unwrap_or(entry.value);
            (path, reader.line(value))
        };
        let fitted = keys.fit(row_type, &mut values, &unused).and_then(|()| check_id(entry.key, &values));
        let key = if is_single { Some(super::stem(path)) } else { entry.key };
        let texts = || {
            let fields = properties.iter().filter_map(|(key, it)| Some((field_of(reader.definition(), key)?, it)));
            let mut fields = Vec::from_iter(fields);
            fields.sort_by_key(|(field, _)| field.number);
            fields.into_iter().map(|(field, it)| (field.name.as_str(), it.value.text(text))).collect()
        };
        if !add(Row { values: fitted.map(|()| values), key, place: &place, texts: &texts }) {
            break;
        }
    }
    Ok(())
}

/// Whether the only entry is an element of a list, and not the file's own object.
fn has_list(root: &Value<'_>, entry: &Entry<'_>) -> bool {
    let wrapped = root.as_object().and_then(|object| object.get(PROPERTIES));
    entry.value.range() != root.range() && wrapped.is_none_or(|it| it.value.range() != entry.value.range())
}

/// A client would find the row by its key, and the server by its `id`.
fn check_id(key: Option<&str>, values: &Json) -> Result<(), JsonError> {
    let (Some(key), Some(id)) = (key, values.get(ID)) else { return Ok(()) };
    if id.as_str().map_or_else(|| id.to_string(), str::to_owned) == key {
        return Ok(());
    }
    Err(JsonError::new(format!("the row's key is {key:?}, but its id is {id}; leave the id out")).within(ID))
}

impl<'a> Entry<'a> {
    fn id(&self) -> Option<&'a str> {
        self.key.or_else(|| Some(&*self.value.as_object()?.get_string(ID)?.value))
    }
}

impl Reader<'_> {
    fn line(&self, node: &impl Ranged) -> String {
        format!("line {}", self.lines.partition_point(|start| *start <= node.start()))
    }

    /// Godot would silently take the last value of a repeated key.
    fn check_keys(&self, value: &Value<'_>, depth: usize) -> Result<(), Fault> {
        if depth > NESTING_MAX {
            return Err(Fault::new(self.line(value), format!("the nesting exceeds the limit of {NESTING_MAX}")));
        }
        let mut seen = BTreeMap::new();
        for property in value.as_object().iter().flat_map(|object| &object.properties) {
            let key = property.name.as_str();
            if let Some(first) = seen.insert(key, property) {
                let problem = format!("the key {key:?} is already used in {}", self.line(first));
                return Err(Fault::new(self.line(property), problem));
            }
            self.check_keys(&property.value, depth + 1)?;
        }
        value.as_array().iter().flat_map(|array| &array.elements).try_for_each(|it| self.check_keys(it, depth + 1))
    }

    fn definition(&self) -> &Definition {
        self.row_type.definition()
    }

    fn field_type(&self, key: &str) -> Option<&Type> {
        let key = plain_name(key);
        self.definition().fields.iter().find(|field| plain_name(&field.name) == key).map(|field| &field.ty)
    }

    /// Whether a property can be the value of a field. An id may also happen to be the name of one.
    fn is_field(&self, property: &ObjectProp<'_>) -> bool {
        let Some(ty) = self.field_type(property.name.as_str()) else { return false };
        let takes_object = match csv::element(ty) {
            Type::Named(name) => self.row_type.types.definitions[name].kind != Kind::Enum,
            Type::Map(..) => true,
            Type::Scalar(_) | Type::Optional(_) | Type::List(_) => false,
        };
        takes_object || property.value.as_object().is_none()
    }

    fn entries<'a>(&self, root: &'a Value<'a>) -> Result<Vec<Entry<'a>>, Fault> {
        let unnamed = |value| Entry { key: None, value };
        let object = match root {
            Value::Array(rows) => return Ok(rows.elements.iter().map(unnamed).collect()),
            Value::Object(object) => object,
            _ => return Err(Fault::new(self.line(root), SHAPES)),
        };
        if let Some(row) = self.wrapped_row(object) {
            return Ok(vec![unnamed(row)]);
        }
        let is_data = |it: &&ObjectProp<'_>| it.value.as_object().is_some() || !is_note(it.name.as_str());
        let all = Vec::from_iter(object.properties.iter().filter(is_data));
        let (objects, others): (Vec<&ObjectProp<'_>>, Vec<_>) =
            all.iter().copied().partition(|it| it.value.as_object().is_some());
        if others.iter().any(|it| self.is_field(it)) || (!all.is_empty() && all.iter().all(|it| self.is_field(it))) {
            return Ok(vec![unnamed(root)]);
        }
        // As in `{"version": 2, "items": […]}`.
        let lists = Vec::from_iter(others.iter().filter_map(|it| it.value.as_array()));
        match (&lists[..], others.first()) {
            ([rows], _) if objects.is_empty() => Ok(rows.elements.iter().map(unnamed).collect()),
            (_, Some(other)) => {
                let problem = format!("{:?} is neither a row nor a field; {SHAPES}", other.name.as_str());
                Err(Fault::new(self.line(*other), format!("{problem} with {}", self.definition().names())))
            }
            (_, None) => Ok(objects.iter().map(|it| Entry { key: Some(it.name.as_str()), value: &it.value }).collect()),
        }
    }

    /// The row under [`PROPERTIES`], if no other key has a field or a row.
    fn wrapped_row<'a>(&self, object: &'a Object<'a>) -> Option<&'a Value<'a>> {
        let has_fields = |it: &ObjectProp<'_>| {
            it.value.as_object().is_some_and(|row| row.properties.iter().any(|inner| self.is_field(inner)))
        };
        let row = object.get(PROPERTIES)?;
        // Slay-The-Robot says there how a mod changes each field.
        let is_beside = |it: &ObjectProp<'_>| matches!(it.name.as_str(), PROPERTIES | "patch_data") || !has_fields(it);
        let is_wrapper = object.properties.iter().all(|it| !self.is_field(it) && is_beside(it));
        (is_wrapper && has_fields(row)).then_some(&row.value)
    }

    /// The properties of a row, and those that it inherits.
    fn properties<'a>(
        &self,
        mut row: &'a Value<'a>,
        by_id: &BTreeMap<&str, &'a Value<'a>>,
    ) -> Result<BTreeMap<&'a str, &'a ObjectProp<'a>>, Fault> {
        let mut properties = BTreeMap::new();
        let mut bases = BTreeSet::new();
        loop {
            let Value::Object(object) = row else {
                let problem = format!("expected a row, which is an object with {}", self.definition().names());
                return Err(Fault::new(self.line(row), problem));
            };
            for property in object.properties.iter().filter(|it| bases.is_empty() || it.name.as_str() != ID) {
                properties.entry(property.name.as_str()).or_insert(property);
            }
            if self.field_type(INHERITS).is_some() {
                return Ok(properties);
            }
            let Some(inherits) = properties.remove(INHERITS) else { return Ok(properties) };
            let fault = |problem: String| Fault::new(self.line(inherits), problem);
            let id = inherits.value.as_string_lit().ok_or_else(|| fault(format!("`{INHERITS}` must be an id")))?;
            let id = &*id.value;
            let unknown = || fault(format!("there is no row `{id}` to inherit{}", suggest(id, by_id.keys().copied())));
            row = by_id.get(id).ok_or_else(unknown)?;
            if !bases.insert(id) {
                return Err(fault(format!("`{id}` inherits from itself")));
            } else if bases.len() > INHERITANCE_MAX {
                return Err(fault(format!("the chain of inherited rows exceeds the limit of {INHERITANCE_MAX}")));
            }
        }
    }
}

/// The innermost value on a path of fields. The path has no positions in lists, so it ends at one.
fn find<'a>(mut properties: impl Iterator<Item = &'a ObjectProp<'a>>, path: &[String]) -> Option<&'a Value<'a>> {
    let (field, rest) = path.split_first()?;
    let field = plain_name(field);
    let value = &properties.find(|it| plain_name(it.name.as_str()) == field)?.value;
    let inner: Option<&[ObjectProp<'a>]> = value.as_object().map(|object| &object.properties[..]);
    Some(inner.and_then(|inner| find(inner.iter(), rest)).unwrap_or(value))
}

fn number(text: &str) -> Option<Json> {
    let whole = text.parse::<i64>().map(Json::from).or_else(|_| text.parse::<u64>().map(Json::from));
    whole.ok().or_else(|| serde_json::Number::from_f64(text.parse().ok()?).map(Json::Number))
}

/// A number that is too large stays text, and is refused with the field's range.
fn json(value: &Value<'_>) -> Json {
    match value {
        Value::NullKeyword(_) => Json::Null,
        Value::BooleanLit(flag) => flag.value.into(),
        Value::StringLit(text) => text.value.as_ref().into(),
        Value::NumberLit(literal) => number(literal.value).unwrap_or_else(|| literal.value.into()),
        Value::Array(array) => array.elements.iter().map(json).collect(),
        Value::Object(object) => object.properties.iter().map(|it| (it.name.as_str(), json(&it.value))).collect(),
    }
}
