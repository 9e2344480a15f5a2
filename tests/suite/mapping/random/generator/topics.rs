//! Draws the tables and the table mappings of a topic.

use oncesink_test_support::SeededRandom;

use super::Family;
use crate::mapping::random::features::Features;
use crate::mapping::random::scenario::*;
use crate::mapping::random::values::Type;

const OPTIONAL_COLUMNS: [(&str, Type); 10] = [
    ("quantity", Type::Integer),
    ("big", Type::BigInteger),
    ("price", Type::Decimal),
    ("ratio", Type::Double),
    ("flag", Type::Boolean),
    ("label", Type::Varchar),
    ("due", Type::Date),
    ("seen", Type::Timestamp),
    ("doc", Type::Json),
    ("photo", Type::Bytes),
];

pub(super) fn draw(dice: &mut SeededRandom, name: String, family: Family) -> Topic {
    let family = match family {
        Family::Application if dice.chance(15) => Family::SecondUniqueIndex,
        Family::Application => Family::General,
        other => other,
    };
    let main = main_mapping(dice, family);
    let is_debezium = main.mode.updates() && !main.adds && dice.chance(30);
    let tables = vec![main_table(dice, &name, &main, family)];
    let mut topic = Topic { name, tables, earlier_rows: Vec::new(), mappings: vec![main], is_debezium };
    let is_alone = is_debezium || main.delete.is_none();
    match dice.within(0..10) {
        0 | 1 => {}
        2..=4 if !is_alone && main.mode.updates() && main.newer.is_none() => {
            add_child_table(dice, &mut topic);
            topic.mappings.push(Mapping { delete: Some(Delete::Hard), ..Mapping::new(CHILD, Mode::Replace) });
        }
        5..=7 if !is_alone => add_alternatives(dice, &mut topic),
        _ => add_child_table(dice, &mut topic),
    }
    topic
}

fn main_mapping(dice: &mut SeededRandom, family: Family) -> Mapping {
    let mode = match (family, dice.within(0..16)) {
        (_, 0) | (Family::SecondUniqueIndex, 1 | 2) => Mode::InsertIgnore { has_key: true },
        (Family::General, 1) => Mode::InsertIgnore { has_key: false },
        (Family::General, 2..=4) => Mode::Insert,
        (Family::General, 5..=7) => Mode::Update,
        (Family::General, 8) => Mode::UpdateStatement { ignores_missing_row: dice.chance(50) },
        _ => Mode::Upsert,
    };
    let mut mapping = Mapping::new(MAIN, mode);
    if mode.updates() {
        mapping.delete = Some(dice.choose(&[
            Delete::Hard,
            Delete::Hard,
            Delete::Hard,
            Delete::Soft,
            Delete::Soft,
            Delete::Skip,
        ]));
        match dice.within(0..5) {
            0 => mapping.newer = Some(VersionSource::Value),
            1 => mapping.newer = Some(VersionSource::Header),
            2 => mapping.adds = true,
            _ => {}
        }
    } else if !mode.is_statement() && dice.chance(60) {
        mapping.delete = Some(Delete::Skip);
    }
    mapping
}

fn main_table(dice: &mut SeededRandom, name: &str, mapping: &Mapping, family: Family) -> Table {
    let id = dice.choose(&[Type::Integer, Type::BigInteger, Type::Varchar]);
    let mut columns = vec![Column { is_not_null: true, ..Column::new("id", id) }];
    if dice.chance(20) {
        columns.push(Column { is_not_null: true, ..Column::new("region", Type::Varchar) });
    }
    let key = Vec::from_iter(columns.iter().map(|column| column.name));
    columns.extend(data_columns(dice, 35));
    let resolves_by_key = matches!(mapping.mode, Mode::Upsert | Mode::InsertIgnore { has_key: true });
    if family == Family::SecondUniqueIndex || (!resolves_by_key && dice.chance(40)) {
        columns.push(Column { constraint: Some(Constraint::Unique), ..Column::new("email", Type::Varchar) });
    }
    if key.len() == 1 && dice.chance(35) {
        let action =
            dice.choose(&[OnDelete::Cascade, OnDelete::Cascade, OnDelete::SetNull, OnDelete::NoAction]);
        columns
            .push(Column { constraint: Some(Constraint::References(action)), ..Column::new("parent", id) });
    }
    if mapping.newer.is_some() {
        columns.push(Column::new("version", dice.choose(&[Type::Integer, Type::BigInteger, Type::Varchar])));
    }
    if mapping.delete == Some(Delete::Soft) {
        columns.push(Column::new("deleted", Type::Boolean));
    }
    dice.shuffle(&mut columns);
    Table {
        name: name.to_owned(),
        columns,
        key,
        has_generated_column: dice.chance(15),
        features: Features::default(),
    }
}

