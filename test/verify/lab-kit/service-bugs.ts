// Mistakes in a key/value service, as edits of lab/reference/service.ts, and the failure by which the lab must name each.

import type { Cause, FailureKind } from '../../../lab/cluster/failure.ts';
import type { Edit } from './student-bugs.ts';

export const SERVICE = 'lab/reference/service.ts';
export const SECOND_SERVICE = 'test/verify/lab-kit/second-service.ts';

export interface ServiceBug {
  readonly name: string;
  /** The kind of the failure, and of its cause if it has one. */
  readonly named: FailureKind | `${FailureKind} ${Cause['kind']}`;
  /** The first scenario of the default run that fails. */
  readonly scenario: string;
  readonly edits: readonly Edit[];
}

function bug(
  name: string,
  named: ServiceBug['named'],
  scenario: string,
  ...edits: Edit[]
): ServiceBug {
  return { name, named, scenario, edits };
}

const START = 'const { index, isLeader } =';
const REFUSE = 'if (!isLeader) return { ok: false };';
const TIMEOUT = 'setTimeout(() => answer({ ok: false }), TIMEOUT_MS);';
const EXECUTE = 'this.#execute(request);';
const IS_OWN = 'own.clientId === request.clientId && own.requestId === request.requestId';
const IS_OLD = 'requestId <= (this.#executed.get(clientId) ?? 0)';
const WAS_EXECUTED = 'request.requestId <= (this.#executed.get(request.clientId) ?? 0)';
const RECORD = 'this.#executed.set(clientId, requestId);';
const IS_DUE = 'message.index - this.#snapshotIndex >= this.#host.snapshotEvery';
const RESTORE = 'const { values, executed } = JSON.parse(data);';
const CALL = 'const reply = await this.#host.call(this.#leader, request);';
const PUT = "if (kind === 'put') this.#values.set(key, value);";
const RESTORED = 'this.#executed = new Map(executed);';
const SAVE_VALUES = 'values: [...this.#values]';
const NEXT_SERVER = 'this.#leader = (this.#leader + 1) % servers.length;';

export const LOCAL_READ = bug(
  'a leader reads from its own state',
  'writeMissing localRead',
  'leader-cut-off',
  [
    START,
    `if (request.kind === 'get' && this.#host.status().isLeader) return { ok: true, value: this.#read(request) }; ${START}`,
  ],
);

export const NEW_ID = bug(
  'each retry has a new request id',
  'writeRepeated idsChanged',
  'lost-replies',
  [CALL, `request.requestId = ++this.#requestId; ${CALL}`],
);

/** Answers the requests whose indexes a snapshot covers. `own` is the waiting request. */
function answerCovered(ok: string): Edit {
  const reply = `{ ok: ${ok}, value: this.#read(own) }`;
  return [
    RESTORED,
    `${RESTORED} for (const { index: at, request: own, answer } of this.#waiters) if (at <= index) answer(${reply});`,
  ];
}

export const NO_TABLE_IN_SNAPSHOT = bug(
  'the snapshot lacks the table of duplicates',
  'writeRepeated tableNotRestored',
  'retry-after-restart',
  ['executed: [...this.#executed]', 'executed: []'],
);

const SAME_CONTENTS =
  'own.kind === request.kind && own.key === request.key && own.value === request.value';

/** Each takes another command at a request's index for that request. */
export const MISTAKEN_ENTRIES: readonly ServiceBug[] = [
  bug(
    'a server that leads confirms any command at the index',
    'writeMissing otherCommand',
    'leads-again',
    [IS_OWN, 'this.#host.status().isLeader'],
  ),
  ...['', 'clientId', 'requestId'].map(id =>
    bug(
      `the contents at the index are compared${id && `, and the ${id}`}`,
      'equalWriteMissing otherCommand',
      'equal-operations',
      [IS_OWN, `${SAME_CONTENTS}${id && ` && own.${id} === request.${id}`}`],
    ),
  ),
];

