//! The `Store` implementation. Each method either reads the newest manifest or creates the next one.
//!
//! As in the built-in stores, `oncesink::store::judge` decides the result of a claim or of a commit in doubt
//! from the stored rows.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use oncesink::store::{
    Claim, EventRow, Fence, Identity, Row as StoredOffset, Settled, Starts, Step, Store, Wanted, judge,
};
use oncesink::{Class, CommitFailure, DeadLetter, Failure, Statements, TopicPartition, Uuid, async_trait};

use super::directory::Directory;
use super::disk::Disk;
use super::manifest::{AuditEvent, Manifest, PartitionRow, StoredDeadLetter, now};
use super::transaction::{Session, Tx};

/// Stores the offsets and lines of one consumer group in a directory.
pub(super) struct FileStore {
    pub(super) directory: Arc<Directory>,
    pub(super) group: Arc<str>,
    pub(super) who: Arc<str>,
}

impl FileStore {
    /// Creates the store for a consumer group, without opening any file.
    pub(super) fn new(path: impl Into<PathBuf>, group: &str, who: &str, disk: Disk) -> Self {
        let directory = Arc::new(Directory::new(path.into(), disk));
        Self { directory, group: group.into(), who: who.into() }
    }

    /// Runs a disk operation on a blocking thread. The operation completes even if the caller is cancelled.
    /// Its result is then in doubt, like that of a COMMIT without a reply.
    pub(super) async fn on_disk<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Directory, &str) -> T + Send + 'static,
    ) -> Result<T, Failure> {
        let (directory, group) = (Arc::clone(&self.directory), Arc::clone(&self.group));
        blocking(move || call(&directory, &group)).await
    }

    /// Creates the next manifest by applying `change`, which must be safe to retry after a result in doubt.
    async fn update_manifest<T: Send + 'static>(
        &self,
        mut change: impl FnMut(&mut Manifest, &str) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        self.on_disk(move |directory, group| directory.update_manifest(|next| change(next, group))).await??
    }

    async fn read_manifest<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Manifest, &str) -> T + Send + 'static,
    ) -> Result<T, Failure> {
        self.on_disk(move |directory, group| Ok(read(&directory.newest()?, group))).await?
    }
}

async fn blocking<T: Send + 'static>(call: impl FnOnce() -> T + Send + 'static) -> Result<T, Failure> {
    let done = tokio::task::spawn_blocking(call).await;
    done.map_err(|error| Failure::new(Class::Transient, format!("a call to the disk ended: {error}")))
}

#[async_trait]
impl Store for FileStore {
    type Session = Session;
    type SessionId = Uuid;
    type Tx = Tx;

    async fn connect(&self) -> Result<Session, Failure> {
        self.read_manifest(|_, _| ()).await?;
        Ok(Session { number: Uuid::new_v4(), directory: Arc::clone(&self.directory) })
    }

    async fn verify(&self) -> Result<String, Failure> {
        self.on_disk(|directory, _| directory.verify()).await??;
        Ok(format!("{}/manifests", self.directory.display_path()))
    }

    /// Removes leftover files. This store needs no exclusive lock, but the method is a convenient place
    /// because it runs once before the sink joins its group.
    async fn take_possession(&self) -> Result<(), Failure> {
        self.on_disk(|directory, _| directory.collect_garbage()).await?.map(drop)
    }

    fn session_id(session: &Session) -> Uuid {
        session.number
    }

    fn tx_session_id(tx: &Tx) -> Uuid {
        tx.session.number
    }

