//! The error numbers of MySQL and MariaDB, under the servers' own symbols.
//!
//! The symbols come from MySQL's `share/messages_to_clients.txt` and MariaDB's `sql/share/errmsg-utf8.txt`.
//! `perror NUMBER` prints the symbol and the message of a number. From 4000 on, the two servers use the same
//! numbers for different errors.

// These numbers are common to both servers.

pub(crate) const ER_CHECKREAD: u16 = 1020;
/// MySQL 8 no longer sends this error.
pub(crate) const ER_DISK_FULL: u16 = 1021;
pub(crate) const ER_GET_ERRNO: u16 = 1030;
pub(crate) const ER_NOT_KEYFILE: u16 = 1034;
pub(crate) const ER_OLD_KEYFILE: u16 = 1035;
pub(crate) const ER_OPEN_AS_READONLY: u16 = 1036;
pub(crate) const ER_OUTOFMEMORY: u16 = 1037;
pub(crate) const ER_OUT_OF_SORTMEMORY: u16 = 1038;
pub(crate) const ER_CON_COUNT_ERROR: u16 = 1040;
pub(crate) const ER_OUT_OF_RESOURCES: u16 = 1041;
pub(crate) const ER_BAD_HOST_ERROR: u16 = 1042;
pub(crate) const ER_HANDSHAKE_ERROR: u16 = 1043;
pub(crate) const ER_DBACCESS_DENIED_ERROR: u16 = 1044;
pub(crate) const ER_ACCESS_DENIED_ERROR: u16 = 1045;
pub(crate) const ER_NO_DB_ERROR: u16 = 1046;
pub(crate) const ER_UNKNOWN_COM_ERROR: u16 = 1047;
pub(crate) const ER_BAD_NULL_ERROR: u16 = 1048;
pub(crate) const ER_BAD_DB_ERROR: u16 = 1049;
pub(crate) const ER_BAD_TABLE_ERROR: u16 = 1051;
pub(crate) const ER_SERVER_SHUTDOWN: u16 = 1053;
pub(crate) const ER_BAD_FIELD_ERROR: u16 = 1054;
pub(crate) const ER_DUP_FIELDNAME: u16 = 1060;
pub(crate) const ER_DUP_KEYNAME: u16 = 1061;
pub(crate) const ER_DUP_ENTRY: u16 = 1062;
pub(crate) const ER_PARSE_ERROR: u16 = 1064;
pub(crate) const ER_NONUNIQ_TABLE: u16 = 1066;
pub(crate) const ER_CANT_DROP_FIELD_OR_KEY: u16 = 1091;
pub(crate) const ER_NO_SUCH_THREAD: u16 = 1094;
pub(crate) const ER_KILL_DENIED_ERROR: u16 = 1095;
pub(crate) const ER_UNKNOWN_TABLE: u16 = 1109;
pub(crate) const ER_RECORD_FILE_FULL: u16 = 1114;
pub(crate) const ER_TOO_BIG_ROWSIZE: u16 = 1118;
pub(crate) const ER_HOST_IS_BLOCKED: u16 = 1129;
pub(crate) const ER_HOST_NOT_PRIVILEGED: u16 = 1130;
pub(crate) const ER_WRONG_VALUE_COUNT_ON_ROW: u16 = 1136;
pub(crate) const ER_TABLEACCESS_DENIED_ERROR: u16 = 1142;
pub(crate) const ER_COLUMNACCESS_DENIED_ERROR: u16 = 1143;
pub(crate) const ER_NO_SUCH_TABLE: u16 = 1146;
pub(crate) const ER_SYNTAX_ERROR: u16 = 1149;
pub(crate) const ER_ABORTING_CONNECTION: u16 = 1152;
pub(crate) const ER_NET_PACKET_TOO_LARGE: u16 = 1153;
/// The errors from here to `ER_NET_WRITE_INTERRUPTED` are all failures of the network.
pub(crate) const ER_NET_READ_ERROR_FROM_PIPE: u16 = 1154;
pub(crate) const ER_NET_FCNTL_ERROR: u16 = 1155;
pub(crate) const ER_NET_PACKETS_OUT_OF_ORDER: u16 = 1156;
pub(crate) const ER_NET_UNCOMPRESS_ERROR: u16 = 1157;
pub(crate) const ER_NET_READ_ERROR: u16 = 1158;
pub(crate) const ER_NET_READ_INTERRUPTED: u16 = 1159;
pub(crate) const ER_NET_ERROR_ON_WRITE: u16 = 1160;
pub(crate) const ER_NET_WRITE_INTERRUPTED: u16 = 1161;
pub(crate) const ER_DUP_UNIQUE: u16 = 1169;
pub(crate) const ER_REQUIRES_PRIMARY_KEY: u16 = 1173;
pub(crate) const ER_ERROR_DURING_COMMIT: u16 = 1180;
pub(crate) const ER_NEW_ABORTING_CONNECTION: u16 = 1184;
pub(crate) const ER_UNKNOWN_SYSTEM_VARIABLE: u16 = 1193;
pub(crate) const ER_CRASHED_ON_USAGE: u16 = 1194;
pub(crate) const ER_CRASHED_ON_REPAIR: u16 = 1195;
pub(crate) const ER_WARNING_NOT_COMPLETE_ROLLBACK: u16 = 1196;
pub(crate) const ER_TOO_MANY_USER_CONNECTIONS: u16 = 1203;
pub(crate) const ER_LOCK_WAIT_TIMEOUT: u16 = 1205;
pub(crate) const ER_LOCK_TABLE_FULL: u16 = 1206;
pub(crate) const ER_WRONG_ARGUMENTS: u16 = 1210;
pub(crate) const ER_LOCK_DEADLOCK: u16 = 1213;
pub(crate) const ER_NO_REFERENCED_ROW: u16 = 1216;
pub(crate) const ER_ROW_IS_REFERENCED: u16 = 1217;
pub(crate) const ER_USER_LIMIT_REACHED: u16 = 1226;
pub(crate) const ER_SPECIFIC_ACCESS_DENIED_ERROR: u16 = 1227;
pub(crate) const ER_WRONG_VALUE_FOR_VAR: u16 = 1231;
pub(crate) const ER_NOT_SUPPORTED_YET: u16 = 1235;
pub(crate) const ER_INCORRECT_GLOBAL_LOCAL_VAR: u16 = 1238;
pub(crate) const ER_SUBQUERY_NO_1_ROW: u16 = 1242;
pub(crate) const ER_UNKNOWN_STMT_HANDLER: u16 = 1243;
pub(crate) const ER_NOT_SUPPORTED_AUTH_MODE: u16 = 1251;
pub(crate) const ER_WARN_TOO_FEW_RECORDS: u16 = 1261;
pub(crate) const ER_WARN_TOO_MANY_RECORDS: u16 = 1262;
pub(crate) const ER_WARN_NULL_TO_NOTNULL: u16 = 1263;
pub(crate) const ER_WARN_DATA_OUT_OF_RANGE: u16 = 1264;
pub(crate) const WARN_DATA_TRUNCATED: u16 = 1265;
pub(crate) const ER_CANT_AGGREGATE_2COLLATIONS: u16 = 1267;
pub(crate) const ER_CANT_AGGREGATE_3COLLATIONS: u16 = 1270;
pub(crate) const ER_CANT_AGGREGATE_NCOLLATIONS: u16 = 1271;
pub(crate) const ER_NON_UPDATABLE_TABLE: u16 = 1288;
pub(crate) const ER_OPTION_PREVENTS_STATEMENT: u16 = 1290;
pub(crate) const ER_TRUNCATED_WRONG_VALUE: u16 = 1292;
pub(crate) const ER_UNSUPPORTED_PS: u16 = 1295;
pub(crate) const ER_UNKNOWN_TIME_ZONE: u16 = 1298;
pub(crate) const ER_WARN_ALLOWED_PACKET_OVERFLOWED: u16 = 1301;
/// This is also the error for a savepoint that does not exist.
pub(crate) const ER_SP_DOES_NOT_EXIST: u16 = 1305;
pub(crate) const ER_QUERY_INTERRUPTED: u16 = 1317;
pub(crate) const ER_WRONG_OBJECT: u16 = 1347;
pub(crate) const ER_VIEW_INVALID: u16 = 1356;
pub(crate) const ER_TRG_DOES_NOT_EXIST: u16 = 1360;
pub(crate) const ER_NO_DEFAULT_FOR_FIELD: u16 = 1364;
pub(crate) const ER_DIVISION_BY_ZERO: u16 = 1365;
pub(crate) const ER_TRUNCATED_WRONG_VALUE_FOR_FIELD: u16 = 1366;
pub(crate) const ER_ILLEGAL_VALUE_FOR_TYPE: u16 = 1367;
pub(crate) const ER_VIEW_CHECK_FAILED: u16 = 1369;
pub(crate) const ER_PROCACCESS_DENIED_ERROR: u16 = 1370;
/// The errors from here to `ER_XAER_RMERR` are all refusals of an XA statement.
pub(crate) const ER_XAER_NOTA: u16 = 1397;
pub(crate) const ER_XAER_RMFAIL: u16 = 1399;
pub(crate) const ER_XAER_OUTSIDE: u16 = 1400;
pub(crate) const ER_XAER_RMERR: u16 = 1401;
pub(crate) const ER_XA_RBROLLBACK: u16 = 1402;
pub(crate) const ER_DATA_TOO_LONG: u16 = 1406;
pub(crate) const ER_WRONG_VALUE_FOR_TYPE: u16 = 1411;
pub(crate) const ER_TABLE_DEF_CHANGED: u16 = 1412;
pub(crate) const ER_SP_NO_RETSET: u16 = 1415;
pub(crate) const ER_CANT_CREATE_GEOMETRY_OBJECT: u16 = 1416;
pub(crate) const ER_TOO_BIG_PRECISION: u16 = 1426;
pub(crate) const ER_XAER_DUPID: u16 = 1440;
pub(crate) const ER_DATETIME_FUNCTION_OVERFLOW: u16 = 1441;
pub(crate) const ER_CANT_UPDATE_USED_TABLE_IN_SF_OR_TRG: u16 = 1442;
pub(crate) const ER_ROW_IS_REFERENCED_2: u16 = 1451;
pub(crate) const ER_NO_REFERENCED_ROW_2: u16 = 1452;
pub(crate) const ER_MAX_PREPARED_STMT_COUNT_REACHED: u16 = 1461;
pub(crate) const ER_AUTOINC_READ_FAILED: u16 = 1467;
pub(crate) const ER_NON_INSERTABLE_TABLE: u16 = 1471;
pub(crate) const ER_PLUGIN_IS_NOT_LOADED: u16 = 1524;
pub(crate) const ER_WRONG_VALUE: u16 = 1525;
pub(crate) const ER_NO_PARTITION_FOR_GIVEN_VALUE: u16 = 1526;
/// Neither server still uses this number, and MariaDB has dropped its symbol.
pub(crate) const ER_FOREIGN_DUPLICATE_KEY_OLD_UNUSED: u16 = 1557;
pub(crate) const ER_DUP_ENTRY_WITH_KEY_NAME: u16 = 1586;
pub(crate) const ER_NO_PARTITION_FOR_GIVEN_VALUE_SILENT: u16 = 1591;
pub(crate) const ER_XA_RBTIMEOUT: u16 = 1613;
pub(crate) const ER_XA_RBDEADLOCK: u16 = 1614;
pub(crate) const ER_NEED_REPREPARE: u16 = 1615;
pub(crate) const ER_TOO_MANY_CONCURRENT_TRXS: u16 = 1637;
pub(crate) const ER_SIGNAL_EXCEPTION: u16 = 1644;
pub(crate) const ER_DATA_OUT_OF_RANGE: u16 = 1690;
pub(crate) const ER_ACCESS_DENIED_NO_PASSWORD_ERROR: u16 = 1698;
pub(crate) const ER_UNDO_RECORD_TOO_BIG: u16 = 1713;
pub(crate) const ER_ROW_DOES_NOT_MATCH_GIVEN_PARTITION_SET: u16 = 1748;
pub(crate) const ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION: u16 = 1792;
pub(crate) const ER_TABLESPACE_MISSING: u16 = 1812;
pub(crate) const ER_MUST_CHANGE_PASSWORD: u16 = 1820;
pub(crate) const ER_MALFORMED_PACKET: u16 = 1835;
pub(crate) const ER_READ_ONLY_MODE: u16 = 1836;
pub(crate) const ER_MUST_CHANGE_PASSWORD_LOGIN: u16 = 1862;

