// Ten ways to print what a Raft server does, and runs to print in them. The styles are made up after those of the
// course's labs; none is a log of a real student.

export interface State {
  id: number;
  term: number;
  role: string;
  vote: number;
  commit: number;
  log: [term: number, command: number][];
}

/** `refuse` has the term of the message as its second argument. */
export type Deed = 'campaign' | 'vote' | 'lead' | 'append' | 'commit' | 'refuse';
type Style = Record<Deed, (s: State, term: number) => string>;

const list = (s: State, entry: (t: number, c: unknown, i: number) => string, hasZero = true) => {
  const all = [[0, '<nil>'] as const, ...s.log].map(([t, c], i) => entry(t, c, i));
  return `[${all.slice(hasZero ? 0 : 1).join(' ')}]`;
};
const v = (s: State) => list(s, (t, c) => `{${t} ${c}}`);
const plus = (s: State) => list(s, (t, c) => `{Term:${t} Command:${c}}`);
const clock = '2026/03/05 14:02:11.000241';

/** The same line for each deed, but for its words. */
function dump(line: (s: State, words: string) => string): Style {
  const of = (words: string) => (s: State) => line(s, words);
  return {
    campaign: of('timeout'),
    lead: of('majority'),
    append: of('stored'),
    commit: of('moved'),
    vote: s => line(s, `vote for ${s.vote}`),
    refuse: (s, term) => line(s, `rejects RequestVote {Term:${term} CandidateId:2}`),
  };
}

function prose(head: (s: State) => string, log: (s: State) => string): Style {
  return {
    campaign: s => `${head(s)} starts an election in term ${s.term}`,
    vote: s => `${head(s)} voted for server ${s.vote} in term ${s.term}`,
    lead: s => `${head(s)} became leader in term ${s.term}, log: ${log(s)}`,
    append: s => `${head(s)} log is now ${log(s)}`,
    commit: s => `${head(s)} updates commitIndex from ${s.commit - 1} to ${s.commit}`,
    refuse: (s, term) => `${head(s)} refuses to vote for 2 with term ${term}`,
  };
}

export const STYLES: Record<string, Style> = {
  topics: {
    campaign: s => `000310 TERM S${s.id} Converting to Candidate, T:${s.term - 1} -> T:${s.term}`,
    vote: s => `000312 VOTE S${s.id} Granting vote to S${s.vote} at T:${s.term}`,
    lead: s => `000315 LEAD S${s.id} Converting to Leader at T${s.term} Log: ${v(s)}`,
    append: s => `000400 LOG2 S${s.id} Saved log ${v(s)}`,
    commit: s => `000409 CMIT S${s.id} commitIndex ${s.commit - 1} -> ${s.commit}`,
    refuse: (s, term) => `000500 DROP S${s.id} <- S2 Not granting vote to S2 T:${term}`,
  },
  'state behind words': dump(
    (s, words) =>
      `${clock} [${s.id}] ${words} term ${s.term} state ${s.role} log ${v(s)} commitIndex ${s.commit}`,
  ),
  'the whole struct': dump((s, words) =>
    `${words}: &{me:${s.id} state:${s.role} currentTerm:${s.term} votedFor:${s.vote} log:${plus(s)} commitIndex:${s.commit}}`.replace(
      /^(.*?): (&.*)/,
      '$2 $1',
    ),
  ),
  'labels in brackets': dump(
    (s, words) => `[S${s.id}][T${s.term}][${s.role}] CI:${s.commit} log:${v(s)} ${words}`,
  ),
  braces: dump(
    (s, words) =>
      `${clock} {Node ${s.id}} has {state State${s.role},term ${s.term},commitIndex ${s.commit},logs ${list(s, (t, c, i) => `{${i} ${t} ${c}}`)}} after ${words}`,
  ),
  slog: dump(
    (s, words) =>
      `time=2026-03-05T14:02:11.241Z level=INFO msg="${words}" node=${s.id} term=${s.term} role=${s.role} commit=${s.commit} log="${plus(s)}"`,
  ),
  'source files': prose(s => `${clock} raft.go:212: Server ${s.id}`, plus),
  'a prefix of the logger': prose(
    s => `[raft-${s.id}] 14:02:11`,
    s => list(s, (t, c) => `{${c} ${t}}`),
  ),
  'levels, no entry 0': prose(
    s => `[DEBUG] peer[${s.id}]:`,
    s => list(s, (t, c, i) => `{${t} ${c} ${i}}`, false),
  ),
  Chinese: {
    ...prose(s => `[${s.id}]`, v),
    campaign: s => `[${s.id}] 超时，成为Candidate，任期 ${s.term}`,
    vote: s => `[${s.id}] 投票给 ${s.vote}，任期 ${s.term}`,
    lead: s => `[${s.id}] 成为Leader，任期 ${s.term} log ${v(s)}`,
    refuse: (s, term) => `[${s.id}] 拒绝投票给 2，任期 ${term}`,
  },
};

export type Line = [Deed, id: number, change?: Partial<State>];

export function printed(style: Style, run: readonly Line[]): string {
  const blank = { term: 0, role: 'Follower', vote: -1, commit: 0, log: [] };
  const servers: State[] = [0, 1, 2].map(id => ({ id, ...blank }));
  const lines = run.map(([deed, id, change]) =>
    style[deed](Object.assign(servers[id]!, change), 1),
  );
  return lines.join('\n');
}

export const election = (id: number, term: number, voter: number): Line[] => [
  ['campaign', id, { term, role: 'Candidate', vote: id }],
  ['vote', voter, { term, role: 'Follower', vote: id }],
  ['lead', id, { role: 'Leader' }],
];

export const write = (log: State['log'], ...ids: number[]): Line[] => [
  ...ids.map((id): Line => ['append', id, { log }]),
  ...ids.map((id): Line => ['commit', id, { commit: log.length }]),
];
