//! Converts the transforms `MaskField` and `Cast` to SQL expressions for columns.
//!
//! The results of both depend on the type of the field, which the connector's settings do not reveal. An
//! expression is therefore written only if, for every type, it gives Connect's result or rejects the record.

use toml::Table;

use super::transforms::{SOFT, TransformChain, TransformEquivalent, TransformOptions};

/// The option of a column that holds its expression.
pub(super) const SQL: &str = "sql";
/// Stands for the parameter in an expression until the column has its final name.
const FIELD: &str = "\0";

impl TransformChain {
    /// `MaskField` keeps null, and replaces any other value.
    pub(super) fn mask(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        let fields = options.list("fields");
        let replacement = options.get("replacement").ok_or(
            "without replacement, the mask depends on the type of each field. Remove the transform, and mask \
             a string after the import with sql = \"substr(:field, 1, 0)\" in columns",
        )?;
        if fields.is_empty() {
            return Err("its setting fields is missing".to_owned());
        }
        let parameter = if self.database == "postgres" { format!("{FIELD}::text") } else { FIELD.to_owned() };
        let sql = format!("CASE WHEN {parameter} IS NOT NULL THEN {} END", literal(&replacement)?);
        fields.iter().try_for_each(|field| self.compute(field, &sql))?;
        Ok("sql in columns")
    }

    /// The two values of `__deleted` fit a boolean column as they are. Other casts need an expression.
    pub(super) fn cast(&mut self, options: &mut TransformOptions<'_>) -> TransformEquivalent {
        let mut equivalent = "the column of __deleted can be boolean";
        for pair in options.list("spec") {
            let (field, target) = pair.split_once(':').ok_or("a cast of the whole value is not supported")?;
            let (field, target) = (field.trim(), target.trim().to_ascii_lowercase());
            if target != "boolean" || !self.columns.get(field).is_some_and(|column| column.contains_key(SOFT))
            {
                let sql = cast_expression(self.database, &target).ok_or_else(|| {
                    format!(
                        "a cast to {target} is not supported on {}, because its result depends on the type \
                         of the field. Remove it if the column accepts the field as it is, or add an \
                         expression such as columns.n = {{ sql = \"CAST(:n AS ...)\" }} after the import",
                        self.database
                    )
                })?;
                self.compute(field, &sql)?;
                equivalent = "sql in columns";
            }
        }
        Ok(equivalent)
    }

    /// Returns the fields that have an expression.
    pub(super) fn computed_fields(&self) -> impl Iterator<Item = &String> {
        self.columns.iter().filter(|(_, column)| column.contains_key(SQL)).map(|(name, _)| name)
    }

    fn compute(&mut self, field: &str, sql: &str) -> Result<(), String> {
        if !self.has(field) {
            return Ok(());
        }
        let column = self.columns.entry(field.to_owned()).or_default();
        if column.keys().any(|option| option != "from") {
            return Err(format!("{field} is also set or converted by an earlier transform"));
        }
        column.insert(SQL.to_owned(), sql.into());
        Ok(())
    }
}

/// Returns the SQL for a replacement, which Connect converts to the type of each field.
fn literal(replacement: &str) -> Result<String, String> {
    // Such a number is the same in every numeric type, and as text.
    if replacement.parse::<i8>().is_ok_and(|number| number.to_string() == replacement) {
        return Ok(replacement.to_owned());
    }
    let is_digits = replacement.bytes().all(|byte| byte.is_ascii_digit());
    if !is_digits && replacement.parse::<f64>().is_ok_and(f64::is_finite) {
        return Err("Connect may truncate this replacement, depending on the type of the field".to_owned());
    }
    if replacement.contains("${") || replacement.contains(|c: char| c == '\\' || c.is_control()) {
        return Err("the replacement must not contain a backslash, a control character or ${".to_owned());
    }
    Ok(format!("'{}'", replacement.replace('\'', "''")))
}

/// Returns the expression for a cast. Java truncates a fraction, whereas a cast in SQL rounds it. A number
/// outside the range of the type fails, because Connect's result would depend on the type of the field.
/// SQLite has no expressions that fail in this way.
fn cast_expression(database: &str, target: &str) -> Option<String> {
    let whole = format!("CAST(TRUNCATE(CAST({FIELD} AS DECIMAL(65,30)), 0) AS SIGNED)");
    // MySQL has no cast to a narrow integer. The product makes a number outside the range fail.
    let within = |bits: u32| {
        let limit = 1_i64 << (bits - 1);
        format!("IF({whole} BETWEEN -{limit} AND {}, {whole}, {whole} * {})", limit - 1, i64::MAX)
    };
    Some(match (database, target) {
        ("postgres", "int8") => format!("(trunc({FIELD}::numeric) * 256)::smallint / 256"),
        ("postgres", "int16") => format!("trunc({FIELD}::numeric)::smallint"),
        ("postgres", "int32") => format!("trunc({FIELD}::numeric)::integer"),
        ("postgres", "int64") => format!("trunc({FIELD}::numeric)::bigint"),
        ("postgres", "float32") => format!("{FIELD}::numeric::real"),
        ("mysql", "int8") => within(8),
        ("mysql", "int16") => within(16),
        ("mysql", "int32") => within(32),
        ("mysql", "int64") => whole,
        _ => return None,
    })
}

/// Gives the parameter of a column's expression the name of the column, so that `from` applies to it.
pub(super) fn name_parameter(name: &str, column: &mut Table) -> Result<(), String> {
    let Some(toml::Value::String(sql)) = column.get_mut(SQL) else { return Ok(()) };
    let is_name = name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || c == '_');
    if !is_name {
        return Err(format!("{name:?} cannot be masked or cast, because it is not a valid parameter name"));
    }
    *sql = sql.replace(FIELD, &format!(":{name}"));
    Ok(())
}
