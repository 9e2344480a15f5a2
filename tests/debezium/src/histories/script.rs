//! The seeded statements of one history. It changes the tables `boats` and `berths`, whose IDs overlap.

use std::collections::BTreeSet;

use oncesink_test_support::SeededRandom;

use super::Origin;

const CHANGES: u64 = 120;
/// There are few IDs, so that most are deleted and used again.
const IDS: u64 = 24;
const REGIONS: [&str; 3] = ["'eu'", "'eu'", "DEFAULT"];
const PRIORITIES: [&str; 4] = ["NULL", "DEFAULT", "1", "5"];
/// The columns that are added, each with the number of the change that it precedes.
const ADDED: [(u64, &str); 2] = [(50, "remark varchar(20)"), (80, "grade integer NOT NULL DEFAULT 3")];

pub(super) struct Script {
    origin: Origin,
    /// The end of each table's name.
    history: String,
    random: SeededRandom,
    boats: BTreeSet<u64>,
    berths: BTreeSet<u64>,
    /// The last number that was used for a unique value.
    serial: u64,
}

impl Script {
    pub(super) fn new(origin: Origin, seed: u64) -> Self {
        let (boats, berths) = Default::default();
        Self {
            origin,
            history: origin.history(seed),
            random: SeededRandom::new(seed),
            boats,
            berths,
            serial: 0,
        }
    }

    /// Returns the statements that create the tables and the rows of the snapshot.
    pub(super) fn beginning(&mut self) -> Vec<String> {
        let history = &self.history;
        let mut statements = vec![
            format!(
                "CREATE TABLE boats_{history} (id integer PRIMARY KEY, code varchar(20) NOT NULL DEFAULT 'c1', \
                 region varchar(8) NOT NULL DEFAULT 'us', sold integer NOT NULL, day integer NOT NULL, \
                 priority integer DEFAULT 3, hull varchar(20) NOT NULL, body text)"
            ),
            format!("CREATE TABLE berths_{history} (id integer PRIMARY KEY, quay varchar(20) NOT NULL)"),
        ];
        if self.origin != Origin::Mysql {
            statements.push(format!("ALTER TABLE boats_{history} ALTER body SET STORAGE EXTERNAL"));
        }
        if self.origin == Origin::PostgresFull {
            let tables = ["boats", "berths"];
            statements
                .extend(tables.map(|name| format!("ALTER TABLE {name}_{history} REPLICA IDENTITY FULL")));
        }

        for id in 0..IDS / 2 {
            statements.extend([self.insert_boat(id), self.change_berth(id)]);
        }
        statements
    }

    /// Returns the statements that run after the snapshot.
    pub(super) fn changes(&mut self) -> Vec<String> {
        let mut statements = Vec::new();
        for number in 0..CHANGES {
            let added = ADDED.iter().filter(|(before, _)| *before == number);
            statements
                .extend(added.map(|(_, column)| format!("ALTER TABLE boats_{} ADD {column}", self.history)));

            let id = self.random.within(0..IDS);
            statements.push(match self.random.within(0..100) {
                0..15 => self.change_berth(id),
                _ if !self.boats.contains(&id) => self.insert_boat(id),
                15..35 => self.delete_boat(id),
                35..45 => self.change_key(id),
                _ => self.update_boat(id, number),
            });
        }

        // A copy learns of a column only from an event, so the history ends with a row that has all of them.
        statements.push(self.insert_boat(IDS));
        statements
    }

    fn insert_boat(&mut self, id: u64) -> String {
        self.boats.insert(id);
        let (code, hull, body) = (self.unique("c"), self.unique("h"), self.body());
        let (region, priority) = (self.random.choose(&REGIONS), self.random.choose(&PRIORITIES));
        let (sold, day) = (self.random.within(0..2), self.random.within(0..4));
        format!(
            "INSERT INTO boats_{} (id, code, region, sold, day, priority, hull, body) \
             VALUES ({id}, {code}, {region}, {sold}, {day}, {priority}, {hull}, {body})",
            self.history
        )
    }

    fn delete_boat(&mut self, id: u64) -> String {
        self.boats.remove(&id);
        format!("DELETE FROM boats_{} WHERE id = {id}", self.history)
    }

    /// The body is replaced too. No copy could get an unchanged large value into the new row.
    fn change_key(&mut self, id: u64) -> String {
        let Some(free) = (0..IDS).find(|other| !self.boats.contains(other)) else {
            return self.delete_boat(id);
        };
        self.boats.remove(&id);
        self.boats.insert(free);

        let body = self.body();
        format!("UPDATE boats_{} SET id = {free}, body = {body} WHERE id = {id}", self.history)
    }

    fn update_boat(&mut self, id: u64, number: u64) -> String {
        let assignment = match self.random.within(0..9) {
            0 | 1 => format!("region = {}", self.random.choose(&REGIONS)),
            2 => "sold = 1 - sold".to_owned(),
            3 => format!("day = {}", self.random.within(0..4)),
            4 => format!("priority = {}", self.random.choose(&PRIORITIES)),
            5 => format!("code = {}", self.unique("c")),
            6 if number >= ADDED[0].0 => format!("remark = {}", self.unique("r")),
            7 if number >= ADDED[1].0 => format!("grade = {}", self.random.within(0..9)),
            _ => format!("body = {}", self.body()),
        };
        let hull = self.unique("h");
        format!("UPDATE boats_{} SET {assignment}, hull = {hull} WHERE id = {id}", self.history)
    }

    fn change_berth(&mut self, id: u64) -> String {
        let (quay, table) = (self.unique("q"), format!("berths_{}", self.history));
        if self.berths.insert(id) {
            format!("INSERT INTO {table} VALUES ({id}, {quay})")
        } else if self.random.chance(50) {
            format!("UPDATE {table} SET quay = {quay} WHERE id = {id}")
        } else {
            self.berths.remove(&id);
            format!("DELETE FROM {table} WHERE id = {id}")
        }
    }

    /// Returns a text literal that no other statement has.
    fn unique(&mut self, prefix: &str) -> String {
        self.serial += 1;
        format!("'{prefix}{}'", self.serial)
    }

    /// Returns an expression for a text, which is often large enough for TOAST.
    fn body(&mut self) -> String {
        let length = self.random.choose(&[0, 2_100]);
        format!("concat({}, repeat('x', {length}))", self.unique("b"))
    }
}
