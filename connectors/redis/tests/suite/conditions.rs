//! Conditions on CSV, whose blank values are text wherever Redis stores them as a field or in a key.

use crate::fixture::Fixture;

#[tokio::test]
async fn a_blank_csv_value_exists_only_if_an_operation_stores_it_as_text() {
    const CSV: &str = "format = 'csv', csv_fields = ['id', 'name', 'until']";

    for (options, exists) in [
        ("fields.name = 'value.name'", false),
        ("exclude = ['until']", false),
        ("fields.until = { as = 'time' }, all_fields = true", false),
        ("fields.name = 'value.name', expire_seconds = 'value.until'", false),
        ("fields = { name = 'value.name', end = 'value.until' }", true),
        ("all_fields = true", true),
    ] {
        let fixture = Fixture::new(&format!(
            "[{{ {CSV}, command = 'hset', key = '${{value.id}}', {options} }},
              {{ {CSV}, command = 'del', key = '${{value.id}}', when.'value.until'.exists = true }}]"
        ));

        fixture.write(&[r#""1","Ada","""#, "2,Bo,"]).await;
        assert_eq!(fixture.keys().join(" "), if exists { "2" } else { "1 2" }, "{options}");
    }
}
