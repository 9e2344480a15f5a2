//! Columns of the types that only Postgres has: the remaining built-in types, arrays, and the types of
//! hstore, isn, ltree, pgvector and PostGIS.
//!
//! Debezium does not send arrays of `xml`, `money`, `name`, `point`, `interval` or `varbit`.

use crate::column::{Column, postgres_only as column};

#[rustfmt::skip]
pub(crate) fn columns() -> Vec<Column> {
    // Postgres stores a vector of this size outside its row.
    let embedding = format!("[#{}]", ",0.0123456789".repeat(1_535));
    vec![
        column("a_money", "money", &["#.25", "-0.01", "0"]),
        column("a_xml", "xml", &["<boat id=\"#\">Åsa &amp; co</boat>", "text"]),
        column("a_point", "point", &["(#.5,-0.1)"]),
        column("a_tsvector", "tsvector", &["boat:1,3A 'it''s':2 n#", ""]),
        column("a_int4range", "int4range", &["[1,#]", "empty", "(,)"]),
        column("a_int8range", "int8range", &["[-#,9223372036854775807)"]),
        column("a_numrange", "numrange", &["(0.10,#.5]"]),
        column("a_daterange", "daterange", &["[2026-11-30,infinity)"]),
        column("a_tsrange", "tsrange", &["[2026-11-30 08:15:00.#,)"]),
        column("a_tstzrange", "tstzrange", &["[2026-11-30 08:15:00.#+01,2027-01-01 00:00+00)"]),
        column("a_hstore", "public.hstore", &[r#"n=>#, "å \"so\""=>"a\\b", none=>NULL"#, ""]),
        column("a_ltree", "public.ltree", &["Top.Boats.n#", "USA1"]),
        column("a_vector", "public.vector(3)", &["[#,0.1,-1e-30]"]),
        column("a_embedding", "public.vector(1536)", &[&embedding]),
        column("a_halfvec", "public.halfvec(2)", &["[0.1,-65504]"]),
        column("a_sparsevec", "public.sparsevec(3000)", &["{1:#,3000:0.1}/3000"]),
        column("a_geometry", "public.geometry", &["POINT(# 0.1)", "SRID=3857;LINESTRING ZM(0 0 1 2,# 1 2 3)", "POLYGON EMPTY"]),
        column("a_geometry_point", "public.geometry(Point,4326)", &["SRID=4326;POINT(18.# 59.3)"]),
        column("a_geography", "public.geography", &["POLYGON((0 0,1.# 0,0 1,0 0))", "SRID=4269;POINT(1 2)"]),
        column("a_line", "line", &["{1,-1,#}"]),
        column("a_lseg", "lseg", &["[(0,0),(#,1)]"]),
        column("a_box", "box", &["(#,1),(0,0)"]),
        column("a_path", "path", &["[(0,0),(#,1)]", "((0,0),(#,1),(0.1,5))"]),
        column("a_polygon", "polygon", &["((0,0),(#,1),(1,5))"]),
        column("a_circle", "circle", &["<(1,2),#>"]),
        column("a_isbn", "public.isbn", &["0-393-04002-X"]),

        // Debezium sends the text of these as bytes.
        column("a_tsquery", "tsquery", &["boat & !n#"]),
        column("a_multirange", "int4multirange", &["{[1,3),[7,#)}", "{}"]),
        column("a_lsn", "pg_lsn", &["16/#"]),
        column("a_composite", "public.berth", &["(\"north, 2\",#)", "(,)"]),

        column("a_smallints", "smallint[]", &["{-32768,NULL}"]),
        column("a_reals", "real[]", &["{0.1,#}"]),
        column("a_doubles", "float8[]", &["{0.30000000000000004,#}"]),
        column("a_booleans", "boolean[]", &["{t,f,NULL}"]),
        column("a_varchars", "varchar(9)[]", &["{n#,\"\"}"]),
        column("a_documents", "jsonb[]", &[r#"{"{\"n\": #}","[1]"}"#]),
        column("a_times", "time[]", &["{08:15:00.#}"]),
        column("a_wall_times", "timestamp[]", &["{\"2026-11-30 08:15:00.#\"}"]),
        column("a_moments", "timestamptz[]", &["{\"2026-11-30 08:15:00.#+01\"}"]),
        column("a_inets", "inet[]", &["{192.0.2.1,2001:db8::1/64}"]),
        column("a_chars", "char(3)[]", &["{ab,c}"]),
        column("a_oids", "oid[]", &["{#,4294967295}"]),
        column("a_blobs", "bytea[]", &[r#"{"\\x00ff#",NULL}"#]),
        column("a_jsons", "json[]", &[r#"{"{\"n\": #}"}"#]),
        column("a_timetzs", "timetz[]", &["{08:15:00.#+00}"]),
        column("a_cidrs", "cidr[]", &["{192.0.2.0/24}"]),
        column("a_macaddrs", "macaddr[]", &["{08:00:2b:01:02:03}"]),
        column("a_periods", "tstzrange[]", &[r#"{"[2026-11-30 08:15:00.#+01,)"}"#]),
        column("a_geographies", "public.geography[]", &["{POINT(1.# 2)}"]),
        column("a_moods", "public.mood[]", &["{calm,\"rough sea\"}"]),
        column("a_ranges", "int4range[]", &["{\"[1,#)\",empty}"]),
        column("a_hstores", "public.hstore[]", &["{n=>#}"]),
        column("a_ltrees", "public.ltree[]", &["{a.n#,b}"]),
        column("a_geometries", "public.geometry[]", &["{POINT(# 2):POINT(3 4)}", "{}"]),
    ]
}
