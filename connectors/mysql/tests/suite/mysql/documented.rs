//! The README lists exactly the column types that the connector supports.

use oncesink::plan::AcceptedValueKind;

#[test]
fn readme_lists_exactly_the_supported_types_on_mysql() {
    let text = include_str!("../../../README.md");
    let rows: Vec<Vec<&str>> = text
        .lines()
        .skip_while(|line| !line.starts_with("| Column type |"))
        .skip(2)
        .take_while(|line| line.starts_with('|'))
        .map(|line| line.trim_matches('|').split('|').map(str::trim).collect())
        .collect();
    assert!(rows.iter().all(|row| row.len() == 3), "{rows:?}");

    let documented: Vec<(String, String)> = rows
        .iter()
        .flat_map(|row| {
            row[0].split(", ").map(|name| (name.trim_matches('`').to_owned(), row[2].replace('`', "")))
        })
        .collect();

    let readings = |takes: AcceptedValueKind| {
        let allowed = oncesink::value::ValueInterpretation::ALL
            .into_iter()
            .filter(|(_, reading)| takes.allows(*reading));
        allowed.map(|(name, _)| name).collect::<Vec<_>>().join(" ")
    };
    let known: Vec<_> = oncesink_mysql::internal::column_types()
        .map(|(name, takes)| (name.to_owned(), readings(takes)))
        .collect();
    assert_eq!(documented, known);
}
