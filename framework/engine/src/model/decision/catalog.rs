//! Lists every [`Decision`]. The manual's reference page is generated from this list, in its order.

use super::{DecisionAnswer, DecisionScope};
use crate::util::manual::{self, ManualSection};

macro_rules! decisions {
    ($($variant:ident {
        name: $name:literal,
        scope: $scope:ident,
        situation: $situation:literal,
        options: [$($option:literal),*],
        answers: [$($action:literal => $effect:literal,)+],
        manual: $manual:ident,
    })+) => {
        /// A cause for which a record or a table mapping needs the user's choice.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Decision {
            $(#[doc = $situation] $variant,)+
        }

        impl Decision {
            /// Every decision.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// Returns the stable name that messages and JSON show.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }

            /// Returns what waits for the decision.
            pub const fn scope(self) -> DecisionScope {
                match self { $(Self::$variant => DecisionScope::$scope,)+ }
            }

            /// Describes when the decision is needed, in Markdown.
            pub const fn situation(self) -> &'static str {
                match self { $(Self::$variant => $situation,)+ }
            }

            /// Returns the options that its answers set.
            pub const fn options(self) -> &'static [&'static str] {
                match self { $(Self::$variant => &[$($option),*],)+ }
            }

            /// Returns its answers, in the order in which its message gives them.
            pub const fn answers(self) -> &'static [DecisionAnswer] {
                match self { $(Self::$variant => &[$(DecisionAnswer { action: $action, effect: $effect }),+],)+ }
            }

            /// Returns the section of the manual that explains its subject.
            pub const fn manual(self) -> ManualSection {
                match self { $(Self::$variant => manual::$manual,)+ }
            }
        }
    };
}

