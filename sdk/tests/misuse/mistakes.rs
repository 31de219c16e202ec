//! Mistakes with the derives, each with a part of the error that the compiler must print. `check` compiles this file.

use std::collections::HashMap;

use marchland::prelude::*;

struct Plain;

#[derive(Component)]
struct Fields {
    scores: HashMap<u32, u32>, //~ `HashMap<u32, u32>` cannot be a field of a component or message
    index: usize,              //~ `usize` cannot be a field of a component or message
    plain: Plain,              //~ `Plain` cannot be a field of a component or message
    grid: Vec<Vec<u8>>,        //~ `Vec<Vec<u8>>` cannot be a field of a component or message
}

#[derive(Component)]
#[component(seen_by = party)] //~ expected `everyone`, `owner` or `server`
struct Audience;

#[derive(Component)]
struct Bag<T>(Vec<T>); //~ it cannot have generic parameters or lifetimes

#[derive(Message)]
struct Request;

#[derive(Component)]
#[component(from = Request)] //~ `Migrated: From<Request>` is not satisfied
struct Migrated;

fn main() {
    let mut app = App::new("mistakes");
    app.component::<Request>(); //~ `Request` is not a component
    app.resource::<Request>(); //~ `Request` is not a resource
    app.route("count", |_, _, count: u32| Ok(())); //~ `u32` is not a message
    app.map_object("wells", |_| Ok(Plain)); //~ `Plain` is not a component or a tuple of components
    app.plugin(Plain); //~ `Plain` is not a plugin
}
