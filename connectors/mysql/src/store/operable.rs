//! Connects the store to the commands of `oncesink`.

use async_trait::async_trait;
use oncesink_engine::config::{OptionalFeature, SinkSection};
use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::observer::{OffsetsSnapshot, StoreObserver};
use oncesink_engine::internal::store::SessionSharing;
use oncesink_engine::relay::{Backlog, OutboxTableConfig};
use oncesink_engine::store::operator_rules::CommandError;
use oncesink_engine::{Failure, OperableStore};
use oncesink_sql::internal::outbox::SqlOutbox;
use oncesink_sql::internal::time_zone::SessionZone;
use oncesink_sql::internal::{offsets, replica};
use oncesink_sql::plan::capability::{self, Target};

use super::{Mysql, MysqlConfig};

oncesink_sql::with_shared_methods! {
    impl OperableStore for Mysql {
        const SCHEMES: &'static [&'static str] = &["mysql", "mariadb"];
        const EXAMPLE: &'static str = "mysql://app@localhost/shop";
        const ONE_WRITER: bool = !capability::option(OptionalFeature::Writers).on(Target::Mysql).holds();
        const OBSERVER: Option<fn(Self) -> Box<dyn StoreObserver>> = Some(|store| Box::new(store));

        fn check_url(url: &str) -> Result<(), String> {
            super::check_url(url)
        }

        fn refuses(choice: OptionalFeature) -> Option<&'static str> {
            capability::option(choice).on(Target::Mysql).refusal()
        }

        fn of(sink: &SinkSection, group: &str, who: &str) -> Result<Self, Failure> {
            let mut config = MysqlConfig::new(sink.target.url.clone()).with_offsets(&sink.target.offsets);
            config.password.clone_from(&sink.target.password);
            config.timeouts.statement = sink.timeout;
            let is_replica = replica::is_configured(sink, Target::Mysql.dialect());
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

        async fn migration_text(&self) -> Result<String, CommandError> {
            Ok(self.print_with_grants().await?)
        }
    }
}

#[async_trait]
impl StoreObserver for Mysql {
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        Ok(offsets::survey(self, group).await?)
    }

    async fn backlog(&self, keys: &OutboxTableConfig) -> Result<Backlog, Failure> {
        SqlOutbox::count_events(self, keys).await
    }
}
