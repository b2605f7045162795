// Generated logs of sound runs. Followers mention their leader in many ways, and none of those may accuse them.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readText } from '../../../ui/engine/log-file.ts';
import { isSound } from '../../../ui/engine/verdict.ts';

const read = (...lines: string[]) => readText(lines.join('\n'), '').finding;

/** A server at the start of its own lines, and in those of others. */
const NAMES: readonly (readonly [own: (id: number) => string, other: (id: number) => string])[] = [
  [id => `n${id}`, id => `n${id}`],
  [id => `S${id}`, id => `S${id}`],
  [id => `[${id}]`, String],
  [id => `Node ${id}:`, id => `node ${id}`],
  [id => `node-${id}`, id => `node-${id}`],
  [id => `server=${id}`, id => `#${id}`],
  [id => 'ABC'[id]!, id => 'ABC'[id]!],
  [id => `[${'abc'[id]}]`, id => 'abc'[id]!],
  [id => `节点${id}`, id => `节点${id}`],
];
const PREFIXES = [
  ...['', '120 ', '14:02:11.241 ', '2026/03/05 14:02:11 raft.go:212: ', '[INFO] ', '000310 LEAD '],
  ...['INFO:root:', 'DEBUG:raft.node:', '2026-03-05 14:02:11,241 - raft - INFO - '],
];
const TERMS = ['term=%', 'term %', 'T%', 'term: %', 'currentTerm=%'];
/** `%` is the term. */
const LEADS = [
  ...['became leader for %', 'becomes the leader, %', '% role=leader', 'state: LEADER %'],
  ...[
    '[%][Leader] sends heartbeats',
    'won the election in %',
    '% I am the leader',
    '% candidate -> leader',
  ],
  ...['got 2 votes, converting to leader at %', 'elected leader in %', '% 成为 leader'],
];
/** `@` is the leader's name. */
const VALUES = [
  '@',
  '"@"',
  'false',
  'False',
  'no',
  'none',
  'None',
  'null',
  '<nil>',
  'unknown',
  '-1',
  '?',
  '',
];
const JOINTS = ['=', ': ', ':', ' ', ' = ', ' #', ' is ', ' -> ', '? ', '_id=', 'Id=', '.id=', '/'];
const WORDS = [
  ...['leader', 'Leader', 'LEADER', 'now leader', 'new leader', 'current leader', 'is_leader'],
  ...[
    'elected leader',
    'switched to leader',
    'changed to leader',
    'follower, leader',
    'state leader',
  ],
];
const SENTENCES = [
  ...['@ became leader', 'sees that @ became leader', 'peer=@ became leader', '@: became leader'],
  ...['heartbeat from @, now leader', '@ got enough votes, became leader', '@ won the election'],
  ...[
    'elected leader in this round: @',
    'became leader? false',
    'I am leader: false',
    'won election: false',
  ],
  ...[
    '@ says: I am the leader',
    'saw @ role=leader',
    'peer=@ state=Leader',
    'status of @: role=leader',
  ],
  ...[
    '@ role=leader',
    'expected role=leader',
    'role=learner',
    'state=listening',
    'role=not_leader',
  ],
  ...['will become leader after a majority', 'became leader-aware', 'turns to leader for help'],
  ...['msg="became leader" leader=@', '得知 @ 成为 leader', 'leader changed to @', 'lost leader'],
];

const one = <T>(list: readonly T[]) => fc.constantFrom(...list);
const mention = fc.oneof(
  one(SENTENCES),
  fc
    .tuple(one(WORDS), one(JOINTS), one(VALUES))
    // Without a value, these are statements of the server about itself.
    .filter(([words, , value]) => value !== '' || /^leader$/i.test(words))
    .map(parts => parts.join('')),
);
const style = fc.record({
  names: one(NAMES),
  prefix: one(PREFIXES),
  term: one(TERMS),
  leads: one(LEADS),
});
type Style = typeof style extends fc.Arbitrary<infer T> ? T : never;

function lineOf(
  { names: [own], prefix, term }: Style,
  id: number,
  text: string,
  of: number,
): string {
  return `${prefix}${own(id)} ${text.replace('%', term.replace('%', String(of)))}`;
}

test('no mention of a leader makes a sound log red', async () => {
  const follower = fc.tuple(mention, one(['% $', '$ %', '$, %', '[%] $']));
  const terms = fc.array(fc.tuple(fc.nat(2), follower, follower), { minLength: 1, maxLength: 3 });
  const property = fc.property(style, terms, (chosen, all) => {
    const lines = all.flatMap(([leader, ...followers], i) => [
      lineOf(chosen, leader, chosen.leads, i + 1),
      ...followers.map(([text, order], j) => {
        const said = order.replace('$', text.replace('@', chosen.names[1](leader)));
        return lineOf(chosen, (leader + 1 + j) % 3, said, i + 1);
      }),
    ]);
    expect(read(...lines).broken, lines.join('\n')).toBeNull();
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('two servers that say in any of these formats that they lead one term are red', async () => {
  const property = fc.property(style, chosen => {
    const lines = [0, 1].map(id => lineOf(chosen, id, chosen.leads, 1));
    expect(read(...lines).broken?.line, lines.join('\n')).toBe(2);
  });
  await fc.assert(property, { numRuns: 500 });
});

test.each(['leader=n1', 'leader: A', 'leader=false', 'leader=none', 'leader #0'])(
  'a follower with "%s" is not accused',
  text => expect(read('n1 became leader for term 1', `n2 term=1 ${text}`).broken).toBeNull(),
);

test.each([
  ['INFO:root:Node 1 became leader in term 2', 'WARNING:__main__:Node 2 became leader in term 2'],
  ['INFO:node1:became leader in term 2', 'INFO:raft.node2:became leader in term 2'],
  ['节点1 在任期 2 成为 leader', '节点 2 在任期2成为Leader'],
  ['level=INFO msg="became leader" node=1 term=2', '{"node":2,"msg":"became leader","term":2}'],
])('"%s" is read', (...lines) => {
  expect(read(...lines).broken?.text).toMatch(/1 and \w+2 both lead term 2/);
});

test('a message before the name of its server may be about another one', () => {
  expect(read('S0 T1 became leader', 'msg="peer became leader" node=1 term=1').broken).toBeNull();
});

test('a server with two spellings does not lead beside itself', () => {
  const finding = read('n1 became leader in term 1', 'Node 1 term=1 role=leader');
  expect(finding).toMatchObject({ broken: null, servers: 1 });
});

const COMPLETE = 'n1 term=1 role=leader log=[1:a] commit=1';

test.each([
  ['n2 term=1 leader=n1', true],
  ['n1 reply from n2 term=1 role=leader', true],
  ['n2 term=1 leader=n2', false],
  ['n2 term=1 Leader: sending heartbeats', false],
  ['n1 reply from n2 term=2 role=leader', false],
  ['n1 heard that B became leader in term 1', false],
])('after "%s", green is %s', (line, isGreen) => {
  const finding = read(COMPLETE, line);
  expect([finding.broken, isSound(finding)]).toEqual([null, isGreen]);
});
