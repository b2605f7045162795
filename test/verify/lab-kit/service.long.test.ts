import { describe, expect, test, vi } from 'vitest';
import type { Failure } from '../../../lab/cluster/failure.ts';
import { describeCause, describeFailure, WORDS } from '../../../lab/words/words.ts';
import { readText } from '../../../ui/engine/log-file.ts';
import { isSound } from '../../../ui/engine/verdict.ts';
import { IS_PROOF, sampledInCi } from '../../support/proof.ts';
import { ALL_DESIGNS } from './correct-variants.ts';
import { NO_FLUSH } from './guide-rules.ts';
import {
  CORRECT_SERVICES,
  LOCAL_READ,
  MISTAKEN_ENTRIES,
  NEW_ID,
  SECOND_SERVICE,
  SERVICE_BUGS,
} from './service-bugs.ts';
import { namesOf, SERVICE_SCENARIOS, serviceResult } from './services.ts';
import type { Edit } from './student-bugs.ts';

vi.setConfig({ testTimeout: 300_000 });

const ALL = SERVICE_SCENARIOS.map(({ name }) => name);
/** The scenarios under load take most of the time. CI runs the hardest of each part. */
const names = sampledInCi(ALL, name => !name.startsWith('load-') || name.includes('shared'));

describe('part 3 passes', () => {
  test("the lab's service on a Raft with empty entries, batches and pipelining", async () => {
    expect(await serviceResult({ raftEdits: ALL_DESIGNS, names })).toMatchObject({ failure: null });
  });

  test('a service of another design', async () => {
    expect(await serviceResult({ file: SECOND_SERVICE, names })).toMatchObject({ failure: null });
  });

  test.each(Object.entries(CORRECT_SERVICES))('a service with %s', async (_, edits) => {
    const few = [
      'leader-cut-off',
      'deposed-leader',
      'leads-again',
      'equal-operations',
      'minority-waits',
      'snapshot-skips-request',
      'small-snapshot',
    ];
    const result = await serviceResult({
      edits,
      names: sampledInCi(ALL, one => few.includes(one)),
    });
    expect(result).toMatchObject({ failure: null });
  });
});

// The proof also runs the scenarios before the bug's own, none of which may fail.
test.each(SERVICE_BUGS)('the lab names the bug: $name', async ({ edits, scenario, named }) => {
  const result = await serviceResult({ edits, names: sampledInCi(ALL, one => one === scenario) });
  const failure = result.failure!;
  expect([result.scenario, namesOf(failure)]).toEqual([scenario, named]);
  expect(failure.isInService).toBe(true);
  expect(failure.operations?.length ?? 0).toBeLessThanOrEqual(3);
  for (const words of Object.values(WORDS)) {
    const text = describeFailure(words, failure) + describeCause(words, failure);
    expect(text, 'each placeholder is filled').not.toMatch(/\{\w+\}/);
  }
});

test.each(MISTAKEN_ENTRIES)('with each seed and timeout: $name', async bug => {
  for (const ms of [200, 2000]) {
    const edits: Edit[] = [...bug.edits, ['TIMEOUT_MS = 500', `TIMEOUT_MS = ${ms}`]];
    for (let seed = 1; seed <= (IS_PROOF ? 100 : 3); seed++) {
      const { failure } = await serviceResult({ edits, names: [bug.scenario], firstSeed: seed });
      expect(namesOf(failure), `seed ${seed}, ${ms} ms`).toBe(bug.named);
    }
  }
});

test.each(MISTAKEN_ENTRIES.slice(0, 2))('on a Raft with empty entries too: $name', async bug => {
  const run = { edits: bug.edits, raftEdits: ALL_DESIGNS, names: [bug.scenario] };
  expect(namesOf((await serviceResult(run)).failure)).toBe(bug.named);
});

test.each<[string, string, Edit]>([
  [
    'writeRepeated duplicateExecuted',
    'lost-replies',
    ['last === undefined || requestId > last.requestId', 'true'],
  ],
  [
    'writeMissing localRead',
    'stale-leader',
    [
      'if (this.batch.push',
      "if (request.kind === 'get') return { ok: true, value: this.state.data.$x ?? '' }; if (this.batch.push",
    ],
  ],
])('the lab finds the cause in a service with batches too: %s', async (named, name, edit) => {
  const { failure } = await serviceResult({ file: SECOND_SERVICE, edits: [edit], names: [name] });
  expect(namesOf(failure)).toBe(named);
});

test.each<[string, string, readonly Edit[]]>([
  ['tooSlow slowRaft', 'write-latency', [NO_FLUSH]],
  ['logNotSaved', 'one-client', [['if (entries.length > 0) this.#save();', '']]],
  ['commitStalled', 'one-client', [['      this.#advanceCommit();', '']]],
  [
    'snapshotNotKept',
    'write-latency-snapshots',
    [['if (index > this.lastIncludedIndex) this', 'if (false) this']],
  ],
  [
    'snapshotWrong',
    'catch-up-by-snapshot',
    [['this.#applySnapshot(args.data)', "this.#applySnapshot('{}')"]],
  ],
])('a mistake of the Raft is not blamed on the service: %s', async (named, name, raftEdits) => {
  const { failure } = await serviceResult({ raftEdits, names: [name] });
  expect(namesOf(failure)).toBe(named);
  expect(failure!.isInService).toBeUndefined();
});

test.each<[string, RegExp, Edit]>([
  ['an exception in apply()', /TypeError.*raft\.ts:\d+/, ['this.#execute(request);', 'null.x;']],
  [
    'a rejection after start()',
    /TypeError.*raft\.ts:\d+/,
    ['if (!isLeader)', 'void (async () => { await null; null.x; })(); if (!isLeader)'],
  ],
  [
    'a command that is no string',
    /start\(\).command of S\d is \{/,
    ['JSON.stringify(request)', 'request'],
  ],
  [
    'a reply without ok',
    /handle\(\).ok of S\d is undefined/,
    ['return { ok: false };', 'return {};'],
  ],
  ['a server that does not exist', /call\(server\) of C0 is 3/, ['% servers.length', '']],
  [
    'a loop of start()',
    /S\d is in an endless loop/,
    ['if (!isLeader)', "for (;;) this.#host.start(''); if (!isLeader)"],
  ],
])('the lab reports %s', async (_, text, edit) => {
  const { failure } = await serviceResult({ edits: [edit], names: ['one-client'] });
  expect(describeFailure(WORDS.en, failure!)).toMatch(text);
  expect(failure!.isInService).toBe(true);
});

describe('a recording', () => {
  const record = ({ kind }: Failure): string => kind;

  test('of a passed run is sound, and is the same run as without a recorder', async () => {
    const run = { names: ['retry-after-catch-up'] };
    const { recording, hash } = await serviceResult({ ...run, record });
    expect(isSound(readText(recording!, '').finding)).toBe(true);
    expect((await serviceResult(run)).hash).toBe(hash);
  });

  test.each([
    [LOCAL_READ, ['append("list", "0.after;")', 'get("list") → "…"']],
    [NEW_ID, ['append("list", "a;")', 'get("list") → "a;a;a;a;"']],
  ])('has the operations that show the failure: %#', async ({ edits, scenario }, texts) => {
    const { recording } = await serviceResult({ edits, names: [scenario], record });
    const { finding } = readText(recording!, '');
    expect(finding.broken!.step).toBe(finding.steps);
    expect(finding.operations.map(({ text }) => text)).toEqual(texts);
    expect(finding.operations.map(({ isWrong }) => isWrong)).toEqual([false, true]);
  });
});
