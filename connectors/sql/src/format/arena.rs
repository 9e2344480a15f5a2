//! Where text lives that was made of a record, so that it is borrowed like the record's own bytes.

use std::sync::Arc;

use super::registered::Prepared;

/// Kept by whoever reads records, for as long as their cells are in use.
#[derive(Default)]
pub(crate) struct Arena {
    texts: typed_arena::Arena<u8>,
    schemas: typed_arena::Arena<Arc<Prepared>>,
}

impl Arena {
    pub(crate) fn keep(&self, text: &str) -> &str {
        self.texts.alloc_str(text)
    }

    pub(super) fn hold(&self, schema: Arc<Prepared>) -> &Prepared {
        self.schemas.alloc(schema)
    }
}