/// Returns the columns `n` and `note`, and about `percent` of the optional columns.
fn data_columns(dice: &mut SeededRandom, percent: u64) -> Vec<Column> {
    let mut columns = vec![("n", Type::Integer), ("note", Type::Text)];
    columns.extend(OPTIONAL_COLUMNS.into_iter().filter(|_| dice.chance(percent)));
    let column = |(name, kind)| Column {
        is_not_null: dice.chance(20),
        default: dice.chance(50).then(|| default(dice, kind)).flatten(),
        constraint: (kind == Type::Integer && dice.chance(50)).then_some(Constraint::NotNegative),
        ..Column::new(name, kind)
    };
    columns.into_iter().map(column).collect()
}

fn default(dice: &mut SeededRandom, kind: Type) -> Option<ColumnDefault> {
    Some(match kind {
        Type::Integer | Type::BigInteger if dice.chance(40) => ColumnDefault::Computed("(abs(-6) * 7)", "42"),
        Type::Varchar | Type::Text if dice.chance(40) => ColumnDefault::Random,
        Type::Timestamp if dice.chance(60) => ColumnDefault::Now,
        // MySQL allows no constant default for these three types.
        Type::Text => ColumnDefault::Computed("(lower('NO NOTE'))", "no note"),
        Type::Json => ColumnDefault::Computed("('[0]')", "[0]"),
        Type::Bytes => return None,
        _ => ColumnDefault::Constant(kind.draw(dice)),
    })
}

/// Adds a table whose rows belong to those of the main table.
fn add_child_table(dice: &mut SeededRandom, topic: &mut Topic) {
    let main = &topic.tables[MAIN];
    let mut columns =
        Vec::from_iter(main.columns.iter().filter(|column| main.key.contains(&column.name)).cloned());
    if let [id] = &mut columns[..] {
        id.constraint = Some(Constraint::References(dice.choose(&[OnDelete::Cascade, OnDelete::NoAction])));
    }
    columns.push(Column { is_not_null: true, ..Column::new("nr", Type::Integer) });
    columns.extend(data_columns(dice, 10));
    let key = [&main.key[..], &["nr"]].concat();
    topic.tables.push(Table {
        name: format!("{}_lines", topic.name),
        columns,
        key,
        has_generated_column: false,
        features: Features::default(),
    });
}

/// Adds mappings between which the field `type` chooses. All of them read or write the main table.
fn add_alternatives(dice: &mut SeededRandom, topic: &mut Topic) {
    topic.mappings[0].when = Some("row");
    if dice.chance(60) {
        let mode = Mode::UpdateStatement { ignores_missing_row: dice.chance(50) };
        topic.mappings.push(Mapping { when: Some("subtract"), ..Mapping::new(MAIN, mode) });
    }
    if dice.chance(40) {
        let mode = if topic.mappings[0].mode == Mode::Upsert { Mode::Upsert } else { Mode::Update };
        topic.mappings.push(Mapping { when: Some("add"), adds: true, ..Mapping::new(MAIN, mode) });
    }
    if dice.chance(40) || topic.mappings.len() == 1 {
        topic.mappings.push(Mapping { when: Some("log"), ..Mapping::new(CHILD, Mode::InsertStatement) });
        topic.tables.push(Table {
            name: format!("{}_log", topic.name),
            columns: vec![Column::new("note", Type::Text), Column::new("n", Type::Integer)],
            key: Vec::new(),
            has_generated_column: false,
            features: Features::default(),
        });
    }
    dice.shuffle(&mut topic.mappings);
}
