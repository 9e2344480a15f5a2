//! Takes out of a file all that says nothing of the wire, and notes the little of it that matters.
//!
//! Registries are more lenient than protoc: they take options that nothing declares, and fields such as `op` beside `__op`. Records of such a schema
//! can be read all the same. And the library reads an option's value by a recursion without a limit.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumOptions, FileDescriptorProto, MessageOptions,
    UninterpretedOption,
};
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor};
use protox::file::File;

use super::bundled;

type Hints = HashMap<String, String>;

/// All by full names.
#[derive(Default)]
pub(super) struct Notes {
    /// Files in which a plain scalar that is left out is zero.
    pub(super) proto3: HashSet<String>,
    /// Messages that only the compiler made, for `map<..>`.
    pub(super) unwritten: HashSet<String>,
    /// By field: the `params` of `confluent.field_meta`.
    pub(super) hints: HashMap<String, Hints>,
}

impl Notes {
    pub(super) fn take_from(&mut self, file: &mut FileDescriptorProto, is_text: bool) {
        if file.syntax.take_if(|syntax| syntax == "proto3").is_some() {
            self.proto3.insert(file.name().to_owned());
        }
        file.options = None;
        file.service.clear();
        file.extension.clear();
        file.enum_type.iter_mut().for_each(bare_enum);
        let package = file.package().to_owned();
        file.message_type.iter_mut().for_each(|message| self.message(message, &package, is_text));
    }

    fn message(&mut self, message: &mut DescriptorProto, above: &str, is_text: bool) {
        let name =
            if above.is_empty() { message.name().to_owned() } else { format!("{above}.{}", message.name()) };
        let options = message.options.take().unwrap_or_default();
        if is_text && options.map_entry() {
            self.unwritten.insert(name.clone());
        }
        let says_so = |option: &UninterpretedOption| {
            name_of(option) == "map_entry" && option.identifier_value() == "true"
        };
        let map_entry = Some(options.map_entry() || options.uninterpreted_option.iter().any(says_so));
        message.options = Some(MessageOptions { map_entry, ..MessageOptions::default() });
        for field in &mut message.field {
            let options = field.options.take().unwrap_or_default().uninterpreted_option;
            let found: Hints = options.iter().filter_map(hints).flatten().collect();
            self.hints.extend((!found.is_empty()).then(|| (format!("{name}.{}", field.name()), found)));
            (field.json_name, field.default_value) = (field.name.clone(), None);
        }
        message.extension.clear();
        message.extension_range.clear();
        message.oneof_decl.iter_mut().for_each(|oneof| oneof.options = None);
        message.enum_type.iter_mut().for_each(bare_enum);
        message.nested_type.iter_mut().for_each(|nested| self.message(nested, &name, is_text));
    }
}

fn bare_enum(declared: &mut EnumDescriptorProto) {
    declared.options = Some(EnumOptions { allow_alias: Some(true), ..EnumOptions::default() });
    declared.value.iter_mut().for_each(|value| value.options = None);
}

fn name_of(option: &UninterpretedOption) -> String {
    option.name.iter().map(|part| part.name_part.trim_start_matches('.')).collect::<Vec<_>>().join(".")
}

/// They only narrow the type of a new column: no value is read otherwise without them.
fn hints(option: &UninterpretedOption) -> Option<Hints> {
    static META: LazyLock<Option<MessageDescriptor>> = LazyLock::new(|| {
        let mut pool = DescriptorPool::new();
        pool.add_file_descriptor_proto(
            File::from_source(bundled::META, &bundled::text(bundled::META)?).ok()?.into(),
        )
        .ok()?;
        pool.get_message_by_name("confluent.Meta")
    });
    let text = match name_of(option).as_str() {
        "confluent.field_meta" => option.aggregate_value().to_owned(),
        "confluent.field_meta.params" => format!("params {{ {} }}", option.aggregate_value()),
        _ => return None,
    };
    let meta = DynamicMessage::parse_text_format(META.clone()?, &text).ok()?;
    let params = meta.get_field_by_name("params")?;
    params
        .as_map()?
        .iter()
        .map(|(key, value)| Some((key.as_str()?.to_owned(), value.as_str()?.to_owned())))
        .collect()
}
