//! The entity and its repository. This module knows nothing about oncesink.
#![allow(unreachable_pub, reason = "the macros of SeaORM need public items")]

use sea_orm::entity::prelude::*;
use sea_orm::{DatabaseTransaction, Set};

#[derive(Clone, Debug, DeriveEntityModel)]
#[sea_orm(table_name = "accounts")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub id: i64,
    pub cents: i64,
}

#[derive(Clone, Copy, Debug, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// Debits an account and returns its balance.
pub async fn debit(tx: &DatabaseTransaction, id: i64, cents: i64) -> Result<i64, DbErr> {
    let account = Entity::find_by_id(id).one(tx).await?;
    let account = account.ok_or_else(|| DbErr::RecordNotFound("account".to_owned()))?;

    let changed = ActiveModel { cents: Set(account.cents - cents), ..account.into() };
    Ok(changed.update(tx).await?.cents)
}
