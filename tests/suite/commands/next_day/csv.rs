//! `init` proposes nothing that changes a value of CSV, stores a header or skips a line of data.

use super::{GeneratedPipeline, RUN};
use crate::harness::{Sqlite, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql)]
    padded_values_get_their_types,
    #[ignore = "slow"]
    a_guessed_null_marker_leaves_text_alone,
);

/// Runs `init` with these flags, and then the sink. Returns an expression for each row, as a SQL literal.
async fn stored(records: &[&str], flags: &str, expression: &str) -> Vec<String> {
    let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, records).await;
    let commands =
        format!("{} --create {flags} && oncesink check && {RUN} && oncesink verify", pipeline.init);
    pipeline.folder.assert_output(&commands, 0, "").await;

    pipeline
        .database
        .texts(&format!("SELECT quote({expression}) FROM {} ORDER BY rowid", pipeline.topic))
        .await
}

#[tokio::test]
async fn points_beside_decimal_commas_are_text() {
    let german = ["Artikel;Menge;Preis;Lager", "Ruder;1.200;14,20;3", "Mast;7;1.300,00;4"];
    assert_eq!(stored(&german, "", "Menge").await, ["'1.200'", "'7'"]);
    assert_eq!(stored(&german, "", "Lager").await, ["3", "4"]);

    let english = ["item,count,price", "oar,\"1,200\",14.25"];
    assert_eq!(stored(&english, "", "price").await, ["14.25"]);
}

#[tokio::test]
async fn fractions_under_the_name_of_an_identifier_are_text() {
    let lines = ["id,appVersion,price", "1,1.10,1.5", "2,1.1,2.5"];
    assert_eq!(stored(&lines, "", "appVersion").await, ["'1.10'", "'1.1'"]);
    assert_eq!(stored(&lines, "", "typeof(id) || ' ' || typeof(price)").await, ["'integer real'"; 2]);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_header_with_an_empty_or_another_name_is_skipped() {
    for (header, flags) in [
        (",name,total", ""),
        ("\"\",\"name\",\"total\"", ""),
        (",name,total", "--csv-fields id,name,total"),
        ("Boat ID,Boat Name,Total", "--csv-fields id,name,total"),
    ] {
        // The last line has some of the header's values, but it is data.
        let file = format!("{header}\n1,Bris,9\n,name,3\n");
        assert_eq!(stored(&[header, "0,Alma,12", &file], flags, "total").await, ["12", "9", "3"], "{header}");
    }

    let words = [",name,port", "0,Alma,Ulm"];
    assert_eq!(stored(&words, "--csv-fields id,name,port", "port").await, ["'Ulm'"]);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_header_above_the_empty_columns_of_a_spreadsheet_is_skipped() {
    let lines = ["name,,total,,", "Alma,,12,,", "name,,total,,\nBris,,9,,"];
    assert_eq!(stored(&lines, "", "total").await, ["12", "9"]);
    assert_eq!(stored(&lines, "--csv-fields name,a,total,b,c", "total").await, ["12", "9"]);

    assert_eq!(stored(&["Alma,Ulm,,", "Bris,Bonn,,"], "", "column_2").await, ["'Ulm'", "'Bonn'"]);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_first_line_with_an_empty_value_is_data() {
    let lines = [",Alma,Ulm", "1,Bris,Bonn"];
    assert_eq!(stored(&lines, "", "column_2").await, ["'Alma'", "'Bris'"]);
    assert_eq!(stored(&lines, "--csv-fields id,name,port", "name").await, ["'Alma'", "'Bris'"]);
    assert_eq!(stored(&[",,unknown", "1,Bris,9"], "", "column_3").await, ["'unknown'", "'9'"]);
    assert_eq!(stored(&["Ada,,absent", "Bo,x,9"], "", "column_3").await, ["'absent'", "'9'"]);
}

#[tokio::test]
async fn a_first_line_without_any_of_the_given_names_is_data() {
    assert_eq!(
        stored(&["Ada,absent", "Bo,9"], "--csv-fields name,score", "score").await,
        ["'absent'", "'9'"]
    );
}

async fn padded_values_get_their_types<H: TestDatabase>() {
    let lines = [
        ",,,,",
        "id, total, day, paid, note",
        "1, 9.5, 2026-01-05, true, a ",
        " , ,,,",
        "2,\t10.25\t,\t2026-01-06 ,\tfalse, \\N\n,,,,\n3, \\N, , \t,b",
    ];
    let pipeline = GeneratedPipeline::<H>::created(1, &lines).await;
    let commands = format!("oncesink check && {RUN} && oncesink verify");
    pipeline.folder.assert_output(&commands, 0, "").await;

    assert_eq!(pipeline.database.count(&pipeline.topic).await, 3);
    for row in [
        "id = 1 AND total < 10 AND day = '2026-01-05' AND paid AND concat(note, '.') = ' a .'",
        "id = 2 AND total > 10 AND day = '2026-01-06' AND NOT paid AND note IS NULL",
        "id = 3 AND total IS NULL AND day IS NULL AND paid IS NULL AND note = 'b'",
    ] {
        assert_eq!(pipeline.rows_where(row).await, 1, "{row}");
    }
}

#[tokio::test]
async fn tabs_after_commas_are_padding() {
    assert_eq!(stored(&["1,\t5,\ta", "2,\t6,\tb"], "", "column_1 + column_2").await, ["6", "8"]);
    assert_eq!(stored(&["a,b\t5", "c,d\t6"], "", "column_2").await, ["5", "6"]);
}

async fn a_guessed_null_marker_leaves_text_alone<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &["id,height,land", "1,NA,DE", "2,5,NA"]).await;
    pipeline.produce(&["3,7,NA", "NA, NA,FR"]).await;
    pipeline.folder.assert_output(&format!("{RUN} && oncesink verify"), 0, "").await;

    assert_eq!(pipeline.rows_where("land = 'NA' AND height > 0").await, 2);
    assert_eq!(pipeline.rows_where("height IS NULL").await, 2);
    assert_eq!(pipeline.rows_where("id IS NULL AND land = 'FR'").await, 1);
}
