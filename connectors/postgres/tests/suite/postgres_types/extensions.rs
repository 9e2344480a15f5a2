//! Columns of pgvector and PostGIS, on a server that has both extensions.

use oncesink_test_support::postgres::PostgresServer;

use super::parsed::{Case, assert_rejected, write_as_event, write_in_every_way};
use crate::fixture::Fixture;

const CASES: &[Case] = &[
    ("public.vector(3)", "[0.10000000149011612, -0.0123456789,\n 1E+2]", "'[0.1,-0.012345679,100]'"),
    ("public.vector", r#""[1,2]""#, "'[1,2]'"),
    ("public.halfvec(2)", "[0.5,1]", "'[0.5,1]'"),
    ("public.vector(2)[]", "[[1,2],null]", r#"'{"[1,2]",NULL}'"#),
    ("public.sparsevec(4)", "[0,1.5,0.0,2]", "'{2:1.5,4:2}/4'"),
    ("public.sparsevec", r#"{"dimensions":12,"vector":{"10":1,"2":3}}"#, "'{2:3,10:1}/12'"),
    ("public.geometry", r#""POINT(1 2)""#, "'POINT(1 2)'"),
    ("public.geometry(Point,3857)", r#""POINT(1 2)""#, "'SRID=3857;POINT(1 2)'"),
    ("public.geography", r#""SRID=4269;POINT(1 2)""#, "'SRID=4269;POINT(1 2)'"),
    ("public.geometry", r#""0101000000000000000000F03F0000000000000040""#, "'POINT(1 2)'"),
    ("public.geometry", r#"{"type":"Point","coordinates":[0.1,2,3]}"#, "'SRID=4326;POINT Z(0.1 2 3)'"),
    ("public.geometry", r#""{\"type\":\"Point\",\"coordinates\":[]}""#, "'SRID=4326;POINT EMPTY'"),
    ("public.geography", r#"{"coordinates":[[1,2],[3,4]],"type":"LineString"}"#, "'LINESTRING(1 2,3 4)'"),
    (
        "public.geometry",
        r#"{"type":"GeometryCollection","crs":{"type":"name","properties":{"name":"urn:ogc:def:crs:EPSG::3857"}},
            "geometries":[{"type":"MultiPoint","coordinates":[[1,2],[3,4]]},
                {"type":"MultiLineString","coordinates":[[[1,2],[3,4]]]},
                {"type":"Polygon","coordinates":[[[0,0],[1,0],[0,1],[0,0]]]},
                {"type":"MultiPolygon","coordinates":[[[[0,0],[1,0],[0,1],[0,0]]]]}]}"#,
        "'SRID=3857;GEOMETRYCOLLECTION(MULTIPOINT(1 2,3 4),MULTILINESTRING((1 2,3 4)),
            POLYGON((0 0,1 0,0 1,0 0)),MULTIPOLYGON(((0 0,1 0,0 1,0 0))))'",
    ),
    ("public.geometry[]", r#"["POINT(1 2)","POINT(3 4)"]"#, "'{POINT(1 2):POINT(3 4)}'"),
];

/// Debezium's values: WKB in both byte orders, EWKB, and pgvector's types.
const EVENTS: &[Case] = &[
    ("public.geometry", r#"{"wkb":"AQEAAAAAAAAAAADwPwAAAAAAAABA","srid":3857}"#, "'SRID=3857;POINT(1 2)'"),
    ("public.geography", r#"{"wkb":"AAAAAAE/8AAAAAAAAEAAAAAAAAAA","srid":4269}"#, "'SRID=4269;POINT(1 2)'"),
    (
        "public.geometry",
        r#"{"wkb":"AQEAACDmEAAAAAAAAAAA8D8AAAAAAAAAQA==","srid":4326}"#,
        "'SRID=4326;POINT(1 2)'",
    ),
    ("public.geometry", r#"{"wkb":"AQEAAAAAAAAAAADwPwAAAAAAAABA","srid":null}"#, "'POINT(1 2)'"),
    ("public.vector(2)", "[0.1,2.0]", "'[0.1,2]'"),
    ("public.sparsevec(9)", r#"{"dimensions":9,"vector":[[1,0.5],[9,2.0]]}"#, "'{1:0.5,9:2}/9'"),
];
const GEOMETRY: &str = r#""type":"struct","name":"io.debezium.data.geometry.Geometry",
    "fields":[{"field":"wkb","type":"bytes"},{"field":"srid","type":"int32"}]"#;
const SCHEMAS: &[&str] = &[
    GEOMETRY,
    GEOMETRY,
    GEOMETRY,
    GEOMETRY,
    r#""type":"array","name":"io.debezium.data.DoubleVector","items":{"type":"double"}"#,
    r#""type":"struct","name":"io.debezium.data.SparseVector","fields":[{"field":"dimensions","type":"int16"},
        {"field":"vector","type":"map","keys":{"type":"int16"},"values":{"type":"double"}}]"#,
];

#[tokio::test]
#[ignore = "slow"]
async fn vectors_and_geometries_are_written_or_rejected() {
    let server = PostgresServer::start_with_extensions(&[]).await;
    let sql = "CREATE EXTENSION vector SCHEMA public; CREATE EXTENSION postgis SCHEMA public";
    let fixture = Fixture::on(&server, "extensions", sql).await;
    write_in_every_way(&fixture, CASES).await;
    write_as_event(&fixture, EVENTS, SCHEMAS).await;
    write_as_event(&fixture, EVENTS, &[]).await;

    let rejected = [
        ("public.geometry", r#""POINT(1 hush)""#),
        ("public.geometry", r#"{"type":"Polygon","coordinates":[[[0,0],[1,1]]]}"#),
        ("public.geometry(Point,3857)", r#"{"type":"Point","coordinates":[1,2]}"#),
        ("public.geography(Point)", r#""LINESTRING(1 2,3 4)""#),
        ("public.vector(3)", "[1,2,3,4]"),
        ("public.vector", r#""[hush]""#),
        ("public.halfvec", "[1e9]"),
    ];
    assert_rejected(&fixture, &rejected).await;

    fixture.schema.execute("DROP TABLE t; CREATE TABLE t (g public.geometry, v public.vector)").await;
    let values = [
        r#"{"g":{"type":"Feature","geometry":{"type":"Point","coordinates":[1,2]}}}"#,
        r#"{"g":{"type":"Point","coordinates":["1) hush",2]}}"#,
        r#"{"g":{"wkb":"AQEAACDmEAAAAAAAAAAA8D8AAAAAAAAAQA==","srid":3857}}"#,
        r#"{"v":[1,null]}"#,
    ];
    assert_eq!(fixture.bad("{}", &values).await.len(), values.len());
}
