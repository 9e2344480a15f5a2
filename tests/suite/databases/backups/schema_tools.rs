//! The real Alembic and drizzle-kit add a column to the target table. With the documented settings, they leave
//! the internal tables alone. Each test ends with a control, in which the tool runs without them.

use std::fs;
use std::path::Path;

use oncesink_test_support::schema_tools::{alembic, drizzle_kit};

use super::{
    assert_continues_exactly, block, deployment, move_to_separate_schema, postgres_deployment, run_tool,
};
use crate::harness::{Mysql, Sqlite, TestDatabase, TestPipeline};

/// Alembic's `env.py`. The models have the column `extra`, which the table lacks.
const ALEMBIC_ENVIRONMENT: &str = r#"
import sqlalchemy as sa
from alembic import context

models = sa.MetaData()
sa.Table(
    "@table@",
    models,
    sa.Column("partition_id", sa.Integer),
    sa.Column("seq", sa.BigInteger),
    sa.Column("note", sa.Text),
    sa.Column("amount", sa.Numeric(12, 2)),
    sa.Column("extra", sa.Text),
)

@recipe@

with sa.create_engine("@url@").connect() as connection:
    context.configure(connection=connection, target_metadata=models, @options@)
    with context.begin_transaction():
        context.run_migrations()
"#;

/// Lets Alembic generate a migration, and returns its text. `options` is added to `context.configure`.
fn alembic_revision<P: TestDatabase>(project: &Path, pipeline: &TestPipeline<P>, options: &str) -> String {
    if !project.join("alembic.ini").exists() {
        run_tool(alembic(project).args(["init", "migrations"]));
    }

    let (_, place) = pipeline.url.split_once("://").unwrap();
    let url = match P::KIND {
        "postgres" => format!("postgresql+psycopg://{place}"),
        "mysql" => format!("mysql+pymysql://{place}"),
        _ => format!("sqlite:///{place}"),
    };
    let environment = ALEMBIC_ENVIRONMENT
        .replace("@table@", &pipeline.topic)
        .replace("@recipe@", &block("python", "include_name"))
        .replace("@options@", options)
        .replace("@url@", &url);
    fs::write(project.join("migrations/env.py"), environment).unwrap();

    let id = oncesink_test_support::unique("r");
    run_tool(alembic(project).args(["revision", "--autogenerate", "--rev-id", &id, "--message", "change"]));
    fs::read_to_string(project.join(format!("migrations/versions/{id}_change.py"))).unwrap()
}

/// Asserts that the tool has added its column, and that the sink continues where it was.
async fn assert_only_column_added<P: TestDatabase>(pipeline: &mut TestPipeline<P>) {
    assert_eq!(pipeline.schema.number(&format!("SELECT count(extra) FROM {}", pipeline.topic)).await, 0);

    let migrated = pipeline.cli("migrate").await.assert_success();
    assert!(migrated.ends_with("nothing to do"), "{migrated}");
    assert_continues_exactly(pipeline).await;
}

async fn assert_offsets_dropped<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    pipeline.cli("check").await.assert_failure(3, "no such table");
}

