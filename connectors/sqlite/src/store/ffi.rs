//! The only unsafe code in this crate. It calls functions of SQLite's C API that the driver does not expose.
//!
//! Invariant: a call is made only while the driver's worker thread is locked out of the connection. No
//! pointer outlives that lock.

#![allow(unsafe_code)]

use std::ffi::{CString, c_int};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ptr::{NonNull, null_mut};

use libsqlite3_sys as native;
use oncesink_engine::Failure;
use oncesink_sql::internal::collected;
use sqlx::SqliteConnection;
use sqlx::sqlite::LockedSqliteHandle;

/// The SQL function that returns a 64-bit hash of the types and values of its arguments.
pub(crate) const HASH_FUNCTION: &str = "oncesink_hash";

/// The SQL function that merges its second argument, a JSON object, into its first.
pub(crate) const MERGE_FUNCTION: &str = "oncesink_merge";

type SqlFunction = unsafe extern "C" fn(*mut native::sqlite3_context, c_int, *mut *mut native::sqlite3_value);

/// Returns the version of the linked library, such as 3051003 for 3.51.3.
pub(super) fn library_version() -> c_int {
    // SAFETY: This function only returns a constant.
    unsafe { native::sqlite3_libversion_number() }
}

/// Exclusive access to a raw SQLite connection, while the driver's worker thread waits.
pub(super) struct LockedConnection<'a>(LockedSqliteHandle<'a>);

impl<'a> LockedConnection<'a> {
    /// Locks the connection, after waiting for any running statement.
    pub(super) async fn lock(connection: &'a mut SqliteConnection) -> Result<Self, Failure> {
        Ok(Self(connection.lock_handle().await?))
    }

    fn raw(&mut self) -> NonNull<native::sqlite3> {
        self.0.as_raw_handle()
    }

    /// Returns the driver's safe wrapper of the handle.
    pub(super) fn handle(&mut self) -> &mut LockedSqliteHandle<'a> {
        &mut self.0
    }

    /// Returns whether a transaction is open.
    pub(super) fn in_transaction(&mut self) -> bool {
        // SAFETY: The handle is open, and we have exclusive access while `self` lives.
        let autocommit = unsafe { native::sqlite3_get_autocommit(self.raw().as_ptr()) };
        autocommit == 0
    }

    /// Returns the maximum number of parameters in one statement.
    pub(super) fn variable_limit(&mut self) -> usize {
        // SAFETY: The handle is open and locked. A negative value only queries the limit.
        let limit =
            unsafe { native::sqlite3_limit(self.raw().as_ptr(), native::SQLITE_LIMIT_VARIABLE_NUMBER, -1) };
        usize::try_from(limit).unwrap_or(0)
    }

    /// Prevents other files from being attached, because a commit across two files is not atomic in a crash.
    pub(super) fn refuse_attach(&mut self) {
        // SAFETY: The handle is open and locked. The limit may be lowered at any time.
        unsafe { native::sqlite3_limit(self.raw().as_ptr(), native::SQLITE_LIMIT_ATTACHED, 0) };
    }

    /// Keeps the triggers of the file from firing on this connection.
    pub(super) fn disable_triggers(&mut self) -> Result<(), Failure> {
        let (handle, option) = (self.raw().as_ptr(), native::SQLITE_DBCONFIG_ENABLE_TRIGGER);
        // SAFETY: The handle is open and locked. This option takes an int and a pointer that may be null.
        let status =
            unsafe { native::sqlite3_db_config(handle, option, c_int::from(false), null_mut::<c_int>()) };
        if status == native::SQLITE_OK {
            Ok(())
        } else {
            Err(Failure::fatal(format!("SQLite cannot turn off triggers for replica = true (code {status})")))
        }
    }

    /// Defines [`HASH_FUNCTION`] on this connection. SQLite has no hash function of its own.
    pub(super) fn add_hash_function(&mut self) -> Result<(), Failure> {
        self.add_function(HASH_FUNCTION, -1, hash)
    }

    /// Defines [`MERGE_FUNCTION`] on this connection. SQLite's own `json_patch` would drop nulls.
    pub(super) fn add_merge_function(&mut self) -> Result<(), Failure> {
        self.add_function(MERGE_FUNCTION, 2, merge)
    }

    fn add_function(&mut self, name: &str, arguments: c_int, function: SqlFunction) -> Result<(), Failure> {
        let c_name = CString::new(name).unwrap_or_default();
        let (handle, flags) = (self.raw().as_ptr(), native::SQLITE_UTF8 | native::SQLITE_DETERMINISTIC);
        // SAFETY: The handle is open and locked. SQLite copies the name, and the function uses no data of
        // ours.
        let status = unsafe {
            native::sqlite3_create_function_v2(
                handle,
                c_name.as_ptr(),
                arguments,
                flags,
                null_mut(),
                Some(function),
                None,
                None,
                None,
            )
        };
        if status == native::SQLITE_OK {
            Ok(())
        } else {
            Err(Failure::fatal(format!("SQLite cannot define the function {name} (code {status})")))
        }
    }

    /// Returns whether a deferred foreign key is currently violated.
    ///
    /// # Errors
    /// Fails if the SQLite library cannot report this.
    pub(super) fn violates_foreign_keys(&mut self) -> Result<bool, Failure> {
        let (mut owed, mut most) = (0, 0);
        // SAFETY: The handle is open and locked. Both output variables outlive the call.
        let status = unsafe {
            native::sqlite3_db_status(
                self.raw().as_ptr(),
                native::SQLITE_DBSTATUS_DEFERRED_FKS,
                &raw mut owed,
                &raw mut most,
                0,
            )
        };
        if status == native::SQLITE_OK {
            Ok(owed != 0)
        } else {
            Err(Failure::fatal("this SQLite version cannot report pending foreign key violations"))
        }
    }
}