decisions! {
    // Fields and values
    Envelope {
        name: "envelope",
        scope: Record,
        situation: "A value or a key has a Kafka Connect envelope. A column reads `schema` or `payload`, \
            and no field of the payload fills a column.",
        options: ["unwrap_value", "unwrap_key"],
        answers: [
            "Set `unwrap_value` or `unwrap_key` to `false`."
                => "The columns read the envelope itself. Earlier builds did this if the table has \
                    envelopes.",
            "Set it to `true`."
                => "The columns read the payload. Envelopes that the table already has stay as they are. \
                    Earlier builds did this if it has none.",
        ],
        manual: STORING_ENVELOPES,
    }

    UnreadField {
        name: "unread_field",
        scope: Record,
        situation: "Nothing reads a field beside `rows`, or in an object of which other fields are read. A \
            condition reads only the field that it tests, and nothing below it. Nulls, empty arrays, skipped \
            records, deletes and the metadata of change events are exempt. So are the attributes of a \
            CloudEvent that has `specversion`, and the rest of an array from which a path selects an \
            element, unless you set `unknown_fields = \"error\"` explicitly or the array is on the path in \
            `rows`. Any explicit `unknown_fields` applies to unread fields too. However, its column can miss \
            the rest of an object that a condition or another mapping reads, and the decision is then still \
            needed.",
        options: ["columns", "exclude"],
        answers: [
            "Map the field in `columns`."
                => "Its column gets the value.",
            "List `\"value.*\"` or the object around the field in `exclude`. The message offers neither \
                if it would empty a flattened column, or hide the fields of other rows."
                => "The rows are written without it, and without future fields in that place. An object that \
                    covers the path in `rows` also accepts records that lack the rows. `\"value.*\"` does not \
                    cover their objects and arrays, nor the rest of an array on that path. Earlier builds did \
                    this.",
            "List only the field in `exclude`."
                => "The rows are written without it. Each further field needs another decision. Earlier \
                    builds did this.",
        ],
        manual: PARTLY_READ_OBJECTS,
    }

    HiddenValue {
        name: "hidden_value",
        scope: Record,
        situation: "A column has a list of field paths. One of them has a null, and a later one has a \
            value.",
        options: ["coalesce"],
        answers: [
            "Set the column's `coalesce = true`."
                => "The column gets the later value.",
            "Set `coalesce = false`."
                => "The column gets NULL. Earlier builds did this.",
        ],
        manual: ALTERNATIVE_PATHS,
    }

    NullObject {
        name: "null_object",
        scope: Record,
        situation: "The field path of a NOT NULL column leads through a null, in a mapping that updates \
            rows. Such a path counts as missing in inserts, keys, versions, totals, an expression that lacks \
            another parameter, and outside the row of a Debezium event.",
        options: ["optional"],
        answers: [
            "Set the column's `optional = false`."
                => "The column keeps its stored value. Earlier builds did this.",
        ],
        manual: NULL_OBJECTS,
    }

    UnsetMessage {
        name: "unset_message",
        scope: Record,
        situation: "A field path leads through a Protobuf message that is not set, such as a member of a \
            `oneof`, in a mapping that updates rows or in Redis's `hset`. That can mean a removal, or no \
            change.",
        options: ["optional"],
        answers: [
            "Set the column's `optional = true`."
                => "The column gets NULL. Earlier builds did this.",
            "Set `optional = false`."
                => "The column keeps its stored value.",
        ],
        manual: NULL_OBJECTS,
    }

    FlattenedName {
        name: "flattened_name",
        scope: Record,
        situation: "`flatten` gives a nested field the name of a column that another field is meant to fill, \
            as with `guest.name` and `columns.guest_name = \"value.guest_name\"`. Or it gives two fields \
            with different values the name of a key column, in a mapping that collects unknown fields.",
        options: ["columns"],
        answers: [
            "Write the nested field's path in the column's entry. For a key column, write the path of either \
                field."
                => "The column gets that field. Earlier builds filled a key column from the top-level field, \
                    or else from the first nested one.",
            "Map the nested field to another column."
                => "Each field has its own column.",
        ],
        manual: NESTED_OBJECTS,
    }

    ChangedNumber {
        name: "changed_number",
        scope: Record,
        situation: "A 64-bit float column would change a whole number, such as 9007199254740993. A number is \
            accepted if its digits are those with which the float is printed.",
        options: ["round"],
        answers: [
            "Use an integer or decimal column."
                => "The number is stored exactly.",
            "Set the column's `round = true`."
                => "The column gets the nearest float. Earlier builds did this.",
        ],
        manual: ROUNDING_NUMBERS,
    }

    UnsignedNumber {
        name: "unsigned_number",
        scope: Record,
        situation: "The schema names MySQL's `bigint unsigned`, and a signed integer column cannot hold a \
            value of 2^63 or more.",
        options: ["as"],
        answers: [
            "Give the column a type for 20 digits."
                => "The number is stored exactly. Rows that were written with a negative number keep it.",
            "Set the column's `as = \"number\"`."
                => "The column gets the negative number that Debezium sends. Earlier builds did this.",
        ],
        manual: OTHER_VALUES,
    }

    EarlyTime {
        name: "early_time",
        scope: Record,
        situation: "A number gives a time in January 1970 that is not a whole minute, and a larger unit gives \
            a year from 1980 to 2060. Either `times = \"adaptive\"` has chosen the unit, or `as` has and the \
            schema declares the larger one.",
        options: ["as"],
        answers: [
            "Set the column's `as` to the larger unit, or to `\"time\"` if the schema declares it."
                => "The column gets the later time.",
            "If no schema declares a unit, set `as` to the smaller one."
                => "The column gets the time in 1970. Earlier builds did this.",
        ],
        manual: EVENTS_WITHOUT_A_SCHEMA,
    }

    GuessedType {
        name: "guessed_type",
        scope: Record,
        situation: "`init` has guessed the type of a column, and that type would change a value. In \
            `guessed_numbers`, that is a string or CSV value such as `00123`, `+49` or `12E3`, but not \
            `1e-05` or `1.5E3`. It is also a number whose digits a double would change. In \
            `guessed_local_times`, it is a time with an offset, including `Z`. Values with a schema are \
            exempt, and so are columns with `as` or `round`.",
        options: ["as", "round", "zone"],
        answers: [
            "Give the column a text type. SQLite cannot do that in place, so replace the column or recreate \
                the table there."
                => "The value is stored as it is.",
            "Confirm the type, with the column's `as = \"number\"` for a code, `round = true` for a double, \
                or `zone` for a time."
                => "The value is converted. `zone` also shifts later values of timestamp columns that hold \
                    UTC.",
        ],
        manual: GUESSED_TYPES,
    }

    BinaryUuid {
        name: "binary_uuid",
        scope: Record,
        situation: "A binary column without `as` receives a UUID with hyphens. A header or a whole key \
            counts only if its text is too long for the column. Earlier builds read it as Base64 in Debezium \
            events without a schema, and `as = \"base64\"` keeps those 27 bytes.",
        options: ["as", "sql"],
        answers: [
            "Set the column's `as = \"hex\"`."
                => "The column gets the 16 bytes in the order of their digits.",
            "Write the rows with `sql`, and `UUID_TO_BIN(:NAME, 1)` in it."
                => "The column gets MySQL's swapped form, and so matches rows that have that form. A sink that \
                    has run needs `reset --to stored` after this change.",
            "Set `as = \"utf8\"`."
                => "The column gets the 36 characters.",
        ],
        manual: BINARY_DATA,
    }

    UndecodedBytes {
        name: "undecoded_bytes",
        scope: MappingOrRecord,
        situation: "`as = \"hex\"` or `\"base64\"` decodes a header, a whole key or a whole value for a binary \
            column. Either the bytes are not in that encoding, or the table may have undecoded keys. That is so \
            for a key column that could also hold the undecoded text, for such a unique column under \
            `insert-ignore`, and for a parameter of `sql`.",
        options: ["as"],
        answers: [
            "Remove `as`."
                => "The column gets the bytes as they are. Earlier builds did this.",
            "Set `as = \"decoded-hex\"` or `\"decoded-base64\"`."
                => "The column gets the decoded bytes, which match no undecoded key. Other bytes are invalid.",
        ],
        manual: BINARY_DATA,
    }

    ShiftedTime {
        name: "shifted_time",
        scope: MappingOrRecord,
        situation: "The sink's sessions use UTC, and the database or the mapping has another time zone. A \
            default, a trigger or a SQL parameter may therefore store another time than your application does.",
        options: ["session_time_zone"],
        answers: [
            "If the application stores local time, set the target's `session_time_zone` to that zone."
                => "The rows get local times.",
            "If it stores UTC, as Rails and Prisma do, set the option to `\"UTC\"`."
                => "The rows get times in UTC. Earlier builds did this.",
        ],
        manual: ANOTHER_TIME_ZONE,
    }

    SystemZone {
        name: "system_zone",
        scope: MappingOrRecord,
        situation: "With `session_time_zone = \"SYSTEM\"` on MySQL or MariaDB, a `TIMESTAMP` column gets a value, \
            or a SQL parameter gets an instant. The server does not name the rules of that zone, so the sink \
            cannot convert it.",
        options: ["session_time_zone", "exclude"],
        answers: [
            "Set `session_time_zone` to the IANA name of the zone, which needs the server's time zone tables."
                => "The column gets the instant.",
            "List the field in `exclude`, and remove its entry from `columns`."
                => "The database fills the column.",
        ],
        manual: SYSTEM_TIME_ZONE,
    }

    IgnoredZone {
        name: "ignored_zone",
        scope: Mapping,
        situation: "A mapping without `convert_like` has a `zone` other than UTC, and a `timestamp_converter` \
            that would compute in UTC instead. It converts between a local time and an instant, or takes the \
            date or the time of day of an instant.",
        options: ["time_format", "zone"],
        answers: [
            "Replace `timestamp_converter` with `time_format`."
                => "A time without an offset is a local time of `zone`. Stored rows keep their values.",
            "Set `zone = \"UTC\"`."
                => "Such a time is in UTC, in all columns. A timestamp column without a time zone gets UTC too.",
        ],
        manual: DATES_AND_TIMES,
    }

    CsvHeader {
        name: "csv_header",
        scope: Record,
        situation: "At least half of the values in a CSV line are names in `fields`, so it may be a header \
            that differs from that list. An example is `town,name` for `fields = [\"name\", \"city\"]`. A \
            single name counts only at offset 0, or in the first of a record's several lines. If the line is \
            a record of its own, the code is `changed_header` instead, which stops the partition under every \
            policy. The same holds for the exact names in another order, if no line follows them in their \
            record.",
        options: ["fields", "header"],
        answers: [
            "Put its names into `fields`, and set `header = \"skip\"`."
                => "The header is dropped, and the later lines are read in its order. `verify`, a replay and a \
                    reload read the earlier records in that order too, so limit a repair to the later ones with \
                    `--offsets`.",
            "Drop it with a mapping that has `mode = \"skip\"`."
                => "The later lines are read in the order of `fields`, which must be that of the header. \
                    Earlier builds did this if they skipped the header or saved it as a dead letter.",
            "Set `header = \"none\"`."
                => "The line becomes a row. Earlier builds did this if the table has such rows.",
        ],
        manual: HEADER_LINES,
    }

    CsvOperand {
        name: "csv_operand",
        scope: Record,
        situation: "SQL on MySQL, MariaDB or SQLite computes with a CSV value or compares it, and the value \
            looks like a number. There is no decision if every use of the parameter is an operand of `+`, \
            `-` or `*`, in which case the statement gets a number. Neither is there if every use is a whole \
            item of `VALUES`, a whole assigned value or the argument of `CAST`.",
        options: ["as"],
        answers: [
            "Set the parameter's `as = \"number\"`."
                => "The statement gets a number.",
            "Set `as = \"text\"`."
                => "The statement gets a text. Earlier builds did this.",
        ],
        manual: CUSTOM_SQL,
    }

    // Excluded and collected fields
    CollectedFields {
        name: "collected_fields",
        scope: Mapping,
        situation: "A mapping that updates rows has `unknown_fields = \"column:NAME\"`, and does not say \
            what becomes of the fields that earlier records have stored there. Mappings for Debezium events \
            are exempt.",
        options: ["unknown_fields", "optional"],
        answers: [
            "Set `unknown_fields = \"merge:NAME\"`."
                => "They stay, unless a record has a field of the same name.",
            "If each record is complete, set the column's `optional = true`."
                => "Every record replaces them, and one without unknown fields writes NULL.",
            "Set `optional = false`."
                => "Only a record with an unknown field replaces them. Earlier builds did this.",
        ],
        manual: COLLECTING_FIELDS,
    }

    ExcludedColumn {
        name: "excluded_column",
        scope: Mapping,
        situation: "An entry of `exclude` names a column, and another column stores the whole value.",
        options: ["keep", "exclude"],
        answers: [
            "List the entry in the other column's `keep`."
                => "That column stores the field. Earlier builds did this.",
            "Write the entry as `row.NAME`."
                => "No column stores the field.",
        ],
        manual: EXCLUDING_FIELDS,
    }

    MissedExclusion {
        name: "missed_exclusion",
        scope: Mapping,
        situation: "An entry of `exclude` does not begin with `row.` or `value.`, and matches no field of \
            the records that `check` or a start samples. A stored field has its name, but in another case or \
            at a deeper level. The exact name of a serial, identity or auto-increment column is exempt. A \
            sink that is already running only warns. `check` and `run` warn about any other entry that only \
            resembles a sampled field.",
        options: ["exclude"],
        answers: [
            "Add the path of that field."
                => "The field is not stored. Rows that have it already keep it.",
            "Write the entry as `row.NAME`."
                => "The field is stored, because the entry means only a top-level field. Earlier builds did \
                    this.",
        ],
        manual: EXCLUDING_FIELDS,
    }

    TwofoldExclusion {
        name: "twofold_exclusion",
        scope: Record,
        situation: "With `rows`, an entry of `exclude` does not begin with `row.` or `value.`. It matches both \
            a field of a row and one outside the rows, which a column would store.",
        options: ["exclude"],
        answers: [
            "Write the entry as `row.NAME`."
                => "Only the rows lack the field.",
            "Write it as `value.NAME`."
                => "Only the value around the rows lacks it.",
            "List both."
                => "Neither field is stored. Earlier builds did this.",
        ],
        manual: EXCLUDING_FIELDS,
    }

    UncutValue {
        name: "uncut_value",
        scope: Mapping,
        situation: "A column stores a value as bytes or plain text, out of which excluded fields cannot be \
            cut.",
        options: ["keep"],
        answers: [
            "Store the value as JSON."
                => "The column lacks the excluded fields.",
            "List the entries in the column's `keep`."
                => "The column stores the excluded fields too. Earlier builds did this.",
        ],
        manual: EXCLUDING_FIELDS,
    }

    DeepValue {
        name: "deep_value",
        scope: Record,
        situation: "A value is nested too deeply for its excluded fields to be cut out.",
        options: ["keep"],
        answers: [
            "List the entry in the column's `keep`."
                => "The column stores the excluded fields too, for every record. Earlier builds did this.",
        ],
        manual: EXCLUDING_FIELDS,
    }

    // Keys
    NarrowedKey {
        name: "narrowed_key",
        scope: Record,
        situation: "A key, a version or a unique column under `insert-ignore` would store a time or a number \
            less exactly than the record has it. Different keys could share a row, or an older record could \
            win. The column would drop nonzero digits of a second, store the later instant of a repeated \
            hour as a local time, or round an integer to a float. Digits after the sixth count only if two \
            keys of a batch differ just there. Deletes count too, but totals and `convert_like` are exempt.",
        options: ["round"],
        answers: [
            "Give the column the type that the message names."
                => "The value is stored exactly. Keys that were narrowed before may no longer match.",
            "Set the column's `round = true`. The mapping's `round` does not count for times."
                => "The value is narrowed. Earlier builds did this.",
        ],
        manual: KEY_COLUMNS,
    }

    ChangedPrimaryKey {
        name: "changed_primary_key",
        scope: MappingOrRecord,
        situation: "A mapping has no `key`, and the primary key of its table differs from the key that the \
            sink has recorded. That happens if you replace or rename the primary key, or remove the option, \
            even while the sink is stopped. The same record could then change another row. If the old key \
            still has a unique index, a running sink blocks the topic's partitions, and a starting sink \
            waits. `check`, `verify` and `dead-letters replay` report the change. Otherwise, the sink uses \
            the new key for each record that names its fields, as the Kafka key `{\"id\": 2}` does. Any \
            other record needs the decision, such as a tombstone with the plain key `2`. A reset of the \
            whole topic to `earliest` accepts the new key only if the table is empty.",
        options: ["key"],
        answers: [
            "Set `key` to the old columns, or restore the old primary key."
                => "Records find their rows as before.",
            "Set `key` to the new columns. Once the sink has started with it, you can remove the option."
                => "Records find their rows by the new primary key.",
        ],
        manual: CHANGING_THE_PRIMARY_KEY,
    }

    TakenId {
        name: "taken_id",
        scope: Record,
        situation: "With `insert-ignore` and without `key`, the database generates an ID that another row \
            has. The record may therefore be new.",
        options: [],
        answers: [
            "Move the sequence past the highest ID, or widen the column if its numbers have run out."
                => "The record gets a row with a new ID.",
        ],
        manual: DUPLICATE_KEYS,
    }

    KeySpelling {
        name: "key_spelling",
        scope: Record,
        situation: "A table in MySQL or MariaDB has a row whose key differs from that of a record only in \
            case, accents or trailing spaces, as `cus_aB3x` and `cus_Ab3X` do. This applies to a column that \
            comes from the record key, and to every key column of a copy. Two spellings of a UUID are one \
            key. So are those of events from MySQL, which come from Maxwell or Canal, or name it in \
            Debezium's `source.connector`.",
        options: ["round"],
        answers: [
            "If they are two keys, give the key column a binary collation."
                => "Each spelling has its own row. Rows that were merged before stay merged.",
            "If they are one key, as e-mail addresses are, set the column's `round = true`."
                => "A record changes the row of any spelling, which keeps its first one.",
        ],
        manual: KEY_COLUMNS,
    }

    // Deletes
    Tombstone {
        name: "tombstone",
        scope: MappingOrRecord,
        situation: "A mapping does not say what a record without a value does.",
        options: ["delete"],
        answers: [
            "Set `delete = \"tombstone\"`, in a mapping that writes by key."
                => "The row with the record's key is deleted.",
            "Set `delete = \"none\"`."
                => "The record is skipped, and the row stays.",
        ],
        manual: HANDLING_TOMBSTONES,
    }

    FilteredTombstone {
        name: "filtered_tombstone",
        scope: Record,
        situation: "A tombstone passes by a mapping that updates rows, because it has no value for `when` \
            to test.",
        options: ["delete"],
        answers: [
            "Set `delete = \"tombstone\"`."
                => "The row with the record's key is deleted.",
            "Set `delete = \"none\"`."
                => "The row stays. Earlier builds did this.",
        ],
        manual: CONDITIONS,
    }

    NullRows {
        name: "null_rows",
        scope: Record,
        situation: "A record has a null on or above the path in `rows`, which may mean that its rows were \
            removed.",
        options: ["null_rows"],
        answers: [
            "Set `null_rows = \"keep\"`."
                => "The stored rows stay. Earlier builds did this.",
            "Set `null_rows = \"delete\"`."
                => "The stored rows are deleted.",
        ],
        manual: RECORDS_WITHOUT_ROWS,
    }

    Placeholder {
        name: "placeholder",
        scope: Record,
        situation: "`exists = true` would delete a row or skip a record because of a value that may stand \
            for none: a blank, `[]`, 0, -1, `false`, the nil UUID, a proto3 default, `NULL`, `\\N`, or a time \
            that is infinite, in the year 9999, or on the first day of 1753, 1900 or 1970 or the day before. \
            The epoch numbers of those days, of 9999-12-31 and of a zero time count too. So does such a time or \
            a zero time without separators, with the name of its month, as an array, or as MongoDB's `$date`. \
            A record's own value for the column of a soft delete is unclear too, if it is such a value that \
            would mark its row, or does not fit. To write that field like any other, name another \
            column in `delete`.",
        options: ["delete_when", "when"],
        answers: [
            "Test the value instead."
                => "A record with the placeholder is written.",
            "Write `matches = ''`."
                => "Every string, number and boolean deletes or skips. Earlier builds did this.",
        ],
        manual: PLACEHOLDERS,
    }

    PlaceholderExpiry {
        name: "placeholder_expiry",
        scope: Record,
        situation: "In Redis, `expire_at` receives a time after the year 1 and on or before 1970-01-01, such \
            as 0 or -1, which may stand for no expiry.",
        options: ["when", "command"],
        answers: [
            "Use `when` to give such records an operation without `expire_at`."
                => "The key is written, and does not expire.",
            "Give them the command `del`."
                => "The key is deleted. Earlier builds did this.",
        ],
        manual: EXPIRY,
    }

    // Debezium's change events
    Truncate {
        name: "truncate",
        scope: Record,
        situation: "The source's table was truncated.",
        options: ["truncate"],
        answers: [
            "Set `truncate = \"skip\"`."
                => "The rows stay. In Redis, delete the keys yourself, because oncesink does not know them.",
            "Set `truncate = \"apply\"`."
                => "All rows of the table are deleted, with `DELETE FROM` at the event's place in the batch. \
                    Redis does not support this.",
        ],
        manual: TRUNCATE_EVENTS,
    }

    MissedTruncate {
        name: "missed_truncate",
        scope: Record,
        situation: "The source's table was truncated, but the event has no key or row for `when` to test, \
            and misses a mapping only for that reason. If no mapping takes it, its code is `unknown_record`.",
        options: ["truncate"],
        answers: [
            "Set `truncate = \"skip\"`."
                => "The rows stay until you delete them. `verify` then reports them as missing, and a repair \
                    would restore them. Earlier builds did this.",
        ],
        manual: FILTERING_CHANGE_EVENTS,
    }

    MovedRow {
        name: "moved_row",
        scope: Record,
        situation: "A change event fails only conditions on its row, in `when` or in an earlier skip, and no \
            mapping of the table takes it. The table has a row with its key. Conditions on the metadata, the \
            operation and the fields of the record key only select events. An update that lacks a tested field \
            removes nothing. A connector that cannot look rows up treats the row as existing.",
        options: ["moved_rows"],
        answers: [
            "Set `moved_rows = \"remove\"`. It needs one source row for each record key, and `REPLICA \
                IDENTITY FULL` to test large values. A condition on `after` always needs this answer."
                => "Each such event deletes its row, as with a row filter of Postgres's logical replication. \
                    A soft delete marks the row, and never inserts one.",
            "Set `moved_rows = \"keep\"`."
                => "The row stays as it is, even if the event is a delete with blanks in the tested fields. \
                    Earlier builds did this, but `20c46a92` applied such a delete if it was flattened.",
        ],
        manual: FILTERING_CHANGE_EVENTS,
    }

    UntestedValue {
        name: "untested_value",
        scope: Record,
        situation: "It depends on a large value whether a row is in the filter of a copy, and an update has \
            Debezium's placeholder for that value.",
        options: ["moved_rows"],
        answers: [
            "Set `REPLICA IDENTITY FULL` on the source table, update the row there, and skip the event."
                => "The next event has the value, and is tested.",
            "Set `moved_rows = \"keep\"`."
                => "The conditions test the placeholder, so the update can be lost. No row is removed. \
                    Earlier builds did this.",
        ],
        manual: FILTERING_CHANGE_EVENTS,
    }

    MovedKey {
        name: "moved_key",
        scope: Record,
        situation: "A key column of a copy is not in the record key. A delete, or an update without its old \
            row, finds no row that has both its key and its record key. Another row has its record key, or \
            the row with its key has another one and the event is an update or has a blank record key. A flattened event counts as an update only if it \
            has `__op`.",
        options: ["moved_rows"],
        answers: [
            "If each record key has one source row, set `moved_rows = \"remove\"`."
                => "Each event first deletes the other rows of its record key, even with soft deletes. A delete \
                applies to all its rows.",
            "If the key holds versions or tenants, set `moved_rows = \"keep\"`."
                => "Each event changes the row with its key, whatever record key that row has. Other rows \
                    stay. Earlier builds did this.",
        ],
        manual: LONGER_KEYS,
    }

    HiddenDelete {
        name: "hidden_delete",
        scope: Record,
        situation: "A delete event can have defaults or blanks in place of the old values. Without \
            `moved_rows`, a flattened delete is applied if only a null, 0 or an empty string keeps it out of \
            the filter. The decision is needed if an event lacks the value that `when` tests, and cannot be \
            applied by its key alone, as when another topic writes the table.",
        options: ["when", "delete_events"],
        answers: [
            "Set `REPLICA IDENTITY FULL` on the source table."
                => "Later events have the value, and delete their rows.",
            "Filter on the key."
                => "The event deletes its row.",
            "Set `delete_events = \"skip\"`."
                => "The rows of all delete events stay. Earlier builds kept the rows of these events too, \
                    but applied other deletes.",
        ],
        manual: FILTERING_CHANGE_EVENTS,
    }

    LoneTombstone {
        name: "lone_tombstone",
        scope: Record,
        situation: "Compaction may have removed the delete event before a tombstone, which cannot take its \
            place. A tombstone is *lone* if the offset before it is missing in a compacted topic, and the \
            previous record is not known to be its delete event. An aborted transaction between a start and \
            the first tombstone looks the same. The tombstone needs the decision if its key lacks a key \
            column. It also does if its row exists, and a condition reads the value, another topic writes \
            the table, or a column stores `__deleted`. Redis treats the row as existing. A run that began at \
            the start of the partition skips such tombstones. Any other stops one offset before the \
            tombstone, which you can also `skip`.",
        options: ["delete_events"],
        answers: [
            "Delete the row yourself, if the source no longer has it."
                => "The tombstone then finds no row, and is skipped.",
            "Set `delete_events = \"apply-only\"`."
                => "All tombstones are ignored, and their rows stay. Earlier builds did this in a mapping \
                    that takes its condition, key or version from the value.",
        ],
        manual: COMPACTED_TOPICS,
    }

    HiddenSnapshot {
        name: "hidden_snapshot",
        scope: Record,
        situation: "`newer` reads `__lsn` or `__scn`, but a flattened event lacks `__op`, and so does not \
            say whether it is part of a snapshot. With the positions of other databases, `check` and `run` \
            only warn.",
        options: ["newer", "mode"],
        answers: [
            "Add `op` to `add.fields` at the source."
                => "Later events are compared by their positions, unless they are part of a snapshot.",
            "Replace `newer` with `mode = \"upsert\"`, until the sink has read the events without it."
                => "Events are applied in the order of their partition, even older ones.",
        ],
        manual: SNAPSHOTS_AND_VERSIONS,
    }

    UnavailableValue {
        name: "unavailable_value",
        scope: Record,
        situation: "Debezium's placeholder for an unchanged large value would overwrite that value, in a \
            whole document, a parameter of `sql`, a Redis value or with `mode = \"replace\"`. Inserts and \
            appends are exempt, and so is SQL that names the placeholder. With `format = \"debezium\"`, the \
            code is `rejected` for the row of a copy, and for a parameter that takes one field, even in an \
            `INSERT`.",
        options: ["exclude", "sql"],
        answers: [
            "Set `REPLICA IDENTITY FULL` on the source table, update the row there, and `skip` the record."
                => "Later events have the value, and write the whole row.",
            "List the field in `exclude`, or test for the placeholder in `sql`."
                => "The field is never stored, or the statement gets the placeholder. Earlier builds passed \
                    the placeholder to the statement, or stored it.",
        ],
        manual: UNCHANGED_TOAST_VALUES,
    }

    RenamedColumn {
        name: "renamed_column",
        scope: Record,
        situation: "A copy has rows, and a new field takes the place of a column that the event lacks. It \
            has the same kind of type, and is between the same columns. Key columns do not count. A \
            column with a default at the end of the table counts only if the new field has a certain default.",
        options: ["exclude"],
        answers: [
            "Rename the column, once no partition has events with the old name left. Also change the conditions \
                and paths that read it, whose new lines the message prints."
                => "The existing rows keep their values.",
            "Add the column."
                => "The existing rows get its default, and the old column stays. Earlier builds added it \
                    without a default.",
            "If the old column is the copy's own, list it in `exclude`."
                => "The new field counts as a new column, and no event fills the old one.",
        ],
        manual: CHANGING_THE_SCHEMA,
    }

    NewColumn {
        name: "new_column",
        scope: Record,
        situation: "A copy has rows, and a new field does not show what they have in the source. Its schema \
            is missing, or it is required without a default, or optional with one. Or it is an array, a \
            `VariableScaleDecimal` or plain `bytes`, whose defaults Debezium omits, unless the row is a \
            document of MongoDB with `_id`. Or its default has a quote or a backslash, is no boolean, number, \
            time or text, is a text that does not end in a letter or digit, or is one that Debezium sends for a \
            function: 0, `''`, `{}`, `CURRENT_USER`, 1970 or the nil UUID.",
        options: [],
        answers: [
            "Confirm the value in the source, and run the printed `ALTER TABLE`. Put that value in the place of \
                `<value>`, if the statement has it."
                => "The existing rows get that value.",
            "Run the statement without `DEFAULT`."
                => "The existing rows get NULL. Earlier builds did this. If their values in the source \
                    differ, copy the table again.",
        ],
        manual: CHANGING_THE_SCHEMA,
    }

    LostCascade {
        name: "lost_cascade",
        scope: Record,
        situation: "An event from MySQL deletes a row, and replica mode has turned off the `ON DELETE` \
            action of a foreign key to it. MySQL may not log the changes of that action.",
        options: ["source_cascades"],
        answers: [
            "Set `source_cascades = \"logged\"` if the source logs them."
                => "The row is deleted, and the child rows follow their own events.",
            "Set it to `\"children-first\"` if the application changes the child rows itself."
                => "The effect is the same.",
            "Otherwise, set it to `\"accept-orphans\"`."
                => "The row is deleted, and its child rows stay as they are until you remove them. Earlier \
                    builds did this.",
        ],
        manual: MYSQL_SOURCE,
    }

    ObjectInCopy {
        name: "object_in_copy",
        scope: Mapping,
        situation: "A copy has a trigger or a foreign key that would make it differ from its source. A \
            foreign key counts if its `ON DELETE` action refers to a table which the sink copies with its \
            deletes. A row trigger counts if it runs `BEFORE` or its own code writes a copied table, unless \
            it has `ENABLE ALWAYS` or `ENABLE REPLICA`.",
        options: ["replica", "accept_in_copy"],
        answers: [
            "Set the target's `replica = true`."
                => "The sink fires no ordinary trigger and no foreign key, even if one of them masks data.",
            "List the object in the table mapping, as in `accept_in_copy = [\"orders.mask_card\"]`."
                => "It stays in effect. Earlier builds did this. The sink refuses a listed trigger that \
                    replica mode turns off.",
            "Drop the object."
                => "The rows are written as the events have them.",
        ],
        manual: OBJECTS_THAT_SPOIL_A_COPY,
    }

    SearchTrigger {
        name: "search_trigger",
        scope: Record,
        situation: "An event has a value for a column of a copy that `tsvector_update_trigger` or \
            `tsvector_update_trigger_column` computes. Otherwise, a copy may keep such a trigger.",
        options: ["accept_in_copy"],
        answers: [
            "List the trigger in `accept_in_copy`."
                => "The column gets the value that the trigger computes. Earlier builds did this.",
            "Drop the trigger."
                => "The column gets the value that the event has.",
        ],
        manual: OBJECTS_THAT_SPOIL_A_COPY,
    }

    InheritedTable {
        name: "inherited_table",
        scope: Mapping,
        situation: "A sink copies both a table and its partition, or a table that inherits from it, so rows \
            can be copied twice. There is no decision if both topics have stored offsets. Leave a partition \
            out at the source, with `table.exclude.list`.",
        options: ["accept_in_copy", "topics"],
        answers: [
            "Snapshot the parent with `ONLY`, and list the heir in `accept_in_copy`."
                => "Each table gets its own rows, and the events of the parent change no row of an heir.",
            "If the parent has no rows of its own, remove its topic."
                => "Only the heir is written.",
        ],
        manual: OBJECTS_THAT_SPOIL_A_COPY,
    }

    // Maxwell and Canal
    ChangedKeyOrder {
        name: "changed_key_order",
        scope: Record,
        situation: "An event changes a key in a topic with several partitions, so the events of the two \
            keys may be written out of order.",
        options: ["partitioned_by_table"],
        answers: [
            "Have the producer partition the events by table, and set `partitioned_by_table = true`. A \
                further mapping with `rows = \"value.old\"` and `delete_when` counts as that option."
                => "The old row is deleted, and the new one is written.",
        ],
        manual: CHANGED_KEYS,
    }

    ChangedKeyCascade {
        name: "changed_key_cascade",
        scope: Record,
        situation: "An event changes a key, and deleting its old row would fire the `ON DELETE` action of a \
            foreign key.",
        options: ["replica"],
        answers: [
            "Drop the foreign key."
                => "The row gets its new key, and the rows that refer to it keep the old one.",
            "Set the target's `replica = true`."
                => "The effect is the same, but the sink fires no foreign key and no ordinary trigger.",
        ],
        manual: CHANGED_KEYS,
    }

    HiddenCascade {
        name: "hidden_cascade",
        scope: Record,
        situation: "An event changes a key on MySQL or MariaDB, and the account may not write the whole \
            database. It then cannot see every foreign key that deleting the old row would fire. Soft \
            deletes are exempt.",
        options: ["replica"],
        answers: [
            "Grant a write privilege on the whole database."
                => "The row gets its new key, unless such a foreign key shows. One in another database stays \
                    hidden. Earlier builds changed the key too.",
            "Set the target's `replica = true`."
                => "The row gets its new key. The sink fires no foreign key.",
        ],
        manual: CHANGED_KEYS,
    }

    RejectedDelete {
        name: "rejected_delete",
        scope: Record,
        situation: "A foreign key or a trigger rejects a delete that the sink has inferred, such as that of \
            the old row of a changed key.",
        options: ["replica"],
        answers: [
            "Set the target's `replica = true`."
                => "The row is deleted. The sink fires no foreign key and no ordinary trigger.",
        ],
        manual: CHANGED_KEYS,
    }

    IncompleteRow {
        name: "incomplete_row",
        scope: Record,
        situation: "An event changes a key but lacks a column that is filled by name, whose value would be \
            lost with the old row.",
        options: ["exclude", "optional"],
        answers: [
            "Set `binlog_row_image = FULL` at the source, and correct this row yourself."
                => "Later events have all columns.",
            "If only the copy has the column, list it in `exclude`."
                => "No event writes the column. Its value is lost with the old row.",
            "Set the column's `optional = true`."
                => "The new row has NULL there.",
        ],
        manual: CHANGED_KEYS,
    }

    UnpairedOldRows {
        name: "unpaired_old_rows",
        scope: Record,
        situation: "The field `old` of an event has a key column, but not one entry for each row, so it is \
            unknown which key has changed.",
        options: [],
        answers: [
            "Correct the rows yourself, and `skip` the record."
                => "The record changes nothing, and the partition continues.",
        ],
        manual: CHANGED_KEYS,
    }

    MovedLabel {
        name: "moved_label",
        scope: Record,
        situation: "An event from Canal declares an entry of `labels` at another position.",
        options: ["labels"],
        answers: [
            "Set `labels` to the order that the event declares."
                => "The column gets the label that the source has.",
        ],
        manual: MYSQL_TYPES,
    }

    SkippedTruncate {
        name: "skipped_truncate",
        scope: Record,
        situation: "Canal reports a `TRUNCATE` of a table that has a mapping, and only the final `mode = \
            \"skip\"` takes it.",
        options: ["when"],
        answers: [
            "Delete the rows yourself, and `skip` the record."
                => "The table is empty, like its source.",
            "Add a mapping that skips every `TRUNCATE`."
                => "The rows stay. Earlier builds did this.",
        ],
        manual: CHANGES_THAT_A_COPY_MISSES,
    }
}
