//! Opens a sink on a table and writes one record.

use std::sync::Arc;

use oncesink::plan::ConfiguredTableMappings;
use oncesink::store::Store;
use oncesink::{Batch, Part, Sink, SinkError, SliceBuilder, TopicPartition};

use crate::mapping::behaviour::CaseDatabase;

/// Success, or the error message.
pub(super) type Outcome = Result<(), String>;

/// Opens a sink for the topic `t` with these options of `[sinks.x.table]`, and writes the record if one is
/// given.
pub(super) async fn attempt<W: CaseDatabase>(db: &W, keys: &str, record: Option<(&str, &str)>) -> Outcome {
    let config: ConfiguredTableMappings =
        serde_json::from_str(&format!(r#"{{"table":{{{keys}}}}}"#)).map_err(|error| error.to_string())?;
    let store = db.store();
    let session = store.connect().await.expect("a session");
    let mut tx = store.begin(session, <W::Sink as Sink<W::Store>>::STATEMENTS).await.expect("a transaction");
    let sink = match W::Sink::open(config, &["t".to_owned()], &mut tx).await {
        Ok(sink) => sink,
        Err(error) => {
            store.rollback(tx).await;
            return Err(describe_error(error));
        }
    };
    let Some((key, value)) = record else {
        store.rollback(tx).await;
        return Ok(());
    };
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
    slice.push(0, Some(0), None, Some(key.as_bytes()), Some(value.as_bytes()), []);
    let mut batch = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);
    let written = match sink.encode(&batch) {
        Ok(encoded) => {
            batch.set_encoded(encoded);
            match sink.write(&mut tx, &batch).await {
                Ok(_) => store.guard(&mut tx).await.map_err(|failure| failure.to_string()),
                Err(error) => Err(describe_error(error)),
            }
        }
        Err(error) => Err(describe_error(error)),
    };
    match written {
        Ok(()) => {
            store.commit(tx).await.unwrap_or_else(|error| panic!("COMMIT: {error:?}"));
            Ok(())
        }
        Err(why) => {
            store.rollback(tx).await;
            Err(why)
        }
    }
}

fn describe_error(error: SinkError) -> String {
    match error {
        SinkError::Bad(bad) => bad.iter().map(|bad| format!("bad record: {}", bad.message)).collect(),
        SinkError::Failed(failure) => failure.message,
    }
}
