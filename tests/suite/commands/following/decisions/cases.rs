//! The case of each decision. Its steps are those of `cases.txt`, or those of [`super::offline`].

use oncesink::internal::Decision;

/// Where a case runs. It needs a server only if `oncesink test` cannot show its stop or its rows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Setting {
    Offline,
    Postgres,
    Mysql,
    Redis,
}

pub(super) struct Case {
    pub(super) setting: Setting,
    /// The steps that provoke the message. They are repeated before each answer.
    pub(super) stop: &'static str,
    /// The steps for each answer that the reference page of the decisions gives, in the same order.
    pub(super) answers: &'static [&'static str],
}

#[rustfmt::skip]
pub(super) fn case(decision: Decision) -> Case {
    let (setting, stop, answers): (_, _, &[_]) = match decision {
        Decision::Envelope => (Setting::Offline, r#"
            table   schema jsonb, payload jsonb
            mapping unknown_fields = "ignore"; columns.payload.optional = true
            line    {"value":{"schema":null,"payload":{"n":1}}}
            provoke 0
        "#, &[r#"
            mapping <<unwrap_value = false>>
            prints  {"table":"t","insert":{"schema":null,"payload":{"n":1}}}
        "#, r#"
            mapping <<unwrap_value = true>>
            prints  {"table":"t","insert":{"payload":null}}
        "#]),

        Decision::UnreadField => (Setting::Offline, r#"
            table   id bigint, city text, zip text
            mapping columns.city = "value.address.city"
            line    {"value":{"id":1,"address":{"city":"Ulm","zip":"89073"}}}
            provoke 0
        "#, &[r#"
            mapping <<Map what you need in (columns)>>.zip = "value.<<nothing reads "(.*?)">>"
            prints  {"table":"t","insert":{"id":1,"city":"Ulm","zip":"89073"}}
        "#, r#"
            mapping <<exclude = \[.*?\]>>
            line    {"value":{"id":2,"address":{"city":"Hof","street":"Ring"}}}
            prints  {"table":"t","insert":{"id":1,"city":"Ulm"}}; {"table":"t","insert":{"id":2,"city":"Hof"}}
        "#, r#"
            mapping <<only that data, set (exclude = \["value.address.zip"\])>>
            prints  {"table":"t","insert":{"id":1,"city":"Ulm"}}
        "#]),

        Decision::HiddenValue => (Setting::Offline, r#"
            table   n bigint
            mapping columns.n = ["value.a", "value.b"]
            line    {"value":{"a":null,"b":1}}
            provoke 0
        "#, &[r#"
            mapping <<columns.n = \{.*?\}>>
            prints  {"table":"t","insert":{"n":1}}
        "#, r#"
            mapping columns.n = { from = ["value.a", "value.b"], <<coalesce = false>> }
            prints  {"table":"t","insert":{"n":null}}
        "#]),

        Decision::NullObject => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, city text NOT NULL DEFAULT '', n bigint
            mapping mode = "upsert"; delete = "none"; columns.city.from = "value.address.city"
            line    {"key":1,"value":{"n":2,"address":null}}
            provoke 0
        "#, &[r#"
            mapping <<columns.city = \{.*?\}>>
            prints  {"table":"t","upsert":{"id":1,"n":2}}
        "#]),

        Decision::UnsetMessage => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, city text, n bigint
            file    o.proto syntax = "proto3"; message Order { int64 n = 1; Address address = 2; }
                    message Address { string city = 1; }
            sink    value_schema = { file = "o.proto", message = "Order" }
            mapping mode = "upsert"; delete = "none"; columns.city.from = "value.address.city"
            line    {"key":1,"value_hex":"0802"}
            provoke 0
        "#, &[r#"
            mapping <<columns.city = \{.*?\}>>
            prints  {"table":"t","upsert":{"id":1,"city":null,"n":2}}
        "#, r#"
            mapping <<(columns.city = \{.*?)optional = true>><<optional = false>> }
            prints  {"table":"t","upsert":{"id":1,"n":2}}
        "#]),

        Decision::FlattenedName => (Setting::Offline, r#"
            table   guest_name text, other text
            mapping flatten = "_"; columns.guest_name = "value.guest_name"
            line    {"value":{"guest":{"name":"Ada"}}}
            provoke 0
        "#, &[r#"
            mapping <<write its path in (columns\.\w+)>> = "<<the nested field (value\S+)>>"
            prints  {"table":"t","insert":{"guest_name":"Ada"}}
        "#, r#"
            says    <<map it to another column by that path>>
            mapping columns.other = "<<the nested field (value\S+)>>"
            prints  {"table":"t","insert":{"other":"Ada"}}
        "#]),

        Decision::ChangedNumber => (Setting::Offline, r#"
            table   n double precision
            line    {"value":{"n":9007199254740993}}
            provoke 0
        "#, &[r#"
            table   n <<Use an integer or (decimal) column>>
            prints  {"table":"t","insert":{"n":9007199254740993}}
        "#, r#"
            mapping <<round = true in (columns\.\w+)>>.<<round = true>>
            prints  {"table":"t","insert":{"n":9007199254740993}}
        "#]),

        Decision::UnsignedNumber => (Setting::Offline, r#"
            table   n bigint
            line    {"value":{"schema":{"type":"struct","fields":[{"field":"n","type":"int64",
                    "parameters":{"__debezium.source.column.type":"BIGINT UNSIGNED"}}]},"payload":{"n":-2}}}
            provoke 0
        "#, &[r#"
            table   n <<use the type (decimal\(20\))>>
            prints  {"table":"t","insert":{"n":18446744073709551614}}
        "#, r#"
            mapping columns.n.<<as = "number">>
            prints  {"table":"t","insert":{"n":-2}}
        "#]),

        Decision::EarlyTime => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, at timestamp
            mapping format = "debezium"; times = "adaptive"
            line    {"key":{"id":1},"value":{"op":"c","after":{"id":1,"at":1796026500000}}}
            provoke 0
        "#, &[r#"
            mapping columns.at.<<set (as = "[\w-]+") if that is the source>>
            prints  {"table":"t","upsert":{"id":1,"at":"2026-11-30T08:15:00"}}
        "#, r#"
            mapping columns.at.<<or (as = "[\w-]+") if the time is right>>
            prints  {"table":"t","upsert":{"id":1,"at":"1970-01-21T18:53:46.5"}}
        "#]),

        Decision::GuessedType => (Setting::Offline, r#"
            table   zip bigint
            mapping guessed_numbers = ["zip"]
            line    {"value":{"zip":"01067"}}
            provoke 0
        "#, &[r#"
            table   zip <<give the column the type (\w+)>>
            prints  {"table":"t","insert":{"zip":"01067"}}
        "#, r#"
            mapping <<" in (columns\.\w+)>>.<<as = "number">>
            prints  {"table":"t","insert":{"zip":1067}}
        "#]),

        Decision::BinaryUuid => (Setting::Mysql, r#"
            table   id varbinary(36) PRIMARY KEY
            record  - {"id":"7b1f0c52-3d4e-4a6b-9c8d-0e1f2a3b4c5d"}
            provoke 4 $RUN
        "#, &[r#"
            mapping <<" in (columns\.\w+)>>.<<as = "hex">>
            rows    hex(id) => 7B1F0C523D4E4A6B9C8D0E1F2A3B4C5D
        "#, r#"
            mapping sql = "INSERT INTO $T VALUES (<<UUID_TO_BIN\(.*?\)>>)"
            provoke 4 $RUN
            run     <<oncesink reset \S+ --to stored --reason>> swapped
            rows    hex(id) => 4A6B3D4E7B1F0C529C8D0E1F2A3B4C5D
        "#, r#"
            mapping <<" in (columns\.\w+)>>.<<as = "utf8">>
            rows    length(id) => 36
        "#]),

        Decision::UndecodedBytes => (Setting::Offline, r#"
            table   id bytea PRIMARY KEY
            mapping mode = "upsert"; delete = "none"; columns.id = { from = "header.id", as = "hex" }
            line    {"headers":{"id":"00ff"},"value":{}}
            provoke 2
        "#, &[r#"
            says    <<remove as>>
            mapping columns.id = "header.id"
            prints  {"table":"t","upsert":{"id":"\\x30306666"}}
        "#, r#"
            mapping columns.id = { from = "header.id", <<as = "decoded-hex">> }
            prints  {"table":"t","upsert":{"id":"\\x00ff"}}
        "#]),

        Decision::ShiftedTime => (Setting::Postgres, r#"
            table   id bigint, made timestamp DEFAULT now()
            sql     CREATE ROLE $T SUPERUSER LOGIN; ALTER ROLE $T SET timezone = 'Asia/Tokyo'
            run     sed -i s/postgres@/$T@/ oncesink.toml
            record  - {"id":1}
            provoke 4 $RUN
        "#, &[r#"
            sink    target.<<session_time_zone = ".*?">>
            rows    round(extract(epoch FROM made - (now() AT TIME ZONE 'UTC')) / 3600)::int => 9
        "#, r#"
            sink    target.session_time_zone = <<as Rails and Prisma do, set ("UTC")>>
            rows    round(extract(epoch FROM made - (now() AT TIME ZONE 'UTC')) / 3600)::int => 0
        "#]),

        Decision::SystemZone => (Setting::Mysql, r#"
            table   id bigint, at timestamp NULL
            sink    target.session_time_zone = "SYSTEM"
            record  - {"id":1,"at":"2026-11-30T12:00:00Z"}
            provoke 4 $RUN
        "#, &[r#"
            says    <<set it to the IANA name of that zone>>
            sink    target.session_time_zone = "Etc/UTC"
            rows    unix_timestamp(at) => 1796040000
        "#, r#"
            mapping <<list the field in (exclude)>> = ["at"]
            rows    id, at IS NULL => 1|1
        "#]),

        Decision::IgnoredZone => (Setting::Offline, r#"
            table   at timestamptz
            mapping zone = "Europe/Berlin"
            mapping columns.at.timestamp_converter = { target = "timestamp", format = "dd.MM.yyyy HH:mm" }
            line    {"value":{"at":"30.11.2026 12:00"}}
            provoke 2
        "#, &[r#"
            mapping columns.at = "value.at"
            mapping columns.at = { <<replace it with (\w+)>> = "dd.MM.yyyy HH:mm" }
            prints  {"table":"t","insert":{"at":"2026-11-30T11:00:00Z"}}
        "#, r#"
            mapping <<set (zone = "UTC")>>
            prints  {"table":"t","insert":{"at":"2026-11-30T12:00:00Z"}}
        "#]),

        Decision::CsvHeader => (Setting::Offline, r#"
            table   name text, city text
            mapping format = "csv"; fields = ["name", "city"]
            line    {"value":"name,town"}
            line    {"value":"Ada,Ulm"}
            provoke 0
        "#, &[r#"
            says    <<put its names into fields in its order>>
            mapping fields = ["name", "town"]; <<header = "skip">>
            mapping <<map the new names in (columns)>>.city = "value.town"
            prints  []; {"table":"t","insert":{"name":"Ada","city":"Ulm"}}
        "#, r#"
            sink    table = [{ <<mode = "skip">>, when."value.city" = "town" },
                    { format = "csv", fields = ["name", "city"] }]
            prints  []; {"table":"t","insert":{"name":"Ada","city":"Ulm"}}
        "#, r#"
            mapping <<header = "none">>
            prints  {"table":"t","insert":{"name":"name","city":"town"}};
                    {"table":"t","insert":{"name":"Ada","city":"Ulm"}}
        "#]),

        Decision::CsvOperand => (Setting::Mysql, r#"
            table   is_less boolean
            mapping format = "csv"; fields = ["n"]; sql = "INSERT INTO $T VALUES (:n < '9')"
            record  - 10
            provoke 4 $RUN
        "#, &[r#"
            mapping <<columns.n = \{.*?\}>>
            rows    is_less => 0
        "#, r#"
            mapping columns.n = { <<as = "text">> }
            rows    is_less => 1
        "#]),

        Decision::CollectedFields => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, n bigint, rest jsonb
            mapping mode = "upsert"; delete = "none"; unknown_fields = "column:rest"
            record  1 {"a":1}
            record  1 {"b":2}
            record  1 {"n":3}
            provoke 2 $RUN
        "#, &[r#"
            mapping <<unknown_fields = "merge:.*?">>
            rows    rest => {"a": 1, "b": 2}
        "#, r#"
            mapping <<true in (columns\.\w+)>>.<<optional = true>>
            rows    rest => null
        "#, r#"
            mapping <<true in (columns\.\w+)>>.<<optional = false>>
            rows    rest => {"b": 2}
        "#]),

        Decision::ExcludedColumn => (Setting::Offline, r#"
            table   pin text, doc jsonb
            mapping exclude = ["pin"]; columns.doc.from = "value"
            line    {"value":{"pin":"7","n":1}}
            provoke 2
        "#, &[r#"
            mapping columns.doc.<<keep = \[.*?\]>>
            prints  {"table":"t","insert":{"doc":{"pin":"7","n":1}}}
        "#, r#"
            mapping <<exclude = \[.*?\]>>
            prints  {"table":"t","insert":{"doc":{"n":1}}}
        "#]),

        Decision::MissedExclusion => (Setting::Postgres, r#"
            table   doc jsonb
            mapping exclude = ["pin", "ssn"]; columns.doc = "value"
            record  - {"pin":1,"user":{"SSN":2}}
            provoke 3 oncesink check
            provoke 3 $RUN
        "#, &[r#"
            mapping <<that field, set (exclude = \[.*?\])>>
            rows    doc => {"user": {}}
        "#, r#"
            mapping <<store it, set (exclude = \[.*?\])>>
            rows    doc => {"user": {"SSN": 2}}
        "#]),

        Decision::TwofoldExclusion => (Setting::Offline, r#"
            table   doc jsonb
            mapping rows = "value.lines"; exclude = ["id", "pin"]; columns.doc = "value"
            line    {"value":{"id":1,"lines":[{"id":2,"pin":3}]}}
            provoke 0
        "#, &[r#"
            mapping <<the first, set (exclude = \[.*?\])>>
            prints  {"table":"t","insert":{"doc":{"id":1,"lines":[{}]}}}
        "#, r#"
            mapping <<the second, set (exclude = \[.*?\])>>
            prints  {"table":"t","insert":{"doc":{"lines":[{"id":2}]}}}
        "#, r#"
            mapping <<both, set (exclude = \[.*?\])>>
            prints  {"table":"t","insert":{"doc":{"lines":[{}]}}}
        "#]),

        Decision::UncutValue => (Setting::Offline, r#"
            table   doc bytea
            mapping exclude = ["value.pin"]; columns.doc.from = "value"
            line    {"value":{"pin":7}}
            provoke 2
        "#, &[r#"
            table   doc <<Store the value as (JSON)>>
            prints  {"table":"t","insert":{"doc":{}}}
        "#, r#"
            mapping columns.doc.<<keep = \[.*?\]>>
            prints  {"table":"t","insert":{"doc":"\\x7b2270696e223a377d"}}
        "#]),

        Decision::DeepValue => (Setting::Offline, r#"
            table   doc jsonb
            mapping exclude = ["value.list.pin"]; columns.doc.from = "value"
            line    {"value":{"list":$DEEP}}
            provoke 0
        "#, &[r#"
            mapping columns.doc.<<list the entry in the column's (keep)>> = ["value.list.pin"]
            prints  {"table":"t","insert":{"doc":{"list":$DEEP}}}
        "#]),

        Decision::NarrowedKey => (Setting::Postgres, r#"
            table   at timestamp(0) PRIMARY KEY, n bigint
            mapping mode = "upsert"; delete = "none"; key_from = "value"
            record  - {"at":"2026-11-30T12:00:00.1","n":1}
            record  - {"at":"2026-11-30T12:00:00.2","n":2}
            provoke 4 $RUN
        "#, &[r#"
            sql     ALTER TABLE $T ALTER at TYPE timestamp(<<a precision of up to (\d)>>)
            rows    n => 1; 2
        "#, r#"
            mapping <<round = true in (columns\.\w+)>>.<<round = true>>
            rows    n => 2
        "#]),

        Decision::ChangedPrimaryKey => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, code text NOT NULL
            mapping mode = "upsert"; delete = "none"; key_from = "value"
            record  - {"id":1,"code":"a"}
            record  - {"id":2,"code":"b"}
            run     $RUN
            sql     ALTER TABLE $T DROP CONSTRAINT $T_pkey, ADD PRIMARY KEY (code), ADD UNIQUE (id)
            provoke 3 oncesink check
        "#, &[r#"
            mapping <<the old key, set (key = \[.*?\])>>
            record  - {"id":1,"code":"c"}
            rows    id, code => 1|c; 2|b
        "#, r#"
            mapping <<new one, set (key = \[.*?\])>>
            record  - {"id":3,"code":"a"}
            rows    id, code => 2|b; 3|a
        "#]),

        Decision::TakenId => (Setting::Postgres, r#"
            table   id bigserial PRIMARY KEY, status text UNIQUE
            sql     INSERT INTO $T VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd'), (5, 'e'), (6, 'f')
            sink    into_rows = "accept"
            mapping mode = "insert-ignore"
            record  - {"status":"new"}
            provoke 4 $RUN
        "#, &[r#"
            says    <<Move the sequence past the highest ID>>
            sql     SELECT setval('$T_id_seq', max(id)) FROM $T
            rows    status => a; b; c; d; e; f; new
        "#]),

        Decision::KeySpelling => (Setting::Mysql, r#"
            table   k varchar(9) COLLATE utf8mb4_general_ci PRIMARY KEY, n bigint
            mapping mode = "upsert"; delete = "tombstone"
            record  {"k":"ab"} {"n":1}
            record  {"k":"AB"} {"n":2}
            provoke 4 $RUN
        "#, &[r#"
            sql     ALTER TABLE $T MODIFY k varchar(9) COLLATE <<the collation (\w+)>>
            rows    n => 1; 2
        "#, r#"
            mapping <<round = true in (columns\.\w+)>>.<<round = true>>
            rows    k, n => ab|2
        "#]),

        Decision::Tombstone => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY
            mapping mode = "upsert"
            line    {"key":1}
            provoke 2
        "#, &[r#"
            mapping <<delete = "tombstone">>
            prints  {"table":"t","delete":{"id":1}}
        "#, r#"
            mapping <<delete = "none">>
            prints  []
        "#]),

        Decision::FilteredTombstone => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, n bigint
            sink    table = [{ delete_when."value.n" = 2, when."value.n" = [1, 2] }, { mode = "skip" }]
            line    {"key":1}
            provoke 0
        "#, &[r#"
            sink    table = [{ delete_when."value.n" = 2, when."value.n" = [1, 2], <<delete = "tombstone">> },
                    { mode = "skip" }]
            prints  {"table":"t","delete":{"id":1}}
        "#, r#"
            sink    table = [{ delete_when."value.n" = 2, when."value.n" = [1, 2], <<delete = "none">> },
                    { mode = "skip" }]
            prints  []
        "#]),

        Decision::NullRows => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, city text
            mapping mode = "upsert"; delete = "none"; rows = "value.address"
            line    {"key":1,"value":{"address":null}}
            provoke 0
        "#, &[r#"
            mapping <<null_rows = "keep">>
            prints  []
        "#, r#"
            mapping <<null_rows = "delete">>
            prints  {"table":"t","delete":{"id":1}}
        "#]),

        Decision::Placeholder => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, gone bigint
            sink    table = [{ delete_when."value.gone".exists = true }]
            line    {"key":1,"value":{"gone":0}}
            provoke 0
        "#, &[r#"
            sink    table = [{ delete_when."value.gone".<<greater_than = 0>> }]
            prints  {"table":"t","upsert":{"id":1,"gone":0}}
        "#, r#"
            sink    table = [{ delete_when."value.gone".<<matches = ''>> }]
            prints  {"table":"t","delete":{"id":1}}
        "#]),

        Decision::PlaceholderExpiry => (Setting::Redis, r#"
            sink    operations = [{ command = "set", key = "k${key}", value = "value.n" }]
            record  1 {"n":1,"until":"2999-01-01T00:00:00Z"}
            record  2 {"n":1,"until":"2999-01-01T00:00:00Z"}
            run     $RUN
            sink    operations = [{ command = "set", key = "k${key}", value = "value.n",
                    expire_at = "value.until" }]
            record  1 {"n":2,"until":"1970-01-01T00:00:00Z"}
            record  3 {"n":2,"until":"1970-01-01T00:00:00Z"}
            provoke 4 $RUN
        "#, &[r#"
            sink    operations = [{ command = "set", key = "k${key}", value = "value.n",
                    <<Use (when) to give such records an operation without>>."value.until".matches = "^19" }]
            keys    k1; k2; k3
        "#, r#"
            sink    operations = [{ command = "<<the command (del)>>", key = "k${key}",
                    when."value.until".matches = "^1970" }]
            provoke 4 $RUN
            run     <<oncesink reset .*>>
            keys    k2
        "#]),

        Decision::Truncate => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY
            mapping format = "debezium"
            line    {"value":{"op":"t","source":{}}}
            provoke 0
        "#, &[r#"
            mapping <<truncate = "skip">>
            prints  []
        "#, r#"
            mapping <<truncate = "apply">>
            prints  {"table":"t","truncate":{}}
        "#]),

        Decision::MissedTruncate => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY
            sink    table = [{ format = "debezium", when."key.id" = 1 }, { mode = "skip" }]
            line    {"value":{"op":"t","source":{}}}
            provoke 0
        "#, &[r#"
            sink    table = [{ format = "debezium", when."key.id" = 1, <<truncate = "skip">> },
                    { mode = "skip" }]
            prints  []
        "#]),

        Decision::MovedRow => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, region text
            sink    table = [{ table = "$T", format = "debezium", when."value.region" = "eu" }, { mode = "skip" }]
            record  {"id":1} {"id":1,"region":"eu","__deleted":"false"}
            record  {"id":2} {"id":2,"region":"eu","__deleted":"false"}
            record  {"id":1} {"id":1,"region":"us","__deleted":"true"}
            provoke 4 $RUN
        "#, &[r#"
            sink    table = [{ table = "$T", format = "debezium", when."value.region" = "eu",
                    <<moved_rows = "remove">> }, { mode = "skip" }]
            rows    id => 2
        "#, r#"
            sink    table = [{ table = "$T", format = "debezium", when."value.region" = "eu",
                    <<moved_rows = "keep">> }, { mode = "skip" }]
            rows    id => 1; 2
        "#]),

        Decision::UntestedValue => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, body text
            sink    table = [{ format = "debezium", when."value.body".matches = "a$" }, { mode = "skip" }]
            line    {"key":{"id":1},"value":{"id":1,"body":"__debezium_unavailable_value","__deleted":"false"}}
            provoke 0
        "#, &[r#"
            says    <<Set REPLICA IDENTITY FULL on the source table>>
            forget
            line    {"key":{"id":1},"value":{"id":1,"body":"Alma","__deleted":"false"}}
            prints  {"table":"t","upsert":{"id":1,"body":"Alma"}}
        "#, r#"
            sink    table = [{ format = "debezium", when."value.body".matches = "a$", <<moved_rows = "keep">> },
                    { mode = "skip" }]
            prints  []
        "#]),

        Decision::MovedKey => (Setting::Postgres, r#"
            table   id bigint, day bigint, PRIMARY KEY (id, day)
            mapping format = "debezium"; key_from = "value"
            record  {"id":1} {"op":"c","before":null,"after":{"id":1,"day":5}}
            record  {"id":1} {"op":"u","before":null,"after":{"id":1,"day":6}}
            provoke 4 $RUN
        "#, &[r#"
            mapping <<moved_rows = "remove">>
            rows    day => 6
        "#, r#"
            mapping <<moved_rows = "keep">>
            rows    day => 5; 6
        "#]),

        Decision::HiddenDelete => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, region text
            sink    topics = ["t", "u"]
            sink    table = [{ table = "t", format = "debezium", when."value.region" = "eu" },
                    { mode = "skip" }]
            line    {"key":{"id":1},"value":{"id":1,"region":null,"__deleted":"true"}}
            provoke 0
        "#, &[r#"
            says    <<Set REPLICA IDENTITY FULL on the source table>>
            forget
            line    {"key":{"id":1},"value":{"id":1,"region":"eu","__deleted":"true"}}
            prints  {"table":"t","delete":{"id":1}}
        "#, r#"
            sink    table = [{ table = "t", format = "debezium", when."<<filter on the (key)>>.id" = 1 },
                    { mode = "skip" }]
            prints  {"table":"t","delete":{"id":1}}
        "#, r#"
            sink    table = [{ table = "t", format = "debezium", when."value.region" = "eu",
                    <<delete_events = "skip">> }, { mode = "skip" }]
            prints  []
        "#]),

        Decision::LoneTombstone => (Setting::Postgres, r#"
            compact
            table   id bigint PRIMARY KEY
            mapping format = "debezium"; when."value.source.table" = "a"
            record  {"id":1} {"op":"c","after":{"id":1},"source":{"table":"a"}}
            record  {"id":2} {"op":"c","after":{"id":2},"source":{"table":"a"}}
            run     $RUN
            gap
            record  {"id":1} -
            provoke 4 $RUN
        "#, &[r#"
            says    <<delete it yourself>>
            sql     DELETE FROM $T WHERE id = 1
            rows    id => 2
        "#, r#"
            mapping <<delete_events = "apply-only">>
            rows    id => 1; 2
        "#]),

        Decision::HiddenSnapshot => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, __lsn bigint
            mapping format = "debezium"; newer = "__lsn"
            line    {"key":{"id":1},"value":{"id":1,"__lsn":5,"__deleted":"false"}}
            provoke 0
        "#, &[r#"
            forget
            line    {"key":{"id":1},"value":{"id":1,"__lsn":5,"__deleted":"false",
                    "__<<Add (\w+) to add.fields>>":"c"}}
            prints  {"table":"t","upsert":{"id":1,"__lsn":5}}
        "#, r#"
            sink    table = [{ format = "debezium", <<option newer with (mode = "upsert")>> }]
            prints  {"table":"t","upsert":{"id":1,"__lsn":5}}
        "#]),

        Decision::UnavailableValue => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, doc jsonb
            mapping mode = "upsert"; delete = "none"; columns.doc = "value"
            line    {"key":1,"value":{"n":2,"body":"__debezium_unavailable_value"}}
            provoke 0
        "#, &[r#"
            says    <<Set REPLICA IDENTITY FULL on the source table .*?, update the row there and skip this record>>
            forget
            line    {"key":1,"value":{"n":2,"body":"long"}}
            prints  {"table":"t","upsert":{"id":1,"doc":{"n":2,"body":"long"}}}
        "#, r#"
            mapping <<add the field to (exclude)>> = [<<("\w+") has Debezium>>]
            prints  {"table":"t","upsert":{"id":1,"doc":{"n":2}}}
        "#]),

        Decision::RenamedColumn => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, email text
            sql     INSERT INTO $T VALUES (1, 'old')
            mapping format = "debezium"; unknown_fields = "add"
            record  {"id":2} {"schema":{"type":"struct","fields":[{"field":"id","type":"int64"},
                    {"field":"mail","type":"string","optional":true}]},"payload":{"id":2,"mail":"new"}}
            provoke 3 oncesink check
        "#, &[r#"
            sql     <<If it was renamed, .*? run: (.*?;)>>
            rows    id, mail => 1|old; 2|new
        "#, r#"
            sql     <<If it is new, .*? run: (.*?;)>>
            rows    id, email, mail => 1|old|null; 2|null|new
        "#, r#"
            mapping <<exclude = \[.*?\]>>
            rows    id, email, mail => 1|old|null; 2|null|new
        "#]),

        Decision::NewColumn => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY
            sql     INSERT INTO $T VALUES (1)
            mapping format = "debezium"; unknown_fields = "add"
            record  {"id":2} {"schema":{"type":"struct","fields":[{"field":"id","type":"int64"},
                    {"field":"n","type":"int32","optional":true,"default":3}]},"payload":{"id":2,"n":7}}
            provoke 3 oncesink check
        "#, &[r#"
            sql     <<Confirm that in the source, and run: (.*?;)>>
            rows    id, n => 1|3; 2|7
        "#, r#"
            says    <<For NULL, omit the DEFAULT>>
            sql     <<run: (ALTER TABLE .*?) DEFAULT>>
            rows    id, n => 1|null; 2|7
        "#]),

        Decision::LostCascade => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY
            sql     CREATE TABLE child (parent bigint REFERENCES $T ON DELETE CASCADE)
            sink    target.replica = true
            mapping format = "debezium"
            record  {"id":1} {"op":"c","after":{"id":1},"source":{"connector":"mysql"}}
            record  {"id":2} {"op":"c","after":{"id":2},"source":{"connector":"mysql"}}
            record  {"id":1} {"op":"d","before":{"id":1},"source":{"connector":"mysql"}}
            provoke 4 $RUN
        "#, &[r#"
            mapping <<source_cascades = "logged">>
            rows    id => 2
        "#, r#"
            mapping <<source_cascades = "children-first">>
            rows    id => 2
        "#, r#"
            mapping <<source_cascades = "accept-orphans">>
            sql     INSERT INTO child VALUES (1), (2), (NULL)
            rows    id, (SELECT count(*) FROM child) => 2|3
            manual  docs/guides/copying-a-database.md
            fill    order_lines child
            fill    order_id parent
            fill    orders $T
            sql     <<(?s)DELETE FROM child.*?;>>
            rows    id, (SELECT count(*) FROM child), (SELECT sum(parent) FROM child) => 2|2|2
        "#]),

        Decision::ObjectInCopy => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, name text
            sql     CREATE FUNCTION mask() RETURNS trigger LANGUAGE plpgsql
                    AS $$ BEGIN NEW.name = '*'; RETURN NEW; END $$;
                    CREATE TRIGGER mask BEFORE INSERT ON $T FOR EACH ROW EXECUTE FUNCTION mask()
            mapping format = "debezium"
            record  {"id":1} {"op":"c","after":{"id":1,"name":"Ada"},"source":{}}
            provoke 3 $RUN
        "#, &[r#"
            sink    target.<<replica = true>>
            rows    name => Ada
        "#, r#"
            mapping <<accept_in_copy = \[.*?\]>>
            rows    name => *
        "#, r#"
            sql     <<Run: (DROP .*;)>>
            rows    name => Ada
        "#]),

        Decision::SearchTrigger => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, title text, words tsvector
            sql     CREATE TRIGGER search BEFORE INSERT OR UPDATE ON $T FOR EACH ROW
                    EXECUTE FUNCTION tsvector_update_trigger(words, 'pg_catalog.simple', title)
            mapping format = "debezium"
            record  {"id":1} {"op":"c","after":{"id":1,"title":"One"},"source":{}}
            rows    words => 'one':1
            record  {"id":2} {"op":"c","after":{"id":2,"title":"Two","words":"'own'"},"source":{}}
            provoke 4 $RUN
        "#, &[r#"
            mapping <<accept_in_copy = \[.*?\]>>
            rows    words => 'one':1; 'two':1
        "#, r#"
            sql     <<run: (DROP .*?;)>>
            rows    words => 'one':1; 'own'
        "#]),

        Decision::InheritedTable => (Setting::Postgres, r#"
            configure
            sql     CREATE TABLE $T_parent (id bigint PRIMARY KEY);
                    CREATE TABLE $T (PRIMARY KEY (id)) INHERITS ($T_parent)
            run     oncesink migrate
            topic   $T_parent
            sink    topics = ["$T", "$T_parent"]; table.format = "debezium"
            mapping format = "debezium"
            record  {"id":1} {"op":"r","after":{"id":1},"source":{}}
            provoke 3 $RUN
        "#, &[r#"
            mapping <<accept_in_copy = \[.*?\]>>
            rows    id => 1
        "#, r#"
            says    <<remove its topic from the sink>>
            sink    topics = ["$T"]
            rows    id => 1
        "#]),

        Decision::ChangedKeyOrder => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, n bigint
            mapping rows = "value.data"; key_from = "value"; delete_when."value.type" = "delete"
            line    {"partition":1,"value":{"type":"update","data":{"id":2,"n":5},"old":{"id":1}}}
            provoke 0
        "#, &[r#"
            mapping <<partitioned_by_table = true>>
            prints  [{"table":"t","delete":{"id":1}},{"table":"t","upsert":{"id":2,"n":5}}]
        "#]),

        Decision::ChangedKeyCascade => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, n bigint
            mapping rows = "value.data"; key_from = "value"; delete_when."value.type" = "delete"
            record  - {"type":"insert","data":{"id":1,"n":5}}
            run     $RUN
            sql     CREATE TABLE child (parent bigint REFERENCES $T ON DELETE CASCADE);
                    INSERT INTO child VALUES (1)
            record  - {"type":"update","data":{"id":2,"n":5},"old":{"id":1}}
            provoke 4 $RUN
        "#, &[r#"
            says    <<Drop that foreign key>>
            sql     ALTER TABLE child DROP CONSTRAINT <<action of the foreign key (\w+)>>
            rows    id, (SELECT parent FROM child) => 2|1
        "#, r#"
            sink    target.<<replica = true>>
            rows    id, (SELECT parent FROM child) => 2|1
        "#]),

        Decision::HiddenCascade => (Setting::Mysql, r#"
            table   id bigint PRIMARY KEY, n bigint
            mapping rows = "value.data"; key_from = "value"; delete_when."value.type" = "delete"
            root    CREATE USER $T IDENTIFIED BY 'ordinary'; GRANT ALL ON $T TO $T;
                    GRANT ALL ON kafka_offsets TO $T; GRANT ALL ON oncesink_topics TO $T;
                    GRANT ALL ON oncesink_events TO $T; GRANT ALL ON oncesink_dead_letters TO $T;
                    GRANT ALL ON oncesink_migrations TO $T; GRANT ALL ON oncesink_completeness TO $T
            run     sed -i -E 's#mysql://[a-z0-9]+#mysql://$T#' oncesink.toml
            record  - {"type":"insert","data":{"id":1,"n":5}}
            record  - {"type":"update","data":{"id":2,"n":5},"old":{"id":1}}
            provoke 4 $RUN
        "#, &[r#"
            root    <<Run: (GRANT .*?;)>>
            rows    id => 2
        "#, r#"
            sink    target.<<replica = true>>
            rows    id => 2
        "#]),

        Decision::RejectedDelete => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY, n bigint
            mapping rows = "value.data"; key_from = "value"; delete_when."value.type" = "delete"
            record  - {"type":"insert","data":{"id":1,"n":5}}
            run     $RUN
            sql     CREATE TABLE child (parent bigint REFERENCES $T); INSERT INTO child VALUES (1)
            record  - {"type":"update","data":{"id":2,"n":5},"old":{"id":1}}
            provoke 4 $RUN
        "#, &[r#"
            sink    target.<<replica = true>>
            rows    id, (SELECT parent FROM child) => 2|1
        "#]),

        Decision::IncompleteRow => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, n bigint
            mapping rows = "value.data"; key_from = "value"; delete_when."value.type" = "delete"
            line    {"value":{"type":"update","data":{"id":2},"old":{"id":1}}}
            provoke 0
        "#, &[r#"
            says    <<set binlog_row_image = FULL there>>
            forget
            line    {"value":{"type":"update","data":{"id":2,"n":5},"old":{"id":1}}}
            prints  [{"table":"t","delete":{"id":1}},{"table":"t","upsert":{"id":2,"n":5}}]
        "#, r#"
            mapping <<list the column in (exclude)>> = ["n"]
            prints  [{"table":"t","delete":{"id":1}},{"table":"t","upsert":{"id":2}}]
        "#, r#"
            mapping <<optional = true in (columns\.\w+)>>.<<optional = true>>
            prints  [{"table":"t","delete":{"id":1}},{"table":"t","upsert":{"id":2,"n":null}}]
        "#]),

        Decision::UnpairedOldRows => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY
            mapping rows = "value.data"; key_from = "value"; delete_when."value.type" = "delete"
            record  - {"type":"insert","data":[{"id":1},{"id":3}]}
            record  - {"type":"update","data":[{"id":2},{"id":3}],"old":[{"id":1}]}
            provoke 4 $RUN
        "#, &[r#"
            says    <<Correct the rows yourself, and skip the record>>
            sql     UPDATE $T SET id = 2 WHERE id = 1
            run     <<oncesink skip .*>>
            rows    id => 2; 3
        "#]),

        Decision::MovedLabel => (Setting::Offline, r#"
            table   id bigint PRIMARY KEY, state text
            mapping rows = "value.data"; key_from = "value"; delete_when."value.type" = "delete"
            mapping columns.state = { as = "enum", labels = ["new", "paid"] }
            line    {"value":{"type":"insert","database":"shop","table":"t","isDdl":false,
                    "mysqlType":{"state":"enum('paid','new')"},"data":[{"id":1,"state":"1"}]}}
            provoke 0
        "#, &[r#"
            mapping columns.state.<<Set (labels) to the order that the event declares>> = ["paid", "new"]
            prints  {"table":"t","upsert":{"id":1,"state":"paid"}}
        "#]),

        Decision::SkippedTruncate => (Setting::Postgres, r#"
            table   id bigint PRIMARY KEY
            sink    table = [{ rows = "value.data", key_from = "value", delete_when."value.type" = "DELETE",
                    when."value.type" = ["INSERT", "DELETE"] }, { mode = "skip" }]
            record  - {"database":"shop","table":"a","isDdl":false,"type":"INSERT","data":[{"id":1}]}
            record  - {"database":"shop","table":"a","isDdl":true,"type":"TRUNCATE","data":null}
            record  - {"database":"shop","table":"a","isDdl":false,"type":"INSERT","data":[{"id":2}]}
            provoke 4 $RUN
        "#, &[r#"
            says    <<Delete them and skip the record>>
            sql     DELETE FROM $T
            run     <<oncesink skip .*>>
            rows    id => 2
        "#, r#"
            sink    table = [{ rows = "value.data", key_from = "value", delete_when."value.type" = "DELETE",
                    when."value.type" = ["INSERT", "DELETE"] },
                    { <<mode = "skip">>, <<when = \{.*?\}>> }, { mode = "skip" }]
            rows    id => 1; 2
        "#]),
    };
    Case { setting, stop, answers }
}
