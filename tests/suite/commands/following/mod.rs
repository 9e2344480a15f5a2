//! Tests the advice in messages by following it. The cases are in `cases.txt`.
//!
//! A case takes the command, the option or the SQL from the output, and compares the table with rows that are
//! written in the case. `verify` is no reference, because it uses the same mapping as the sink.

mod decisions;
mod script;

use oncesink_test_support::postgres::Schema as Postgres;

use crate::harness::Mysql;

/// Declares a test for each case, on its database.
macro_rules! cases {
    (fast: [$($fast:ident on $fast_on:ty,)+] slow: [$($slow:ident on $slow_on:ty,)+]) => {
        $(
            #[tokio::test(flavor = "multi_thread")]
            async fn $fast() {
                script::run::<$fast_on>(stringify!($fast)).await;
            }
        )+
        $(
            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "slow"]
            async fn $slow() {
                script::run::<$slow_on>(stringify!($slow)).await;
            }
        )+

        #[test]
        fn every_case_has_a_test() {
            let mut names = [$(stringify!($fast),)+ $(stringify!($slow),)+];
            names.sort_unstable();
            assert_eq!(Vec::from_iter(script::cases().into_keys()), names);
        }
    };
}

cases! {
    fast: [
        stray_first_record on Postgres,
        key_of_long_serializer on Postgres,
        new_field_in_connect_envelope on Postgres,
        init_with_tombstones_for_rows_of_an_existing_table on Postgres,
        init_with_tombstones_for_deletes_in_an_existing_table on Mysql,
        init_with_tombstones on Mysql,
        counts_of_kafka_streams on Postgres,
        wrapped_row on Postgres,
        csv_marker_after_a_space on Postgres,
        backfill_from_a_second_topic on Postgres,
        totals_corrected_from_a_ledger on Postgres,
    ]
    slow: [
        missing_internal_tables on Postgres,
        missing_table on Postgres,
        missing_privilege on Postgres,
        table_that_connect_has_filled on Postgres,
        upsert_without_delete_option on Postgres,
        upsert_without_unique_index on Postgres,
        avro_without_registry_url on Postgres,
        new_field_of_a_flattened_union on Postgres,
        change_events_without_format on Postgres,
        truncate_event on Postgres,
        decimal_in_base64 on Postgres,
        exclusion_added_to_a_running_sink on Postgres,
        csv_header on Postgres,
        csv_header_in_another_order on Postgres,
        fields_in_camel_case on Postgres,
        nested_fields on Postgres,
        time_as_a_number on Postgres,
        date_as_a_count_of_days on Postgres,
        date_as_a_local_midnight on Postgres,
        time_without_a_zone on Postgres,
        new_field on Postgres,
        text_that_is_too_long on Mysql,
        fraction_for_an_integer on Postgres,
        first_tombstone_in_insert_mode on Mysql,
        skipping_a_bad_record on Postgres,
        saving_and_replaying_a_dead_letter on Postgres,
        status_offers_dead_letters_before_skipping on Postgres,
        reload_of_a_table_with_rows on Postgres,
        truncated_topic_that_is_then_recreated on Postgres,
        reset_that_would_duplicate_rows on Postgres,
        rollback_from_another_table on Postgres,
        rollback_after_the_offsets_were_given_to_another_table on Postgres,
        recreated_topic_with_the_same_records on Postgres,
        good_record_that_lacks_its_column on Postgres,
        good_records_after_too_many_bad_ones on Postgres,
        dead_letter_whose_record_is_gone_and_whose_row_is_missing on Postgres,
        dedupe_changed_by_mistake on Postgres,
        created_table_that_was_only_renamed on Postgres,
        dead_letter_of_another_event_with_the_same_id on Postgres,
        offset_that_a_console_consumer_has_advanced on Postgres,
        offset_that_a_console_consumer_has_committed_before_the_first_start on Postgres,
        init_that_cannot_create_an_existing_table on Postgres,
        init_with_times_as_numbers on Mysql,
        init_with_times_in_another_format on Postgres,
        init_with_nested_doubles on Mysql,
        init_with_protobuf_without_registry on Postgres,
        protobuf_without_schema_file on Postgres,
        protobuf_with_length_prefix on Postgres,
        binary_key_that_is_not_utf8 on Postgres,
        multirange_parameter_of_custom_sql on Postgres,
        row_security_on_the_internal_tables on Postgres,
        init_for_a_table_whose_rows_are_hidden on Postgres,
        key_with_fewer_fields_than_the_primary_key on Postgres,
        scalar_key_for_two_key_columns on Postgres,
        procedure_that_commits on Mysql,
        csv_marker_that_is_a_number on Postgres,
        path_into_connect_envelope on Postgres,
        path_into_connect_envelope_of_the_key on Postgres,
        wrapped_row_in_an_ignored_field on Postgres,
        wrapped_row_with_strict_fields on Postgres,
        flattened_delete_event on Postgres,
        renamed_field_of_an_upsert on Postgres,
        wrapped_row_in_camel_case on Postgres,
        ignored_field_in_camel_case on Postgres,
        new_and_old_row on Postgres,
        events_of_maxwell on Postgres,
        ignored_items_beside_generated_columns on Postgres,
        new_object_in_an_upsert_that_shares_a_name_with_a_column on Postgres,
        wrapped_row_for_custom_sql on Postgres,
        new_object_that_shares_a_name_with_a_column on Postgres,
        emoji_in_a_key_of_three_byte_characters on Mysql,
        emoji_in_a_unique_latin1_column on Mysql,
        new_enum_label on Postgres,
        duplicate_in_insert_mode on Postgres,
        duplicate_of_a_stored_row_in_insert_mode on Mysql,
        duplicate_from_a_sequence_that_is_behind on Postgres,
        key_field_with_another_name on Postgres,
        ignored_key_field_with_another_name on Postgres,
        record_key_that_is_not_the_id on Postgres,
        orders_keyed_by_the_number_of_their_customer on Postgres,
        orders_keyed_by_the_name_of_their_customer on Postgres,
        orders_keyed_by_an_object_of_their_customer on Postgres,
        soft_deletes_without_a_record_key on Postgres,
        soft_deletes_keyed_by_an_object_of_their_customer on Postgres,
        change_events_with_another_key_than_the_table on Postgres,
        orders_without_a_record_key on Postgres,
        tombstones_beside_a_key_column_from_the_value on Postgres,
        key_column_that_was_mapped_to_the_customer on Postgres,
        event_id_beside_the_key_of_the_row on Postgres,
        event_id_in_another_spelling_beside_the_key on Postgres,
        tombstone_for_an_upsert_with_versions on Postgres,
        role_that_may_not_create_tables on Postgres,
        time_as_a_quoted_number on Postgres,
        date_as_quoted_digits on Postgres,
        time_before_the_range_of_a_timestamp on Mysql,
        new_label_of_an_enum_column on Mysql,
        filtered_copy on Postgres,
    ]
}
