/**
 * A key column is *loose* if two equal values can differ in their text, as 1.0 and 1.00 do, or two cases in
 * `citext`. PostgreSQL marks the other types with a B-tree's support function 4, `equalimage`.
 */

/** SQL for the names of the loose columns in the unique indexes `i` that meet the condition. */
export function looseColumnsSql(condition: string): string {
  return `ARRAY(SELECT a.attname::text FROM pg_index i
    CROSS JOIN unnest(i.indkey::int2[], i.indclass::oid[], i.indcollation::oid[]) AS part (number, class, rules)
    JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = part.number
    JOIN pg_opclass o ON o.oid = part.class
    WHERE i.indisunique AND ${condition} AND (
      NOT EXISTS (SELECT FROM pg_amproc WHERE amprocfamily = o.opcfamily AND amproclefttype = o.opcintype AND amprocnum = 4)
      OR EXISTS (SELECT FROM pg_collation l WHERE l.oid = part.rules AND NOT l.collisdeterministic)))`;
}
