//! Proposes a table and a table mapping for a sample of records.
//!
//! Invariant: every sampled field is stored somewhere, and a note mentions each other part of a record that
//! is not written. The proposal must never quote a value from a record.

mod column_notes;
mod csv_header;
mod hints;
mod marks;
mod names;
mod nested;
mod record_keys;
mod sample;
mod strings;
mod tombstones;
mod types;

use oncesink_engine::Record;
use oncesink_engine::internal::manual::OTHER_CHANGE_EVENTS;
use oncesink_engine::internal::names::list;

use self::names::NameAllocator;
use self::names::toml_key;
pub use self::names::toml_string;
use self::sample::{RecordSample, SampledField, fields};
use self::strings::StringContent;
use self::types::ProposedType;
use crate::config::naming::FieldNaming;
use crate::config::template::TableName;
use crate::convert::ValueProducerKind;
use crate::ddl::needed::ExistingPrimaryKey;
use crate::ddl::sql::{NewColumn, TableLayout};
use crate::declared::TableFactory;
use crate::decode::arena::RecordArena;
use crate::decode::csv::{CsvFormat, CsvHeaderPolicy};
use crate::dialect::types::ColumnType;
use crate::replica::source;
use crate::table::column::{AcceptedValueKind, Column};

/// The number of text columns that fit into a row on every database.
const COLUMNS_MAX: usize = 180;
const OTHER_FIELDS: &str = "other_fields";

/// The options for a proposed table.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProposalRequest<'w> {
    /// The topic, from which the table's name is derived.
    pub topic: &'w str,
    /// The names of other tables, which the new table must not use.
    pub taken: &'w [String],
    /// The name of a column for the record's key. If it is set, the table gets no primary key.
    pub ledger: Option<&'w str>,
    /// Whether the columns are named in snake case.
    pub snake_case: bool,
    /// Whether to add columns for the partition and the offset of each record. By default, a table gets them
    /// unless it is a copy of a source table.
    pub offsets: Option<bool>,
    /// The names of the values in a line of CSV, if the user has given them.
    pub csv_fields: &'w [String],
    /// The columns of the table, if it exists. The mapping then names no other column.
    pub existing_columns: Option<&'w [Column]>,
    /// The primary key of the table, if it exists and has one.
    pub existing_primary_key: Option<&'w ExistingPrimaryKey>,
}

impl ProposalRequest<'_> {
    fn allows(&self, column: &str) -> bool {
        self.existing_columns.is_none() || self.existing_column(column).is_some()
    }

    fn existing_column(&self, name: &str) -> Option<&Column> {
        self.existing_columns?.iter().find(|column| column.name == name)
    }
}

/// A proposed table with its table mapping.
#[derive(Debug)]
pub struct TableProposal {
    /// The table's name.
    pub table: String,
    /// The `CREATE TABLE` statement, including its semicolon.
    pub sql: String,
    /// The options of the table mapping in TOML, without the section heading.
    pub keys: String,
    /// The options of a table mapping that skips a CSV header. It must precede the other one.
    pub header_keys: Option<String>,
    /// A short description of the records' format.
    pub format: &'static str,
    /// Things that the user has to decide or should know, one line each.
    pub notes: Vec<String>,
    /// The first column whose name is in camel case.
    pub camel_case: Option<String>,
    /// The settings to check at the source. The list is empty unless the table is a copy of a source table.
    pub source_settings: Vec<String>,
}

