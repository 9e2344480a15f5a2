//! Types that have no binary encoder here. Their values are sent as text, and the server parses them.

use oncesink_sql::plan::capability::Class;

/// A type that is sent as text for the server to parse, or an array of such a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Parsed {
    /// The syntax of a value, or of an element.
    pub(crate) syntax: Syntax,
    /// For an array, the character between its elements. Most types use a comma.
    pub(crate) delimiter: Option<char>,
}

/// The text format of a type that the server parses. It decides which JSON values other than strings can be
/// converted to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Syntax {
    Money(Currency),
    Xml,
    Range,
    Shape(Shape),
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
pub(crate) enum Shape {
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
pub(crate) struct Currency {
    /// The number of decimal places.
    pub(crate) scale: u8,
    pub(crate) decimal_point: char,
}

impl Currency {
    /// The format of the C locale.
    pub(crate) const DEFAULT: Self = Self { scale: 2, decimal_point: '.' };

    /// Reads the format from the way the server prints an amount of 1, such as `$1.00` or `1,00 €`.
    pub(super) fn from_one(printed: &str) -> Self {
        let mut rest = printed.chars().skip_while(|c| *c != '1').skip(1);
        let decimal_point = rest.next().unwrap_or('.');
        Self { scale: rest.take_while(|c| *c == '0').fold(0, |zeros, _| zeros + 1), decimal_point }
    }
}

impl Syntax {
    /// Returns the syntax of a type that is built in or belongs to an extension.
    pub(crate) fn named(name: &str, currency: Currency) -> Self {
        match name {
            "money" => Self::Money(currency),
            "xml" => Self::Xml,
            "int4range" | "int8range" | "numrange" | "tsrange" | "tstzrange" | "daterange" => Self::Range,
            "point" => Self::Shape(Shape::Point),
            "line" => Self::Shape(Shape::Line),
            "lseg" => Self::Shape(Shape::Segment),
            "box" => Self::Shape(Shape::Box),
            "path" => Self::Shape(Shape::Path),
            "polygon" => Self::Shape(Shape::Polygon),
            "circle" => Self::Shape(Shape::Circle),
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

impl Parsed {
    /// Returns the class of the type. Most types of extensions have none.
    pub(crate) const fn class(self) -> Option<Class> {
        Some(match self.syntax {
            _ if self.delimiter.is_some() => Class::Array,
            Syntax::Money(_) => Class::Money,
            Syntax::Xml => Class::Xml,
            Syntax::Range => Class::Range,
            Syntax::Shape(_) | Syntax::Spatial => Class::Geometry,
            Syntax::Search => Class::Search,
            _ => return None,
        })
    }

    /// Whether each value has exactly one spelling, so that keys can be compared by their text.
    pub(crate) const fn has_one_spelling(self) -> bool {
        matches!(self, Self { syntax: Syntax::Ltree, delimiter: None })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_currency_format_is_read_from_a_printed_amount() {
        for (printed, scale, decimal_point) in [("$1.00", 2, '.'), ("1,00 €", 2, ','), ("د.ك. 1.000", 3, '.')]
        {
            assert_eq!(Currency::from_one(printed), Currency { scale, decimal_point });
        }
        assert_eq!(Currency::from_one("￥1").scale, 0);
        assert_eq!(Currency::from_one("1 kr").scale, 0);
    }
}
