//! [`NestedNames`], the tree of the field names that the option `flatten` has met.
//!
//! What follows from a name is derived once and kept in its node, so that a known field reaches its slot
//! without its name being joined or searched. The tree grows from the records and not from the columns,
//! because the option `names` gives a column any number of spellings.
//!
//! Invariant: between two rows, a tree with more than [`NAMES_MAX`] nodes is discarded.

use std::borrow::Cow;
use std::collections::HashMap;
use std::rc::Rc;

use foldhash::fast::RandomState;

use crate::decode::error::RecordError;
use crate::decode::object::{FieldList, ObjectReader};
use crate::decode::schema::Schema;
use crate::decode::varying::NAMES_MAX;

/// The names in the rows of one table mapping.
#[derive(Default)]
pub(super) struct NestedNames<'b> {
    pub(super) top_level: SiblingNames<'b>,
    /// The number of nodes at all levels.
    pub(super) count: usize,
}

impl NestedNames<'_> {
    /// Forgets all names if there are too many.
    #[inline]
    pub(super) fn limit(&mut self) {
        if self.count > NAMES_MAX {
            *self = Self::default();
        }
    }
}

/// The nodes for the fields of one object.
#[derive(Default)]
pub(super) struct SiblingNames<'b> {
    pub(super) nodes: Vec<NameNode<'b>>,
    indices: HashMap<Cow<'b, str>, usize, RandomState>,
}

impl<'b> SiblingNames<'b> {
    /// Returns the index of the node for a name. A new node comes from `create`, and is added to `count`.
    #[inline]
    // A name that is borrowed from the record must be kept without a copy.
    #[allow(clippy::ptr_arg)]
    pub(super) fn index(
        &mut self,
        name: &Cow<'b, str>,
        count: &mut usize,
        create: impl FnOnce() -> NameNode<'b>,
    ) -> usize {
        if let Some(index) = self.indices.get(&**name) {
            return *index;
        }

        *count += 1;
        self.indices.insert(name.clone(), self.nodes.len());
        self.nodes.push(create());
        self.nodes.len() - 1
    }
}

/// What is known about the field at one path.
pub(super) struct NameNode<'b> {
    /// The names on the path, with the separator between them.
    pub(super) joined: String,
    /// The slot with that name. It is an error if the name matches several.
    pub(super) slot: Result<Option<usize>, RecordError>,
    /// The column whose field path names that slot.
    pub(super) literal_column: Option<usize>,

    // The later members are derived when they are first needed.
    /// Whether an object with that name has fields that fill slots.
    pub(super) opens: Option<bool>,
    /// The slots that a null clears, with the schema of the field for which that holds.
    pub(super) cleared: Option<(Option<&'b Schema>, Vec<usize>)>,
    pub(super) object: Option<Box<OpenedObject<'b>>>,
}

impl NameNode<'_> {
    pub(super) fn new(joined: String) -> Self {
        Self { joined, slot: Ok(None), literal_column: None, opens: None, cleared: None, object: None }
    }
}

/// What is known about the objects at one path.
pub(super) struct OpenedObject<'b> {
    pub(super) reader: ObjectReader<'b>,
    pub(super) fields: SiblingNames<'b>,
    /// The fields of the last object.
    list: Option<Rc<FieldList<'b>>>,
    /// The index of the node for each of them.
    pub(super) indices: Vec<usize>,
}

impl<'b> OpenedObject<'b> {
    pub(super) fn new() -> Self {
        Self { reader: ObjectReader::new(), fields: SiblingNames::default(), list: None, indices: Vec::new() }
    }

    /// Makes `indices` those of a list of fields. The other arguments are as for [`SiblingNames::index`].
    #[inline]
    pub(super) fn select(
        &mut self,
        list: &Rc<FieldList<'b>>,
        count: &mut usize,
        create: impl Fn(&str) -> NameNode<'b>,
    ) {
        if self.list.as_ref().is_some_and(|last| Rc::ptr_eq(last, list)) {
            return;
        }

        self.list = Some(Rc::clone(list));
        self.indices.clear();
        self.indices.extend(list.names.iter().map(|name| self.fields.index(name, count, || create(name))));
    }
}