export const SERVICE_BUGS: readonly ServiceBug[] = [
  // Reads and replies.
  LOCAL_READ,
  bug('any server reads from its own state', 'writeMissing localRead', 'leader-crashes', [
    START,
    `if (request.kind === 'get') return { ok: true, value: this.#read(request) }; ${START}`,
  ]),
  bug('a write is answered when it is started', 'writeMissing answeredEarly', 'leader-cut-off', [
    REFUSE,
    `${REFUSE} if (request.kind !== 'get') return { ok: true };`,
  ]),
  bug('a follower acknowledges a write', 'writeMissing answeredWithoutEntry', 'shared-keys', [
    REFUSE,
    "if (!isLeader) return { ok: request.kind !== 'get' };",
  ]),
  bug('any command at the index is the reply', 'writeMissing otherCommand', 'deposed-leader', [
    IS_OWN,
    'true',
  ]),
  bug(
    'only the requestId at the index is compared',
    'writeMissing otherCommand',
    'deposed-leader',
    [IS_OWN, 'own.requestId === request.requestId'],
  ),
  bug('only the clientId at the index is compared', 'writeMissing otherCommand', 'deposed-leader', [
    IS_OWN,
    'own.clientId === request.clientId',
  ]),
  ...MISTAKEN_ENTRIES,
  bug('a request waits without a timeout', 'operationStuck waitsForLostEntry', 'leader-cut-off', [
    TIMEOUT,
    '',
  ]),
  bug(
    'apply() wakes no request',
    'operationStuck handlerNotWoken',
    'one-client',
    [TIMEOUT, ''],
    ['this.#waiters.add(waiter);', ''],
  ),
  bug(
    'a follower waits for an entry',
    'operationStuck waitsWithoutEntry',
    'one-client',
    [TIMEOUT, ''],
    [REFUSE, ''],
  ),
  bug('handle() polls for its result', 'tooSlow slowService', 'write-latency', [
    'resolve(reply);',
    'setTimeout(() => resolve(reply), 50);',
  ]),
  // Executing.
  bug(
    'an append to a new key begins with undefined',
    'valueNotWritten wrongExecution',
    'one-client',
    ["(this.#values.get(key) ?? '') + value", 'this.#values.get(key) + value'],
  ),
  bug('a get of a new key has no value', 'badValue', 'one-client', [
    "(this.#values.get(key) ?? '') : ''",
    "this.#values.get(key) : ''",
  ]),
  bug('a put appends', 'notLinearizable wrongExecution', 'one-client', [
    "if (kind === 'put') this.#values.set(key, value);",
    "if (kind === 'put') kind = 'append';",
  ]),
  bug('only the leader executes', 'writeMissing entryWithoutEffect', 'leader-crashes', [
    EXECUTE,
    `if (this.#host.status().isLeader) ${EXECUTE}`,
  ]),
  // Unusual strings.
  bug('a put of the empty string is ignored', 'notLinearizable emptyString', 'unusual-strings', [
    PUT,
    `if (value) ${PUT}`,
  ]),
  bug('the empty key is refused', 'operationStuck emptyString', 'unusual-strings', [
    START,
    `if (!request.key) return { ok: false }; ${START}`,
  ]),
  bug('the values are in a plain object', 'valueNotWritten inheritedKey', 'unusual-strings', [
    "(this.#values.get(key) ?? '') + value",
    "(Object.fromEntries(this.#values)[key] ?? '') + value",
  ]),
  bug(
    'a command is joined with |',
    'valueNotWritten commandEncoding',
    'unusual-strings',
    ['JSON.stringify(request)', "Object.values(request).join('|')"],
    [
      'JSON.parse(message.command)',
      "(([c, r, kind, key, value]) => ({ clientId: +c, requestId: +r, kind, key, value }))(message.command.split('|'))",
    ],
  ),
  bug('keys are trimmed', 'valueNotWritten commandEncoding', 'unusual-strings', [
    START,
    `request.key = request.key.trim(); ${START}`,
  ]),
  // Duplicates.
  bug('the table keeps 1,024 clients', 'writeRepeated clientForgotten', 'many-clients', [
    RECORD,
    `${RECORD} if (this.#executed.size > 1024) this.#executed.delete(this.#executed.keys().next().value);`,
  ]),
  NEW_ID,
  bug('there is no table of duplicates', 'writeRepeated duplicateExecuted', 'lost-replies', [
    RECORD,
    '',
  ]),
  bug(
    'only handle() looks for duplicates',
    'writeRepeated duplicateExecuted',
    'lost-replies',
    [IS_OLD, 'false'],
    [START, `if (request.kind !== 'get' && ${WAS_EXECUTED}) return { ok: true }; ${START}`],
  ),
  bug(
    'only the last request id is a duplicate',
    'writeRepeated oldDuplicateExecuted',
    'late-duplicates',
    ['requestId <= (', 'requestId === ('],
  ),
  bug(
    'the table has one id for all clients',
    'writeMissing entryWithoutEffect',
    'shared-keys',
    [IS_OLD, 'requestId <= (this.#executed.get(0) ?? 0)'],
    [RECORD, 'this.#executed.set(0, requestId);'],
  ),
  bug('a duplicate is not answered', 'operationStuck leaderRefuses', 'lost-replies', [
    EXECUTE,
    `if (${WAS_EXECUTED}) return; ${EXECUTE}`,
  ]),
  bug('a duplicate of a get has no value', 'writeMissing retriedGet', 'lost-replies', [
    START,
    `if (${WAS_EXECUTED}) return { ok: true, value: '' }; ${START}`,
  ]),
  // The client.
  bug('put() lacks an await', 'minorityAnswers notAwaited', 'minority-waits', [
    "await this.#send('put'",
    "this.#send('put'",
  ]),
  bug('append() lacks an await', 'writeMissing notAwaited', 'leader-crashes', [
    "await this.#send('append'",
    "this.#send('append'",
  ]),
  bug('all clients have one id', 'writeMissing idsReused', 'shared-keys', [
    'clientId: id,',
    'clientId: 0,',
  ]),
  bug('the request id stays the same', 'writeMissing idsReused', 'one-client', [
    'this.#requestId += 1;',
    'this.#requestId = 1;',
  ]),
  bug(
    'the client keeps a server that is down',
    'operationStuck leaderNotCalled',
    'leader-crashes',
    [NEXT_SERVER, `if (reply !== null) ${NEXT_SERVER}`],
  ),
  bug(
    'the client takes a loss for a success',
    'writeMissing returnedWithoutReply',
    'leader-crashes',
    [CALL, `${CALL} if (reply === null && kind !== 'get') return '';`],
  ),
  bug('the client does not retry after a loss', 'operationStuck clientIdle', 'leader-crashes', [
    CALL,
    `${CALL} if (reply === null) await new Promise(() => {});`,
  ]),
  bug('the client ignores a reply without a value', 'operationStuck successIgnored', 'one-client', [
    'if (reply?.ok)',
    'if (reply?.value)',
  ]),
  bug('the client trims the result', 'valueNotWritten resultChanged', 'unusual-strings', [
    'return reply.value!;',
    "return reply.value.replace('\\n', '');",
  ]),
  bug('the client never pauses', 'clientStorm', 'load-6-partitions', [
    'if (this.#leader === 0)',
    'if (false)',
  ]),
  // Snapshots and memory.
  NO_TABLE_IN_SNAPSHOT,
  bug(
    'a snapshot acknowledges the requests that it covers',
    'writeMissing answeredBySnapshot',
    'snapshot-skips-request',
    answerCovered('true'),
  ),
  bug(
    'a snapshot answers the gets that it covers',
    'writeMissing answeredBySnapshot',
    'snapshot-skips-request',
    answerCovered("own.kind === 'get'"),
  ),
  bug(
    'the snapshot has only the last 100 clients',
    'writeRepeated clientForgotten',
    'many-clients-snapshots',
    ['[...this.#executed]', '[...this.#executed].slice(-100)'],
  ),
  bug(
    'the snapshot separates a key from its value by =',
    'valueNotWritten snapshotEncoding',
    'unusual-strings-snapshots',
    [SAVE_VALUES, `${SAVE_VALUES}.map(pair => pair.join('='))`],
    ['new Map(values)', "new Map(values.map(pair => pair.split('=')))"],
  ),
  bug(
    'the snapshot is copied into a plain object',
    'writeMissing inheritedKey',
    'unusual-strings-snapshots',
    [SAVE_VALUES, 'values: Object.assign({}, Object.fromEntries(this.#values))'],
    ['new Map(values)', 'new Map(Object.entries(values))'],
  ),
  bug(
    'the restored table has strings as keys',
    'writeRepeated tableNotRestored',
    'retry-after-restart',
    ['new Map(executed)', 'new Map(Object.entries(Object.fromEntries(executed)))'],
  ),
  bug(
    'a running server keeps its old table',
    'writeRepeated tableNotRestored',
    'retry-after-catch-up',
    [
      'this.#executed = new Map(executed);',
      'this.#executed = new Map([...executed, ...this.#executed]);',
    ],
  ),
  bug(
    'a Map is written as JSON',
    'writeMissing stateNotRestored',
    'service-restarts',
    ['values: [...this.#values]', 'values: this.#values'],
    ['new Map(values)', 'new Map(Object.entries(values))'],
  ),
  bug(
    'only a new server restores a snapshot',
    'writeMissing stateNotRestored',
    'catch-up-by-snapshot',
    [RESTORE, `if (this.#values.size > 0) return; ${RESTORE}`],
  ),
  bug(
    'the snapshot is taken before its last entry is executed',
    'writeMissing stateNotRestored',
    'service-restarts',
    [EXECUTE, `if (${IS_DUE}) this.#save(message.index); ${EXECUTE}`],
  ),
  bug('the snapshot has the next index', 'snapshotAhead', 'write-latency-snapshots', [
    'snapshot(index,',
    'snapshot(index + 1,',
  ]),
  bug('only the leader takes snapshots', 'snapshotOverdue', 'write-latency-snapshots', [
    `if (${IS_DUE})`,
    `if (this.#host.status().isLeader && ${IS_DUE})`,
  ]),
  bug('each entry leads to a snapshot', 'snapshotTooSoon', 'write-latency-snapshots', [
    'message.index - this.#snapshotIndex',
    'message.index',
  ]),
  bug('snapshots have an interval of their own', 'snapshotNotDue', 'shared-keys', [
    'this.#host.snapshotEvery',
    '20',
  ]),
  bug(
    'the table keeps each request',
    'snapshotTooLarge',
    'small-snapshot',
    [IS_OLD, "this.#executed.has(clientId + '/' + requestId)"],
    [RECORD, "this.#executed.set(clientId + '/' + requestId, 1);"],
  ),
  bug('an answered request is not removed', 'memoryGrows', 'small-snapshot', [
    'this.#waiters.delete(waiter);',
    '',
  ]),
];

