//! Converts the options of Debezium's `ExtractNewRecordState` transform.
//!
//! Debezium has replaced `delete.handling.mode` and `drop.tombstones` with one option, and has changed the
//! default: older versions drop delete events, and current ones apply them.

use super::transforms::{DeleteEventHandling, SOFT, TransformChain, TransformEquivalent, TransformOptions};

pub(super) const CLASS: &str = "io.debezium.transforms.ExtractNewRecordState";
/// The transform's class name before Debezium 0.10.
pub(super) const OLD_CLASS: &str = "io.debezium.transforms.UnwrapFromEnvelope";
const MODE: &str = "delete.tombstone.handling.mode";

impl TransformChain {
    pub(super) fn unwrap(&mut self, class: &str, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        self.handle_deletes(class, options)?;
        self.unwraps = true;
        if self.delete_events == DeleteEventHandling::Rewritten {
            self.add("__deleted", SOFT, true);
        }

        let is_set =
            options.settings.unhandled(&options.prefix).iter().any(|key| key.ends_with("add.fields.prefix"));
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

    fn handle_deletes(&mut self, class: &str, options: &mut TransformOptions<'_>) -> Result<(), String> {
        let mode = options
            .one_of(MODE, &["drop", "tombstone", "delete-to-tombstone", "rewrite", "rewrite-with-tombstone"]);
        let old_mode = options.one_of("delete.handling.mode", &["drop", "none", "rewrite"]);
        let old_drop = options.one_of("drop.tombstones", &["true", "false"]);

        let drops_tombstones = self.drops_tombstones || old_drop != Some("false");
        let enabled =
            options.settings.get("delete.enabled").is_some_and(|on| on.eq_ignore_ascii_case("true"));
        let is_default = old_mode.is_none() && old_drop.is_none() && !self.drops_tombstones;

        let (events, drops_tombstones) = match (mode, old_mode) {
            (Some("drop"), _) => (DeleteEventHandling::Dropped, true),
            (Some("rewrite"), _) => (DeleteEventHandling::Rewritten, true),
            (Some("rewrite-with-tombstone"), _) => (DeleteEventHandling::Rewritten, false),
            (Some(_), _) | (None, Some("none")) => (DeleteEventHandling::Applied, false),
            (None, Some("rewrite")) => (DeleteEventHandling::Rewritten, drops_tombstones),
            // In older versions, the tombstone after the event deletes the row.
            _ if !drops_tombstones => (DeleteEventHandling::Applied, false),
            _ if class == OLD_CLASS || !enabled => (DeleteEventHandling::Dropped, true),
            _ if is_default => {
                let says = "its default is taken as tombstone, so delete events delete their rows";
                options.settings.remark(&format!("{}{MODE}", options.prefix), says);
                (DeleteEventHandling::Applied, false)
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
