// Checks the fields of a message between a guest and its leader before any code relies on them. Unknown fields are
// allowed, because a later release may add some.

type Check = (value: unknown) => boolean;
type Shape = Readonly<Record<string, Check>>;

const whole: Check = value => Number.isSafeInteger(value) && (value as number) >= 0;
const number: Check = value => typeof value === 'number' && !Number.isNaN(value);
const string: Check = value => typeof value === 'string';
const boolean: Check = value => typeof value === 'boolean';

function oneOf(...allowed: unknown[]): Check {
  return value => allowed.includes(value);
}

function optional(check: Check): Check {
  return value => value === undefined || check(value);
}

function nullable(check: Check): Check {
  return value => value === null || check(value);
}

function listOf(check: Check): Check {
  return value => Array.isArray(value) && value.every(check);
}

function byNodeId(check: Check): Check {
  return value =>
    value instanceof Map && [...value].every(([id, item]) => whole(id) && check(item));
}

function object(shape: Shape): Check {
  const fields = Object.entries(shape);
  return value =>
    typeof value === 'object' &&
    value !== null &&
    fields.every(([name, check]) => check(Reflect.get(value, name)));
}

/** An object whose field `tag` names its shape. */
function union(tag: string, shapes: Readonly<Record<string, Shape>>): Check {
  const checks = new Map(Object.entries(shapes).map(([name, shape]) => [name, object(shape)]));
  return value =>
    typeof value === 'object' && value !== null && !!checks.get(Reflect.get(value, tag))?.(value);
}

const nodeIds = listOf(whole);
const instance = object({ zone: string, since: number, version: number, host: optional(string) });
const members = byNodeId(object({ address: string, birth: whole, instance: optional(instance) }));
const membership = object({
  index: whole,
  config: object({ voters: nodeIds, outgoing: nodeIds, learners: nodeIds, learnersNext: nodeIds }),
  cluster: whole,
  members,
  wishes: members,
  guests: members,
  origin: nullable(object({ birth: whole, index: whole })),
  formats: whole,
});
/** The content of the command is from the leader's log, and is trusted as a replica trusts its own log. */
const command = object({ kind: string, order: object({}) });
const request = union('do', {
  propose: {},
  read: {
    query: optional(object({ map: string, key: optional(string), after: optional(string) })),
    lockTtlMs: optional(number),
  },
  openSession: {},
  proposeInSession: { session: whole, sequence: whole },
  closeSession: { session: whole },
});

export const isValidGuestMessage = union('kind', {
  here: { pageIndex: whole, lacksTables: boolean },
  call: { id: string, request, timeoutMs: number },
  clientCall: { id: string, request, timeoutMs: number },
  news: {
    term: whole,
    founded: whole,
    after: whole,
    notes: listOf(object({ index: whole, term: whole, note: command })),
    page: nullable(membership),
  },
  tables: { index: whole },
  applied: {
    id: string,
    index: whole,
    term: whole,
    sharedIndex: whole,
    lockTerms: optional(object({ waitMs: number, ttlMsMax: nullable(number) })),
  },
  failed: { id: string, code: string, outcome: oneOf('not-applied', 'unknown'), text: string },
  tooLarge: {},
  leaseQuestion: { askedAt: number },
  leaseAnswer: {
    askedAt: number,
    freshMs: number,
    grantTtlMs: whole,
    lockWaitMs: nullable(whole),
    replaced: listOf(whole),
  },
});
