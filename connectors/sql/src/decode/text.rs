//! Values of which only the file can say what they are: `format = "text"` and `"csv"`.

use oncesink_engine::Record;

use super::csv::Csv;
use super::decoder::Value;
use super::document::{Document, Envelopes, Node};
use super::json::{self, Refusal};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Text {
    /// One string.
    Whole,
    Csv(Csv),
}

/// How the values of a topic are read.
pub(crate) struct Texts<'t> {
    pub(crate) text: &'t Text,
    /// Only columns of bytes take them, so that they may be anything.
    pub(crate) are_bytes: bool,
    /// A section passes over records by their value.
    pub(crate) skips: bool,
}

impl Texts<'_> {
    /// A record's value as JSON; none for a tombstone. One that names a schema is no text, and is read by that.
    pub(crate) fn value_of<'b>(
        &self,
        record: &Record<'b>,
        values: &mut Envelopes<'b>,
    ) -> Option<Result<Document<'b>, Refusal>> {
        let bytes = record.value()?;
        let raw = match record.framed_value() {
            _ if self.are_bytes => Ok("\"\""),
            Ok(None) => self.json(bytes, values),
            _ => return values.decoded_value_of(record),
        };
        Some(raw.map(|raw| Document::new(Node { raw, schema: None })))
    }

    /// Rejects a CSV header that was left for a `skip` mapping, and that no such mapping has matched.
    pub(crate) fn refuse_header(&self, line: &Document<'_>) -> Result<(), Refusal> {
        match self.text {
            Text::Csv(csv) if self.skips && line.node.schema.is_none() => csv.refuse_header(line.members()?),
            _ => Ok(()),
        }
    }

    fn json<'b>(&self, bytes: &[u8], values: &mut Envelopes<'b>) -> Result<&'b str, Refusal> {
        let text = json::utf8(bytes)
            .map_err(|(reason, why)| (reason, format!("{why}; configure the producer to write UTF-8")))?;
        let out = &mut values.decoders.out;
        match self.text {
            Text::Csv(csv) => csv.json(text, self.skips, out)?,
            Text::Whole => {
                out.begin(text.len(), 0);
                out.value(Value::Text(text));
            }
        }
        Ok(values.decoders.arena.keep(out.between(0, out.len())?))
    }
}
