import { readFileSync } from 'node:fs';
import { format } from 'node:util';
import { describe, expect, test } from 'vitest';
import {
  checkedCorrections,
  kindOf,
  type Meaning,
  wordsIn,
} from '../../../ui/engine/lines/corrections.ts';
import { partsOf } from '../../../ui/engine/lines/fields.ts';
import { readText } from '../../../ui/engine/log-file.ts';
import { TextReader } from '../../../ui/engine/text-lines.ts';
import { isSound } from '../../../ui/engine/verdict.ts';
import { DOUBTFUL, FAULTY, SOUND } from './students.ts';
import { election, type Line, printed, STYLES, write } from './styles.ts';

const read = (...lines: string[]) => readText(lines.join('\n'), '').finding;
const file = (name: string) =>
  read(readFileSync(`test/verify/playground/logs/${name}.txt`, 'utf8'));
const FIRST = [...election(0, 1, 1), ...write([[1, 101]], 0, 1)];

describe.each(Object.entries(STYLES))('a log in the style "%s"', (_, style) => {
  const of = (...run: Line[]) => read(printed(style, run));

  test('is sound when its run is, though a leader refuses a message of an older term', () => {
    const finding = of(
      ...FIRST,
      ...election(1, 2, 2),
      ['refuse', 1],
      ...write(
        [
          [1, 101],
          [2, 102],
        ],
        1,
        2,
      ),
    );
    expect(isSound(finding), JSON.stringify(finding)).toBe(true);
    expect(finding.servers).toBe(3);
  });

  test('with two leaders of a term names the second vote', () => {
    expect(of(...election(0, 1, 1), ...election(2, 1, 1))).toMatchObject({
      broken: { line: 6, text: 'S0 and S2 both lead term 1' },
      cause: { line: 5, kind: 'votedTwice', server: 'S1', about: ['S0', 'S2'] },
    });
  });

  test('with a leader that lacks a committed entry names the vote for it', () => {
    expect(of(['append', 2], ...FIRST, ...election(2, 2, 1))).toMatchObject({
      broken: { line: 11 },
      cause: { line: 10, kind: 'votedForStale' },
    });
  });

  test('with a commit that no majority had names that commit', () => {
    const alone = [...election(0, 1, 1), ...write([[1, 101]], 0)];
    expect(of(['append', 1], ['append', 2], ...alone, ...election(2, 2, 1))).toMatchObject({
      broken: { line: 10 },
      cause: { line: 7, kind: 'committedAlone' },
    });
  });
});

test("whole outputs of tests are read, with the tester's own lines", () => {
  expect(file('topics')).toMatchObject({ broken: { line: 28 }, cause: { line: 26, server: 'S0' } });
  expect(file('structs')).toMatchObject({ broken: { line: 16 }, cause: { line: 15 }, servers: 3 });
});

test.each([
  ['S2 term=3 role=leader rejects a vote, args.Term=2', { term: '3', role: 'leader' }],
  ['S2 received AppendEntries from S1 term=2', { carried: '2' }],
  ['S2 got reply with term 5, my term 3', { term: '3' }],
  ['S2 -> S0 sending log [{1 7}]', {}],
  ['S2 appends log [{1 7}]', {}],
  ['S2 failed to become leader', {}],
  ['S2 learns that S1 became leader', {}],
  ['S2 T4 leader is S1', { term: '4' }],
  ['S2 received entries term=2 log=[1 2]', { term: '2', log: '[1 2]' }],
  ['S2 became leader commit=1 term=2', { role: 'leader', commit: '1', term: '2' }],
  ['S2 appended to log term=2', { term: '2' }],
  ['S2 role=leader -> role=follower term=1 -> term=2', { role: 'follower', term: '2' }],
  ['T1 term=2 role=leader', { server: 'T1', term: '2', role: 'leader' }],
  ['NODE1 term=2', { server: 'NODE1', term: '2' }],
  ['S2 vote=T3 term=2', { vote: 'T3', term: '2' }],
  ['S2 log=1,1,2', { log: '1,1,2' }],
  ['S2 log=[1:server=a 1:role=leader 1:T4]', { log: '[1:server=a 1:role=leader 1:T4]' }],
  ['S2 received entry=1:1:commit=4 term=2', { entry: '1:1:commit=4', term: '2' }],
  ['S2 got votes role=leader commit=0 term=2', { role: 'leader', commit: '0', term: '2' }],
  ['S2 requests vote for 2', {}],
  ['S2 lastLogTerm 4, last log term 4, leaderCommit 9, leader commit=9', {}],
])('"%s" tells of its server only what is its own', (line, fields) => {
  const parts = Object.fromEntries(partsOf(line).map(({ field, value }) => [field, value]));
  expect(parts).toEqual({ server: 'S2', ...fields });
});

