//! Converts the options of Debezium's `ExtractNewRecordState` transform.
//!
//! Debezium has replaced `delete.handling.mode` and `drop.tombstones` with one option, and has changed the
//! default: older versions drop delete events, and current ones apply them.

use super::transforms::{Chain, DeleteEvents, Like, Options, SOFT};

pub(super) const CLASS: &str = "io.debezium.transforms.ExtractNewRecordState";
/// Its name before Debezium 0.10.
pub(super) const OLD_CLASS: &str = "io.debezium.transforms.UnwrapFromEnvelope";
const MODE: &str = "delete.tombstone.handling.mode";

impl Chain {
    pub(super) fn unwrap(&mut self, class: &str, options: &mut Options<'_>) -> Like {
        self.handle_deletes(class, options)?;
        self.unwraps = true;
        if self.delete_events == DeleteEvents::Rewritten {
            self.add("__deleted", SOFT, true);
        }
        let is_set =
            options.settings.open(&options.prefix).iter().any(|key| key.ends_with("add.fields.prefix"));
        let prefix =
            options.get("add.fields.prefix").unwrap_or_else(|| if is_set { "" } else { "__" }.to_owned());
        for field in options.list("add.fields") {
            let (field, name) = match field.split_once(':') {
                Some((field, name)) => (field, name.to_owned()),
                None => (field.as_str(), field.replace('.', "_")),
            };
            let within = match field {
                "op" | "ts_ms" | "ts_us" | "ts_ns" => "",
                "id" | "total_order" | "data_collection_order" => "transaction.",
                _ if field.contains('.') => "",
                _ => "source.",
            };
            self.add(&format!("{prefix}{name}"), "from", format!("value.{within}{field}"));
        }
        options.get("add.headers.prefix");
        self.changes_headers |= options.get("add.headers").is_some();
        Ok("format = \"debezium\"")
    }

    fn handle_deletes(&mut self, class: &str, options: &mut Options<'_>) -> Result<(), String> {
        let mode = options
            .word(MODE, &["drop", "tombstone", "delete-to-tombstone", "rewrite", "rewrite-with-tombstone"]);
        let old_mode = options.word("delete.handling.mode", &["drop", "none", "rewrite"]);
        let old_drop = options.word("drop.tombstones", &["true", "false"]);
        let drops_tombstones = self.drops_tombstones || old_drop != Some("false");
        let enabled =
            options.settings.get("delete.enabled").is_some_and(|on| on.eq_ignore_ascii_case("true"));
        let is_default = old_mode.is_none() && old_drop.is_none() && !self.drops_tombstones;
        let (events, drops_tombstones) = match (mode, old_mode) {
            (Some("drop"), _) => (DeleteEvents::Dropped, true),
            (Some("rewrite"), _) => (DeleteEvents::Rewritten, true),
            (Some("rewrite-with-tombstone"), _) => (DeleteEvents::Rewritten, false),
            (Some(_), _) | (None, Some("none")) => (DeleteEvents::Applied, false),
            (None, Some("rewrite")) => (DeleteEvents::Rewritten, drops_tombstones),
            // In older versions, the tombstone after the event deletes the row.
            _ if !drops_tombstones => (DeleteEvents::Applied, false),
            _ if class == OLD_CLASS || !enabled => (DeleteEvents::Dropped, true),
            _ if is_default => {
                let says = "its default is taken as tombstone, so delete events delete their rows";
                options.settings.remark(&format!("{}{MODE}", options.prefix), says);
                (DeleteEvents::Applied, false)
            }
            _ => {
                return Err(format!(
                    "with these options, older versions of Debezium drop delete events and current ones \
                     apply them. Set {MODE} to drop or tombstone, whichever your version does"
                ));
            }
        };
        self.delete_events = events;
        self.drops_tombstones |= drops_tombstones;
        Ok(())
    }
}
