//! A game's content as a designer sees it, and random edits of it.

use marchland::{Pcg, Wall};

use crate::*;

pub const PLUGINS: [&str; 3] = ["mail", "market", "trade"];
/// No wall and no edge is near it.
pub const START: Vec2 = Vec2::new(18.0, 18.0);

/// The entity of a door or a chest.
#[derive(Component)]
pub struct Thing {
    pub label: u32,
}

/// The sum of the labels of the swamps that a character is in.
#[derive(Component, Default)]
pub struct Mud {
    pub depth: u32,
}

#[derive(Clone, Debug)]
pub struct Row {
    /// The current one comes last.
    pub ids: Vec<&'static str>,
    form: &'static str,
    is_retired: bool,
}

#[derive(Clone, Debug)]
struct Object {
    id: u32,
    class: &'static str,
    at: [i32; 2],
    label: u32,
}

#[derive(Clone, Debug)]
pub struct Map {
    pub name: &'static str,
    low: [i32; 2],
    high: [i32; 2],
    /// The corner of a solid square.
    rock: [i32; 2],
    objects: Vec<Object>,
}

#[derive(Clone, Debug)]
pub struct Design {
    /// The currency comes first.
    pub assets: Vec<Row>,
    /// The main map comes first.
    pub maps: Vec<Map>,
    pub is_retired: [bool; 3],
    deleted_assets: Vec<&'static str>,
    renamed_maps: Vec<[&'static str; 2]>,
    removed_maps: Vec<&'static str>,
    slots: u32,
    last_id: u32,
}

fn point(random: &mut Pcg, from: i32, count: u32) -> [i32; 2] {
    [(); 2].map(|()| from + random.below(count) as i32)
}

impl Map {
    fn new(name: &'static str) -> Self {
        let object = |(id, class)| Object { id, class, at: [6 * id as i32, 12], label: id };
        let objects = (2..).zip(["door", "chest", "swamp"]).map(object).collect();
        Self { name, low: [0; 2], high: [40; 2], rock: [2; 2], objects }
    }

    pub fn is_walkable(&self, at: Vec2) -> bool {
        let is_in =
            |low: [i32; 2], high: [i32; 2]| (0..2).all(|it| (low[it] as f32..high[it] as f32).contains(&at[it]));
        at.distance(START) < 3.0 || is_in(self.low, self.high) && !is_in(self.rock, self.rock.map(|it| it + 12))
    }

    pub fn mud_at(&self, at: Vec2) -> u32 {
        let touches = |it: &&Object| {
            let low = Vec2::from(it.at.map(|it| it as f32));
            it.class == "swamp" && at.clamp(low, low + 12.0).distance(at) < 0.32
        };
        self.objects.iter().filter(touches).map(|it| it.label).sum()
    }

    fn file(&self) -> Content {
        let [west, north] = self.low.map(|it| -it);
        let [width, height] = [0, 1].map(|axis| self.high[axis] - self.low[axis]);
        let centre = |it: i32| Vec2::new((it % width - west) as f32, (it / width - north) as f32) + 0.5;
        let tiles = Vec::from_iter((0..width * height).map(|it| if self.is_walkable(centre(it)) { "1" } else { "2" }));
        let is_inside = |it: &&Object| (0..2).all(|axis| (self.low[axis]..self.high[axis] - 1).contains(&it.at[axis]));
        let drawn = self.objects.iter().filter(|it| it.class == "swamp" || is_inside(it));
        let objects = String::from_iter(drawn.map(|Object { id, class, at: [x, y], label }| {
            let side = if *class == "swamp" { 12 } else { 1 + label % 2 };
            format!(
                "<object id='{id}' type='{class}' x='{x}' y='{y}' width='{side}' height='{side}'>\
                 <properties><property name='label' value='{label}'/></properties></object>"
            )
        }));
        let text = format!(
            "<map width='{width}' height='{height}' tilewidth='1' tileheight='1'><properties>\
             <property name='grown_west' value='{west}'/><property name='grown_north' value='{north}'/></properties>\
             <tileset firstgid='1' name='t' tilewidth='1' tileheight='1' tilecount='2' columns='0'><tile id='0'/>\
             <tile id='1'><properties><property name='solid' type='bool' value='true'/></properties></tile></tileset>\
             <layer name='ground' width='{width}' height='{height}'><data encoding='csv'>{}</data></layer>\
             <group offsetx='{west}' offsety='{north}'><objectgroup name='things'>{objects}</objectgroup>\
             <objectgroup name='spawn'><object id='1' name='start' x='18' y='18'/></objectgroup></group></map>",
            tiles.join(",")
        );
        Content { path: format!("{}.tmx", self.name).leak(), bytes: text.leak().as_bytes() }
    }