test.each([
  ['committedAlone', 5, ['S1 log=[1:a]', 'S1 commit=1', 'S2 log=[]', 'S3 log=[]']],
  [
    'committedOld',
    8,
    [
      'S1 log=[1:a]',
      'S1 term=2 role=candidate',
      'S1 role=leader',
      'S2 term=2 log=[1:a]',
      'S1 commit=1',
    ],
  ],
  ['votedForStale', 6, ['S1 log=[1:a]', 'S2 term=2 role=candidate vote=S2', 'S1 term=2 vote=S2']],
])('a broken rule that has done no harm yet is named: %s', (kind, line, lines) => {
  const start = ['S1 term=1 role=leader', 'S2 term=1 role=follower', 'S3 term=1 role=follower'];
  const finding = read(...start.map(first => `${first} vote=S1 log=[] commit=0`), ...lines);
  expect(finding).toMatchObject({ broken: null, cause: { kind, line } });
  expect(isSound(finding)).toBe(false);
});

test.each(Object.entries(SOUND))('a sound run is not accused: %s', (_, log) => {
  expect(read(log)).toMatchObject({ broken: null, cause: null });
});

test.each(Object.entries(FAULTY))('a fault is found at its line: %s', (_, log) => {
  expect(read(log).broken?.line).toBe(log.split('\n').length);
});

test.each(Object.entries(DOUBTFUL))('a faulty run is not green: %s', (_, log) => {
  expect(isSound(read(log))).toBe(false);
});

const ELECTED = '[0] became leader in term 1';

test.each([
  '[1] got heartbeat, now leader is 0, term 1',
  '[1] term 1, now leader: S0',
  '[1] switches to new leader 0 in term 1',
  '[1] switch to new leader, term 1',
  '[1] elected leader = 0, term 1',
  "[1] now leader's term 1",
  '[1] term 1 leader(0)',
  '[1] term 1 leader -> 0',
  '[1] 0 became leader in term 1',
  '[1] knows 0 won the election, term 1',
  '[1] term 1: candidate 0 is now leader',
  '[1] heartbeat from 0, who is now leader, term 1',
  '[1] heartbeat from 0, now leader, term 1',
  '[1] voted for 0, it became leader in term 1',
  '[1] someone else became leader in term 1',
  '[1] sends reply back to leader, term 1',
  '[1] follower -> leader: ok, term 1',
  '[1] peer 0 state=Leader term=1',
  '[1] heartbeat from 0 state=Leader term=1',
  '[1] S0 got enough votes, became leader in term 1',
  '[1] 得知 0 成为leader, term 1',
  '[1] peer 0 has log [{1 7}]',
  '[1] term 1, 2 voted for 0',
])('a line that may be about another server is undecided: %s', line => {
  const finding = read(ELECTED, line);
  expect(finding).toMatchObject({ broken: null, cause: null, unclear: { line: 2 } });
  expect(isSound(read(LEADS, line))).toBe(false);
});

test.each([
  '[1] is now the leader, term 1',
  '[1] term 1 becomes the new leader',
  '[1] got vote from 2, became leader in term 1',
  '[1] received 2 votes and becomes leader for term 1',
  '[1] RequestVote reply from S2, converting to leader, term 1',
  '[1] term 1: Candidate -> Leader',
  '[1] changes state from candidate to leader in term 1',
  '[1] S1 became leader in term 1, sends heartbeats to S0',
  '[1] heartbeat to S0 term=1 role=leader',
  '[1] timer fired, I am leader in term 1',
])('a line that is about its own server is judged: %s', line => {
  expect(read(ELECTED, line).broken?.text).toBe('S0 and S1 both lead term 1');
});

test.each(['1 x', 'Term:1 Command:x'])('a very long command is read: {%s…}', start => {
  const command = `${'x'.repeat(400_000)}${' '.repeat(400_000)}x`;
  expect(read(`S0 term=1 log=[{${start}${command}}]`)).toMatchObject({ steps: 1, unread: null });
});

