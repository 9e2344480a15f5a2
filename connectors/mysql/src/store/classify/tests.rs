use super::*;

#[test]
fn error_numbers_are_classified() {
    let table: [(Class, &[(u16, &str)]); 7] = [
        (
            Class::Transient,
            &[
                (1213, "40001"),
                (1020, "HY000"),
                (1614, "XA102"),
                (1040, "08004"),
                (1053, "08S01"),
                (1927, "70100"),
                (4031, "HY000"),
                (1047, "08S01"),
            ],
        ),
        (Class::WrongServer, &[(1792, "25006"), (1836, "HY000"), (3032, "HY000")]),
        (Class::Timeout, &[(1317, "70100"), (1969, "70100"), (3024, "HY000")]),
        (
            Class::SickObject,
            &[
                (1205, "HY000"),
                (3572, "HY000"),
                (1142, "42000"),
                (1114, "HY000"),
                (1526, "HY000"),
                (9999, "HY000"),
            ],
        ),
        (
            Class::StaleCatalog,
            &[(1146, "42S02"), (1054, "42S22"), (1136, "21S01"), (1305, "42000"), (1615, "HY000")],
        ),
        (
            Class::BadRecord,
            &[
                (1062, "23000"),
                (1048, "23000"),
                (1406, "22001"),
                (1264, "22003"),
                (1366, "HY000"),
                (1366, "22007"),
                (1292, "22007"),
                (1452, "23000"),
                (1644, "45000"),
                (7777, "45001"),
                (3819, "HY000"),
                (4025, "23000"),
                (1153, "08S01"),
                (1365, "22012"),
                (3905, "HY000"),
                (3908, "HY000"),
                (3988, "HY000"),
            ],
        ),
        (
            Class::Fatal,
            &[
                (1045, "28000"),
                (1049, "42000"),
                (1399, "XAE07"),
                (1397, "XAE04"),
                (1231, "42000"),
                (1235, "42000"),
                (1295, "HY000"),
                (1524, "HY000"),
                (1862, "HY000"),
                (3118, "HY000"),
                (3955, "HY000"),
                (4091, "HY000"),
            ],
        ),
    ];
    for (expected, answers) in table {
        for (number, state) in answers {
            let failure = classify_error(*number, state, "words");
            assert_eq!(failure.class, expected, "{number} {state}");
            assert_eq!(failure.data.is_some(), expected == Class::BadRecord, "{number}");
        }
    }
    let read_only =
        "The MariaDB server is running with the --read-only option so it cannot execute this statement";
    assert_eq!(classify_error(1290, "HY000", read_only).class, Class::WrongServer);
    assert_eq!(
        classify_error(1290, "HY000", "running with the --secure-file-priv option").class,
        Class::SickObject
    );
}

#[test]
fn missing_sequence_of_mariadb_is_not_mistaken_for_a_temporary_table_of_mysql() {
    let missing = classify_error(4091, "42S02", "Unknown SEQUENCE: 'ids'");
    assert_eq!(missing.class, Class::StaleCatalog);
    assert_eq!(missing.message, "Unknown SEQUENCE: 'ids' (error 4091)");

    let temporary = classify_error(4091, "HY000", "XA: Temporary tables cannot be accessed");
    assert_eq!(temporary.class, Class::Fatal);
}

#[test]
fn invalid_geometry_is_not_reported_as_a_number_out_of_range() {
    let failure = classify_error(1416, "22003", "Cannot get geometry object from data you send");
    assert_eq!(failure.message, "invalid geometry (error 1416)");
    assert_eq!(failure.data.unwrap().reason, Reason::ServerData);
}

#[test]
fn only_errors_without_a_known_cause_are_suspicious() {
    let unexplained = [(1197, "HY000"), (3548, "SR001"), (1139, "42000"), (1206, "HY000"), (1038, "HY001")];
    for (number, state) in unexplained {
        assert_eq!(class(number, state, "").1, Some(SuspectedCause::Unexplained), "{number}");
    }
    assert_eq!(class(1526, "HY000", "").1, Some(SuspectedCause::MissingObject));
    for number in [1205, 1213, 1142, 1146, 1114, 1021, 1053, 1062, 1644] {
        assert_eq!(class(number, "HY000", "").1, None, "{number}");
    }
}

