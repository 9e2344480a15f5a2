//! The placeholders in the keys and values of generated records.

use serde::Deserialize;

/// A text in which `<<n>>`, `<<n%100>>`, `<<digits:200>>` and `<<random>>` depend on the record's number.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Template(Vec<Piece>);

#[derive(Debug, Clone)]
enum Piece {
    Text(String),
    Remainder(std::num::NonZeroU64),
    Digits(usize),
    Random,
}

impl Piece {
    fn placeholder(name: &str) -> Option<Self> {
        match (name, name.strip_prefix("n%")) {
            ("n", _) => Some(Self::Digits(0)),
            ("random", _) => Some(Self::Random),
            (_, Some(divisor)) => divisor.parse().ok().map(Self::Remainder),
            _ => name.strip_prefix("digits:")?.parse().ok().map(Self::Digits),
        }
    }
}

impl TryFrom<String> for Template {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let mut pieces = Vec::new();
        let mut rest = text.as_str();
        while let Some((before, after)) = rest.split_once("<<") {
            let (name, after) = after.split_once(">>").ok_or("a placeholder lacks its closing >>")?;
            let placeholder = Piece::placeholder(name).ok_or_else(|| {
                format!("<<{name}>> is unknown; use <<n>>, <<n%100>>, <<digits:200>> or <<random>>")
            })?;
            pieces.extend([Piece::Text(before.to_owned()), placeholder]);
            rest = after;
        }

        pieces.push(Piece::Text(rest.to_owned()));
        Ok(Self(pieces))
    }
}

impl Template {
    pub(crate) fn render(&self, number: u64) -> String {
        let mut text = String::new();
        for piece in &self.0 {
            match piece {
                Piece::Text(literal) => text += literal,
                Piece::Remainder(divisor) => text += &(number % *divisor).to_string(),
                Piece::Digits(width) => text += &format!("{number:0width$}"),
                Piece::Random => text += &format!("{:016x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15)),
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_replaced_or_refused() {
        let render = |text: &str| Template::try_from(text.to_owned()).map(|template| template.render(17));

        assert_eq!(render("<b> <<n>> <<n%5>> <<digits:4>>.").unwrap(), "<b> 17 2 0017.");
        for text in ["<<m>>", "<<n%0>>", "<<n"] {
            assert!(render(text).is_err(), "{text}");
        }
    }
}