    /// Does nothing, because there is no server on which a session could outlive its client.
    async fn end_session(&self, _: Uuid) -> Result<bool, Failure> {
        Ok(false)
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        let topics = topics.to_vec();
        self.read_manifest(move |newest, group| {
            let count = |topic: &Arc<str>| newest.topic(group, topic).map(|topic| topic.partitions);
            topics.iter().map(count).collect()
        })
        .await
    }

    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
        let (identity, starts) = (identity.clone(), starts.clone());
        self.update_manifest(move |next, group| register(next, group, &identity, &starts)).await
    }

    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        if identity.group != self.group {
            return Err(Failure::fatal(format!("this store belongs to group {:?}", self.group)));
        }
        let (identity, wanted) = (identity.clone(), wanted.to_vec());
        self.update_manifest(move |next, group| claim(next, group, &identity, &wanted)).await
    }

    /// Claims without waiting, because this store has no row locks. A concurrent commit either precedes the
    /// claim's manifest or finds its number taken.
    async fn claim_waiting(&self, identity: &Identity, wanted: &Wanted, _: bool) -> Result<Claim, Failure> {
        let claims = self.claim(identity, std::slice::from_ref(wanted)).await?;
        claims.into_iter().next().ok_or_else(|| Failure::fatal("a claim without an answer"))
    }

    async fn begin(&self, session: Session, _: Statements) -> Result<Tx, Failure> {
        Ok(Tx::new(session))
    }

    /// Checks the fences and offsets early, so that a stale owner stops before it writes. The commit repeats
    /// the check, and only that one is binding.
    async fn advance(&self, tx: &mut Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        tx.steps = steps.to_vec();
        let steps = steps.to_vec();
        self.read_manifest(move |newest, group| {
            let is_current = |step: &Step| {
                let row = newest.row(group, &step.place);
                row.is_some_and(|row| row.fence() == step.fence && row.offset == step.interval.from)
            };
            steps.iter().map(is_current).collect()
        })
        .await
    }

    async fn dead_letters(&self, tx: &mut Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        tx.letters.extend(letters.iter().map(|letter| StoredDeadLetter::new(&self.group, letter)));
        Ok(())
    }

    /// Writes the data file, so that a disk failure happens before the commit. There is nothing else to
    /// check, because a connector cannot end this transaction.
    async fn guard(&self, tx: &mut Tx) -> Result<(), Failure> {
        let session = Session { number: tx.session.number, directory: Arc::clone(&self.directory) };
        let mut whole = std::mem::replace(tx, Tx::new(session));
        let (written, whole) = blocking(move || (whole.write_data_file(), whole)).await?;
        *tx = whole;
        written
    }

    async fn commit(&self, tx: Tx) -> Result<Session, CommitFailure> {
        let group = Arc::clone(&self.group);
        blocking(move || tx.commit(&group)).await.map_err(CommitFailure::InDoubt)?
    }

    async fn rollback(&self, tx: Tx) -> Option<Session> {
        let session = Session { number: tx.session.number, directory: Arc::clone(&tx.session.directory) };
        blocking(move || drop(tx)).await.ok()?;
        Some(session)
    }

    async fn locked(&self, _: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
        Ok(Vec::new())
    }

    /// Resolves a commit in doubt by raising the fences in a new manifest. That manifest either follows the
    /// one of the old transaction or takes its number, so the old transaction cannot commit later.
    async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
        let steps = steps.to_vec();
        self.update_manifest(move |next, group| {
            let verdicts = steps.iter().map(|step| {
                let row = next.row_mut(group, &step.place);
                let found = row.as_deref().map(|row| (row.fence(), row.offset));
                let verdict = judge::settled(step, token, found.as_ref());
                if let (Some(row), Settled::Mine { fence, .. }) = (row, verdict)
                    && row.fence() != fence
                {
                    row.raise(fence);
                }
                verdict
            });
            Ok(verdicts.collect())
        })
        .await
    }

    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<StoredOffset>, Failure> {
        let places = places.to_vec();
        self.read_manifest(move |newest, group| {
            let seen = |place: &TopicPartition| {
                let row = newest.row(group, place)?;
                Some(StoredOffset {
                    place: place.clone(),
                    fence: row.fence(),
                    offset: row.offset,
                    leader_epoch: row.leader_epoch,
                })
            };
            places.iter().filter_map(seen).collect()
        })
        .await
    }

    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        reason: &str,
    ) -> Result<bool, Failure> {
        let (place, who, reason) = (place.clone(), Arc::clone(&self.who), reason.to_owned());
        self.update_manifest(move |next, group| {
            let row = next.row_mut(group, &place);
            let Some(row) = row.filter(|row| row.fence() == fence && row.offset == from) else {
                return Ok(false);
            };
            (row.offset, row.leader_epoch, row.updated_at) = (to, None, now());
            let event = EventRow {
                place: place.clone(),
                kind: "expired",
                old_offset: Some(from),
                new_offset: Some(to),
                reason: reason.clone(),
            };
            next.added.events.push(AuditEvent::new(group, &who, &event));
            Ok(true)
        })
        .await
    }

    async fn record(&self, event: &EventRow) -> Result<(), Failure> {
        let (event, who) = (event.clone(), Arc::clone(&self.who));
        self.update_manifest(move |next, group| {
            next.added.events.push(AuditEvent::new(group, &who, &event));
            Ok(())
        })
        .await
    }

    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure> {
        let (place, reason) = (place.clone(), reason.map(ToOwned::to_owned));
        self.update_manifest(move |next, group| {
            if let Some(row) = next.row_mut(group, &place).filter(|row| row.fence() == fence) {
                row.set_state(state, reason.as_deref());
                row.leader_epoch = leader_epoch.or(row.leader_epoch);
            }
            Ok(())
        })
        .await
    }

    async fn note_epoch(&self, seen: &StoredOffset, leader_epoch: i32) -> Result<(), Failure> {
        let seen = seen.clone();
        self.update_manifest(move |next, group| {
            let row = next.row_mut(group, &seen.place);
            if let Some(row) = row.filter(|row| row.fence() == seen.fence && row.offset == seen.offset) {
                row.leader_epoch.get_or_insert(leader_epoch);
            }
            Ok(())
        })
        .await
    }
}

