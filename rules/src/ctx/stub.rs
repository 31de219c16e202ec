//! A temporary stand-in for the behaviour version.

impl super::Ctx<'_> {
    pub(crate) fn behaviour(&self) -> u32 {
        if self.rules.app.name == "stored" { 1 } else { 2 }
    }
}
