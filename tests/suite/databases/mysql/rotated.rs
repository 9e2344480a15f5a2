//! A password change needs no restart, because the password file is read for every new connection.

use crate::delivery::faults::rotated;
use crate::harness::{Mysql, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_password_changed_in_mysql_is_read_again_from_its_file() {
    let pipeline = TestPipeline::<Mysql>::create("rotated", 2).await;
    let account = format!("r{}", pipeline.schema.database.account());
    pipeline.schema
        .database
        .execute_as_root(&format!(
            "CREATE USER {account}@'%' IDENTIFIED BY 'first-4711'; GRANT ALL PRIVILEGES ON {}.* TO {account}@'%'",
            pipeline.schema.database.name()
        ))
        .await;

    let (_, place) = pipeline.url.split_once('@').expect("a URL with an account");
    let url = format!("mysql://{account}@{place}");
    let change = format!("ALTER USER {account}@'%' IDENTIFIED BY 'second-4711'");

    // MySQL has no statement that kills all sessions of an account, so this procedure kills them one by one.
    let ends = format!(
        "CREATE PROCEDURE ends_all()
         BEGIN
             DECLARE one bigint;
             DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;
             REPEAT
                 SET one = (SELECT min(id) FROM information_schema.processlist WHERE user = '{account}');
                 IF one IS NOT NULL THEN KILL one; END IF;
             UNTIL one IS NULL END REPEAT;
         END"
    );
    pipeline.schema.database.execute_as_root(&ends).await;
    let end = format!("CALL {}.ends_all()", pipeline.schema.database.name());

    rotated::assert_survives_password_rotation(pipeline, &url, [&change, &end], "1045").await;
}
