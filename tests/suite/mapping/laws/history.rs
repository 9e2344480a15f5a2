//! Generates the history of some keys. Each record is complete, objects and values become null, arrays shrink,
//! and keys are deleted and return.

use std::collections::BTreeMap;

use oncesink_test_support::SeededRandom;

use crate::mapping::formats::datum::Datum;

const KEYS: u64 = 4;
const BATCHES: usize = 12;

/// The value of a record.
#[derive(Clone, Debug, Default)]
pub(super) struct Order {
    pub(super) name: Option<&'static str>,
    pub(super) address: Option<Address>,
    pub(super) lines: Option<Vec<Line>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Address {
    pub(super) zip: i64,
    pub(super) city: Option<&'static str>,
    pub(super) flat: Option<Flat>,
    pub(super) phones: Vec<i64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Flat {
    pub(super) storey: Option<i64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Line {
    pub(super) item: Option<&'static str>,
    /// The line has the object `gift` only if it has this note.
    pub(super) gift_note: Option<&'static str>,
}

/// A record, which deletes its key if it has no order.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) id: u64,
    pub(super) order: Option<Order>,
}

/// Returns a history, divided into batches. Some have a single record, and some repeat their keys.
pub(super) fn batches(seed: u64) -> Vec<Vec<Change>> {
    let random = &mut SeededRandom::new(seed);
    let change = |random: &mut SeededRandom| Change {
        id: random.within(1..KEYS + 1),
        order: random.chance(85).then(|| Order::random(random)),
    };

    let batch = |_| {
        let size = random.choose(&[1, 2, 5, 12]);
        (0..size).map(|_| change(random)).collect()
    };
    (0..BATCHES).map(batch).collect()
}

/// The orders that each key has received since it was last deleted. No list is empty.
#[derive(Debug, Default)]
pub(super) struct Lives(pub(super) BTreeMap<u64, Vec<Order>>);

impl Lives {
    pub(super) fn apply(&mut self, changes: &[Change]) {
        for Change { id, order } in changes {
            match order {
                Some(order) => self.0.entry(*id).or_default().push(order.clone()),
                None => drop(self.0.remove(id)),
            }
        }
    }
}

fn maybe<T>(random: &mut SeededRandom, make: impl FnOnce(&mut SeededRandom) -> T) -> Option<T> {
    random.chance(70).then(|| make(random))
}

fn several<T>(random: &mut SeededRandom, make: impl Fn(&mut SeededRandom) -> T) -> Vec<T> {
    (0..random.within(0..4)).map(|_| make(random)).collect()
}

fn word(random: &mut SeededRandom) -> &'static str {
    random.choose(&["ada", "ulm", "oar", "sail", "rope", ""])
}

fn number(random: &mut SeededRandom) -> i64 {
    random.within(0..50) as i64
}

impl Order {
    fn random(random: &mut SeededRandom) -> Self {
        let address = |random: &mut SeededRandom| Address {
            zip: number(random),
            city: maybe(random, word),
            flat: maybe(random, |random| Flat { storey: maybe(random, number) }),
            phones: several(random, number),
        };
        let line =
            |random: &mut SeededRandom| Line { item: maybe(random, word), gift_note: maybe(random, word) };

        Self {
            name: maybe(random, word),
            address: maybe(random, address),
            lines: maybe(random, |random| several(random, line)),
        }
    }

    pub(super) fn city(&self) -> Option<&'static str> {
        self.address.as_ref()?.city
    }

    pub(super) fn storey(&self) -> Option<i64> {
        self.address.as_ref()?.flat.as_ref()?.storey
    }
}

impl Change {
    /// Returns the value of a plain record, which is a tombstone for a delete.
    pub(super) fn plain(&self) -> Option<Datum> {
        self.order.as_ref().map(Order::datum)
    }

    /// Returns the value of a change event of Debezium.
    pub(super) fn event(&self) -> Option<Datum> {
        let (operation, before) =
            if self.order.is_some() { ("u", None) } else { ("d", Some(Order::default())) };
        Some(Datum::record([
            ("before", before.datum()),
            ("after", self.order.datum()),
            ("op", operation.datum()),
            ("source", Datum::record([("connector", "postgresql".datum())])),
        ]))
    }

    /// Returns the value of a record that has its own ID, and says whether it is a delete.
    pub(super) fn marked(&self) -> Option<Datum> {
        let mut value = self.order.clone().unwrap_or_default().datum();
        value.add_field(&[], "id", &Datum::Integer(self.id as i64));
        value.add_field(&[], "gone", &Datum::Boolean(self.order.is_none()));
        Some(value)
    }
}

/// A part of a record. Its default value gives the type of a null and of an empty list.
trait Generated: Default {
    fn datum(&self) -> Datum;
}

impl Generated for i64 {
    fn datum(&self) -> Datum {
        Datum::Integer(*self)
    }
}

impl Generated for &str {
    fn datum(&self) -> Datum {
        Datum::Text((*self).to_owned())
    }
}

impl<T: Generated> Generated for Option<T> {
    fn datum(&self) -> Datum {
        self.as_ref().map_or_else(|| T::default().datum().unset(), T::datum)
    }
}

impl<T: Generated> Generated for Vec<T> {
    fn datum(&self) -> Datum {
        if self.is_empty() {
            return Datum::EmptyList(Box::new(T::default().datum()));
        }
        Datum::List(self.iter().map(T::datum).collect())
    }
}

impl Generated for Order {
    fn datum(&self) -> Datum {
        Datum::record([
            ("name", self.name.datum()),
            ("address", self.address.datum()),
            ("lines", self.lines.datum()),
        ])
    }
}

impl Generated for Address {
    fn datum(&self) -> Datum {
        Datum::record([
            ("zip", self.zip.datum()),
            ("city", self.city.datum()),
            ("flat", self.flat.datum()),
            ("phones", self.phones.datum()),
        ])
    }
}

impl Generated for Flat {
    fn datum(&self) -> Datum {
        Datum::record([("storey", self.storey.datum())])
    }
}

impl Generated for Line {
    fn datum(&self) -> Datum {
        let gift = Datum::record([("note", self.gift_note.datum())]);
        let gift = if self.gift_note.is_some() { gift } else { gift.unset() };
        Datum::record([("item", self.item.datum()), ("gift", gift)])
    }
}
