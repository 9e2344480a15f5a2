//! Asks what row-level security allows our role, in a target table or in one of our own.

/// Returns our role, and the commands of the policies that can let it access a row. A restrictive policy
/// allows nothing by itself, and a policy without USING allows only new rows. The role 0 is PUBLIC.
pub(crate) const ALLOWED_COMMANDS: &str = "
    SELECT current_user::text, ARRAY(
        SELECT CASE WHEN p.polqual IS NULL THEN 'a' ELSE p.polcmd::text END
          FROM pg_catalog.pg_policy p
         WHERE p.polrelid = $1 AND p.polpermissive
           AND (p.polqual IS NOT NULL OR (p.polwithcheck IS NOT NULL AND p.polcmd IN ('a', '*')))
           AND EXISTS (SELECT FROM UNNEST(p.polroles) AS r (oid)
                        WHERE CASE WHEN r.oid = 0 THEN true ELSE pg_has_role(r.oid, 'USAGE') END))";