struct ProposedColumn {
    name: String,
    of: ColumnType,
    is_array: bool,
    remark: Option<String>,
    /// The field path, if the column is not filled from the field with the same name.
    from: Option<String>,
    optional: bool,
    /// Whether neither a schema nor a sampled value shows the type.
    is_type_unknown: bool,
    /// Whether the column is new, and its type comes from values without a schema.
    is_guessed: bool,
    /// Whether the type is a JSON type that can change the doubles in the column's values.
    may_change_doubles: bool,
    /// Whether a sampled text has U+0000, which the type cannot hold.
    rejects_null_characters: bool,
    /// Whether the type is JSON, which stores the sampled strings with their quotes.
    quotes_strings: bool,
    /// See [`hints::epoch_unit`].
    epoch_unit: Option<(i64, &'static str)>,
    string_content: Option<StringContent>,
}

/// A proposal that is being built.
struct ProposalBuilder<'d, 'b> {
    table_factory: &'d TableFactory,
    sample: &'d RecordSample<'b>,
    request: &'d ProposalRequest<'d>,
    names: NameAllocator,
    naming: FieldNaming,
    columns: Vec<ProposedColumn>,
    primary: Vec<String>,
    /// The JSON column for the fields that have no column of their own.
    rest: Option<String>,
    /// The column that marks the row of a tombstone.
    tombstone_mark: Option<String>,
    keys: Vec<String>,
    notes: Vec<String>,
}

pub(super) fn propose(
    table_factory: &TableFactory,
    request: &ProposalRequest<'_>,
    records: &[Record<'_>],
) -> Result<TableProposal, String> {
    let arena = RecordArena::default();
    let sample = RecordSample::read(records, request.csv_fields, &arena)?;
    let mut draft = ProposalBuilder::new(table_factory, &sample, request);
    if let Some(name) = request.ledger {
        draft.add_extra_column(name, ColumnType::Text, "key", false);
    }
    let format = match (sample.is_debezium, request.ledger) {
        (false, _) => draft.plain(),
        (true, Some(_)) => draft.history(),
        (true, None) => draft.replica().unwrap_or_else(|why| {
            draft = ProposalBuilder::new(table_factory, &sample, request);
            draft.notes.push(format!("each change event becomes a row of its own, since {why}"));
            draft.history()
        }),
    };
    let is_copy = !draft.primary.is_empty();
    if request.ledger.is_none() && !is_copy {
        draft.add_key_column(records);
    }
    if request.ledger.is_none()
        && records
            .iter()
            .any(|record| record.readable_headers().is_none_or(|all| all.iter().next().is_some()))
    {
        draft
            .notes
            .push("headers are not written; columns.<column> = \"header.<name>\" keeps one".to_owned());
    }
    let suits_offsets =
        draft.primary.is_empty() && request.allows("kafka_partition") && request.allows("kafka_offset");
    if request.offsets.unwrap_or(suits_offsets) {
        draft.add_extra_column("kafka_partition", ColumnType::Int32, "partition", false);
        draft.add_extra_column("kafka_offset", ColumnType::Integer, "offset", false);
    }
    // Records of different types can have the same fields. A whole change event names its table in `source`.
    if draft.primary.is_empty() && !sample.is_whole() && sample.has_several_types() {
        draft.add_extra_column("kafka_schema", ColumnType::Text, "schema", false);
    }

    let stem = request.topic.rsplit('.').next().filter(|_| sample.is_debezium).unwrap_or(request.topic);
    let table = names::table(stem, request.taken, table_factory.dialect);

    // In whole change events, each tombstone follows the event that has the delete.
    if !(is_copy || (sample.is_debezium && sample.is_whole())) {
        draft.add_mode_and_delete(&table, records)?;
    }
    if let Some(existing) = request.existing_columns {
        draft.fit_to(existing);
    }

    draft.notes.extend(sample.csv.iter().flat_map(|csv| csv.null_notes(records)));
    match sample.change_tool() {
        // Notes about the columns of an envelope would distract from this one.
        Some(tool) => draft.notes.push(format!(
            "the records look like change events of {tool}, and each event becomes a row. To keep a copy of \
             the source table instead, replace this table and its mapping as the section \"{tool}\" of \
             {OTHER_CHANGE_EVENTS} shows"
        )),
        None => draft.add_column_notes(request.existing_columns.is_none().then_some(&table)),
    }

    let mut names = draft.columns.iter().map(|column| &column.name);
    Ok(TableProposal {
        camel_case: names.find(|name| hints::is_camel_case(name)).cloned(),
        source_settings: if is_copy { source::settings(sample.source_database) } else { Vec::new() },
        sql: draft.sql(&table),
        keys: draft.section(&table),
        header_keys: sample.csv.as_ref().and_then(csv_header::skipping_keys),
        table,
        format,
        notes: draft.notes,
    })
}

impl<'d, 'b> ProposalBuilder<'d, 'b> {
    fn new(
        table_factory: &'d TableFactory,
        sample: &'d RecordSample<'b>,
        request: &'d ProposalRequest<'d>,
    ) -> Self {
        let names = NameAllocator::for_columns(table_factory.dialect);
        Self {
            table_factory,
            sample,
            request,
            names,
            naming: if request.snake_case { FieldNaming::SnakeCase } else { FieldNaming::Exact },
            columns: Vec::new(),
            primary: Vec::new(),
            rest: None,
            tombstone_mark: None,
            keys: Vec::new(),
            notes: Vec::new(),
        }
    }

    fn plain(&mut self) -> &'static str {
        let top = fields(&self.sample.rows);
        if let Some(csv) = &self.sample.csv {
            self.add_csv_options(csv);
            self.add_field_columns(top);
            return "CSV";
        }
        let flatten = format!("flatten = {}", toml_string(nested::SEPARATOR));
        self.add_option(&flatten, "each field of a nested object gets its own column");
        let flat = nested::flattened(&top, self.naming, self.table_factory.dialect);
        self.add_field_columns(if flat.len() > COLUMNS_MAX { top } else { flat });
        if self.sample.is_registered {
            "of a schema registry"
        } else if self.sample.has_envelopes {
            "JSON in Connect's envelope"
        } else {
            "JSON"
        }
    }

    fn add_csv_options(&mut self, csv: &CsvFormat) {
        let names = Vec::from_iter(csv.fields.iter().map(|name| toml_string(&name.replace("${", "$${"))));
        self.add_option("format = \"csv\"", "each line becomes a row");
        self.keys.push(format!("fields = [{}]\n", names.join(", ")));
        self.keys.push(format!("delimiter = {}\n", toml_string(&csv.delimiter.to_string())));
        self.keys.extend(csv.null.iter().map(|marker| format!("null = {}\n", toml_string(marker))));
        if !csv.null_in_text {
            self.add_option("null_in_text = false", "a text column stores that marker as it is");
        }
        let has_given_names = !self.request.csv_fields.is_empty();
        let note = if csv.header == CsvHeaderPolicy::Skip {
            self.keys.push("header = \"skip\"\n".to_owned());
            if has_given_names {
                "a line that consists of the names in fields is taken for a header, and is skipped"
            } else {
                "the names in fields come from a first line, which is taken for a header and skipped. If it is \
                 data, repeat this command with --csv-fields"
            }
        } else {
            "no header was recognized, so the columns are numbered; --csv-fields names them"
        };
        self.notes.push(note.to_owned());

        if has_given_names && csv_header::skipping_keys(csv).is_some() {
            let note = "the first line looks like a header with other names, so a table mapping skips such lines. \
                        If that line is data, remove the mapping";
            self.notes.push(note.to_owned());
        }
    }

    /// Proposes a replica of the source table of change events. Objects are not flattened, because an update
    /// must replace a whole object.
    fn replica(&mut self) -> Result<&'static str, &'static str> {
        let (key, mut fields) = (self.sample.key()?, fields(&self.sample.rows));
        let is_whole = self.sample.is_whole();
        fields.retain(|field| is_whole || !matches!(field.path[0].as_str(), "__deleted" | "__op"));

        for part in key {
            let field = fields
                .iter_mut()
                .find(|field| field.path == part.path)
                .ok_or("their key has a field that their rows do not")?;
            // A key without a schema must not widen a plain type that the schema of the row declares.
            let declared = field.values.first().and_then(|node| node.schema).filter(|of| of.name.is_none());
            field.values.extend(part.values.into_iter().map(|mut node| {
                node.schema = node.schema.or(declared);
                node
            }));
            self.primary.push(self.naming.column_name(&part.path[0]));
        }

        self.add_option("format = \"debezium\"", "upserts and deletes, by the table's primary key");
        self.add_field_columns(fields);

        let can_be_key = |name: &String| {
            self.columns
                .iter()
                .any(|column| column.name == *name && column.from.is_none() && column.can_be_key())
        };
        if self.primary.iter().all(can_be_key) {
            Ok("change events")
        } else {
            Err("their key cannot be used as a primary key")
        }
    }

    fn history(&mut self) -> &'static str {
        self.add_option("format = \"debezium\"", "reads the row from each change event");
        self.add_option("mode = \"insert\"", "a history of the changes");
        self.add_field_columns(fields(&[&self.sample.rows[..], &self.sample.deleted_rows].concat()));
        if self.sample.is_whole() {
            self.add_extra_column("op", ColumnType::Text, "value.op", false);
            self.add_extra_column("source", ColumnType::JsonText, "value.source", true);
            if !self.request.allows("op") {
                self.notes.push("without the column op, a delete adds the same row as an insert".to_owned());
            }
        }
        "change events, as a history"
    }

