//! The history of the cells that players have changed, and the reverts of game masters.
//!
//! A player's edit marks its cell in the chunk. An edit that no character has caused is recorded only if it replaces a
//! marked value, so the game's own work adds at most one row for each edit of a player. That row has no author and no
//! values, and neither have those of an erased player. They only protect their cells from a revert.
//!
//! | File | Job |
//! |---|---|
//! | `journal.rs` | a region finds the author of an edit, and sends the edit on |
//! | `store.rs` | the service that has a key for each block of cells, and deletes old and erased edits |
//! | `read.rs` | the history of one cell, and a player's export |
//! | `revert.rs` | finds the edits to undo, block by block |
//! | `undo.rs` | a region undoes them |
//! | `report.rs` | the result of a revert |

pub(crate) mod journal;
mod read;
mod report;
mod revert;
pub(crate) mod store;
mod undo;

use std::time::Duration;

use crate::instances::registry;
use crate::instances::travel::WORLD_CODE;
use crate::limits::CELL_HISTORY_KEPT;
use crate::mail::instance::Name;
use crate::{App, Message, Result, Rules, ServiceCtx, Time};

struct Retention(Duration);

impl App {
    /// Sets how long the history of cells keeps an edit, which is 30 days by default.
    pub fn keep_cell_history_for(&mut self, age: Duration) -> &mut Self {
        self.track_setting("retention of the history of cells", format_args!("{} s", age.as_secs()));
        self.untracked_setting(Retention(age))
    }
}

impl Rules {
    fn cell_history_kept(&self) -> Duration {
        self.setting::<Retention>().map_or(CELL_HISTORY_KEPT, |retention| retention.0)
    }
}

pub(super) fn add_commands(app: &mut App) {
    app.plugin(read::register).plugin(revert::register);
}

/// Edits before this time have expired, even if they are not deleted yet.
fn kept_since(cx: &ServiceCtx<'_>) -> Time {
    Time::from_unix_ms(cx.now().unix_ms().saturating_sub(crate::time::millis(cx.rules.cell_history_kept())))
}

/// A map or an instance. The default is the main map.
#[derive(Message, Clone, Default)]
struct Site {
    name: Option<Name>,
    serial: u64,
}

impl Site {
    /// `map` names a template if `instance` is given. It must run in the registry of instances.
    fn find(cx: &ServiceCtx<'_>, map: Option<&str>, instance: Option<&str>) -> Result<Self> {
        let atlas = cx.rules.atlas();
        let is_template = |name| atlas.templates.named(name).is_ok_and(|(_, plan)| !plan.is_map);
        let name = match (map, instance) {
            (None, None) => return Ok(Self::default()),
            (None, Some(_)) => return crate::refuse("give the template of the instance as `map`"),
            (Some(template), Some(id)) => Name { template: atlas.templates.named(template)?.0, id: id.to_owned() },
            (Some(map), None) if atlas.code(map).is_err() && is_template(map) => {
                return crate::refuse(format!("{map} is a template, so give the id of an instance too (`--instance`)"));
            }
            (Some(map), None) => match atlas.code(map)? {
                WORLD_CODE => return Ok(Self::default()),
                template => Name { template, id: atlas.map(template).0.to_owned() },
            },
        };
        Ok(Self { serial: registry::serial_of(cx, &name)?, name: Some(name) })
    }
}
