//! Derives a world's layout of service groups from its records.

use marchland_types::ServiceLayout;

use crate::storage::{ServiceSetup, ServiceSplit};

impl ServiceSetup {
    /// The groups that the world began with, and that its rules ask for.
    #[must_use]
    pub fn first_groups(&self) -> u32 {
        self.groups.saturating_sub(self.added)
    }

    /// The groups that have their keys.
    #[must_use]
    pub fn layout(&self) -> ServiceLayout {
        ServiceLayout::new(self.first_groups(), self.groups.saturating_sub(self.is_splitting.into()))
    }
}

impl ServiceSplit {
    /// The groups by which this one routes its messages.
    #[must_use]
    pub fn layout(&self) -> ServiceLayout {
        ServiceLayout::new(self.first_groups, self.groups)
    }
}
