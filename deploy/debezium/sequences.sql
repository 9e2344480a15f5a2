-- Prints the statements that give a copy the positions of these sequences. See docs/guides/cutover.md.
SELECT format('SELECT setval(%L, %s);', format('%I.%I', schemaname, sequencename), last_value)
  FROM pg_sequences
 WHERE last_value IS NOT NULL;
