//! The entities that map objects become.

use std::collections::BTreeMap;

use glam::{Vec3, Vec3Swizzles};

use super::at_zero;
use crate::data::Encoded;
use crate::{App, Bundle, Bytes, Ctx, Entity, MapObject, Message, OrRefuse, Result, Wall, WallHeight};

pub(crate) type Spawner = Box<dyn Fn(&MapObject) -> Result<Blueprint> + Send + Sync>;
type Spawn = Box<dyn Fn(&mut Ctx<'_>, Vec3) -> Result<Entity> + Send + Sync>;

/// The components for one object.
pub(crate) struct Blueprint {
    pub(crate) kind: u32,
    /// Their stored forms, by code.
    pub(crate) values: BTreeMap<u32, Bytes>,
    spawn: Spawn,
}

pub(crate) fn spawner<B: Bundle>(components: impl Fn(&MapObject) -> Result<B> + Send + Sync + 'static) -> Spawner {
    Box::new(move |object| {
        let bundle = components(object)?;
        let values = B::CODES.iter().copied().zip(bundle.stored().into_iter().map(Bytes::from)).collect();
        Ok(Blueprint { kind: B::CODES[0], values, spawn: Box::new(move |ctx, at| ctx.spawn_3d(at, bundle.copy())) })
    })
}

pub(crate) fn encoded_spawner(
    components: impl Fn(&MapObject) -> Result<Vec<Encoded>> + Send + Sync + 'static,
) -> Spawner {
    Box::new(move |object| {
        let all = components(object)?.into_boxed_slice();
        let kind = all.first().or_refuse("an entity needs at least one component")?.code;
        let values = all.iter().map(|it| (it.code, it.body.clone())).collect();
        Ok(Blueprint { kind, values, spawn: Box::new(move |ctx, at| ctx.spawn_encoded(at, &all)) })
    })
}

pub(crate) struct MapEntity {
    /// The code of its selector, and the object's id.
    pub(crate) key: u64,
    pub(crate) object: MapObject,
    pub(crate) blueprint: Blueprint,
    /// See [`App::add_map_object`].
    pub(crate) is_added: bool,
}

impl MapEntity {
    pub(crate) fn is_wall(&self, app: &App) -> bool {
        app.has_walls() && self.blueprint.values.contains_key(&Wall::CODE)
    }

    /// Its height is 0 unless the object has one.
    pub(crate) fn place(&self, app: &App) -> Vec3 {
        let at = self.object.position_3d();
        if self.is_wall(app) { at_zero(self.object.middle()).with_y(at.y) } else { at }
    }

    pub(crate) fn place_on_ground(&self, ctx: &Ctx<'_>) -> Result<Vec3> {
        let at = self.place(&ctx.rules.app);
        if self.object.heights.is_some() { Ok(at) } else { ctx.on_ground(at.xz()) }
    }

    pub(crate) fn wall_height(&self, app: &App) -> Option<WallHeight> {
        let [bottom, top] = self.object.heights?;
        (self.is_wall(app) && top > bottom).then_some(WallHeight { metres: top - bottom })
    }

    pub(crate) fn spawn(&self, ctx: &mut Ctx<'_>) -> Result<Entity> {
        let at = self.place_on_ground(ctx)?;
        let entity = (self.blueprint.spawn)(ctx, at)?;
        if let Some(height) = self.wall_height(&ctx.rules.app)
            && !ctx.has::<WallHeight>(entity)
        {
            ctx.insert(entity, height)?;
        }
        Ok(entity)
    }
}
