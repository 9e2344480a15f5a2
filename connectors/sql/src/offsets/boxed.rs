//! The larger operations that every connector calls. The body of an `async fn` is compiled in each crate that
//! awaits it, but that of a boxed future only here.

use std::pin::Pin;

use oncesink_engine::internal::observer::OffsetsSnapshot;
use oncesink_engine::internal::store::ResetGuards;
use oncesink_engine::store::operator_rules::{
    CommandError, OffsetMeaning, OffsetMove, ResetRequest, StatusRow,
};
use oncesink_engine::store::{Mark, Row, Starts, TopicIdentity};
use oncesink_engine::{Failure, TopicPartition};

use super::OwnTables;
use crate::bookkeeping::Migrations;

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

macro_rules! boxed {
    ($($module:ident::$name:ident($($parameter:ident: $type:ty),*) -> $output:ty;)+) => {$(
        #[doc = concat!("Calls `", stringify!($module), "::", stringify!($name), "`.")]
        #[inline(never)]
        pub fn $name<'a>(store: &'a dyn OwnTables, $($parameter: $type),*) -> BoxFuture<'a, $output> {
            Box::pin(super::$module::$name(store, $($parameter),*))
        }
    )+};
}

boxed! {
    completeness::accept_gap(place: &'a TopicPartition, reason: &'a str) -> Result<(), Failure>;
    completeness::note_complete(marks: &'a [Mark]) -> Result<(), Failure>;
    migrate::apply(migrations: &'a Migrations, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, Failure>;
    operator::reset(reset: &'a ResetRequest<'a>, guards: &'a ResetGuards) -> Result<Vec<OffsetMove>, CommandError>;
    operator::resume(place: &'a TopicPartition, reason: Option<&'a str>) -> Result<OffsetMove, CommandError>;
    operator::skip(place: &'a TopicPartition, expect: i64, reason: &'a str) -> Result<OffsetMove, CommandError>;
    operator::take_over(topic: &'a TopicIdentity, cluster_id: &'a str, reason: &'a str)
        -> Result<Vec<OffsetMove>, CommandError>;
    partition_state::note_epochs(epochs: &'a [(Row, i32)]) -> Result<(), Failure>;
    status::status(group: Option<&'a str>) -> Result<Vec<StatusRow>, Failure>;
    survey::survey(group: Option<&'a str>) -> Result<OffsetsSnapshot, Failure>;
    topics::register(cluster_id: &'a str, starts: &'a Starts) -> Result<(), Failure>;
}
