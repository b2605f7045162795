// Chooses the schema of a store that a URL names. The environment is the URL's `schema`, or else the first schema of the
// search path. Each environment has a schema of its own for Kontiki's tables, which the application's migrations leave
// alone. Rows that exist elsewhere, as those of 0.5 do, stay in use until an operator moves them.

import { createHash } from 'node:crypto';
import type { Row } from './system-postgres-queue.ts';
import { identifier, literal, type TableLocator } from './system-postgres-store.ts';

export interface SchemaChoice {
  readonly service: string;
  /** The URL's parameter `schema`. */
  readonly schema: string | undefined;
  /** Puts a new store where 0.5 looks for it. */
  readonly keepsRollback: boolean;
  readonly warn: (text: string) => void;
}

type Ask = (sql: string) => Promise<Row[]>;

/** A schema that may have the tables. */
interface Place {
  readonly schema: string;
  /** The schema of each table that is found there. They differ only for the search path. */
  readonly tables: ReadonlyMap<string, string>;
  readonly isSearchPath: boolean;
  readonly isReadable: boolean;
  readonly canCreate: boolean;
  hasRows: boolean;
  /** The environment that the service's rows are known to belong to. */
  owner: string | null;
}

interface Survey {
  readonly environment: string;
  readonly own: Place;
  readonly searchPath: Place;
  /** In the order of preference. */
  readonly candidates: readonly Place[];
  /** The schemas of other environments on the search path, and of `public`. */
  readonly others: readonly Place[];
}

const LEASES = 'kontiki_leases';
const CHECKPOINTS = 'kontiki_checkpoints';
/** A process that gets the lease later than this has been a standby, and may belong to another environment. */
const CLAIM_MS_MAX = 10 * 60_000;

export class SchemaLocator implements TableLocator {
  /** Whether the search path has checkpoints that `postgresStore(pool)` may have saved. */
  seesCheckpoints = false;
  readonly #choice: SchemaChoice;
  readonly #warned = new Set<string>();
  #found: { readonly survey: Survey; readonly place: Place } | null = null;
  #claimUntil: number | null = null;
  #mustClaim = false;

  constructor(choice: SchemaChoice) {
    this.#choice = choice;
  }

  async locate(ask: Ask, tables: readonly string[]): Promise<string | null> {
    const { survey, place } = this.#found ?? (await this.#find(ask, tables));
    this.#found = { survey, place };
    if (this.#mustClaim && place.owner === null && place.tables.has(LEASES)) {
      const value = JSON.stringify({ version: 1, schema: survey.environment });
      const row = `${literal(ownerKey(this.#choice.service))}, 1, ${literal(value)}`;
      await ask(`INSERT INTO ${nameIn(place, LEASES)} VALUES (${row}) ON CONFLICT DO NOTHING`);
      place.owner = survey.environment;
    }
    return place.isSearchPath ? null : place.schema;
  }

  forget(): void {
    this.#found = null;
  }

  onLeaseSaved(): void {
    this.#mustClaim =
      this.#found?.place !== this.#found?.survey.own && performance.now() < this.#claimUntil!;
  }