    fn edit(&mut self, random: &mut Pcg, id: u32) {
        let at = point(random, -5, 50);
        let index = random.below(self.objects.len() as u32 + 1) as usize;
        match (random.below(6), self.objects.get_mut(index)) {
            (0, _) => self.rock = point(random, 0, 28),
            (1, _) => {
                self.low = point(random, -12, 24);
                self.high = point(random, 24, 30);
            }
            (2 | 3, Some(object)) => object.at = at,
            (4, Some(object)) => object.label = id,
            (_, Some(_)) => _ = self.objects.remove(index),
            (_, None) => {
                self.objects.push(Object { id, class: ["door", "chest", "swamp"][id as usize % 3], at, label: id });
            }
        }
    }
}

impl Design {
    pub fn new() -> Self {
        let rows =
            [("gold", "currency"), ("wood", "stack"), ("stone", "stack"), ("sword", "unique"), ("axe", "unique")];
        Self {
            assets: rows.map(|(id, form)| Row { ids: vec![id], form, is_retired: false }).into(),
            maps: ["world", "cave", "inn"].map(Map::new).into(),
            is_retired: [false; 3],
            deleted_assets: Vec::new(),
            renamed_maps: Vec::new(),
            removed_maps: Vec::new(),
            slots: 12,
            last_id: 10,
        }
    }

    /// Some edits are mistakes, such as the merger of an item with an amount.
    pub fn edit(&mut self, random: &mut Pcg) {
        self.last_id += 1;
        let name = &*format!("new{}", self.last_id).leak();
        let asset = random.below(self.assets.len() as u32) as usize;
        let map = random.below(self.maps.len() as u32) as usize;
        match random.below(24) {
            0 | 1 => self.assets[asset].ids.push(name),
            2 if asset > 1 => {
                let merged = self.assets.remove(asset).ids;
                self.assets[asset - 1].ids.splice(..0, merged);
            }
            3 if asset > 0 => self.assets[asset].is_retired ^= true,
            4 if asset > 0 => self.deleted_assets.extend(self.assets.remove(asset).ids),
            5 => self.assets.push(Row { ids: vec![name], form: "stack", is_retired: false }),
            6 if map > 0 => self.renamed_maps.push([std::mem::replace(&mut self.maps[map].name, name), name]),
            7 if map > 0 => self.removed_maps.push(self.maps.remove(map).name),
            8 if self.maps.len() < 3 => self.maps.push(Map::new(name)),
            9 => self.is_retired[random.below(3) as usize] ^= true,
            10 => self.slots = 2 + random.below(20),
            11..16 => self.maps[0].edit(random, self.last_id),
            _ => self.maps[map].edit(random, self.last_id),
        }
    }

    pub fn game(&self) -> impl Plugin + use<> {
        let design = self.clone();
        move |app: &mut App| {
            design.add_economy(app);
            design.add_maps(app);
        }
    }

    fn add_economy(&self, app: &mut App) {
        fn add(app: &mut App, plugin: impl Plugin + Send + Sync + 'static, is_retired: bool) {
            _ = if is_retired { app.retire_plugin(plugin) } else { app.plugin(plugin) };
        }
        let rows = String::from_iter(self.assets.iter().map(|Row { ids, form, is_retired }| {
            let (id, former) = ids.split_last().unwrap();
            format!("{id},{form},{},{is_retired}\n", former.join(" "))
        }));
        app.assets(csv(&format!("id,form,was,retired\n{rows}")));
        self.deleted_assets.iter().for_each(|id| _ = app.retire(id));
        app.plugin(Inventory { slots: self.slots, ..Inventory::default() });
        let currency = self.assets[0].ids.last().unwrap();
        add(app, Mail::new(currency), self.is_retired[0]);
        add(app, Market { fee_percent: 0, ..Market::new(currency) }, self.is_retired[1]);
        add(app, Trade { reach_m: 20.0, ..Trade::default() }, self.is_retired[2]);
    }

    fn add_maps(&self, app: &mut App) {
        app.map(self.maps[0].file()).maps(self.maps[1..].iter().map(Map::file));
        self.renamed_maps.iter().for_each(|[old, new]| _ = app.rename_map(old, new));
        self.removed_maps.iter().for_each(|name| _ = app.remove_map(name, "world", Some("start")));
        let thing = |object: &MapObject| Ok(Thing { label: object.property("label")? });
        app.component::<Thing>()
            .map_object("chest", thing)
            .map_object("door", move |it| Ok((thing(it)?, Wall::of(it)?)));
        app.every_character::<Mud>().retire("door").retire("chest").retire("swamp");
        app.on_area_entered("swamp", |ctx, who, area| {
            ctx.insert(who, Mud { depth: ctx.get::<Mud>(who)?.depth + area.property::<u32>("label")? })
        });
        app.on_area_left("swamp", |ctx, who, area| {
            ctx.insert(who, Mud { depth: ctx.get::<Mud>(who)?.depth - area.property::<u32>("label")? })
        });
    }
}
