// Generated logs of sound runs. Followers mention their leader in many ways, and none of those may accuse them.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { kindOf, wordsIn } from '../../../ui/engine/lines/corrections.ts';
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
  ...['elected a leader', 'elected the leader', 'switched to the leader', 'sender role=leader'],
  ...['[leader] is @', '[Leader] nil', 'role=leader from=@', 'sent to role=leader'],
  ...['[leader] unknown', '[Leader] -> [Follower]', '[Leader] => [F]', 'state=leader -> candidate'],
  ...['leaving state Leader', 'exiting state=leader', 'lost role leader', 'giving up role: leader'],
  ...['role=leader next=follower', 'event=exit role=leader', '[Leader] 退位', 'state Leader ended'],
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

test('a word that is not known, anywhere in the line, keeps a statement from accusing', async () => {
  const word = fc.oneof(
    one(['leaving', 'formerly', 'stepDown', 'deposed=1', 'RESIGNED', '(stale)', '不再', 'früher']),
    fc.stringMatching(/^[a-z]{1,6}q[a-z]{1,6}$/),
  );
  const property = fc.property(style, word, one(['$ &', '& $', '$, &']), (chosen, added, order) => {
    const said = order.replace('$', chosen.leads).replace('&', added);
    const lines = [lineOf(chosen, 0, chosen.leads, 1), lineOf(chosen, 1, said, 1)];
    expect(read(...lines).broken, lines.join('\n')).toBeNull();
  });
  await fc.assert(property, { numRuns: 1000 });
});

const VAGUE = [
  ...['is_leader=true', 'is_leader=1', 'isLeader: yes', 'status=leader', 'mode: LEADER', 'leading'],
  ...['gained leadership', 'assumed leadership', 'takes the lead', 'ascended to leader', 'won'],
  ...[
    'took over from leader',
    'leader: 2 votes',
    'is master',
    'acts as primary',
    'leader, no doubt',
  ],
  ...['成为领导者', '成为主节点', '当选', 'not leader before, leading now', 'proudly role=leader'],
  ...['role=candidate gained leadership', 'got votes {isLeader:true}'],
];

test('no mention of leading that is not understood leaves a log green', async () => {
  const past = one([[], ['% role=leader log=[] commit=0']]);
  const future = one([[], ['% role=follower'], ['% role=leader log=[]']]);
  const order = one(['% $', '$ %']);
  const property = fc.property(style, one(VAGUE), order, past, future, (chosen, text, at, a, b) => {
    const around = (...said: string[]): string[] => [
      ...a.map(line => lineOf(chosen, 1, line, 1)),
      lineOf(chosen, 0, '% role=leader log=[] commit=0', 2),
      ...said.map(line => lineOf(chosen, 1, line, 2)),
      ...b.map(line => lineOf(chosen, 1, line, 3)),
    ];
    expect(isSound(read(...around())), around().join('\n')).toBe(true);
    const lines = around(at.replace('$', text));
    expect(isSound(read(...lines)), lines.join('\n')).toBe(false);
  });
  await fc.assert(property, { numRuns: 1000 });
});

test.each(VAGUE)('"%s" is settled by a line that says who leads that term', text => {
  const leads = 'S0 term=1 role=leader log=[] commit=0';
  expect(isSound(read(`S0 term=1 ${text}`, leads))).toBe(true);
});

test.each(['[Leader] term 1 -> 2', 'state=Leader term to 2', '[Leader] updates term=2'])(
  'a deposed leader with "%s" is not accused',
  text => {
    const lines = ['S0 became leader term=1', 'S1 became leader term=2', `S0 ${text}`];
    expect(read(...lines).broken).toBeNull();
  },
);

test('a person can say what a vague word means', () => {
  const line = 'S1 term=1 gained leadership';
  const kind = kindOf(wordsIn(line));
  const as = (means: 'leader' | 'nothing') =>
    readText(`S0 term=1 role=leader log=[] commit=0\n${line}`, [{ kind, word: 4, means }]).finding;
  expect([as('leader').broken?.line, isSound(as('nothing'))]).toEqual([2, true]);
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

test.each(['EXIT', '[stepDown]', 'leaving:'])('"%s" before the server counts as a word', label => {
  expect(read('S0 T1 became leader', `${label} S1 term=1 state=leader`).broken).toBeNull();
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
  ['n2 term=1 is_leader=false', true],
  ['n2 term=1 is not the leader', true],
  ['n2 term=1 heartbeat from leader n1', true],
  ['n2 got AppendEntries {Term:1 LeaderId:1 LeaderCommit:1}', true],
  ['n2 term=2 [Leader] -> [Follower]', false],
  ['n1 term=1 role=leader takes a nap', true],
  ['n1 term=2 gained leadership', false],
  ['somebody gained leadership', false],
  ['n2 term=1 leader=n2', false],
  ['n2 term=1 Leader: sending heartbeats', false],
  ['n1 reply from n2 term=2 role=leader', false],
  ['n1 heard that B became leader in term 1', false],
])('after "%s", green is %s', (line, isGreen) => {
  const finding = read(COMPLETE, line);
  expect([finding.broken, isSound(finding)]).toEqual([null, isGreen]);
});
