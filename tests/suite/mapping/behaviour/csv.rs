//! Header lines, NULL and optional fields in CSV.

use super::case::{Case, v};

cases!(a_header_never_becomes_a_row, null_has_several_spellings, the_last_fields_can_be_optional);

fn a_header_never_becomes_a_row() -> Case {
    const CSV: &str = r#""table":"t","format":"csv","fields":["code","name"]"#;
    Case::new("CREATE TABLE t (code varchar(9), name varchar(9))", "")
        .tables(&format!(
            r#""t":[{{"mode":"skip","when":{{"value.code":"code"}}}},{{{CSV}}}],"option":{{{CSV},"header":"skip"}}"#
        ))
        .records([v("code,name\nA,Alma"), v("Code,Name\nB,Bosse"), v("code ,name \nB,Bosse")])
        .records(["Code, Name\nC,Cia\ncode,name\n", "CODE,NAME", "name,code\nDan,D"].map(|text| v(text).at("option", 0)))
        .rows("SELECT * FROM t ORDER BY code", ["A|Alma", "C|Cia"])
        .bad([
            ("t", 0, 1, "invalid_record", None),
            ("t", 0, 2, "invalid_record", None),
            ("option", 0, 2, "invalid_record", None),
        ])
}

fn null_has_several_spellings() -> Case {
    const CSV: &str = r#""table":"t","format":"csv","fields":["id","name","day"]"#;
    Case::new("CREATE TABLE t (id integer, name varchar(9), day date)", "")
        .tables(&format!(r#""t":{{{CSV}}},"word":{{{CSV},"null":"NA"}},"empty":{{{CSV},"null":""}}"#))
        .records([
            v(r#""1","","""#),
            v("2,NA,NA\n3,\"NA\",2026-11-30").at("word", 0),
            v(r#""4","","""#).at("empty", 0),
        ])
        .rows("SELECT * FROM t ORDER BY id", ["1||null", "2|null|null", "3|NA|2026-11-30", "4|null|null"])
}

fn the_last_fields_can_be_optional() -> Case {
    const CSV: &str =
        r#""format":"csv","fields":["id","name","coupon","tier"],"header":"skip","unknown_fields":"ignore""#;
    const COUPON: &str = r#""columns":{"coupon":{"optional":true}}"#;
    const GRADE: &str = r#""columns":{"grade":{"from":"value.tier","optional":true}}"#;
    let tables = "CREATE TABLE t (id varchar(9), name varchar(9), coupon varchar(9)); \
                  CREATE TABLE u (id varchar(9), grade integer)";
    Case::new(tables, "")
        .tables(&format!(
            r#""t":[{{"table":"t",{CSV},{COUPON}}},{{"table":"u","by_name":true,{CSV},{GRADE}}}]"#
        ))
        .records(["id,name\n1,a\n2,b,X\n3,c,Y,7", "4", "5,e,Z,8,more", "name,id"].map(v))
        .rows(
            "SELECT t.*, grade FROM t JOIN u USING (id) ORDER BY id",
            ["1|a|null|null", "2|b|X|null", "3|c|Y|7"],
        )
        .bad([1, 2, 3].map(|offset| ("t", 0, offset, "invalid_record", None)))
}
