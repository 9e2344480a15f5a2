//! Types that have no binary encoder here. Their values are sent as text, and the server parses them.

use oncesink_sql::plan::capability::Class;

/// A type that is sent as text for the server to parse, or an array of such a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ServerParsedType {
    /// The syntax of a value, or of an element.
    pub(crate) syntax: TextSyntax,
    /// For an array, the character between its elements. Most types use a comma.
    pub(crate) delimiter: Option<char>,
}

/// The text format of a type that the server parses. It decides which JSON values other than strings can be
/// converted to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TextSyntax {
    Money(MoneyFormat),
    Xml,
    Range,
    Shape(GeometricShape),
    /// The full-text search types `tsvector` and `tsquery`.
    Search,
    Hstore,
    Ltree,
    /// The pgvector types `vector` and `halfvec`.
    Vector,
    SparseVector,
    /// The PostGIS types `geometry` and `geography`.
    Spatial,
    Other,
}

/// A built-in geometric type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GeometricShape {
    Point,
    Line,
    Segment,
    Box,
    Path,
    Polygon,
    Circle,
}

/// The format of a `money` value under the server's `lc_monetary`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MoneyFormat {
    /// The number of decimal places.
    pub(crate) scale: u8,
    pub(crate) decimal_point: char,
}

impl MoneyFormat {
    /// The format of the C locale.
    pub(crate) const DEFAULT: Self = Self { scale: 2, decimal_point: '.' };

    /// Reads the format from the way the server prints an amount of 1, such as `$1.00` or `1,00 €`.
    pub(crate) fn from_one(printed: &str) -> Self {
        let mut rest = printed.chars().skip_while(|c| *c != '1').skip(1);
        let decimal_point = rest.next().unwrap_or('.');
        Self { scale: rest.take_while(|c| *c == '0').fold(0, |zeros, _| zeros + 1), decimal_point }
    }
}

impl TextSyntax {
    /// Returns the syntax of a type that is built in or belongs to an extension.
    pub(crate) fn named(name: &str, currency: MoneyFormat) -> Self {
        match name {
            "money" => Self::Money(currency),
            "xml" => Self::Xml,
            "int4range" | "int8range" | "numrange" | "tsrange" | "tstzrange" | "daterange" => Self::Range,
            "point" => Self::Shape(GeometricShape::Point),
            "line" => Self::Shape(GeometricShape::Line),
            "lseg" => Self::Shape(GeometricShape::Segment),
            "box" => Self::Shape(GeometricShape::Box),
            "path" => Self::Shape(GeometricShape::Path),
            "polygon" => Self::Shape(GeometricShape::Polygon),
            "circle" => Self::Shape(GeometricShape::Circle),
            "tsvector" | "tsquery" => Self::Search,
            "hstore" => Self::Hstore,
            "ltree" => Self::Ltree,
            "vector" | "halfvec" => Self::Vector,
            "sparsevec" => Self::SparseVector,
            "geometry" | "geography" => Self::Spatial,
            _ => Self::Other,
        }
    }
}

impl ServerParsedType {
    /// Returns the class of the type. Most types of extensions have none.
    pub(crate) const fn class(self) -> Option<Class> {
        Some(match self.syntax {
            _ if self.delimiter.is_some() => Class::Array,
            TextSyntax::Money(_) => Class::Money,
            TextSyntax::Xml => Class::Xml,
            TextSyntax::Range => Class::Range,
            TextSyntax::Shape(_) | TextSyntax::Spatial => Class::Geometry,
            TextSyntax::Search => Class::Search,
            _ => return None,
        })
    }

    /// Whether each value has exactly one spelling, so that keys can be compared by their text.
    pub(crate) const fn has_one_spelling(self) -> bool {
        matches!(self, Self { syntax: TextSyntax::Ltree, delimiter: None })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_currency_format_is_read_from_a_printed_amount() {
        for (printed, scale, decimal_point) in [("$1.00", 2, '.'), ("1,00 €", 2, ','), ("د.ك. 1.000", 3, '.')]
        {
            assert_eq!(MoneyFormat::from_one(printed), MoneyFormat { scale, decimal_point });
        }
        assert_eq!(MoneyFormat::from_one("￥1").scale, 0);
        assert_eq!(MoneyFormat::from_one("1 kr").scale, 0);
    }
}