/// Creates a row for every partition at the first claim. Later calls add only the partitions beyond the
/// recorded count, which start at their beginning. A topic with a different id is left unchanged, and its
/// claim is refused.
fn register(next: &mut Manifest, group: &str, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
    let filled = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let here = filled(&starts.topic.id);
    let is_first = next.topic(group, &starts.topic.name).is_none();
    let topic = next.topic_mut(group, &starts.topic.name);
    let begin = if is_first {
        topic.policy = starts.policy.to_string();
        &starts.first
    } else {
        if topic.id.is_some() && topic.id != here {
            return Ok(());
        }
        &starts.beginning
    };
    topic.id = topic.id.take().or(here.clone());
    for (partition, offset) in (0..).zip(begin).skip(usize::try_from(topic.partitions).unwrap_or(0)) {
        let fresh = PartitionRow {
            offset: *offset,
            cluster_id: filled(&identity.cluster_id),
            topic_id: here.clone(),
            sink: Some(starts.topic.target.to_string()),
            updated_at: now(),
            ..PartitionRow::default()
        };
        topic.rows.entry(partition).or_insert(fresh);
        topic.partitions = partition + 1;
    }
    Ok(())
}

/// Checks the cluster, topic and target of each row, and raises the fence of the rows that match.
fn claim(
    next: &mut Manifest,
    group: &str,
    identity: &Identity,
    wanted: &[Wanted],
) -> Result<Vec<Claim>, Failure> {
    let (mut absent, mut locked) = (HashMap::new(), HashMap::new());
    for want in wanted {
        let topic = next.topic(group, &want.topic.name);
        match topic.and_then(|topic| topic.rows.get(&want.place.partition)) {
            Some(row) => {
                locked.insert(want.place.clone(), row.locked());
            }
            None => {
                let count = topic.map(|topic| topic.partitions);
                let id = topic.and_then(|topic| topic.id.as_deref());
                absent.insert(want.place.clone(), judge::absent(want, count, id)?);
            }
        }
    }
    let (claims, raises) = judge::claims(identity, wanted, absent, locked);
    let filled = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    for (want, fence) in raises {
        let Some(row) = next.row_mut(group, &want.place) else { continue };
        row.raise(fence);
        row.owner = Some(identity.owner.to_string());
        row.cluster_id = filled(&identity.cluster_id).or(row.cluster_id.take());
        row.topic_id = filled(&want.topic.id).or(row.topic_id.take());
        row.sink = Some(want.topic.target.to_string());
        row.set_state_unless_paused("running");
    }
    Ok(claims)
}

/// Extracts the path from a URL of the form `lines:relative` or `lines:///absolute`.
pub(super) fn parse_directory_url(url: &str) -> Result<&Path, String> {
    let rest = url.strip_prefix("lines:").unwrap_or_default();
    let path = rest.strip_prefix("//").unwrap_or(rest);
    if path.is_empty() || path.contains('?') {
        return Err("this names no directory; write lines:///absolute or lines:relative, without parameters"
            .to_owned());
    }
    Ok(Path::new(path))
}
