//! Every kind of statement stores the same values as the equivalent SQL literals.

use crate::fixture::{Fixture, batch};

/// Each entry has a column, its type, a JSON value and the equivalent SQL literal.
const COLUMNS: &[(&str, &str, &str, &str)] = &[
    ("t_min", "tinyint", "-128", "-128"),
    ("t_max", "tinyint unsigned", "255", "255"),
    ("s_min", "smallint", "-32768", "-32768"),
    ("s_max", "smallint unsigned zerofill", "\"65535\"", "65535"),
    ("m_min", "mediumint", "-8388608", "-8388608"),
    ("m_max", "mediumint unsigned", "16777215.0", "16777215"),
    ("i_min", "int", "-2147483648", "-2147483648"),
    ("i_max", "integer unsigned", "4.294967295e9", "4294967295"),
    ("b_min", "bigint", "-9223372036854775808", "-9223372036854775808"),
    ("b_max", "bigint unsigned", "18446744073709551615", "18446744073709551615"),
    ("yes", "tinyint(1)", "true", "1"),
    ("no", "boolean", "false", "0"),
    ("odd", "tinyint(1)", "-7", "-7"),
    ("on1", "bit", "true", "b'1'"),
    ("on64", "bit(64)", "18446744073709551615", "0xffffffffffffffff"),
    ("on5", "bit(5)", r#""10011""#, "b'10011'"),
    ("d", "decimal(10,2)", "12345678.90", "12345678.90"),
    ("d_neg", "decimal(10,2)", "-0.05", "-0.05"),
    ("d_zero", "decimal(10,2)", "-0.0", "0"),
    (
        "d_long",
        "decimal(65,30)",
        "12345678901234567890123456789012345.123456789012345678901234567891",
        "12345678901234567890123456789012345.123456789012345678901234567891",
    ),
    ("d_text", "numeric(5) unsigned", r#""1e4""#, "10000"),
    ("f", "float", "0.1", "0.1"),
    ("f_exact", "float", "16777216", "16777216"),
    ("f_cut", "float(7,3)", "1234.125", "1234.125"),
    ("g", "double", "0.1", "0.1e0"),
    ("g_max", "double", "1.7976931348623157e308", "1.7976931348623157e308"),
    ("g_min", "double", "-5e-324", "-5e-324"),
    ("g_cut", "double(10,2) unsigned", "12.25", "12.25"),
    ("c", "char(5)", r#""ab""#, "'ab'"),
    ("v", "varchar(5)", r#""ab   ""#, "'ab   '"),
    ("v_four", "varchar(2)", r#""😀é""#, "'😀é'"),
    ("v_nul", "varchar(3)", r#""a\u0000b""#, "x'610062'"),
    ("v_number", "varchar(40)", "1.50", "'1.50'"),
    ("l1", "varchar(5) character set latin1", r#""é€ÿ""#, "'é€ÿ'"),
    ("u3", "varchar(5) character set utf8mb3", r#""سلام""#, "'سلام'"),
    ("u16", "varchar(5) character set utf16", r#""a😀""#, "'a😀'"),
    ("as1", "varchar(5) character set ascii", r#""abc""#, "'abc'"),
    ("cyr", "varchar(9) character set cp1251", r#""привет""#, "'привет'"),
    ("tt", "tinytext", r#""x'y\"\\\n""#, r#"'x\'y"\\\n'"#),
    ("tx", "text", r#""""#, "''"),
    ("mt", "mediumtext", r#""m""#, "'m'"),
    ("lt", "longtext", "true", "'true'"),
    ("js", "json", r#"{"a": [1, 2.5, null, "x"]}"#, r#"'{"a": [1, 2.5, null, "x"]}'"#),
    ("js_text", "json", r#""s""#, r#"'"s"'"#),
    ("bi", "binary(3)", r#""00ff00""#, "x'00ff00'"),
    ("vb", "varbinary(5)", r#""00""#, "x'00'"),
    ("tb", "tinyblob", r#""""#, "''"),
    ("bl", "blob", r#""ff27""#, "x'ff27'"),
    ("mb", "mediumblob", r#""01""#, "x'01'"),
    ("lb", "longblob", r#""02""#, "x'02'"),
    ("da", "date", r#""9999-12-31""#, "'9999-12-31'"),
    ("da_first", "date", r#""0001-01-01""#, "'0001-01-01'"),
    ("ti", "time(6)", r#""23:59:59.999999""#, "'23:59:59.999999'"),
    ("ti0", "time", r#""00:00:00.999""#, "'00:00:00'"),
    ("dt", "datetime(6)", r#""2026-11-30T23:59:59.123456""#, "'2026-11-30 23:59:59.123456'"),
    ("dt0", "datetime", r#""2026-11-30 23:59:59.999999""#, "'2026-11-30 23:59:59'"),
    ("dt3", "datetime(3)", r#""2026-11-30T23:59:59.9999+01:00""#, "'2026-11-30 22:59:59.999'"),
    ("ts", "timestamp(6) null", r#""2038-01-19T03:14:07.999999Z""#, "'2038-01-19 03:14:07.999999'"),
    ("ts_first", "timestamp null", r#""1970-01-01T02:00:01+02:00""#, "'1970-01-01 00:00:01'"),
    ("ye", "year", "2155", "2155"),
    ("ye_zero", "year", "0", "0"),
    ("en_digit", "enum('2','1')", r#""1""#, "'1'"),
    ("f_max", "float", "3.4028235e38", "3.4028234663852886e38"),
    ("ti_long", "time(2)", r#""-800:00:00.25""#, "'-800:00:00.25'"),
    ("ye_first", "year", "\"1901\"", "1901"),
    ("en", "enum('a','it''s','b\\\\c','')", r#""it's""#, "'it''s'"),
    ("en_empty", "enum('a','')", r#""""#, "''"),
    ("en_latin", "enum('ä','b') character set latin1", r#""ä""#, "'ä'"),
    ("se", "set('x','y','z')", r#""z,x""#, "'x,z'"),
    ("se_list", "set('x','y','z')", r#"["y"]"#, "'y'"),
    ("se_empty", "set('x')", r#""""#, "''"),
    ("nothing", "point", "null", "NULL"),
];

/// Types that only MariaDB has.
const OF_MARIADB: &[(&str, &str, &str, &str)] = &[
    ("uu", "uuid", r#""0E37DF36F69811E68DD4CB9CED3DF976""#, "'0e37df36-f698-11e6-8dd4-cb9ced3df976'"),
    ("i4", "inet4", r#""192.0.2.1""#, "'192.0.2.1'"),
    ("i6", "inet6", r#""2001:DB8:0::1""#, "'2001:db8::1'"),
];

const READINGS: &str = r#""columns":{"bi":{"as":"hex"},"vb":{"as":"hex"},"tb":{"as":"hex"},"bl":{"as":"hex"},"mb":{"as":"hex"},"lb":{"as":"hex"}}"#;

async fn check(mode: &str, rows: usize) {
    let fixture = Fixture::new("paths", "").await;
    let version: String = fixture.database.value("SELECT VERSION()").await;
    let mariadb = if version.contains("MariaDB") { OF_MARIADB } else { &[] };
    let columns: Vec<_> = COLUMNS.iter().chain(mariadb).collect();
    let list = |part: fn(&(&str, &str, &str, &str)) -> String| {
        columns.iter().map(|column| part(column)).collect::<Vec<_>>().join(", ")
    };
    let types = list(|(name, sql_type, _, _)| format!("`{name}` {sql_type}"));
    let literals = list(|(_, _, _, literal)| (*literal).to_owned());
    let key = if mode == "insert" { "" } else { "PRIMARY KEY" };
    fixture
        .database
        .execute(&format!(
            "SET NAMES utf8mb4; SET time_zone = '+00:00'; SET sql_mode = 'STRICT_ALL_TABLES';
             CREATE TABLE t (n integer {key}, {types}) CHARACTER SET utf8mb4; CREATE TABLE expected LIKE t;
             INSERT INTO expected VALUES (0, {literals})"
        ))
        .await;
    if mode == "update" {
        let all: Vec<_> = (0..rows).map(|n| format!("({n})")).collect();
        fixture.database.execute(&format!("INSERT INTO t (n) VALUES {}", all.join(","))).await;
    }
    let keys = if mode == "insert" {
        String::new()
    } else {
        r#","key":["n"],"key_from":"value","delete":"none""#.to_owned()
    };
    let sink =
        fixture.open(&format!(r#"{{"table":{{"mode":"{mode}"{keys},{READINGS}}}}}"#), &["t"]).await.unwrap();
    let values = list(|(name, _, value, _)| format!("\"{name}\":{value}"));
    let values: Vec<_> = (0..rows).map(|n| format!("{{\"n\":{n},{values}}}")).collect();
    let written = fixture.write(&sink, &mut batch(&values)).await.unwrap();
    assert_eq!(written.total().records, rows);
    if matches!(mode, "upsert" | "update") {
        // The first rows omit every other column, and share a statement with rows that set them. Spatial
        // columns and empty labels would prevent that.
        let half = |n: usize| {
            let fields = columns
                .iter()
                .skip(n % 2)
                .step_by(2)
                .filter(|column| !["nothing", "en", "en_empty"].contains(&column.0));
            let fields: String = fields.map(|(name, _, value, _)| format!(",\"{name}\":{value}")).collect();
            format!("{{\"n\":{n}{fields}}}")
        };
        fixture.write(&sink, &mut batch(&Vec::from_iter((0..rows.min(20)).map(half)))).await.unwrap();
    }
    assert_eq!(fixture.database.count("t").await, rows as i64);
    for (name, sql_type, value, _) in columns {
        // Comparing the bytes makes the result independent of the collation.
        let of = |table: &str| format!("HEX(CAST({table}.`{name}` AS CHAR CHARACTER SET utf8mb4))");
        if *sql_type == "point" {
            assert_eq!(fixture.database.count(&format!("t WHERE `{name}` IS NOT NULL")).await, 0);
            continue;
        }
        let same = format!("{} <=> {} AND t.`{name}` <=> e.`{name}`", of("t"), of("e"));
        let wrong = fixture.database.count(&format!("t, expected e WHERE NOT ({same})")).await;
        let found = fixture.rows(&format!("SELECT {} FROM t LIMIT 1", of("t"))).await;
        let wanted = fixture.rows(&format!("SELECT {} FROM expected e", of("e"))).await;
        assert_eq!(wrong, 0, "{name} {sql_type} {value}: {found:?}, not {wanted:?}");
    }
}

#[tokio::test]
async fn insert_writes_every_type() {
    check("insert", 3).await;
    check("insert", 1111).await;
}

#[tokio::test]
async fn upsert_writes_every_type() {
    check("upsert", 3).await;
    check("upsert", 1111).await;
}

#[tokio::test]
async fn update_writes_every_type() {
    check("update", 3).await;
    check("update", 611).await;
}

#[tokio::test]
async fn insert_ignore_writes_every_type() {
    check("insert-ignore", 1111).await;
}
