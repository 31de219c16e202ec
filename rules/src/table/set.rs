//! All tables of a game. The functions of layers share them, because those run without the rules at hand.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::{AnyTable, Table};
use crate::type_info::TypeInfo;
use crate::{Bytes, Error, Message, Result};

#[doc(hidden)]
#[derive(Clone, Default)]
pub struct Tables {
    /// Each with its hash.
    pub(crate) all: Vec<(Arc<dyn AnyTable>, u64)>,
    /// Their indexes, by the codes of their rows.
    pub(crate) by_code: BTreeMap<u32, Vec<usize>>,
}

fn missing(name: &'static str) -> Error {
    Error::NotRegistered { name, method: "table" }
}

#[doc(hidden)]
impl Tables {
    pub(crate) fn get<R: Message>(&self) -> Result<&Table<R>> {
        let found = self.all.iter().find_map(|(table, _)| (&**table as &dyn Any).downcast_ref());
        found.ok_or_else(|| missing(R::NAME))
    }

    pub(crate) fn share<R: Message>(&self) -> Result<Arc<Table<R>>> {
        let found = self.all.iter().find_map(|(table, _)| {
            let table: Arc<dyn Any + Send + Sync> = table.clone();
            table.downcast().ok()
        });
        found.ok_or_else(|| missing(R::NAME))
    }

    fn with_rows(&self, row: &TypeInfo) -> Result<&dyn AnyTable> {
        let found = self.by_code.get(&row.code).and_then(|indexes| indexes.first());
        found.map(|at| &*self.all[*at].0).ok_or_else(|| missing(row.name))
    }

    /// As plain protobuf.
    pub fn encoded_rows(&self, row: &TypeInfo) -> Result<Vec<Bytes>> {
        Ok(self.with_rows(row)?.encoded_rows())
    }

    pub fn encoded_row(&self, row: &TypeInfo, id: &str) -> Result<Option<Bytes>> {
        Ok(self.with_rows(row)?.encoded_row(id))
    }
}