  async #find(ask: Ask, tables: readonly string[]) {
    const survey = await surveyOf(ask, tables, this.#choice);
    const { own, searchPath } = survey;
    this.seesCheckpoints = searchPath.isReadable && searchPath.tables.has(CHECKPOINTS);
    const place = choose(survey, this.#choice.keepsRollback);
    if (place === own && own.tables.size === 0) {
      // IF NOT EXISTS would need the right to create schemas even if this one exists.
      await ask(`DO $$ BEGIN IF to_regnamespace('${identifier(own.schema)}') IS NULL THEN CREATE SCHEMA ${identifier(own.schema)}; END IF;
        EXCEPTION WHEN duplicate_schema OR unique_violation THEN NULL; END $$`);
    }
    for (const text of warningsOf(survey, place, this.#choice.service, tables)) {
      if (!this.#warned.has(text)) this.#choice.warn(text);
      this.#warned.add(text);
    }
    this.#claimUntil ??= performance.now() + CLAIM_MS_MAX;
    this.#mustClaim = false;
    return { survey, place };
  }
}

/**
 * The name of an environment's own schema, which is a stored format. It is never `kontiki`, which a role of that name would
 * have first on its search path.
 */
export function ownSchemaOf(environment: string): string {
  if (/^[\w-]{1,55}$/.test(environment)) return `kontiki_${environment}`;
  const hash = createHash('sha256').update(environment).digest('hex').slice(0, 12);
  return `kontiki_${environment.replace(/[^\w-]/g, '_').slice(0, 40)}_${hash}`;
}

/** The key of the row in kontiki_leases that names the environment. No name of a service has a control character. */
function ownerKey(service: string): string {
  return `${service}\nschema`;
}

function choose(survey: Survey, keepsRollback: boolean): Place {
  const { environment, own, searchPath, candidates } = survey;
  const isFree = ({ owner }: Place): boolean => owner === null || owner === environment;
  const used = candidates.find(place => place.hasRows && isFree(place));
  if (used !== undefined) return used;
  // Tables that can't be read may have the rows. Those of another environment's schema belong to its role.
  const hidden = candidates.find(
    place => !place.isReadable && (place === own || place.schema === environment),
  );
  if (hidden !== undefined) {
    throw new Error(
      `the database role may not read Kontiki's tables in the schema ${identifier(hidden.schema)}. Grant it USAGE on that schema, and SELECT, INSERT, UPDATE and DELETE on its tables kontiki_*`,
    );
  }
  const place = [...(keepsRollback ? [searchPath] : []), ...candidates].find(
    one => isFree(one) && one.isReadable && (one.canCreate || one.tables.has(LEASES)),
  );
  if (place !== undefined) return place;
  throw new Error(
    `the database role can't create a place for Kontiki's tables. As an administrator, run CREATE SCHEMA ${identifier(own.schema)} AUTHORIZATION followed by the name of that role`,
  );
}

function warningsOf(
  { environment, own, candidates, others }: Survey,
  place: Place,
  service: string,
  tables: readonly string[],
): string[] {
  const name = JSON.stringify(service);
  const warnings: string[] = [];
  if (place !== own) {
    const risk =
      place.schema === environment
        ? 'where a tool such as `drizzle-kit push` can drop it'
        : `not in that of this environment, ${identifier(environment)}. Another environment with the same name may share it, and run its jobs`;
    const before = own.canCreate ? '' : 'let the role create schemas, ';
    warnings.push(
      `the state of ${name} is in the schema ${identifier(place.schema)}, ${risk}. When you need no rollback to 0.5, ${before}stop all replicas, and move it as the same database role: ${moveSql(place, own, service, tables)}`,
    );
  }
  for (const other of [...candidates, ...others]) {
    if (other.schema === place.schema) continue;
    const isUnowned = other.hasRows && other.owner === null && candidates.includes(other);
    if (place.hasRows ? !isUnowned : !other.hasRows && other.isReadable) continue;
    const whose = other.owner === null ? '' : ` of the environment ${identifier(other.owner)}`;
    warnings.push(
      place.hasRows
        ? `${name} uses its state in the schema ${identifier(place.schema)}, and has another in ${identifier(other.schema)}. If replicas of 0.5 in this environment use that one, each job runs twice: update them.`
        : `${name} starts with a new store in the schema ${identifier(place.schema)}, and does not use the state${whose} in ${identifier(other.schema)}. That is right for a new environment. Otherwise see docs/reference/join-cluster.md#the-schema`,
    );
  }
  return warnings;
}

/** One transaction. A table may be missing, because a store creates each when it first needs it. */
function moveSql(from: Place, to: Place, service: string, tables: readonly string[]): string {
  const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;
  const target = identifier(to.schema);
  const sources = tables.map(table => quoted(nameIn(from, table)));
  const move = [
    `CREATE %4$s TABLE IF NOT EXISTS ${target}.%2$I (LIKE %1$s INCLUDING ALL)`,
    `WITH moved AS (DELETE FROM %1$s WHERE service = %3$L RETURNING *) INSERT INTO ${target}.%2$I SELECT * FROM moved`,
  ].join('; ');
  return [
    'DO $move$ DECLARE t record; BEGIN',
    `IF to_regnamespace('${target}') IS NULL THEN CREATE SCHEMA ${target}; END IF;`,
    `FOR t IN SELECT oid::regclass AS source, relname, CASE relpersistence WHEN 'u' THEN 'UNLOGGED' END AS kind FROM pg_class WHERE oid IN (SELECT to_regclass(unnest(ARRAY[${sources.join(', ')}]))) LOOP`,
    `EXECUTE format('${move}', t.source, t.relname, ${quoted(service)}, t.kind);`,
    `END LOOP; DELETE FROM ${nameIn(from, LEASES)} WHERE split_part(service, chr(10), 1) = ${quoted(service)}; END $move$;`,
  ].join(' ');
}

function nameIn({ schema, tables }: Place, table: string): string {
  return `${identifier(tables.get(table) ?? schema)}.${table}`;
}

async function surveyOf(
  ask: Ask,
  tables: readonly string[],
  choice: SchemaChoice,
): Promise<Survey> {
  const [session] = await ask(`
    SELECT current_setting('search_path') AS setting, current_user::text AS role, to_json(current_schemas(false))::text AS path,
      has_database_privilege(current_database(), 'CREATE')::text AS creates`);
  const path: string[] = JSON.parse(String(session!['path']));
  const environment =
    choice.schema ?? firstSchema(String(session!['setting']), String(session!['role']), path);
  const otherNames = [...new Set([...path, 'public'])].filter(name => name !== environment);
  const names = [ownSchemaOf(environment), environment, ...path, ...otherNames.map(ownSchemaOf)];
  const catalog = await ask(`
    SELECT nspname::text AS schema, relname::text AS name, has_schema_privilege(n.oid, 'CREATE')::text AS creates,
      (has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'))::text AS reads
    FROM pg_namespace n LEFT JOIN pg_class c ON relnamespace = n.oid AND relname IN ('${tables.join("', '")}')
    WHERE nspname IN (${names.map(name => `${literal(name)}::name`).join(', ')})`);
  const searchPath = { ...placeOf(catalog, path), isSearchPath: true };
  const existing = placeOf(catalog, [names[0]!]);
  const isMissing = !catalog.some(row => row['schema'] === existing.schema);
  const own = isMissing ? { ...existing, canCreate: session!['creates'] === 'true' } : existing;
  const named = environment === searchPath.schema ? [] : [placeOf(catalog, [environment])];
  const candidates = [own, ...named, searchPath];
  const others = otherNames.map(name => placeOf(catalog, [ownSchemaOf(name)]));
  await readRows(ask, [...candidates, ...others], choice.service);
  return { environment, own, searchPath, candidates, others };
}

/** A schema counts before it exists, because the application's migrations may create it later. `$user` rarely exists. */
function firstSchema(setting: string, role: string, path: readonly string[]): string {
  for (const [, quoted, plain] of setting.matchAll(/"((?:[^"]|"")+)"|([^\s,"]+)/g)) {
    const name = quoted?.replaceAll('""', '"') ?? plain!.toLowerCase();
    if (name !== '$user') return name;
    if (path.includes(role)) return role;
  }
  return 'public';
}

