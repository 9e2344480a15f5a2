//! What MySQL and MariaDB alone do, or do otherwise, beside the tests that run on every database: statements that outlive their client, timeouts of the server
//! by which it frees what a silent client holds, servers of the test's own.

mod frozen;
mod kills;
mod outage;
mod rotated;
