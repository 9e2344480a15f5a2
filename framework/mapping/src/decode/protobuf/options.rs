//! Removes everything from a `.proto` file that does not affect the wire format, and notes the few options
//! that matter.
//!
//! Registries are more lenient than protoc. They accept undeclared options, and fields such as `op` next to
//! `__op`. Records of such a schema can still be read. Besides, the library reads the value of an option by
//! unlimited recursion.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumOptions, FileDescriptorProto, MessageOptions,
    UninterpretedOption,
};
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor};
use protox::file::File;

use super::bundled;

type ConnectHints = HashMap<String, String>;

/// What was noted about a schema before its options were removed. All names are fully qualified.
#[derive(Default)]
pub(super) struct SchemaNotes {
    /// The proto3 files, in which an absent scalar has its zero value.
    pub(super) proto3: HashSet<String>,
    /// The messages that the compiler has generated for `map<..>`.
    pub(super) unwritten: HashSet<String>,
    /// The `params` of the option `confluent.field_meta`, for each field.
    pub(super) hints: HashMap<String, ConnectHints>,
}

impl SchemaNotes {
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
            let found: ConnectHints = options.iter().filter_map(hints).flatten().collect();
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

/// Returns the type hints in an option. They choose the type of a new column, and can declare a number as
/// unsigned.
fn hints(option: &UninterpretedOption) -> Option<ConnectHints> {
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