/// Implements [`HASH_FUNCTION`].
unsafe extern "C" fn hash(
    context: *mut native::sqlite3_context,
    count: c_int,
    values: *mut *mut native::sqlite3_value,
) {
    let mut hasher = DefaultHasher::new();
    // SAFETY: SQLite passes `count` values, which are valid during the call. The length of a text or a blob
    // is requested after its pointer, and the pointer is null for an empty one.
    unsafe {
        for nth in 0..usize::try_from(count).unwrap_or(0) {
            let value = *values.add(nth);
            let kind = native::sqlite3_value_type(value);
            kind.hash(&mut hasher);
            match kind {
                native::SQLITE_INTEGER => native::sqlite3_value_int64(value).hash(&mut hasher),
                native::SQLITE_FLOAT => native::sqlite3_value_double(value).to_bits().hash(&mut hasher),
                _ => {
                    let start = native::sqlite3_value_blob(value).cast::<u8>();
                    let length = usize::try_from(native::sqlite3_value_bytes(value)).unwrap_or(0);
                    let bytes = if start.is_null() { &[] } else { std::slice::from_raw_parts(start, length) };
                    bytes.hash(&mut hasher);
                }
            }
        }
        native::sqlite3_result_int64(context, hasher.finish().cast_signed());
    }
}

/// Implements [`MERGE_FUNCTION`].
unsafe extern "C" fn merge(
    context: *mut native::sqlite3_context,
    _: c_int,
    values: *mut *mut native::sqlite3_value,
) {
    // SAFETY: The function is defined with two arguments, which are valid during the call. The length of a text
    // is requested after its pointer, and the pointer is null for NULL. SQLite copies the result.
    unsafe {
        let [stored, new] = [*values, *values.add(1)].map(|value| {
            let start = native::sqlite3_value_text(value);
            let length = usize::try_from(native::sqlite3_value_bytes(value)).unwrap_or(0);
            String::from_utf8_lossy(if start.is_null() {
                &[]
            } else {
                std::slice::from_raw_parts(start, length)
            })
        });

        let merged = collected::merge(&stored, &new);
        match c_int::try_from(merged.len()) {
            Ok(length) => native::sqlite3_result_text(
                context,
                merged.as_ptr().cast(),
                length,
                native::SQLITE_TRANSIENT(),
            ),
            Err(_) => native::sqlite3_result_error_toobig(context),
        }
    }
}
