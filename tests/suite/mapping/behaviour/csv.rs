//! Header lines and NULL in CSV.

use super::case::{Case, v};

cases!(a_header_never_becomes_a_row, null_has_several_spellings);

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