#[test]
fn error_location_is_parsed_without_the_value() {
    let location = |table: Option<&str>, column: Option<&str>, constraint: Option<&str>| ErrorLocation {
        table: table.map(str::to_owned),
        column: column.map(str::to_owned),
        constraint: constraint.map(str::to_owned),
    };
    for (text, expected) in [
        ("Data too long for column 'c' at row 1", location(None, Some("c"), None)),
        (
            "Incorrect integer value: 'secret' for column `d`.`t`.`c` at row 1",
            location(Some("d.t"), Some("c"), None),
        ),
        (
            "Incorrect string value: ' for column 'x' at row 9' for column `d`.`t`.`c` at row 2",
            location(Some("d.t"), Some("c"), None),
        ),
        ("Column 'c' cannot be null", location(None, Some("c"), None)),
        ("Field 'c' doesn't have a default value", location(None, Some("c"), None)),
        ("Duplicate entry 'secret' for key 'PRIMARY'", location(None, None, Some("PRIMARY"))),
        ("Duplicate entry 'secret' for key 'rows.PRIMARY'", location(Some("rows"), None, Some("PRIMARY"))),
        (
            "Cannot add or update a child row: a foreign key constraint fails (`d`.`t`, CONSTRAINT `fk` FOREIGN KEY (`p`) REFERENCES `q` (`id`))",
            location(Some("d.t"), None, Some("fk")),
        ),
        ("CONSTRAINT `chk` failed for `d`.`t`", location(Some("d.t"), None, Some("chk"))),
        ("Check constraint 'chk' is violated.", location(None, None, Some("chk"))),
        (
            "Exceeded max number of values per record for multi-valued index 'by_tag' by 1 value(s).",
            location(None, None, Some("by_tag")),
        ),
        ("Truncated incorrect value: 'an index 'secret''", ErrorLocation::default()),
        ("Lock wait timeout exceeded; try restarting transaction", ErrorLocation::default()),
    ] {
        assert_eq!(ErrorLocation::parse(text), expected, "{text}");
    }
    for (number, state, text) in [
        (1062, "23000", "Duplicate entry 'secret' for key 'PRIMARY'"),
        (1366, "22007", "Incorrect integer value: 'secret' for column `d`.`t`.`c` at row 1"),
        (1292, "22007", "Truncated incorrect DOUBLE value: 'secret'"),
        (1644, "45000", "secret"),
        (1064, "42000", "You have an error in your SQL syntax; near 'secret' at line 1"),
        (9999, "HY000", "A new fault of 'secret'"),
        (9999, "HY000", "Can't read _utf8mb4'secret' and 'secret'"),
        (1525, "HY000", "Incorrect XML value: 'secret'"),
    ] {
        let failure = classify_error(number, state, text);
        assert!(!format!("{failure:?}").contains("secret"), "{failure:?}");
    }
    assert!(classify_error(1146, "42S02", "Table 'd.t' doesn't exist").message.contains("'d.t'"));
}

#[test]
fn an_apostrophe_does_not_end_a_message() {
    let text = "Can't create more than max_prepared_stmt_count statements (current value: 16382)";
    let message = classify_error(1461, "42000", text).message;
    assert!(message.starts_with(text) && message.contains("Raise max_prepared_stmt_count"), "{message}");
}

#[test]
fn rejected_login_is_fatal_and_keeps_its_reason() {
    let blocked = "Access denied for user 'app'@'h'. Account is blocked for 1 day(s) (1 day(s) remaining) due to 3 consecutive failed logins.";
    for (number, text, expected) in [
        (3118, "Access denied for user 'app'@'h'. Account is locked.", "Account is locked"),
        (3955, blocked, "consecutive failed logins"),
        (1862, "Your password has expired. To log in you must change it", "expired"),
    ] {
        let failure = classify_error(number, "HY000", text);
        assert_eq!((failure.class, failure.session_alive), (Class::Fatal, false), "{failure}");
        assert!(failure.message.contains(expected) && failure.message.contains("ALTER USER"), "{failure}");
    }
}

#[test]
fn violated_constraint_is_reported_in_place_of_a_column() {
    for (number, state, text, expected) in [
        (1062, "23000", "Duplicate entry 'x' for key 'rows.by_name'", "by_name"),
        (3819, "HY000", "Check constraint 'positive' is violated.", "positive"),
        (1406, "22001", "Data too long for column 'c' at row 1", "c"),
    ] {
        assert_eq!(classify_error(number, state, text).data.unwrap().column.as_deref(), Some(expected));
    }
}

#[test]
fn connection_errors_are_transient() {
    let reset = sqlx::Error::from(std::io::Error::from(std::io::ErrorKind::ConnectionReset));
    let failure = classify_borrowed(&reset);
    assert_eq!((failure.class, failure.session_alive), (Class::Transient, false));
    assert_eq!(number(&reset), None);
}
