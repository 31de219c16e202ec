//! The command `goods.assets`, from which the console's forms get their choices.

use super::ledger::Desk;
use crate::limits::MESSAGE_MAX_BYTES;
use crate::{App, Message, Result, ServiceCtx, Staff};

/// Room in a page for `next`.
const SPARE_BYTES: usize = 256;

#[derive(Message)]
#[message(name = "MarchlandListAssets")]
struct List {
    /// `next` of the previous page.
    from: Option<String>,
}

#[derive(Message)]
#[message(name = "MarchlandListedAsset")]
struct Listed {
    id: String,
    name: Option<String>,
    /// It can still be confiscated, but not granted.
    is_retired: bool,
}

#[derive(Message, Default)]
#[message(name = "MarchlandListedAssets")]
struct Page {
    assets: Vec<Listed>,
    next: Option<String>,
}

pub(super) fn register(app: &mut App) {
    app.added_command(Staff::Viewer, "goods.assets", list);
}

fn list(cx: &mut ServiceCtx<'_>, _: &mut Desk, List { from }: List) -> Result<Page> {
    let assets = cx.assets()?;
    let from = from.unwrap_or_default();
    let mut page = Page::default();
    let mut size_bytes = SPARE_BYTES;
    for asset in assets.iter().skip_while(|asset| asset.id < from) {
        let is_retired = assets.check_mintable(&asset.id).is_err();
        let listed = Listed { id: asset.id.clone(), name: asset.name.clone(), is_retired };
        size_bytes += listed.encode().len() + 4;
        if size_bytes > MESSAGE_MAX_BYTES {
            page.next = Some(listed.id);
            break;
        }
        page.assets.push(listed);
    }
    Ok(page)
}
