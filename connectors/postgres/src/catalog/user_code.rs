//! Finds out whether writing a table can run code that a user has written. In doubt, the answer is yes.

use oncesink_sql::plan::TableMappingSection;

use super::Table;
use super::triggers::Route;

/// Defines `reached`, which has each table that a write to the relation `found` can change, and its
/// [`Route`].
/// `$4` is the schema of the dead letters.
pub(super) const REACHED_TABLES: &str = "
    WITH RECURSIVE reached (oid, route) AS (
        VALUES (found.oid, 'direct'),
               ((SELECT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                  WHERE c.relname = 'oncesink_dead_letters' AND n.nspname = $4::name), 'dead_letters')
        UNION
        SELECT next.* FROM reached r, LATERAL (
            SELECT i.inhrelid, r.route FROM pg_catalog.pg_inherits i WHERE i.inhparent = r.oid
            UNION ALL
            SELECT g.tgconstrrelid, 'cascade' FROM pg_catalog.pg_trigger g
             WHERE g.tgrelid = r.oid AND g.tgisinternal AND g.tgfoid::regproc::text ~ 'RI_FKey_(cascade|set)') next)";

/// Continues [`REACHED_TABLES`], and asks for any code besides triggers and policies.
///
/// Dependencies on built-in functions are not recorded, so a recorded one is on a user's function or operator.
/// Functions in C belong to extensions. The built-in functions that use a session's state are found by name.
pub(super) const RUNS_USER_CODE: &str = r"
    tree AS (SELECT ARRAY(SELECT oid FROM reached) AS oids),
    expressions (class, oid, sql) AS (
        SELECT d.tableoid, d.oid, pg_get_expr(d.adbin, d.adrelid) FROM pg_catalog.pg_attrdef d WHERE d.adrelid = found.oid
        UNION ALL SELECT 'pg_catalog.pg_class'::regclass::oid, found.oid, ''
        UNION ALL SELECT k.tableoid, k.oid, '' FROM pg_catalog.pg_constraint k
                   WHERE k.conrelid = ANY ((SELECT oids FROM tree)::oid[]) AND k.contype = 'c')
    SELECT EXISTS (SELECT FROM pg_catalog.pg_rewrite w WHERE w.ev_class = ANY ((SELECT oids FROM tree)::oid[]))
        OR EXISTS (SELECT FROM pg_catalog.pg_attribute a, pg_catalog.pg_type t, pg_catalog.pg_type e
                    WHERE a.attrelid = found.oid AND t.oid = a.atttypid AND e.oid = COALESCE(NULLIF(t.typelem, 0), t.oid)
                      AND e.typtype IN ('c', 'd'))
        OR EXISTS (SELECT FROM expressions WHERE sql ~ '\m(set_config|setseed|currval|lastval|pg_\w*advisory\w*)\(')
        OR EXISTS (SELECT FROM expressions x JOIN pg_catalog.pg_depend d ON d.classid = x.class AND d.objid = x.oid
                    WHERE d.refclassid = 'pg_catalog.pg_operator'::regclass
                       OR (d.refclassid = 'pg_catalog.pg_proc'::regclass
                           AND (SELECT p.probin IS NULL FROM pg_catalog.pg_proc p WHERE p.oid = d.refobjid)))";

/// Returns whether a mapping may run a trigger with unknown code, a rule, a policy, a domain or a function.
pub(crate) fn runs_user_code(table: &Table, section: &TableMappingSection) -> bool {
    let is_declared_harmless = |route: &Route| *route == Route::Cascade && section.has_harmless_triggers();

    table.row_security
        || table.runs_user_code
        || table.behaviour.may_run_unknown_trigger(section)
        || !table.indirect_triggers.iter().all(is_declared_harmless)
}

/// Returns whether writing a table may run a user's queries, even in triggers that are declared harmless.
pub(crate) fn may_run_queries(table: &Table) -> bool {
    table.row_security
        || table.runs_user_code
        || table.behaviour.triggers.iter().any(|trigger| !trigger.is_timestamp)
        || !table.indirect_triggers.is_empty()
}