async fn assert_alembic_needs_its_filter<P: TestDatabase>(mut pipeline: TestPipeline<P>) {
    let project = tempfile::tempdir().unwrap();
    alembic_revision(project.path(), &pipeline, "include_name=include_name");
    run_tool(alembic(project.path()).args(["upgrade", "head"]));
    assert_only_column_added(&mut pipeline).await;

    let control = alembic_revision(project.path(), &pipeline, "");
    assert!(control.contains("op.drop_table('kafka_offsets')"), "{control}");
    // On Postgres, that migration fails, because our view depends on one of the tables.
    if P::KIND != "postgres" {
        run_tool(alembic(project.path()).args(["upgrade", "head"]));
        assert_offsets_dropped(&pipeline).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn alembic_needs_its_filter_on_postgres() {
    assert_alembic_needs_its_filter(postgres_deployment("alembic").await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn alembic_needs_its_filter_on_mysql() {
    assert_alembic_needs_its_filter(deployment(Mysql::make("alembic").await, "alembic").await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn alembic_needs_its_filter_on_sqlite() {
    assert_alembic_needs_its_filter(deployment(Sqlite::make("alembic").await, "alembic").await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn alembic_ignores_a_separate_schema_unless_it_includes_all_schemas() {
    let project = tempfile::tempdir().unwrap();
    let mut pipeline = postgres_deployment("alembic").await;
    move_to_separate_schema(&mut pipeline).await;

    for options in ["", "include_schemas=True, include_name=include_name"] {
        alembic_revision(project.path(), &pipeline, options);
        run_tool(alembic(project.path()).args(["upgrade", "head"]));
        assert_only_column_added(&mut pipeline).await;
    }

    let control = alembic_revision(project.path(), &pipeline, "include_schemas=True");
    assert!(control.contains("op.drop_table('kafka_offsets', schema='oncesink')"), "{control}");
}

/// Writes a Drizzle project. Its models have the table's columns, and then `more_columns`.
fn write_drizzle_project<P: TestDatabase>(
    project: &Path,
    pipeline: &TestPipeline<P>,
    settings: &str,
    more_columns: &str,
) {
    let (dialect, module, numbers) = match P::KIND {
        "postgres" => (
            "postgresql",
            "pg",
            "partition_id: d.integer(), seq: d.bigint({ mode: 'number' }), amount: d.numeric({ precision: 12, scale: 2 })",
        ),
        "mysql" => (
            "mysql",
            "mysql",
            "partition_id: d.int(), seq: d.bigint({ mode: 'number' }), amount: d.decimal({ precision: 12, scale: 2 })",
        ),
        _ => ("sqlite", "sqlite", "partition_id: d.integer(), seq: d.integer(), amount: d.numeric()"),
    };
    let models = format!(
        "import * as d from 'drizzle-orm/{module}-core';
         export const table = d.{module}Table('{}', {{ {numbers}, note: d.text(), {more_columns} }});",
        pipeline.topic
    );
    fs::write(project.join("schema.ts"), models).unwrap();

    let url = pipeline.url.replace("sqlite://", "file:");
    let config = format!(
        "export default {{ dialect: '{dialect}', schema: './schema.ts', dbCredentials: {{ url: '{url}' }}, {settings} }};"
    );
    fs::write(project.join("drizzle.config.ts"), config).unwrap();
}

/// Lets drizzle-kit add the column with the documented commands.
async fn migrate_with_drizzle<P: TestDatabase>(project: &Path, pipeline: &mut TestPipeline<P>) {
    // The table exists already, so the migration that would create it is replaced.
    write_drizzle_project(project, pipeline, "", "");
    run_tool(drizzle_kit(project).args(["generate", "--name", "existing"]));
    fs::write(project.join("drizzle/0000_existing.sql"), "SELECT 1;").unwrap();

    write_drizzle_project(project, pipeline, "", "extra: d.text()");
    for line in block("console", "drizzle-kit").lines() {
        run_tool(drizzle_kit(project).arg(line.strip_prefix("$ npx drizzle-kit ").expect(line)));
    }
    assert_only_column_added(pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn drizzle_kit_push_needs_a_separate_schema_on_postgres() {
    let project = tempfile::tempdir().unwrap();
    let settings = block("ts", "schemaFilter");
    let mut pipeline = postgres_deployment("drizzle").await;
    move_to_separate_schema(&mut pipeline).await;

    write_drizzle_project(project.path(), &pipeline, &settings, "extra: d.text()");
    run_tool(drizzle_kit(project.path()).args(["push", "--force"]));
    assert_only_column_added(&mut pipeline).await;

    let control = postgres_deployment("drizzle").await;
    write_drizzle_project(project.path(), &control, &settings, "extra: d.text()");
    run_tool(drizzle_kit(project.path()).args(["push", "--force"]));
    assert_offsets_dropped(&control).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn drizzle_kit_migrations_keep_the_offsets_on_mysql_and_push_drops_them() {
    let project = tempfile::tempdir().unwrap();
    let mut pipeline = deployment(Mysql::make("drizzle").await, "drizzle").await;
    migrate_with_drizzle(project.path(), &mut pipeline).await;

    run_tool(drizzle_kit(project.path()).args(["push", "--force"]));
    assert_offsets_dropped(&pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn drizzle_kit_migrations_keep_the_offsets_on_sqlite_and_push_fails() {
    let project = tempfile::tempdir().unwrap();
    let mut pipeline = deployment(Sqlite::make("drizzle").await, "drizzle").await;
    migrate_with_drizzle(project.path(), &mut pipeline).await;

    let control = drizzle_kit(project.path()).args(["push", "--force"]).output().unwrap();
    let text = String::from_utf8_lossy(&control.stdout);
    assert!(!control.status.success() && text.contains("Could not process view"), "{text}");
}
