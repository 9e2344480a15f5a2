//! Records whose fields are omitted, null or undeclared, with the tables and transforms that they go through.

use oncesink_test_support::connector_values::field_schema;
use serde_json::{Map, Value, json};

/// Returns the value of the record at this position. Over three records, each field is present once.
pub(super) fn value(id: i64, step: i64) -> String {
    let mut fields = vec![field_schema("id", "int32")];
    let mut payload = Map::from_iter([("id".to_owned(), id.into()), ("undeclared".to_owned(), 1.into())]);
    let mut with_default = field_schema("guests", "int32");
    with_default["default"] = 2.into();
    let nested = [field_schema("x", "double"), field_schema("y", "double")];
    let all = [
        (with_default, json!(5)),
        (
            json!({ "field": "place", "type": "struct", "optional": true, "fields": nested }),
            json!({ "x": 1.005 }),
        ),
        (field_schema("note", "string"), json!("written")),
        (field_schema("doc", "string"), json!(r#"{"a":1}"#)),
        (field_schema("size", "float"), json!(123_456.7)),
        (field_schema("a", "string"), json!("2026-11-30T12:00:00.987+02:00")),
        (field_schema("b", "string"), json!("2026-11-30T01:00:00.987+02:00")),
        (field_schema("c", "string"), json!("2026-11-30 12:00:00.123456")),
        (field_schema("d", "string"), json!("3.1.2026")),
        (field_schema("e", "string"), json!("20261130120000-0330")),
        (field_schema("f", "time.MicroTimestamp"), json!(1_796_040_000_123_999_i64)),
        (field_schema("g", "int64"), json!(1_796_040_000_i64)),
        (field_schema("h", "Timestamp"), json!(1_796_040_000_900_i64)),
        (field_schema("i", "Date"), json!(20_787_i64)),
    ];
    for (nth, (schema, value)) in (step..).zip(all) {
        let name = schema["field"].as_str().expect("a name").to_owned();
        payload.extend([value, Value::Null].into_iter().nth(nth as usize % 3).map(|value| (name, value)));
        fields.push(schema);
    }
    json!({ "schema": { "type": "struct", "fields": fields }, "payload": payload }).to_string()
}

/// A table whose columns have defaults, which the connector never uses for a declared field.
pub(super) const TABLE: &str = "CREATE TABLE boats (id int PRIMARY KEY, undeclared int, guests int DEFAULT 7,
    place_x numeric(5,2) DEFAULT 7, place_y numeric(5,2) DEFAULT 7, note varchar(9) DEFAULT 'default',
    doc json, size int, a text, b text, c text, d text, e text, f timestamp(3), g text, h text, i text)";

/// A table for the results of [`TRANSFORMS`].
pub(super) const TRANSFORMED_TABLE: &str = "CREATE TABLE boats (id int, guests int DEFAULT 7,
    note varchar(9) DEFAULT 'default', body json, size int, sent text, tags json,
    a timestamp(3), b timestamp(0), c text, d date, e bigint,
    f timestamp(6), g timestamp(0), h time(0), i text)";

pub(super) const FLATTENED: &str = "collection.name.format=boats
    schema.evolution=none
    transforms=flatten
    transforms.flatten.type=~Flatten$Value
    transforms.flatten.delimiter=_";

pub(super) const NULLS_KEPT: &str = "collection.name.format=boats
    schema.evolution=none
    field.exclude.list=place
    value.converter=org.apache.kafka.connect.json.JsonConverter
    value.converter.replace.null.with.default=false";

pub(super) const TRANSFORMS: &str = "collection.name.format=boats
    schema.evolution=none
    insert.mode=insert
    primary.key.mode=none
    delete.enabled=false
    transforms=filter,rename,insert,cast,mask,a,b,c,d,e,f,g,h,i
    transforms.rename.type=~ReplaceField$Value
    transforms.rename.renames=doc:body
    transforms.rename.exclude=place
    transforms.insert.type=~InsertField$Value
    transforms.insert.timestamp.field=sent
    transforms.insert.static.field=tags
    transforms.insert.static.value=[1]
    transforms.cast.type=~Cast$Value
    transforms.cast.spec=size:int32
    transforms.mask.type=~MaskField$Value
    transforms.mask.fields=note
    transforms.mask.replacement=hidden
    transforms.a.type=~TimestampConverter$Value
    transforms.a.field=a
    transforms.a.target.type=Timestamp
    transforms.a.format=yyyy-MM-dd'T'HH:mm:ss
    transforms.b.type=~TimestampConverter$Value
    transforms.b.field=b
    transforms.b.target.type=Timestamp
    transforms.b.format=yyyy-MM-dd'T'HH:mm:ss.SSSXXX
    transforms.c.type=~TimestampConverter$Value
    transforms.c.field=c
    transforms.c.target.type=Timestamp
    transforms.c.format=yyyy-MM-dd HH:mm:ss.SSSSSS
    transforms.d.type=~TimestampConverter$Value
    transforms.d.field=d
    transforms.d.target.type=Date
    transforms.d.format=dd.MM.yyyy
    transforms.e.type=~TimestampConverter$Value
    transforms.e.field=e
    transforms.e.target.type=unix
    transforms.e.format=yyyyMMddHHmmssZ
    transforms.e.unix.precision=seconds
    transforms.f.type=~TimestampConverter$Value
    transforms.f.field=f
    transforms.f.target.type=Timestamp
    transforms.f.unix.precision=microseconds
    transforms.g.type=~TimestampConverter$Value
    transforms.g.field=g
    transforms.g.target.type=Date
    transforms.g.unix.precision=seconds
    transforms.h.type=~TimestampConverter$Value
    transforms.h.field=h
    transforms.h.target.type=Time
    transforms.i.type=~TimestampConverter$Value
    transforms.i.field=i
    transforms.i.target.type=string
    transforms.i.format=d/M/yyyy HH 'o''clock' X";
