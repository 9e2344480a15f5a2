//! Tables that a sink makes and extends need no lock and no right here: a transaction has the file for itself.

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::tables::Alteration;
use oncesink_sql::offsets::managed::Alters;

use super::own_transaction::OwnTransaction;

#[async_trait]
impl Alters for OwnTransaction {
    async fn lock_name(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    async fn forbids(&mut self, _: &Alteration) -> Result<Option<String>, Failure> {
        Ok(None)
    }
}
