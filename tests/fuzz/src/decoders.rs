//! Records into rows of every type of column, on each database: rows that are whole, or bad records that tell nothing of their content.
//!
//! An input's first line is a section `[sinks.<name>.table]` as JSON. Every further line is a record: value, key, then name and value of headers, with tabs between them;
//! what is empty is not there.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink::plan::{EncodedBatch, Mode, SelectedRows, TableMappingSection};
use oncesink::store::Store;
use oncesink::{Batch, Part, Reason, Record, Sink, SinkError, SliceBuilder, TopicPartition};

use crate::SECRET;

const TOPIC: &str = "shop.orders";

pub(crate) fn run(input: &[u8]) {
    let mut lines = input.split(|byte| *byte == b'\n');
    let first = lines.next().unwrap_or_default();
    let Ok(config) = serde_json::from_slice::<TableMappingSection>(first) else { return };
    // The topic may be a part of the name, whatever the database.
    let keys: serde_json::Value = serde_json::from_slice(first).unwrap_or_default();
    let _ = oncesink::plan::expand(keys["table"].as_str().unwrap_or("${topic}"), TOPIC);
    let batch = Batch::new(vec![part(lines)]);

    if let Ok(tables) = oncesink_postgres::internal::of_every_type(config.clone(), TOPIC) {
        check::<oncesink::postgres::Postgres, _>(
            &tables,
            tables.mappings().encode(&batch),
            &batch,
            config.mode(),
        );
    }
    if let Ok(tables) = oncesink_mysql::internal::of_every_type(config.clone(), TOPIC) {
        check::<oncesink::mysql::Mysql, _>(&tables, tables.mappings().encode(&batch), &batch, config.mode());
    }
    if let Ok(tables) = oncesink_sqlite::internal::of_every_type(config.clone(), TOPIC) {
        check::<oncesink::sqlite::Sqlite, _>(
            &tables,
            tables.mappings().encode(&batch),
            &batch,
            config.mode(),
        );
    }
}

fn part<'l>(lines: impl Iterator<Item = &'l [u8]>) -> Part {
    let mut slice = SliceBuilder::new(TopicPartition::new(TOPIC, 3), 0);
    for (offset, line) in (0..).zip(lines) {
        let fields: Vec<&[u8]> = line.split(|byte| *byte == b'\t').collect();
        let field = |nth: usize| fields.get(nth).copied().filter(|field| !field.is_empty());
        let headers = fields.get(2..).unwrap_or_default().chunks(2);
        let headers = headers.map(|pair| (pair[0], pair.get(1).copied().filter(|value| !value.is_empty())));
        let timestamp = (offset % 2 == 0).then_some(1_700_000_000_000 + offset);
        slice.push(offset, timestamp, None, field(1), field(0), headers);
    }
    Part::whole(Arc::new(slice.build()))
}

/// What must hold of a batch, whatever is in it.
fn check<S: Store, K: Sink<S>>(
    tables: &K,
    planned: Result<EncodedBatch, SinkError>,
    batch: &Batch,
    mode: Mode,
) {
    assert_eq!(tables.encode(batch).is_ok(), planned.is_ok());
    let mut bad = Vec::new();
    match planned {
        Ok(planned) => {
            assert_eq!(planned.written.total().total(), batch.len(), "every record is accounted for once");
            for (_, changes) in &planned.targets {
                changes.groups().chain(changes.updates()).chain([changes.deletes()]).for_each(whole);
            }
        }
        Err(SinkError::Bad(found)) => bad = found,
        Err(SinkError::Failed(failure)) => panic!("no record's fault: {failure}"),
    }
    for record in batch.records() {
        let _ = record.headers().to_wire();
        // As connectors of other people read it.
        if let Err(error) = record.json::<BTreeMap<String, u8>>() {
            hides(&error.to_string(), &record);
        }
        let found = bad.iter().find(|bad| bad.offset == record.offset());
        if let Some(found) = found {
            assert!(!found.message.is_empty() && found.message.len() < 4096, "{}", found.message);
            hides(&found.message, &record);
        }
        // Alone, a record cannot lack a row that the batch has deleted.
        let missing = found.is_some_and(|bad| bad.reason == Reason::MissingRow);
        assert!(!missing || mode.folds());
        assert_eq!(tables.preview(&record).is_err(), found.is_some() && !missing, "{found:?}");
    }
}

/// Each row has a cell for each of its columns, and nothing behind them.
fn whole(chosen: SelectedRows<'_>) {
    for (nth, row) in chosen.rows.iter().enumerate() {
        let cells: Vec<Option<&[u8]>> = chosen.cells(nth).collect();
        assert_eq!(cells.len(), chosen.group.columns.len());
        let bytes: usize = cells.iter().map(|cell| 4 + cell.map_or(0, <[u8]>::len)).sum();
        assert_eq!(2 + bytes, chosen.group.row(*row).len());
    }
}

/// A message may contain the names of fields and headers, but never their values.
fn hides(message: &str, record: &Record<'_>) {
    let is_name =
        |behind: &str| behind.split_once('"').is_some_and(|(_, behind)| behind.trim_start().starts_with(':'));
    let mut texts = [record.value(), record.key()].into_iter().flatten().map(String::from_utf8_lossy);
    let named = texts.any(|text| text.split(SECRET).skip(1).any(is_name))
        || record.headers().iter().any(|(name, _)| name.contains(SECRET));
    assert!(named || !message.contains(SECRET), "tells a value: {message}");
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Chance would take long to spell the name of a type.
    #[test]
    fn any_value_under_any_type_of_a_schema_is_a_row_or_a_bad_record() {
        let named = "time.Date time.Time time.NanoTime time.Timestamp time.MicroTimestamp time.IsoDate time.MicroDuration data.Bits data.Json \
                     data.VariableScaleDecimal connect.data.Decimal connect.data.Timestamp";
        let named = named.split(' ').map(|name| format!(r#""type":"bytes","name":"io.debezium.{name}","parameters":{{"scale":"-2147483648","length":"3"}}"#));
        let compound = [
            r#""type":"float""#,
            r#""type":"int64""#,
            r#""type":"array","items":{"type":"bytes"}"#,
            r#""type":"map","keys":{"type":"int8"},"values":{"type":"bytes"}"#,
        ];
        let values = format!(
            r#"0 -1 9223372036854775807 -9223372036854775807 1e99999999999999999999 "" "/w==" "NaN" "\ud800" "{SECRET}" true [[1],[[],2],null] {{"scale":2147483647,"value":"AQ=="}}"#
        );
        let columns = "numeric real text jsonb bytea date time(3) timestamptz(0) interval bit(3) date[] datetime decimal TIMESTAMP JSON";
        for kind in named.chain(compound.map(ToOwned::to_owned)) {
            let mut records = String::new();
            for (column, value) in
                columns.split(' ').flat_map(|column| values.split(' ').map(move |value| (column, value)))
            {
                records += &format!(
                    "\n{{\"schema\":{{\"type\":\"struct\",\"fields\":[{{\"field\":\"{column}\",{kind}}}]}},\"payload\":{{\"{column}\":{value}}}}}"
                );
            }
            for section in
                [r#"{"zone":"Europe/Berlin"}"#, r#"{"format":"debezium","mode":"insert","times":"adaptive"}"#]
            {
                run(format!("{section}{records}").as_bytes());
            }
        }
    }
}
