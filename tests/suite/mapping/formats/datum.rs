//! [`Datum`], a value with its type, from which each format derives a schema.

/// A value that every format can express. Every field of a record is optional.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Datum {
    Boolean(bool),
    Integer(i64),
    Double(f64),
    Text(String),
    /// A text that is sent as bytes, if the format has such a type.
    Utf8Bytes(String),
    /// The unscaled value and the scale.
    Decimal(i64, u32),
    /// The days since 1970.
    Day(i32),
    /// The milliseconds since 1970.
    Instant(i64),
    Record(Vec<(String, Self)>),
    /// One or more records or scalars of the same type.
    List(Vec<Self>),
    /// A list without elements, which would have the type of this value.
    EmptyList(Box<Self>),
    /// A field that is not set, but has the type of this value.
    Unset(Box<Self>),
}

impl Datum {
    pub(crate) fn record<'n>(fields: impl IntoIterator<Item = (&'n str, Self)>) -> Self {
        Self::Record(fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }

    pub(crate) fn unset(self) -> Self {
        Self::Unset(Box::new(self))
    }

    /// Returns the paths of this record and of the records that are set below it. All elements of a list have
    /// the path of that list.
    pub(crate) fn record_paths(&self) -> Vec<Vec<String>> {
        match self {
            Self::Record(fields) => {
                let mut paths = vec![Vec::new()];
                for (name, value) in fields {
                    paths.extend(
                        value.record_paths().into_iter().map(|path| [vec![name.clone()], path].concat()),
                    );
                }
                paths
            }
            Self::List(elements) => elements[0].record_paths(),
            _ => Vec::new(),
        }
    }

    /// Adds a field to the records at a path.
    pub(crate) fn add_field(&mut self, path: &[String], name: &str, value: &Self) {
        match (self, path) {
            (Self::List(elements), _) => {
                elements.iter_mut().for_each(|element| element.add_field(path, name, value));
            }
            (Self::Record(fields), []) => fields.push((name.to_owned(), value.clone())),
            (Self::Record(fields), [first, rest @ ..]) => {
                let (_, field) = fields.iter_mut().find(|(name, _)| name == first).expect(first);
                field.add_field(rest, name, value);
            }
            (Self::Unset(example) | Self::EmptyList(example), _) => example.add_field(path, name, value),
            (other, _) => panic!("{other:?} has no fields"),
        }
    }
}
