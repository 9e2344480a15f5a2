//! Builds the text of the built-in geometric types from the structs that Debezium sends for them.
//!
//! A point, a line and a circle have their numbers as members. The other shapes arrive as WKB.

use oncesink_engine::Reason;
use oncesink_sql::value::ConversionError;

use super::{JsonMembers, base64, member, members, number};
use crate::types::GeometricShape;

/// The WKB geometry type codes.
const LINE_STRING: u32 = 2;
const POLYGON: u32 = 3;

pub(super) fn from_object(
    shape: GeometricShape,
    object: &JsonMembers<'_>,
) -> Result<String, ConversionError> {
    let part = |name| member(object, name).ok_or_else(misfit);
    let has_only = |names: &[&str]| object.keys().all(|name| names.contains(&name.as_str()));

    Ok(match shape {
        GeometricShape::Point if has_only(&["x", "y", "wkb", "srid", "extensions"]) => {
            format!("({},{})", number(part("x")?)?, number(part("y")?)?)
        }
        GeometricShape::Line if has_only(&["a", "b", "c"]) => {
            format!("{{{},{},{}}}", number(part("a")?)?, number(part("b")?)?, number(part("c")?)?)
        }
        GeometricShape::Circle if has_only(&["center", "radius"]) => {
            let center = from_object(GeometricShape::Point, &members(part("center")?)?)?;
            format!("<{center},{}>", number(part("radius")?)?)
        }
        GeometricShape::Point | GeometricShape::Line | GeometricShape::Circle => return Err(misfit()),
        GeometricShape::Segment | GeometricShape::Path | GeometricShape::Box | GeometricShape::Polygon => {
            let (kind, points) = points(&base64(part("wkb")?)?).ok_or_else(misfit)?;
            let extensions = member(object, "extensions").map(members).transpose()?.unwrap_or_default();
            match (shape, kind, points.as_slice()) {
                (GeometricShape::Path, LINE_STRING, _)
                    if member(&extensions, "closed") == Some("\"true\"") =>
                {
                    format!("({})", list(&points))
                }
                (GeometricShape::Path, LINE_STRING, _) | (GeometricShape::Segment, LINE_STRING, [_, _]) => {
                    format!("[{}]", list(&points))
                }
                (GeometricShape::Box, POLYGON, [a, b, c, d, _]) if is_rectangle([*a, *b, *c, *d]) => {
                    list(&[*a, *c])
                }
                // A ring of WKB repeats its first point, and a polygon of Postgres does not.
                (GeometricShape::Polygon, POLYGON, [open @ .., last]) if open.first() == Some(last) => {
                    format!("({})", list(open))
                }
                (GeometricShape::Polygon, POLYGON, _) => format!("({})", list(&points)),
                _ => return Err(misfit()),
            }
        }
    })
}

fn is_rectangle([a, b, c, d]: [[f64; 2]; 4]) -> bool {
    let corners = [[a[0], c[1]], [c[0], a[1]]];
    corners == [b, d] || corners == [d, b]
}

fn list(points: &[[f64; 2]]) -> String {
    points.iter().map(|[x, y]| format!("({x:e},{y:e})")).collect::<Vec<_>>().join(",")
}

/// Reads the type and the points of a two-dimensional line string, or of a polygon without holes.
fn points(wkb: &[u8]) -> Option<(u32, Vec<[f64; 2]>)> {
    let (order, mut rest) = wkb.split_first().filter(|(order, _)| **order <= 1)?;
    let mut word = || {
        let bytes = *rest.split_off(..4)?.first_chunk()?;
        Some(if *order == 0 { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) })
    };
    let kind = word()?;
    if kind != LINE_STRING && (kind != POLYGON || word()? != 1) {
        return None;
    }
    let count = usize::try_from(word()?).ok()?;
    let float = |bytes: &[u8]| {
        let bytes = *bytes.first_chunk()?;
        Some(if *order == 0 { f64::from_be_bytes(bytes) } else { f64::from_le_bytes(bytes) })
    };
    let points = rest.chunks(16).map(|point| Some([float(point)?, float(point.get(8..)?)?]));
    let points: Vec<_> = points.collect::<Option<_>>()?;
    (points.len() == count).then_some((kind, points))
}

fn misfit() -> ConversionError {
    ConversionError::new(Reason::WrongType, "an object that does not describe a shape of the column's type")
}