/** Like PostgreSQL, takes each table from the first of `schemas` that has it, and would create tables in the first. */
function placeOf(catalog: readonly Row[], schemas: readonly string[]): Place {
  const rows = schemas.flatMap(schema => catalog.filter(row => row['schema'] === schema));
  const found = rows.filter(
    row => row['name'] !== null && row === rows.find(({ name }) => name === row['name']),
  );
  const tables = new Map(found.map(row => [String(row['name']), String(row['schema'])]));
  const state = found.filter(({ name }) => name === LEASES || name === CHECKPOINTS);
  return {
    schema: tables.get(LEASES) ?? tables.get(CHECKPOINTS) ?? schemas[0] ?? '',
    tables,
    isSearchPath: false,
    isReadable: state.every(row => row['reads'] === 'true'),
    canCreate: rows[0]?.['creates'] === 'true',
    hasRows: false,
    owner: null,
  };
}

/** One statement, so that rows which are moved meanwhile are seen in one place or the other. */
async function readRows(ask: Ask, places: readonly Place[], service: string): Promise<void> {
  const selects = places.flatMap((place, i) => {
    const select = (table: string, key: string, owner: string): string[] =>
      place.isReadable && place.tables.has(table)
        ? [
            `SELECT '${i}' AS place, ${owner} AS owner FROM ${nameIn(place, table)} WHERE service = ${literal(key)}`,
          ]
        : [];
    return [
      ...select(LEASES, service, 'NULL::text'),
      ...select(CHECKPOINTS, service, 'NULL::text'),
      ...select(LEASES, ownerKey(service), "value::json->>'schema'"),
    ];
  });
  for (const row of selects.length === 0 ? [] : await ask(selects.join(' UNION ALL '))) {
    const place = places[Number(row['place'])]!;
    if (row['owner'] === null) place.hasRows = true;
    else place.owner = String(row['owner']);
  }
}
