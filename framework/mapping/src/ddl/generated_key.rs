//! Gives a new table a primary key that the server fills, for servers that require a key.

use crate::declared::parse;
use crate::dialect::SqlDialect;

/// Returns the definition of the key column, with a name that none of these columns has.
pub fn generated_key<'c>(columns: impl Iterator<Item = &'c str> + Clone, dialect: &SqlDialect) -> String {
    let mut name = "oncesink_row_id".to_owned();
    while columns.clone().any(|column| column.eq_ignore_ascii_case(&name)) {
        name.push('_');
    }
    format!("{} {}", dialect.identifier(&name), dialect.ddl.generated_key)
}

/// Adds a generated key to a `CREATE TABLE` statement that oncesink wrote, unless the table has a primary key.
pub fn with_primary_key(create: &str, dialect: &SqlDialect) -> String {
    match parse::tables(create, "", dialect).as_deref() {
        Ok([table]) if table.primary.is_empty() => {
            let key = generated_key(table.columns.iter().map(|column| column.name.as_str()), dialect);
            let opening = format!("{} (\n", dialect.names.quotes[1]);
            create.replacen(&opening, &format!("{opening}    {key},\n"), 1)
        }
        _ => create.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dialect::mysql::MYSQL;

    #[test]
    fn a_table_gets_one_key_under_an_unused_name() {
        let keyed =
            with_primary_key("CREATE TABLE `t` (\n    `Oncesink_Row_Id` int  -- a primary key\n);\n", &MYSQL);
        assert_eq!(parse::tables(&keyed, "", &MYSQL).unwrap()[0].primary, ["oncesink_row_id_"]);
        assert_eq!(with_primary_key(&keyed, &MYSQL), keyed);
    }
}
