//! The calls of the parent module, for [scripts](crate::dynamic). A template is named by the code of its parameters.

use std::collections::BTreeSet;

use super::registry::Despawn;
use super::{InstanceInfo, call, queries};
use crate::data::Encoded;
use crate::mail::instance::{Members, Name, Relay, Request};
use crate::mail::{Draft, Key, Mail};
use crate::{CharacterId, Forward, Message};

pub fn lead_with(who: Vec<CharacterId>, followers: Vec<CharacterId>, id: Key, parameters: &Encoded) -> Forward<()> {
    let mut ids = BTreeSet::from_iter(who);
    let followers = followers.into_iter().filter(|follower| ids.insert(*follower)).collect();
    let members = Some(Members { ids, followers, passage: None });
    request(id, parameters, members)
}

pub fn spawn(id: Key, parameters: &Encoded) -> Forward<InstanceInfo> {
    request(id, parameters, None)
}

fn request<R: Message>(id: Key, parameters: &Encoded, members: Option<Members>) -> Forward<R> {
    let request = Request::new(Name { template: parameters.code, id: id.text }, parameters.body.to_vec(), members);
    Forward::to(Draft::ToKey(Mail { is_personal: id.is_personal, ..request.mail() }, Request::NAME, None))
}

pub fn despawn(template: u32, id: String) -> Forward<InstanceInfo> {
    call(&Despawn { name: Name { template, id } })
}

pub fn show(template: u32, id: String) -> Forward<InstanceInfo> {
    call(&queries::Show { name: Name { template, id } })
}

pub fn send(template: u32, id: String, message: &Encoded) -> Forward<()> {
    call(&Relay { name: Name { template, id }, code: message.code, body: message.body.clone() })
}
