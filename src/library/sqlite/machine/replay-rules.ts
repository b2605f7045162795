// The rules that decide what an old entry does, by the cluster format in the applied state. A member that lags replays such
// entries with today's code, and must get the rows that its peers got from the old code. So these rules stay for good. A new
// rule goes into the entry instead (docs/adr/0016).

/** The first cluster format in which each rule holds. */
const FIRST_FORMAT = {
  /** Statistics are loaded after each change of the schema, and ANALYZE leaves out the tables of a full-text index. */
  schemaReloads: 9,
  /** A write may have a column named `rollback` after OR. */
  rollbackAsName: 10,
} as const;

export type ReplayRule = keyof typeof FIRST_FORMAT;

export function holdsIn(format: number, rule: ReplayRule): boolean {
  return format >= FIRST_FORMAT[rule];
}
