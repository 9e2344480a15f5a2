//! Connects the store to the commands of `oncesink`.

use async_trait::async_trait;
use oncesink_engine::config::{Environment, OptionalFeature, SinkSection};
use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::observer::{OffsetsSnapshot, StoreObserver};
use oncesink_engine::internal::store::SessionSharing;
use oncesink_engine::internal::store::events::TableAccess;
use oncesink_engine::relay::{Backlog, OutboxTableConfig};
use oncesink_engine::store::operator_rules::CommandError;
use oncesink_engine::{Failure, OperableStore};
use oncesink_sql::internal::outbox::SqlOutbox;
use oncesink_sql::internal::time_zone::SessionZone;
use oncesink_sql::internal::{offsets, replica};
use oncesink_sql::plan::capability::{self, Target};

use super::{Postgres, PostgresConfig};

oncesink_sql::with_shared_methods! {
    impl OperableStore for Postgres {
        const SCHEMES: &'static [&'static str] = &["postgres", "postgresql"];
        const EXAMPLE: &'static str = "postgres://app@localhost/shop";
        const ONE_WRITER: bool = !capability::option(OptionalFeature::Writers).on(Target::Postgres).holds();
        const OBSERVER: Option<fn(Self) -> Box<dyn StoreObserver>> =
            Some(|store| Box::new(store.read_only()));

        fn check_url(url: &str) -> Result<(), String> {
            super::check_url(url)
        }

        fn refuses(choice: OptionalFeature) -> Option<&'static str> {
            capability::option(choice).on(Target::Postgres).refusal()
        }

        fn left_open(url: &str, environment: &Environment) -> Option<String> {
            super::left_open::left_open(url, environment)
        }

        fn of(sink: &SinkSection, group: &str, who: &str) -> Result<Self, Failure> {
            let mut config = PostgresConfig::new(sink.target.url.clone()).with_offsets(&sink.target.offsets);
            config.password.clone_from(&sink.target.password);
            config.timeouts.statement = sink.timeout;
            config.durability = sink.target.durability;
            config.pooler = sink.target.pooler;
            let is_replica = replica::is_configured(sink, Target::Postgres.dialect());
            let store = Self::in_time_zone(config, group, SessionZone::configured(sink)?)?;
            Ok(store.with_replica_mode(is_replica).with_connections(sink.connections()).acting_as(who))
        }

        fn session_sharing(&self) -> SessionSharing {
            self.pool.sharing()
        }

        async fn advice(&self) -> Result<TargetCheck, Failure> {
            let mut advice = Self::advice(self).await?;
            advice.capacity = Some(self.capacity().await?);
            Ok(advice)
        }

        async fn check_dead_letters(&self, targets: &[TableAccess]) -> Result<TargetCheck, Failure> {
            self.dead_letter_access(targets).await
        }

        async fn migration_text(&self) -> Result<String, CommandError> {
            Ok(self.print().await?)
        }
    }
}

#[async_trait]
impl StoreObserver for Postgres {
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        Ok(offsets::survey(self, group).await?)
    }

    async fn backlog(&self, keys: &OutboxTableConfig) -> Result<Backlog, Failure> {
        SqlOutbox::count_events(self, keys).await
    }
}
