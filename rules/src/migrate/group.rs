//! Raises a service group whose record has a behaviour that this build no longer runs.
//!
//! A region's announcement usually does that. However, a due timer, a queued message or a call can come first, and so
//! can any job in a new world. Such a job runs with the oldest behaviour, and raises the group in the same commit.

use marchland_region_core::GroupId;
use marchland_types::behaviour::OLDEST;

use crate::service::behaviour::{Behaviour, record_key};
use crate::stored::encode;
use crate::{Message, ServiceCtx};

impl ServiceCtx<'_> {
    /// Ends every job, whether it has failed or not. It reads nothing more, so the job keeps all of its own limits.
    pub(crate) fn raise_old_group(&mut self) {
        if self.behaviour() > OLDEST || self.stored_behaviour() >= OLDEST {
            return;
        }
        self.write(record_key(), Some(encode(&Behaviour { version: OLDEST }).into()));
        let own = GroupId::service(self.conditions.world, self.conditions.group);
        let mut posts = Vec::from_iter(self.begin_indexes().map(|mail| (own, mail.encode().into())));
        // The group's own copy starts the migration of the ledger.
        posts.extend(self.announcements(OLDEST));
        // Channels keep their order, so each receiver of the job's messages is raised before it gets them.
        posts.append(&mut self.out.posts);
        self.out.posts = posts;
    }
}