/** Other ways to write a correct service, at the limits that the guide states. */
export const CORRECT_SERVICES: Readonly<Record<string, readonly Edit[]>> = {
  'AbortSignal.timeout(), and answers from a restored table of duplicates': [
    [TIMEOUT, 'AbortSignal.timeout(TIMEOUT_MS).onabort = () => answer({ ok: false });'],
    answerCovered('own.requestId <= this.#executed.get(own.clientId)'),
  ],
  'the longest timeout and the shortest pause': [
    ['TIMEOUT_MS = 500', 'TIMEOUT_MS = 2000'],
    ['PAUSE_MS = 50', 'PAUSE_MS = 20'],
  ],
  'the shortest timeout and the longest pause': [
    ['TIMEOUT_MS = 500', 'TIMEOUT_MS = 200'],
    ['PAUSE_MS = 50', 'PAUSE_MS = 200'],
  ],
  'timers in the waiters, terms in place of ids, and snapshots from a timer': [
    [START, 'const { index, term, isLeader } ='],
    ['{ index, request, answer };', '{ index, term, answer };'],
    [TIMEOUT, `waiter.timer = ${TIMEOUT}`],
    ['request: own, answer }', 'term, answer }'],
    [IS_OWN, 'term === this.#host.status().term'],
    [
      'this.#host.snapshot(index, JSON.stringify(state));',
      'const data = JSON.stringify(state); setTimeout(() => this.#host.snapshot(index, data), 30);',
    ],
  ],
};