test('role=leader without a term is shown, and accuses no server', () => {
  expect(new TextReader().read('S1 role=leader', 1)?.role).toBe('leader');
  const finding = read('S1 role=leader', 'S1 role=down', 'S2 role=leader');
  expect([isSound(finding), finding.broken]).toEqual([false, null]);
  expect(read('S1 term=1', 'S2 term=1', 'S1 role=leader', 'S2 role=leader').broken?.line).toBe(4);
});

const LEADS = 'S0 term 1 state Leader log [{1 7}] commitIndex 1';

test.each([
  ['a test has failed', ['--- FAIL: TestBackup3B (1.02s)']],
  ['a line has no server', ['somebody became leader in term 2']],
  ["a leader's term is not known", ['S1 term 1', 'S1 starts election', 'S1 becomes leader']],
  ["a leader's log was printed long ago", ['S1 log []', 'S1 becomes leader in term 2']],
  ['entries have a leader that no line names', ['S1 term 2 log [{1 7} {2 8}]']],
  ['a commit is beyond what was printed', ['S0 commitIndex 2']],
  ['a server votes twice without harm', ['S1 T2 votes for S0', 'S1 T2 votes for S1']],
  ['a column can be the term or the command', ['S1 term 9 log [{7 x y 8}]']],
])('a log is neither sound nor broken when %s', (_, lines) => {
  expect(isSound(read(LEADS))).toBe(true);
  const finding = read(LEADS, ...lines);
  expect([isSound(finding), finding.broken]).toEqual([false, null]);
});

test('what a person says of the words of one line holds for all lines of its kind', () => {
  const lines = [
    'epoch 3: machine 1 rules',
    'epoch 3: machine 2 obeys',
    'epoch 3: machine 0 rules',
  ];
  const kind = kindOf(wordsIn(lines[0]!));
  const said: [number, Meaning][] = [
    [1, 'term'],
    [3, 'server'],
    [4, 'leader'],
  ];
  const corrections = checkedCorrections([
    null,
    ...said.map(([word, means]) => ({ kind, word, means })),
  ]);
  const { broken } = readText(lines.join('\n'), corrections).finding;
  expect(broken).toMatchObject({ line: 3, text: 'S1 and S0 both lead term 3' });
});

describe("the format of Node's console.log()", () => {
  const entries = (...commands: string[]) => commands.map(command => ({ term: 1, command }));
  const state = (id: number, role: string, log: object[], commitIndex = 0, currentTerm = 1) =>
    format(`S${id}`, { currentTerm, votedFor: null, role, log, commitIndex });

  test('is read on one line', () => {
    const line = "S0 { currentTerm: 1, role: 'leader', log: [ { term: 1, command: 'a' } ] }";
    const { recording, finding } = readText(line, '');
    expect(finding.unread).toBeNull();
    expect(recording.go(1).frame.servers).toMatchObject([
      { term: 1, role: 'leader', cells: [{ term: 1, text: 'a' }] },
    ]);
  });

  test('is read over many lines, and commands say nothing about the server', () => {
    const log = entries('a, term: 7', "role: 'leader'", 'get x');
    const run = [state(0, 'leader', log), state(1, 'follower', log), state(0, 'leader', log, 3)];
    const { recording, finding } = readText([...run, state(2, 'follower', [])].join('\n'), '');
    expect(isSound(finding), JSON.stringify(finding)).toBe(true);
    expect(recording.go(4).frame.servers).toMatchObject([
      { term: 1, role: 'leader', commit: 3, cells: [{ text: 'a, term: 7' }, {}, {}] },
      { term: 1, role: 'follower' },
      { cells: [] },
    ]);
    expect(read(...run, state(2, 'leader', [], 0, 2)).broken!.line).toBe(
      run.join('\n').split('\n').length + 1,
    );
  });

  test('is not assumed for lines of several servers between braces', () => {
    expect(
      read('cluster {', '  S0 term=1 role=leader', '  S1 term=1 role=leader', '}').broken!.line,
    ).toBe(3);
  });

  test.each([
    ['an object that is cut off', state(0, 'leader', entries('a', 'b')).slice(0, -2)],
    ['a log that Node has shortened', state(0, 'leader', entries(...'a'.repeat(101)))],
  ])('is undecided for %s', (_, text) => {
    const { broken, unread } = read('S1 term=1 role=follower', text);
    expect([broken, unread === null]).toEqual([null, false]);
  });
});
