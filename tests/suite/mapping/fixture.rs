//! Writes batches of keyed records to a table `t`, without Kafka.

use oncesink::{Part, TopicPartition};
use oncesink_test_support::Servers;
use oncesink_test_support::database::Session;

use crate::harness::writer::{Message, Settings, Writer, migrate};
use crate::harness::{Account, schema_in_new_database};

pub(super) const UPSERT: &str = "table = { mode = 'upsert', key = ['ext'], delete = 'tombstone' }";

/// Returns the statements that create a Postgres row trigger on the table `t`.
pub(super) fn row_trigger(event: &str, body: &str) -> String {
    format!(
        "CREATE FUNCTION on_row() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body} RETURN NEW; END $$;
         CREATE TRIGGER on_row {event} ON t FOR EACH ROW EXECUTE FUNCTION on_row();"
    )
}

/// A sink for the table `t`, and a session with all privileges.
pub(super) struct Fixture {
    pub(super) writer: Writer,
    pub(super) session: Session,
    url: String,
}

impl Fixture {
    pub(super) async fn new(url: &str, sink_url: &str, setup: &str, mappings: &str) -> Self {
        let mut session = Session::open(url).await.unwrap();
        session.execute(setup).await.unwrap();

        let topics = ["t".to_owned()].into();
        let settings = Settings { url: sink_url, is_pooled: false, mappings, topics, partitions: 1 };
        Self { writer: Writer::connect(&settings).await.unwrap(), session, url: url.to_owned() }
    }

    /// Opens a further session with all privileges.
    pub(super) async fn another_session(&self) -> Session {
        Session::open(&self.url).await.unwrap()
    }

    /// The sink has an ordinary role, which `@role` stands for.
    pub(super) async fn on_postgres(setup: &str, mappings: &str) -> Self {
        let schema = if setup.contains("REVOKE") {
            schema_in_new_database("ordinary").await
        } else {
            Servers::shared().await.postgres().schema("ordinary").await
        };
        let account = Account::on_postgres(&schema).await;
        let setup = format!("{setup}; GRANT SELECT, INSERT, UPDATE, DELETE ON t TO @role");
        Self::new(schema.url(), &account.url, &setup.replace("@role", &account.name), mappings).await
    }

    /// The sink has all privileges.
    pub(super) async fn on_mysql(setup: &str, mappings: &str) -> Self {
        let url = Servers::shared().await.mysql().await.database("ordinary").await.root_url();
        migrate(&url).await;
        Self::new(&url, &url, setup, mappings).await
    }

    /// Writes a batch of keys with their other JSON members, and returns the offsets of the bad records. A
    /// key without members is a tombstone.
    pub(super) async fn write(&mut self, records: impl IntoIterator<Item = (i32, &str)>) -> Vec<i64> {
        self.try_write(records).await.unwrap()
    }

    /// Like [`Self::write`], but returns the error of a transaction that fails.
    pub(super) async fn try_write(
        &mut self,
        records: impl IntoIterator<Item = (i32, &str)>,
    ) -> Result<Vec<i64>, String> {
        let messages = records.into_iter().map(|(ext, members)| Message {
            place: TopicPartition::new("t", 0),
            key: ext.to_string(),
            value: (!members.is_empty()).then(|| format!(r#"{{"ext":{ext},{members}}}"#)),
            header: None,
        });
        let parts = self.writer.write(&Vec::from_iter(messages)).await?.concat();
        Ok(parts.iter().flat_map(Part::bad_records).map(|(_, bad)| bad.offset).collect())
    }

    /// Returns all values of a result, separated by spaces.
    pub(super) async fn query(&mut self, sql: &str) -> String {
        let values = self.session.texts(sql).await.concat();
        Vec::from_iter(values.iter().map(|value| value.as_deref().unwrap_or("NULL"))).join(" ")
    }
}