    /// Adds a column for each field. Fields that can keep their names are handled first, so that no generated
    /// name takes one of them.
    fn add_field_columns(&mut self, mut fields: Vec<SampledField<'b>>) {
        let RecordSample { is_debezium, ref rows, .. } = *self.sample;
        let writer = if is_debezium { ValueProducerKind::Debezium(None) } else { ValueProducerKind::Generic };
        let root = if is_debezium { "row" } else { "value" };
        let is_flattened = is_debezium && !self.sample.is_whole();
        let mut left = fields.len();
        fields.truncate(COLUMNS_MAX);
        if self.naming == FieldNaming::SnakeCase {
            self.add_option("names = \"snake-case\"", "the field orderId goes to the column order_id");
        }

        let wanted: Vec<String> =
            fields.iter().map(|field| self.naming.column_name(&field.path.join(nested::SEPARATOR))).collect();
        // Fields with the same name in snake case would go to one column, so each is mapped explicitly.
        let is_shared = |name: &String| wanted.iter().filter(|other| *other == name).count() > 1;
        let kept: Vec<bool> =
            wanted.iter().map(|name| !is_shared(name) && self.names.reserve(name)).collect();

        for ((field, wanted), is_kept) in fields.iter().zip(wanted).zip(kept) {
            let (name, from) = match names::place(root, &field.path) {
                // `create` leaves out the metadata of a flattened event unless it is mapped.
                from if is_kept && is_flattened && wanted.starts_with("__") => (wanted, from),
                from if is_kept && nested::resembles_nested(field, &fields, self.naming) => (wanted, from),
                _ if is_kept => (wanted, None),
                None => continue,
                from => (self.names.reserve_similar(&wanted), from),
            };

            let is_marked = self.request.existing_columns.is_none();
            let choose =
                if is_marked && !self.primary.contains(&name) { types::choose_marked } else { types::choose };
            let ProposedType { of, is_array, remark } = choose(self.table_factory, field, writer);
            let is_guessed = is_marked && field.present().any(|node| node.schema.is_none());
            let has_schema = field.values.iter().any(|node| node.schema.is_some());
            let is_type_unknown =
                !has_schema && field.present().all(|node| self.sample.csv.is_some() && node.raw == "\"\"");
            let is_bare_number = of == ColumnType::Integer && remark.is_none() && !is_debezium;
            let epoch_unit = if is_bare_number { hints::epoch_unit(field) } else { None };
            let is_bare_text = of == ColumnType::Text && !is_array && remark.is_none() && !is_debezium;
            let string_content =
                if is_bare_text { strings::content(self.table_factory, field) } else { None };

            let may_change_doubles =
                types::may_change_doubles(self.table_factory.dialect, of, is_array, field);

            let type_name = of.column_name(is_array, self.table_factory.dialect);
            let rejects_null_characters =
                types::rejects_null_characters(self.table_factory, &type_name, field, writer);
            let quotes_strings = matches!(of, ColumnType::Json | ColumnType::JsonText)
                && field.present().any(|node| node.schema.is_none() && node.raw.starts_with('"'));

            // Without `optional`, `check` would mistake a rare field for a misspelled one.
            let is_rare = from.is_some() && field.present().count() < rows.len();
            // `create` flattens every struct of a schema, unless its column has an entry in `columns`.
            let is_whole_struct = has_schema && !is_debezium && !nested::inner_fields(field).is_empty();
            let optional = is_rare || is_whole_struct;
            self.columns.push(ProposedColumn {
                name,
                of,
                is_array,
                remark,
                from,
                optional,
                is_type_unknown,
                is_guessed,
                may_change_doubles,
                rejects_null_characters,
                quotes_strings,
                epoch_unit,
                string_content,
            });
            left -= 1;
        }

        if is_debezium && rows.iter().any(|row| row.schema.is_none()) {
            self.notes.push(
                "the events have no schema, so decimals may arrive as base64 and times as numbers, and are \
                 stored that way. To decode them, use the source's column types with as = \
                 \"decimal:<scale>\" and times = \"adaptive\""
                    .to_owned(),
            );
        }
        self.add_unknown_fields_option(left);
    }

