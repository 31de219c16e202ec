//! Talking to nearby players.

use marchland::prelude::*;

#[derive(Message)]
pub struct Say {
    pub words: String,
}

#[derive(Message)]
pub struct Said {
    pub who: String,
    pub words: String,
}

pub fn plugin(app: &mut App) {
    app.notify("chat.say", say).event::<Said>().plugin(rate_limit("chat.*", 5, Duration::from_secs(5)));
}

fn say(ctx: &mut Ctx, who: Entity, Say { words }: Say) -> Result {
    if words.is_empty() || words.len() > 200 || words.contains(char::is_control) {
        return refuse("say something, in at most 200 bytes");
    }
    ctx.tell(To::near(who), Said { who: ctx.name(who)?.to_owned(), words })
}
