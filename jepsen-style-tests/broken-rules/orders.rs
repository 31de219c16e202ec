//! Admin commands, in the convention for named commands.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use marchland_admin::call::NAMED;
use marchland_jepsen::broken::ORDER_ECHO;
use marchland_proto::codes::Code;
use marchland_region_core::{CodecError, Component, Context, Order, Reader, Refusal, Writer};
use serde_json::{Value, json};

use crate::Broken;

/// A number on an entity.
#[derive(Clone)]
pub struct Tally(u32);

impl Component for Tally {
    const TAG: u32 = 4711;
    const NAME: &'static str = "tally";

    fn put(&self, out: &mut Writer) {
        out.u32(self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(input.u32()?))
    }
}

pub fn run(ctx: &mut Context<'_, Broken>, order: Order<'_>) -> Result<Bytes, Refusal> {
    match order.code {
        ORDER_ECHO => Ok([order.body, b" from ", order.actor.as_bytes()].concat().into()),
        NAMED => named(ctx, &serde_json::from_slice(order.body).unwrap()).map(|result| result.to_string().into()),
        _ => Err(Refusal::unknown_action()),
    }
}

fn named(ctx: &mut Context<'_, Broken>, call: &Value) -> Result<Value, Refusal> {
    let Some(command) = call["command"].as_str() else {
        return Ok(json!([{ "name": "add", "character": true, "arguments": { "by": "u32" } }]));
    };
    // Without a character, the command is for the region's first entity.
    let name = call["character"].as_str();
    let entity = ctx.entities().find(|view| name.is_none_or(|name| *view.identity.name == *name));
    let entity = entity.ok_or(Refusal { code: Code::NotAdmitted, body: Bytes::new() })?.identity.entity;
    let tally =
        ctx.get::<Tally>(entity).map_or(0, |tally| tally.0) + call["arguments"]["by"].as_u64().unwrap_or(0) as u32;
    ctx.set(entity, Tally(tally));
    match command {
        "add" => Ok(json!({ "tally": tally })),
        "log" => {
            tracing::debug!("too fine");
            tracing::info!(tally, "logged \x1b[2J{}", call["arguments"]["mark"]);
            Ok(Value::Null)
        }
        "static" => {
            static CALLS: AtomicU32 = AtomicU32::new(0);
            ctx.set(entity, Tally(CALLS.fetch_add(1, Ordering::Relaxed)));
            Ok(Value::Null)
        }
        "hash_order" => {
            let order: Vec<u8> = (0..64).collect::<HashSet<u8>>().into_iter().collect();
            ctx.shout(entity, 1, order);
            Ok(Value::Null)
        }
        "panic" => panic!("planted in an admin command"),
        _ => Err(Refusal::because("not \x1b[2Jtoday")),
    }
}
