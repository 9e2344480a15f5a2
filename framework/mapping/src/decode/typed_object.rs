//! Reads the fields of a [`TypedObject`] together with their schemas, without printing it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::rc::Rc;

use super::object::{FieldList, FieldValue, Object, ObjectReader};
use super::schema::Schema;
use crate::value::TypedObject;

/// Returns the value at a path below a typed object. The path must not be empty.
pub(super) fn below<'b>(
    object: &TypedObject<'b>,
    schema: Option<&'b Schema>,
    path: &[impl AsRef<str>],
) -> Option<FieldValue<'b>> {
    let (name, rest) = path.split_first()?;
    let nth = object.names.iter().position(|known| known == name.as_ref())?;

    // The object has exactly the fields of its schema, in their order.
    let schema = schema.and_then(Schema::fields).and_then(|fields| fields.get(nth)).map(|(_, of)| &**of);
    FieldValue { value: object.values[nth], schema }.below(rest)
}

/// Turns typed objects into [`Object`]s. Those of one type get the same list of fields.
#[derive(Default)]
pub(super) struct TypedObjectReader<'b> {
    /// The key is the address and the length of the names.
    lists: BTreeMap<(*const String, usize), Rc<FieldList<'b>>>,
}

impl<'b> TypedObjectReader<'b> {
    /// `buffers` provides the memory for the values.
    #[inline]
    pub(super) fn read(
        &mut self,
        typed: &TypedObject<'b>,
        schema: Option<&'b Schema>,
        buffers: &mut ObjectReader<'b>,
    ) -> Object<'b> {
        let names = typed.names;
        let new_list = || Rc::new(FieldList::new(names.iter().map(Cow::from).collect(), schema));
        let list = self.lists.entry((names.as_ptr(), names.len())).or_insert_with(new_list);

        let mut object = buffers.blank(list);
        object.values.copy_from_slice(typed.values);
        object
    }
}
