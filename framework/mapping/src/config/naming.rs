//! The option `names`: the rules by which the name of a field corresponds to the name of a column.

use serde::Deserialize;

/// How fields are matched to columns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FieldNaming {
    #[default]
    Exact,
    IgnoreCase,
    /// Tries the field's name in snake case, and then behaves like `IgnoreCase`.
    SnakeCase,
}

impl FieldNaming {
    /// Returns the name of the column that the sink creates for a field.
    pub(crate) fn column_name(self, field: &str) -> String {
        match self {
            Self::Exact => field.to_owned(),
            Self::IgnoreCase => lower_case(field),
            Self::SnakeCase => snake_case(field),
        }
    }

    /// Returns the lower-case names of the columns that are similar to a field, with the best match first.
    /// With `Exact`, such a column is not a match, but it indicates a mistake.
    pub(crate) fn spellings(self, field: &str) -> impl Iterator<Item = String> {
        let snake = (self == Self::SnakeCase).then(|| snake_case(field));
        snake.into_iter().chain(std::iter::once_with(move || lower_case(field)))
    }

    /// Returns whether a field can go to a column.
    pub(crate) fn matches(self, field: &str, column: &str) -> bool {
        if self == Self::Exact {
            return field == column;
        }
        field.eq_ignore_ascii_case(column) || {
            let column = lower_case(column);
            self.spellings(field).any(|spelling| spelling == column)
        }
    }

    /// Returns the column that a name in the configuration refers to. If no single column matches, the name
    /// is returned unchanged.
    pub(crate) fn resolve<'n>(self, name: &'n str, columns: impl Iterator<Item = &'n str>) -> &'n str {
        match columns.filter(|column| self.matches(name, column)).collect::<Vec<_>>()[..] {
            [column] => column,
            _ => name,
        }
    }
}

/// Converts each character by itself, so that the result for a prefix is a prefix of the whole result.
pub(crate) fn lower_case(name: &str) -> String {
    if name.is_ascii() {
        name.to_ascii_lowercase()
    } else {
        name.chars().flat_map(char::to_lowercase).collect()
    }
}

/// Converts a name to snake case: `boatName`, `BoatName`, `BOAT_NAME` and `boat-name` become `boat_name`.
///
/// A word begins at a capital letter that follows a small letter or a digit. It also begins at the last
/// letter of a run of capitals if a small letter follows, as in `HTTPStatus`. Hyphens and spaces become
/// underscores, and all other characters are kept.
pub fn snake_case(name: &str) -> String {
    let mut snake = String::with_capacity(name.len() + 4);
    let (mut characters, mut previous) = (name.chars().peekable(), '_');
    while let Some(character) = characters.next() {
        let ends_capitals =
            previous.is_uppercase() && characters.peek().is_some_and(|next| next.is_lowercase());
        if character.is_uppercase() && (previous.is_lowercase() || previous.is_numeric() || ends_capitals) {
            snake.push('_');
        }
        match character {
            '-' | ' ' => snake.push('_'),
            _ => snake.extend(character.to_lowercase()),
        }
        previous = character;
    }
    snake
}

/// Whether a name suggests digits that nobody calculates with.
pub(crate) fn suggests_identifier(name: &str) -> bool {
    const WORDS: [&str; 11] = [
        "code",
        "id",
        "key",
        "number",
        "phone",
        "postcode",
        "sku",
        "specversion",
        "version",
        "zip",
        "zipcode",
    ];
    let name = snake_case(name);
    name.rsplit('_').next().is_some_and(|word| WORDS.contains(&word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snake_case_separates_words_and_is_stable() {
        for (name, expected) in [
            ("boatName", "boat_name"),
            ("BoatName", "boat_name"),
            ("BOAT_NAME", "boat_name"),
            ("boat-name", "boat_name"),
            ("Boat Name", "boat_name"),
            ("HTTPStatus", "http_status"),
            ("userID", "user_id"),
            ("line2Text", "line2_text"),
            ("__deleted", "__deleted"),
            ("Owner__firstName", "owner__first_name"),
            ("größeÄnderung", "größe_änderung"),
        ] {
            assert_eq!((snake_case(name), snake_case(expected)), (expected.to_owned(), expected.to_owned()));
        }
    }
}