// These numbers are those of MySQL.

pub(crate) const ER_QUERY_TIMEOUT: u16 = 3024;
pub(crate) const ER_SERVER_OFFLINE_MODE: u16 = 3032;
pub(crate) const ER_GIS_DATA_WRONG_ENDIANESS: u16 = 3055;
/// The errors from here to `ER_INVALID_GEOJSON_UNSPECIFIED` are all about GeoJSON.
pub(crate) const ER_INVALID_JSON_DATA: u16 = 3069;
pub(crate) const ER_INVALID_GEOJSON_UNSPECIFIED: u16 = 3072;
/// A table does not meet the requirements of Group Replication.
pub(crate) const ER_BEFORE_DML_VALIDATION_ERROR: u16 = 3098;
pub(crate) const ER_ACCOUNT_HAS_BEEN_LOCKED: u16 = 3118;
/// The errors from here to `ER_JSON_DOCUMENT_NULL_KEY` are all about JSON documents and paths.
pub(crate) const ER_INVALID_JSON_TEXT: u16 = 3140;
pub(crate) const ER_JSON_DOCUMENT_NULL_KEY: u16 = 3158;
pub(crate) const ER_SECURE_TRANSPORT_REQUIRED: u16 = 3159;
pub(crate) const ER_LOCK_NOWAIT: u16 = 3572;
pub(crate) const ER_WRONG_SRID_FOR_COLUMN: u16 = 3643;
pub(crate) const ER_REGEXP_TIME_OUT: u16 = 3699;
pub(crate) const ER_TABLE_WITHOUT_PK: u16 = 3750;
pub(crate) const ER_CHECK_CONSTRAINT_VIOLATED: u16 = 3819;
pub(crate) const ER_CANNOT_CONVERT_STRING: u16 = 3854;
/// The errors from here to `ER_WRONG_MVI_VALUE` are all about values that an index on JSON rejects.
pub(crate) const ER_INVALID_JSON_VALUE_FOR_FUNC_INDEX: u16 = 3903;
pub(crate) const ER_JSON_VALUE_OUT_OF_RANGE_FOR_FUNC_INDEX: u16 = 3904;
pub(crate) const ER_FUNCTIONAL_INDEX_DATA_IS_TOO_LONG: u16 = 3907;
pub(crate) const ER_WRONG_MVI_VALUE: u16 = 3908;
pub(crate) const ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK: u16 = 3955;
pub(crate) const ER_IMPOSSIBLE_STRING_CONVERSION: u16 = 3988;
pub(crate) const ER_INVALID_CAST: u16 = 3998;
pub(crate) const ER_CLIENT_INTERACTION_TIMEOUT: u16 = 4031;
pub(crate) const ER_XA_TEMP_TABLE: u16 = 4091;
pub(crate) const ER_DATA_INCOMPATIBLE_WITH_VECTOR: u16 = 6136;
pub(crate) const ER_TO_VECTOR_CONVERSION: u16 = 6138;

// These numbers are those of MariaDB.

pub(crate) const ER_CONNECTION_KILLED: u16 = 1927;
pub(crate) const ER_NO_SUCH_TABLE_IN_ENGINE: u16 = 1932;
pub(crate) const ER_STATEMENT_TIMEOUT: u16 = 1969;
pub(crate) const ER_CONSTRAINT_FAILED: u16 = 4025;
/// The errors from here to `ER_JSON_ESCAPING` are all about the syntax of JSON.
pub(crate) const ER_JSON_NOT_JSON_CHR: u16 = 4036;
pub(crate) const ER_JSON_ESCAPING: u16 = 4039;
pub(crate) const ER_UNKNOWN_SEQUENCES: u16 = 4091;
pub(crate) const ER_USER_IS_BLOCKED: u16 = 4150;
/// MariaDB calls this `ER_ACCOUNT_HAS_BEEN_LOCKED`, which has another number in MySQL.
pub(crate) const MARIADB_ER_ACCOUNT_HAS_BEEN_LOCKED: u16 = 4151;
