//! Connects the store to the commands of `oncesink`.

use async_trait::async_trait;
use oncesink_engine::config::{OptionalFeature, SinkSection};
use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::observer::{OffsetsSnapshot, StoreObserver};
use oncesink_engine::store::operator_rules::CommandError;
use oncesink_engine::{Failure, OperableStore};
use oncesink_sql::internal::time_zone::SessionZone;
use oncesink_sql::internal::{offsets, replica};
use oncesink_sql::plan::capability::{self, Target};

use super::{Sqlite, SqliteConfig, library};

oncesink_sql::with_shared_methods! {
    impl OperableStore for Sqlite {
        const SCHEMES: &'static [&'static str] = &["sqlite"];
        const EXAMPLE: &'static str = "sqlite:shop.db";
        const ONE_WRITER: bool = !capability::option(OptionalFeature::Writers).on(Target::Sqlite).holds();
        const OBSERVER: Option<fn(Self) -> Box<dyn StoreObserver>> =
            Some(|store| Box::new(store.read_only()));

        fn check_url(url: &str) -> Result<(), String> {
            super::check_url(url)
        }

        fn refuses(choice: OptionalFeature) -> Option<&'static str> {
            capability::option(choice).on(Target::Sqlite).refusal()
        }

        fn of(sink: &SinkSection, group: &str, who: &str) -> Result<Self, Failure> {
            let refused = Self::refuses(OptionalFeature::Password);
            if let Some(why) = refused.filter(|_| sink.target.password.is_some()) {
                return Err(Failure::fatal(why));
            }
            if SessionZone::configured(sink)?.is_some_and(|zone| !zone.is_utc()) {
                return Err(Failure::configuration(format!(
                    "sinks.{}.target.session_time_zone: SQLite sessions have no time zone. Remove this \
                     option. The modifier 'localtime' uses the environment variable TZ",
                    sink.name
                )));
            }
            let url = sink.target.url.current().map_err(Failure::fatal)?;
            let mut config = SqliteConfig::new(url).with_offsets(&sink.target.offsets);
            config.durability = sink.target.durability;
            let is_replica = replica::is_configured(sink, Target::Sqlite.dialect());
            Ok(Self::new(config, group)?.with_replica_mode(is_replica).acting_as(who))
        }

        async fn advice(&self) -> Result<TargetCheck, Failure> {
            let mut advice = TargetCheck::default();
            advice.warnings.extend(library::warning());
            Ok(advice)
        }

        async fn migration_text(&self) -> Result<String, CommandError> {
            Ok(self.print())
        }
    }
}

#[async_trait]
impl StoreObserver for Sqlite {
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        Ok(offsets::survey(self, group).await?)
    }
}
