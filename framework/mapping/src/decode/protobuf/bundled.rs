//! The files besides `google/protobuf` that a schema may import without a reference. They declare only what
//! affects the wire format.

pub(super) const META: &str = "confluent/meta.proto";

/// Returns the text of a bundled file. Its package is named after its directory.
pub(super) fn text(name: &str) -> Option<String> {
    let (folder, file) = name.strip_suffix(".proto")?.rsplit_once('/')?;
    let body = match (folder, file) {
        ("confluent", "meta") => {
            message(
                "Meta",
                "string doc; map<string, string> params; repeated string tags; repeated Rule rules",
            ) + &message("Rule", "string name; string doc; string expr; string sql")
        }
        ("confluent/type", "decimal") => message("Decimal", "bytes value; uint32 precision; int32 scale"),
        ("confluent/type", "variant") => message("Variant", "bytes metadata; bytes value"),
        // Some clients and registries have the same types under this path. A schema may import both paths.
        ("confluent/types", "decimal" | "variant") => format!("import public 'confluent/type/{file}.proto';"),
        ("google/type", file) => of_google(file)?,
        _ => return None,
    };
    Some(format!("syntax = 'proto3'; package {}; {body}", folder.replace('/', ".")))
}

fn of_google(file: &str) -> Option<String> {
    const DAY: &str = "int32 year; int32 month; int32 day";
    const CLOCK: &str = "int32 hours; int32 minutes; int32 seconds; int32 nanos";
    let import = |file: &str| format!("import 'google/protobuf/{file}.proto';");

    Some(match file {
        // These files describe dates and times.
        "date" => message("Date", DAY),
        "timeofday" => message("TimeOfDay", CLOCK),
        "datetime" => format!(
            "{} message DateTime {{ {} {} oneof time_offset {{ {} }} }} {}",
            import("duration"),
            numbered(DAY, 1),
            numbered(CLOCK, 4),
            numbered("google.protobuf.Duration utc_offset; TimeZone time_zone", 8),
            message("TimeZone", "string id; string version")
        ),
        "interval" => {
            import("timestamp")
                + &message(
                    "Interval",
                    "google.protobuf.Timestamp start_time; google.protobuf.Timestamp end_time",
                )
        }
        "calendar_period" => names(
            "CalendarPeriod",
            "CALENDAR_PERIOD_UNSPECIFIED; DAY; WEEK; FORTNIGHT; MONTH; QUARTER; HALF; YEAR",
        ),
        "dayofweek" => names(
            "DayOfWeek",
            "DAY_OF_WEEK_UNSPECIFIED; MONDAY; TUESDAY; WEDNESDAY; THURSDAY; FRIDAY; SATURDAY; SUNDAY",
        ),
        "month" => names(
            "Month",
            "MONTH_UNSPECIFIED; JANUARY; FEBRUARY; MARCH; APRIL; MAY; JUNE; JULY; AUGUST; SEPTEMBER; \
             OCTOBER; NOVEMBER; DECEMBER",
        ),

        // These files describe numbers.
        "decimal" => message("Decimal", "string value"),
        "fraction" => message("Fraction", "int64 numerator; int64 denominator"),
        "money" => message("Money", "string currency_code; int64 units; int32 nanos"),
        "latlng" => message("LatLng", "double latitude; double longitude"),
        "quaternion" => message("Quaternion", "double x; double y; double z; double w"),
        "color" => {
            import("wrappers")
                + &message("Color", "float red; float green; float blue; google.protobuf.FloatValue alpha")
        }

        // These files describe texts and addresses.
        "expr" => message("Expr", "string expression; string title; string description; string location"),
        "localized_text" => message("LocalizedText", "string text; string language_code"),
        "phone_number" => format!(
            "message PhoneNumber {{ oneof kind {{ {} }} string extension = 3; {} }}",
            numbered("string e164_number; ShortCode short_code", 1),
            message("ShortCode", "string region_code; string number")
        ),
        "postal_address" => message(
            "PostalAddress",
            "int32 revision; string region_code; string language_code; string postal_code; \
             string sorting_code; string administrative_area; string locality; string sublocality; \
             repeated string address_lines; repeated string recipients; string organization",
        ),
        _ => return None,
    })
}

fn message(name: &str, fields: &str) -> String {
    format!("message {name} {{ {} }}", numbered(fields, 1))
}

fn names(name: &str, values: &str) -> String {
    format!("enum {name} {{ {} }}", numbered(values, 0))
}

fn numbered(list: &str, first: usize) -> String {
    list.split(';').zip(first..).map(|(one, number)| format!("{one} = {number};")).collect()
}
