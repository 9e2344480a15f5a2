//! The kit's target for a consumer that uses the application's driver.

use std::sync::Arc;

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use oncesink_engine::{Failure, TopicPartition};

use super::{SqlTarget, Target};
use crate::handler::driver::{BoxError, Driver, DriverStore};

/// A target whose temporary database has a URL.
pub trait ServerTarget: SqlTarget {
    fn current_url(&self) -> Result<String, Failure>;
}

type Connect<D> = Box<dyn Fn(String) -> BoxFuture<'static, Result<D, BoxError>> + Send + Sync>;

/// The target `T`, to which handlers write through the driver `D`. Create it with
/// [`Kit::driver`](crate::testing::Kit::driver).
pub struct DriverTarget<T, D> {
    pub(in crate::testing) inner: T,
    pub(in crate::testing) connect: Connect<D>,
}

#[async_trait]
impl<T: ServerTarget, D: Driver<Database = T::Store>> Target for DriverTarget<T, D> {
    type Store = DriverStore<D>;

    async fn fresh(&mut self) -> Result<(), Failure> {
        self.inner.fresh().await
    }

    async fn without_tables(&mut self) -> Result<bool, Failure> {
        self.inner.without_tables().await
    }

    async fn store(&self, group: &str) -> Result<DriverStore<D>, Failure> {
        let connected = (self.connect)(self.inner.current_url()?).await;
        let driver =
            connected.map_err(|error| Failure::fatal(format!("cannot create the driver: {error}")))?;
        Ok(DriverStore::new(self.inner.store(group).await?, Arc::new(driver)))
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        self.inner.rows().await
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        self.inner.dead_letters(group).await
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        self.inner.tamper(group, place, offset).await
    }

    async fn remove(&mut self) -> Result<(), Failure> {
        self.inner.remove().await
    }
}

impl<T: ServerTarget, D: Driver<Database = T::Store>> SqlTarget for DriverTarget<T, D> {
    fn set_schema(&mut self, sql: &str) {
        self.inner.set_schema(sql);
    }

    fn set_rows(&mut self, query: &str) {
        self.inner.set_rows(query);
    }

    fn set_url(&mut self, url: &str) {
        self.inner.set_url(url);
    }
}
