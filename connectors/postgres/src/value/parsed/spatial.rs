//! Builds the text of PostGIS values: hexadecimal EWKB from Debezium's struct, and EWKT from GeoJSON.
//!
//! GeoJSON is converted here because `geography` cannot parse it, and `geometry` would leave out its SRID.

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError};

use super::{JsonMembers, base64, elements, member, members, number, utf8};

/// The SRID of GeoJSON that names no other (RFC 7946, section 4).
const WGS_84: i32 = 4326;
/// The bit of an EWKB type that says that an SRID follows.
const HAS_SRID: u32 = 0x2000_0000;
/// Limits the recursion into geometry collections.
const DEPTH_MAX: usize = 16;

/// Converts bytes that hold either WKB or text. WKB starts with its byte order, which is 0 or 1.
pub(super) fn from_bytes(bytes: Vec<u8>) -> Result<String, ConversionError> {
    if matches!(bytes.first(), Some(0 | 1)) { Ok(hex::encode(bytes)) } else { utf8(bytes) }
}

/// Converts Debezium's struct or a GeoJSON geometry.
pub(super) fn from_object(object: &JsonMembers<'_>) -> Result<String, ConversionError> {
    let Some(wkb) = member(object, "wkb") else {
        let srid = member(object, "crs").map_or(Ok(WGS_84), srid_of_crs)?;
        return Ok(format!("SRID={srid};{}", wkt(object, 0)?));
    };
    let wkb = base64(wkb)?;
    match member(object, "srid") {
        Some(srid) => with_srid(&wkb, value::integer(srid)?).map(hex::encode),
        None => Ok(hex::encode(wkb)),
    }
}

/// Returns EWKB with this SRID. Debezium sends EWKB for Postgres, and plain WKB for other sources.
fn with_srid(wkb: &[u8], srid: u32) -> Result<Vec<u8>, ConversionError> {
    let [order @ (0 | 1), a, b, c, d, rest @ ..] = wkb else {
        return Err(ConversionError::new(Reason::WrongType, "an object whose wkb member is not WKB"));
    };
    let bytes = |word: u32| if *order == 0 { word.to_be_bytes() } else { word.to_le_bytes() };
    let kind = [*a, *b, *c, *d];
    let kind = if *order == 0 { u32::from_be_bytes(kind) } else { u32::from_le_bytes(kind) };
    if kind & HAS_SRID == 0 {
        Ok([&[*order][..], &bytes(kind | HAS_SRID), &bytes(srid), rest].concat())
    } else if rest.starts_with(&bytes(srid)) {
        Ok(wkb.to_vec())
    } else {
        Err(ConversionError::new(
            Reason::WrongType,
            "an object whose srid differs from the one in its wkb member",
        ))
    }
}

/// Reads the `crs` member of the 2008 GeoJSON specification, which PostGIS and GDAL write.
fn srid_of_crs(crs: &str) -> Result<i32, ConversionError> {
    let read = || {
        let properties = members(member(&members(crs).ok()?, "properties")?).ok()?;
        let name = value::text(member(&properties, "name")?).ok()?;
        match name.rsplit_once(':')? {
            (_, "CRS84") => Some(WGS_84),
            (authority, code) if authority.contains("EPSG") => code.parse().ok(),
            _ => None,
        }
    };
    read().ok_or(ConversionError::new(Reason::WrongType, "GeoJSON whose crs does not name an EPSG code"))
}

fn wkt(geometry: &JsonMembers<'_>, depth: usize) -> Result<String, ConversionError> {
    let name = value::text(member(geometry, "type").ok_or_else(not_geometry)?)?;
    let part = |name| member(geometry, name).ok_or_else(not_geometry);
    let body = match &*name {
        "Point" => match part("coordinates")? {
            raw if elements(raw)?.is_empty() => list(&[]),
            raw => list(&[coordinates(raw, 0)?]),
        },
        "LineString" | "MultiPoint" => coordinates(part("coordinates")?, 1)?,
        "Polygon" | "MultiLineString" => coordinates(part("coordinates")?, 2)?,
        "MultiPolygon" => coordinates(part("coordinates")?, 3)?,
        "GeometryCollection" if depth < DEPTH_MAX => {
            let each = elements(part("geometries")?)?.into_iter().map(|raw| wkt(&members(raw)?, depth + 1));
            list(&each.collect::<Result<Vec<_>, _>>()?)
        }
        "Feature" | "FeatureCollection" => {
            let what = "a GeoJSON feature (map its geometry member to the column)";
            return Err(ConversionError::new(Reason::WrongType, what));
        }
        _ => return Err(not_geometry()),
    };
    Ok(format!("{} {body}", name.to_ascii_uppercase()))
}

/// Converts a position that is nested in `levels` arrays.
fn coordinates(raw: &str, levels: usize) -> Result<String, ConversionError> {
    let parts = elements(raw).map_err(|_| not_geometry())?;
    if levels > 0 {
        let each = parts.into_iter().map(|raw| coordinates(raw, levels - 1));
        return Ok(list(&each.collect::<Result<Vec<_>, _>>()?));
    }
    let numbers = parts.into_iter().map(number).collect::<Result<Vec<_>, _>>().map_err(|_| not_geometry())?;
    if (2..=4).contains(&numbers.len()) { Ok(numbers.join(" ")) } else { Err(not_geometry()) }
}

fn list(parts: &[String]) -> String {
    if parts.is_empty() { "EMPTY".to_owned() } else { format!("({})", parts.join(",")) }
}

fn not_geometry() -> ConversionError {
    ConversionError::new(
        Reason::WrongType,
        "an object that is neither a GeoJSON geometry nor has a wkb member",
    )
}