    /// Proposes what happens to unknown fields, given that `left` sampled fields have no column.
    fn add_unknown_fields_option(&mut self, left: usize) {
        // A copy has exactly the columns of its source.
        let keeps_new_fields =
            self.primary.is_empty() && self.request.ledger.is_none() && self.sample.csv.is_none();
        let of = ColumnType::exact_json(self.table_factory.dialect);
        let rest = (left > 0 || keeps_new_fields).then(|| self.names.reserve_similar(OTHER_FIELDS));
        let Some(rest) = rest.filter(|name| self.request.allows(name)) else {
            return self.add_option(
                "unknown_fields = \"error\"",
                "rejects records with new fields; or \"ignore\", \"merge:<json column>\"",
            );
        };

        self.columns.push(ProposedColumn::extra(rest.clone(), of));
        self.add_option(
            &format!("unknown_fields = \"merge:{rest}\""),
            "keeps the fields that have no column",
        );
        if left > 0 {
            self.notes.push(format!(
                "fields that exceed the column limit, or that no field path can address, are stored in the \
                 JSON column {rest}: {left} so far"
            ));
        }
        self.rest = Some(rest);
    }

    /// Adds a column that is filled from a field path outside the row.
    fn add_extra_column(&mut self, name: &str, of: ColumnType, from: &str, optional: bool) {
        let column = ProposedColumn::extra(self.names.reserve_similar(name), of);
        self.columns.push(ProposedColumn { from: Some(from.to_owned()), optional, ..column });
    }

