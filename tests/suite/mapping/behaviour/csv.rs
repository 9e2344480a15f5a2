//! Header lines, blanks, NULL and optional fields in CSV.

use super::case::{Case, kv, v};

cases!(
    a_header_never_becomes_a_row,
    a_header_gives_the_order_within_its_record,
    a_changed_header_of_its_own_always_stops,
    null_has_several_spellings,
    the_last_fields_can_be_optional,
    tabs_are_padding_beside_a_delimiter,
    blank_lines_have_no_row,
    blank_lines_keep_their_index,
    a_blank_line_with_a_header_is_data,
    a_marker_can_leave_text_alone,
    conditions_ignore_padding
);

fn a_header_never_becomes_a_row() -> Case {
    const CSV: &str = r#""table":"t","format":"csv","fields":["code","name"]"#;
    Case::new("CREATE TABLE t (code varchar(9), name varchar(9))", "")
        .tables(&format!(
            r#""t":[{{"mode":"skip","when":{{"value.code":"code"}}}},{{{CSV}}}],"option":{{{CSV},"header":"skip"}}"#
        ))
        .records([v("code,name\nA,Alma"), v("Code,Name\nB,Bosse"), v("code ,name \nB,Bosse")])
        .records(["Code, Name\nC,Cia\ncode,name\n", "CODE,NAME", "name,code\nDan,D"].map(|text| v(text).at("option", 0)))
        .rows("SELECT * FROM t ORDER BY code", ["A|Alma", "C|Cia", "D|Dan"])
        .bad([("t", 0, 1, "invalid_record", None), ("t", 0, 2, "invalid_record", None)])
}

fn a_header_gives_the_order_within_its_record() -> Case {
    const CSV: &str = "format = 'csv', fields = ['id', 'name', 'note'], columns.note.optional = true";
    Case::variants(
        "CREATE TABLE {t} (id integer, name varchar(9), note varchar(9))",
        &[
            ("by_option", &format!("{{ {CSV}, header = 'skip' }}")),
            ("by_mapping", &format!("{{ mode = 'skip', when.'value.id' = 'id' }}, {{ {CSV} }}")),
        ],
        &[
            "note, NAME,id\nx,Ada,1\n\nid,name\n2,Bo\nname,id\nCy,3",
            "4,Di,y",
            "note,name,id\nz,Ed",
            "name,id\nFay,6,z",
        ]
        .map(v),
    )
    .bad(
        [("by_mapping", 2), ("by_mapping", 3), ("by_option", 2), ("by_option", 3)]
            .map(|(topic, offset)| (topic, 0, offset, "invalid_record", None)),
    )
    .advice(["row 2 of the CSV has no value for the field \"id\"", "more values than the 2 in its header"])
    .rows("SELECT * FROM by_option ORDER BY id", ["1|Ada|x", "2|Bo|null", "3|Cy|null", "4|Di|y"])
    .rows("SELECT * FROM by_mapping ORDER BY id", ["1|Ada|x", "2|Bo|null", "3|Cy|null", "4|Di|y"])
}

fn a_changed_header_of_its_own_always_stops() -> Case {
    const CSV: &str = "format = 'csv', fields = ['id', 'name', 'city']";
    let filtered = format!("{{ {CSV}, when.'value.city' = 'Ulm' }}, {{ mode = 'skip' }}");
    let records = [
        "id,name,city",
        "id,city,name",
        "1,Ada,Ulm\nid,city,name\n",
        "town,name,id\n,,",
        "id,name,town",
        "town,name,id\nUlm,Ada,1",
    ];

    Case::variants(
        "CREATE TABLE {t} (id integer, name varchar(9), city varchar(9))",
        &[("t", &format!("{{ {CSV} }}")), ("filtered", &filtered)],
        &records.map(v),
    )
    .bad([
        ("t", 0, 0, "invalid_record", None),
        ("t", 0, 1, "changed_header", None),
        ("t", 0, 2, "changed_header", None),
        ("t", 0, 3, "changed_header", None),
        ("t", 0, 4, "changed_header", None),
        ("t", 0, 5, "not_a_number", Some("id")),
        ("filtered", 0, 0, "invalid_record", None),
        ("filtered", 0, 1, "changed_header", None),
        ("filtered", 0, 2, "changed_header", None),
        ("filtered", 0, 3, "changed_header", None),
        ("filtered", 0, 5, "ambiguous", None),
    ])
    .rows("SELECT count(*) FROM t", ["0"])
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
        .bad([
            ("t", 0, 1, "invalid_record", None),
            ("t", 0, 2, "invalid_record", None),
            ("t", 0, 3, "changed_header", None),
        ])
}

