//! Random messages, for tests of codecs and of rules.

use serde_json::{Value as Json, json};

use super::{Kind, Scalar, Type, Types};
use crate::{Entity, Pcg};

const TEXTS: [&str; 6] = ["", "a", "hello there", "Grüße, 世界 🌍", "<b>\"quoted\"</b>", "line\nbreak"];

/// How far from its caller a random request usually names a cell.
const NEAR_CELLS: i32 = 3;

/// What is near the caller of a random request, and so is likely to pass a route's checks.
#[derive(Default)]
pub(crate) struct Surroundings {
    pub(crate) entities: Vec<Entity>,
    /// The caller's cell, in a game with layers.
    pub(crate) cell: Option<[i32; 2]>,
}

impl Types {
    /// A random, valid message of the named type. If `entities` is given, fields of that type mostly name one of them.
    pub fn sample(&self, type_name: &str, random: &mut Pcg, entities: Option<&[Entity]>) -> Vec<u8> {
        self.sample_near(type_name, random, &Surroundings { entities: entities.unwrap_or_default().into(), cell: None })
    }

    pub(crate) fn sample_near(&self, type_name: &str, random: &mut Pcg, near: &Surroundings) -> Vec<u8> {
        let mut sampler = Sampler { types: self, random, entities: &near.entities, cell: near.cell };
        let json = sampler.named(type_name);
        self.encode_json(type_name, &json).expect("a sample fits its type")
    }
}

struct Sampler<'a> {
    types: &'a Types,
    random: &'a mut Pcg,
    entities: &'a [Entity],
    cell: Option<[i32; 2]>,
}

impl Sampler<'_> {
    fn pick<'a, T>(&mut self, all: &'a [T]) -> &'a T {
        &all[self.random.below(all.len() as u32) as usize]
    }

    fn named(&mut self, name: &str) -> Json {
        if let Some(cell) = self.cell
            && self.types.value_type(name).is_some_and(|it| it.godot == "Vector2i")
            && self.random.below(8) > 0
        {
            let [x, y] = cell.map(|at| at - NEAR_CELLS + self.random.below(2 * NEAR_CELLS as u32 + 1) as i32);
            return json!({ "x": x, "y": y });
        }
        let definition = &self.types.definitions[name];
        let fields = match definition.kind {
            Kind::Enum => return definition.name_of(self.pick(&definition.fields).number).into(),
            Kind::Oneof => std::slice::from_ref(self.pick(&definition.fields)),
            Kind::Struct => &definition.fields,
        };
        fields.iter().map(|field| (field.name.clone(), self.value(&field.ty))).collect()
    }

    fn value(&mut self, ty: &Type) -> Json {
        let count = self.random.below(4);
        match ty {
            Type::Scalar(scalar) => self.scalar(*scalar),
            Type::Named(name) => self.named(name),
            Type::Optional(_) if count == 0 => Json::Null,
            Type::Optional(ty) => self.value(ty),
            Type::List(ty) => (0..count).map(|_| self.value(ty)).collect(),
            Type::Map(key, value) => {
                let text = |key: Json| key.as_str().map_or_else(|| key.to_string(), str::to_owned);
                (0..count).map(|_| (text(self.value(key)), self.value(value))).collect()
            }
        }
    }

    /// Half of the numbers are small, so that requests often pass the checks of their routes.
    fn scalar(&mut self, scalar: Scalar) -> Json {
        let choice = self.random.below(8);
        match (scalar, scalar.range()) {
            (Scalar::Entity, _) if choice > 0 && !self.entities.is_empty() => self.pick(self.entities).0.into(),
            (_, Some((min, max))) => {
                let any = min + i128::from(self.random.next_u64()) % (max - min + 1);
                let value = *self.pick(&[0, 1, 2, 3, min, max, any, any >> 20]);
                if min < 0 { (value as i64).into() } else { (value as u64).into() }
            }
            (Scalar::Bool, _) => (choice < 4).into(),
            (Scalar::F32 | Scalar::F64, _) => {
                let any = self.random.between(-100.0, 100.0);
                f64::from(*self.pick(&[0.0, 1.0, any, any.abs(), any * 1e10, any * 1e30])).into()
            }
            (Scalar::String, _) => (*self.pick(&TEXTS)).into(),
            _ => (0..choice).map(|_| self.random.below(256)).collect(),
        }
    }
}