    /// Adapts the mapping to an existing table, and notes the lines that it therefore lacks.
    fn fit_to(&mut self, existing: &[Column]) {
        let mut unmatched = Vec::new();
        for column in &mut self.columns {
            match existing.iter().find(|other| other.name == column.name) {
                Some(other) if other.takes == AcceptedValueKind::Json => column.of = ColumnType::Json,
                Some(_) => {}
                None if column.line().is_none() => unmatched.push(column.name.as_str()),
                None => self.notes.extend(column.line().map(|line| {
                    let name = toml_key(&column.name);
                    format!(
                        "the table has no column {name}. To store that data, add the column, and this line: {}",
                        line.trim_end()
                    )
                })),
            }
        }

        if !unmatched.is_empty() {
            self.notes.push(format!(
                "the table has no column for these fields, so their records would stop the sink: {}. Map them \
                 to its columns, or add columns for them",
                list(&unmatched)
            ));
        }
    }

    fn add_option(&mut self, line: &str, comment: &str) {
        self.keys.push(option_line(line, comment));
    }

    fn section(&self, table: &str) -> String {
        let columns = self.columns.iter().filter(|column| self.request.allows(&column.name));
        let columns: String = columns.filter_map(ProposedColumn::line).collect();
        format!("table = {}\n{}{}{columns}", toml_string(table), self.keys.concat(), self.guess_marks())
    }

    /// Returns the statement that `create` and `preview --ddl` produce for this mapping, with comments.
    fn sql(&self, table: &str) -> String {
        let mut columns: Vec<&ProposedColumn> = self.columns.iter().collect();
        columns.sort_by_key(|column| {
            let in_key = self.primary.iter().position(|name| *name == column.name).unwrap_or(usize::MAX);
            (
                in_key,
                self.rest.as_ref() == Some(&column.name),
                self.tombstone_mark.as_ref() == Some(&column.name),
                column.from.as_ref().map(|_| column.name.clone()),
            )
        });
        let new = |column: &&ProposedColumn| NewColumn::new(column.name.clone(), column.of, column.is_array);
        let layout = TableLayout {
            columns: columns.iter().map(new).collect(),
            key: self.primary.len(),
            is_shared: false,
        };
        let comments: Vec<_> = columns.iter().map(|column| column.remark.as_deref()).collect();
        let name = TableName { schema: None, table: table.to_owned() };
        layout.create_with_comments(&name, self.table_factory.dialect, &comments)
    }
}

fn option_line(line: &str, comment: &str) -> String {
    format!("{line:<27} # {comment}\n")
}

impl ProposedColumn {
    /// Returns a column that does not correspond to a field of the row.
    fn extra(name: String, of: ColumnType) -> Self {
        Self {
            name,
            of,
            is_array: false,
            remark: None,
            from: None,
            optional: false,
            is_type_unknown: false,
            is_guessed: false,
            may_change_doubles: false,
            rejects_null_characters: false,
            quotes_strings: false,
            epoch_unit: None,
            string_content: None,
        }
    }

    fn takes_record_key(&self) -> bool {
        self.from.as_deref() == Some("key")
    }

    fn can_be_key(&self) -> bool {
        !self.is_array && !matches!(self.of, ColumnType::Json | ColumnType::JsonText)
    }

    /// Returns the column's line in the table mapping, or `None` if it needs no options.
    fn line(&self) -> Option<String> {
        let more = [
            (self.of == ColumnType::JsonText, "as = \"json-text\""),
            (self.of == ColumnType::Bytes && self.takes_record_key(), "as = \"bytes\""),
            (self.optional, "optional = true"),
        ];
        let more =
            more.iter().filter(|(holds, _)| *holds).map(|(_, key)| *key).collect::<Vec<_>>().join(", ");
        let value = match self.from.as_deref().map(toml_string) {
            from if more.is_empty() => from?,
            Some(from) => format!("{{ from = {from}, {more} }}"),
            None => format!("{{ {more} }}"),
        };
        Some(format!("columns.{} = {value}\n", names::toml_key(&self.name)))
    }
}