fn tabs_are_padding_beside_a_delimiter() -> Case {
    const CSV: &str = r#""table":"t","format":"csv""#;
    Case::new("CREATE TABLE t (id integer, name varchar(9), day date)", "")
        .tables(&format!(
            r#""t":{{{CSV},"fields":["id","name","day"],"null":"\\N"}},"one":{{{CSV},"fields":["id"]}},
               "spaces":{{{CSV},"fields":["id","name"],"delimiter":" "}}"#
        ))
        .records(["\t1 , a, \t2026-11-30\t", "2,\t\\N ,\t", "3,\" \\N\", \\N", "4,a,,"].map(v))
        .records([" 5 ", "6\t"].map(|line| v(line).at("one", 0)))
        .records(["\" 7\" a", "8\t a"].map(|line| v(line).at("spaces", 0)))
        .rows(
            "SELECT * FROM t ORDER BY id",
            ["1| a|2026-11-30", "2|null|null", "3| \\N|null", "5|null|null", "7|a|null"],
        )
        .bad([
            ("t", 0, 3, "invalid_record", None),
            ("one", 0, 1, "not_a_number", Some("id")),
            ("spaces", 0, 1, "not_a_number", Some("id")),
        ])
}

fn blank_lines_have_no_row() -> Case {
    const CSV: &str = r#""table":"t","format":"csv","columns":{"pos":"offset","topic":"topic"}"#;
    Case::new("CREATE TABLE t (topic varchar(9), pos integer, a varchar(9), b varchar(9))", "")
        .tables(&format!(r#""t":{{{CSV},"fields":["a","b"]}},"one":{{{CSV},"fields":["a"]}}"#))
        .records([
            v(","),
            v(" ,\t,,\r\n"),
            kv("k", ",\r\n"),
            kv("k", ",\n,x\n , \n"),
            v("\"\","),
            kv("k", ",\n,"),
        ])
        .records([v("").at("one", 0)])
        .rows("SELECT * FROM t ORDER BY pos", ["one|0|null|null", "t|2|null|null", "t|3|null|x", "t|4||null"])
}

fn blank_lines_keep_their_index() -> Case {
    Case::new("CREATE TABLE t (a varchar(9), b integer, nth integer)", "")
        .tables(
            r#""t":{"table":"t","format":"csv","fields":["a","b"],"header":"skip",
               "columns":{"nth":"index"}}"#,
        )
        .records(["c,1\n,\nd,2", ",\r\n , \r\ne,3", "f,4\n,", "\ng,5\n\nh,6", "a,b\n,\ni,7\n,\n"].map(v))
        .rows("SELECT a, nth FROM t ORDER BY b", ["c|0", "d|2", "e|2", "f|0", "g|0", "h|1", "i|1"])
}

fn a_blank_line_with_a_header_is_data() -> Case {
    Case::new("CREATE TABLE t (k varchar(9) PRIMARY KEY, a varchar(9), b integer)", "")
        .tables(
            r#""t":{"table":"t","format":"csv","fields":["a","b"],"mode":"upsert","delete":"none",
               "columns":{"k":"header.id"}}"#,
        )
        .records(["x,1", ","].map(|line| v(line).header("id", Some("one"))))
        .rows("SELECT * FROM t", ["one|null|null"])
}

fn a_marker_can_leave_text_alone() -> Case {
    let mapping =
        |options: &str| format!("{{ format = 'csv', fields = ['id', 'n', 'land'], null = 'NA'{options} }}");
    Case::variants(
        "CREATE TABLE {t} (id integer, n integer, land varchar(9))",
        &[("everywhere", &mapping("")), ("typed", &mapping(", null_in_text = false"))],
        &[v("1,NA,NA"), v("2, NA, NA")],
    )
    .rows("SELECT * FROM everywhere ORDER BY id", ["1|null|null", "2|null| NA"])
    .rows("SELECT * FROM typed ORDER BY id", ["1|null|NA", "2|null| NA"])
}

fn conditions_ignore_padding() -> Case {
    let mapping = |condition: &str| {
        format!(
            "{{ format = 'csv', fields = ['id', 'n'], null = 'NA', null_in_text = false, key_from = 'value', \
               delete_when.'value.n'{condition} }}"
        )
    };
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, n integer)",
        &[
            ("equal", &mapping(" = 5")),
            ("large", &mapping(".at_least = 5")),
            ("given", &mapping(".exists = true")),
        ],
        &[v("1,\t5"), v("2,NA"), v("3,\t"), v("4,\tNA"), v("5,4\t")],
    )
    .rows("SELECT id FROM equal ORDER BY id", ["2", "3", "4", "5"])
    .rows("SELECT id FROM large ORDER BY id", ["2", "3", "4", "5"])
    .rows("SELECT id FROM given ORDER BY id", ["2", "3", "4"])
}
