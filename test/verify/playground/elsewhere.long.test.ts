// Runs that come from elsewhere: logs of other implementations, traces, seeds of the simulator, and cores
// with a rule taken out.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Raft } from '../../../src/core/engine/raft/raft.ts';
import * as simulator from '../../../src/verify/sim/run.ts';
import { stepLine } from '../../../src/verify/sim/trace-text.ts';
import { Chaos } from '../../../ui/engine/chaos.ts';
import { Cluster } from '../../../ui/engine/cluster.ts';
import type { ServerView } from '../../../ui/engine/frame.ts';
import { hunt } from '../../../ui/engine/hunt.ts';
import { readFile, readText } from '../../../ui/engine/log-file.ts';
import type { TimedAct } from '../../../ui/engine/run.ts';
import { type Place, Studio } from '../../../ui/engine/studio.ts';
import { TextReader } from '../../../ui/engine/text-lines.ts';
import { SAMPLE_LOG } from '../../../ui/lessons/sample-log.ts';

const parts = {
  core: () => Promise.reject(new Error('no broken core is needed')),
  simulator: () => Promise.resolve(simulator),
  logReaders: () => import('../../../ui/engine/log-file.ts'),
  reading: () => {},
};

describe('a log of another Raft', () => {
  test('is broken at the line at which a leader lacks what was committed', () => {
    const { broken, servers } = readText(SAMPLE_LOG, '').finding;
    expect(servers).toBe(3);
    expect(SAMPLE_LOG.split('\n')[broken!.line - 1]).toBe('636 S2 term=2 role=leader');
    expect(broken!.text).toBe('S2 leads term 2 without entry 2, which was committed in term 1');
  });

  test('without that fault is sound, with one log told again and again', () => {
    const sound = SAMPLE_LOG.split('\n').slice(0, 14).join('\n');
    const { recording, finding } = readText(sound, '');
    expect(finding.broken).toBeNull();
    const { servers } = recording.go(13).frame;
    expect(servers.map(({ cells }) => cells.map(({ text }) => text))).toEqual([
      ['x=1', 'x=2'],
      ['x=1', 'x=2'],
      ['x=1'],
    ]);
  });

  test('in a format of its own is read by named groups', () => {
    const text = '17 [0] T3 Leader\nnoise\n25 [2] T3 Leader';
    // With the names of groups as Go and Python write them, too.
    const pattern = '^(?<time>\\d+) \\[(?P<server>\\d+)\\] T(?<term>\\d+) (?<role>\\w+)';
    const { broken } = readText(text, pattern).finding;
    expect(broken).toEqual({ line: 3, step: 2, text: 'S0 and S2 both lead term 3' });
  });

  test('entries one by one, and truncation by an earlier index', () => {
    const lines = ['S1 entry=1:1:a', 'S1 entry=2:1:b', 'S1 entry=2:2:c', 'S1 entry=x:y:z'];
    const { recording } = readText(lines.join('\n'), '');
    const [server] = recording.go(4).frame.servers;
    expect(server!.cells.map(({ term, text }) => `${term}${text}`)).toEqual(['1a', '2c']);
  });

  test('servers are told from other words, from the time of day and from topics', () => {
    const named = (line: string) => {
      const seen = new TextReader().read(line, 1);
      return seen && [seen.server, seen.at];
    };
    expect(named('120 S1 became leader term=2')).toEqual(['S1', 120]);
    expect(named('120ms [0] term=2')).toEqual(['S0', 120]);
    expect(named('a: term=2')).toEqual(['a', null]);
    expect(named('info server=n2 term=2')).toEqual(['n2', null]);
    expect(named('2024/02/11 15:04:05 S1 term=2')).toEqual(['S1', null]);
    expect(named('000120 LOG1 S2 saved term=2')).toEqual(['S2', 120]);
    expect(named('120 warning term=2')).toBeNull();
  });

  test('with the time of day goes by it, past midnight too', () => {
    const reader = new TextReader();
    const times = ['23:59:59.900001', '23:59:59.950000', '00:00:00.100000'];
    const seen = times.map((time, i) => reader.read(`2024-02-11 ${time} S1 term=1`, i + 1)!.at);
    expect(seen.map(at => Math.round(at!))).toEqual([0, 50, 200]);
  });

  test('whose second line is a little older than the first does not begin a day later', () => {
    const reader = new TextReader();
    const [, second] = ['15:04:05.002', '15:04:05.001'].map(time =>
      reader.read(`2024/02/11 ${time} S1 term=1`, 1),
    );
    expect(second!.at).toBe(0);
  });

  test('that first tells of a log when its server leads accuses nobody', () => {
    const { broken } = readText(
      '1 S1 term=1 role=leader log=[1:a] commit=1\n2 S2 term=2 role=leader log=[1:a 2:b]',
      '',
    ).finding;
    expect(broken).toBeNull();
  });

  test('of several tests in a row begins anew with each', () => {
    const begin = 'Test (3A): initial election ...';
    const leads = 'term=1 role=leader log=[1:a]';
    const text = `${begin}\n90 S1 ${leads}\n  ... Passed --\n${begin}\n5 S2 ${leads}\n6 S1 term=1`;
    const { recording, finding } = readText(text, '');
    expect(finding.broken).toBeNull();
    const { servers, at } = recording.go(3).frame;
    expect(servers.map(({ role, cells }) => [role, cells.length])).toEqual([
      ['follower', 0],
      ['leader', 1],
    ]);
    expect(at).toBeGreaterThan(90);
  });

  test('as Go prints it: structs by %+v, with an entry at index 0 that is none', () => {
    const log = '[{Term:0 Command:<nil>} {Term:1 Command:put x 1} {Index:2 Term:3 Command:7}]';
    const text = `S0 currentTerm=3 state=StateLeader votedFor=0 log=${log} commitIndex=-1`;
    const { recording, finding } = readText(text, '');
    const [{ cells, ...server }] = recording.go(1).frame.servers as [ServerView];
    expect(server).toMatchObject({ role: 'leader', term: 3, votedFor: 1, commit: 0 });
    expect(cells.map(({ term, text }) => [term, text])).toEqual([
      [1, 'put x 1'],
      [3, '7'],
    ]);
    expect(finding.unread).toBeNull();
  });

  test.each([
    ['a role that is a number', 'role=2'],
    ['a term that is none', 'term=x'],
    ['commands with spaces', 'log=[1:put x]'],
    ['structs without a term', 'log=[{x y}]'],
    ['an entry without the one before it', 'entry=3:1:x'],
  ])('with %s says what was left out', (_, field) => {
    const { finding, recording } = readText(`S1 vote=S1 term=1\nS1 ${field}`, '');
    expect(finding.unread).toEqual({ line: 2, text: field });
    expect(recording.go(2).frame.servers[0]).toMatchObject({
      term: 1,
      role: 'follower',
      cells: [],
    });
  });

  test.each([
    ['shorter than what is committed', '[1:a 1:b 1:c] commit=3', 'log=[1:d] commit=4'],
    ['as long as that', '[1:a 1:b 1:c 1:d] commit=2', 'log=[1:c 1:d]'],
    ['empty, and grows', '[1:a 1:b] commit=2', 'log=[]\nS1 log=[1:c 1:d]'],
    [
      'behind an entry that stands for it',
      '[{Term:1 C:7} {Term:1 C:8}] commit=2',
      'log=[{Term:1 C:<nil>} {Term:1 C:9}]',
    ],
    ['got from the leader', '[1:a 1:b] commit=2', 'log=[]\nS2 log=[1:c 1:d] commit=2'],
  ])(
    'whose beginning has gone into a snapshot is not taken for a whole one: %s',
    (_, log, later) => {
      const text = `S1 term=1 role=leader log=${log}\nS1 ${later}`;
      const { broken, lacking } = readText(text, '').finding;
      expect(broken).toBeNull();
      expect(lacking).toEqual({ line: 2, server: 'S1' });
    },
  );

  test('that a snapshot has shortened is not judged by what it was before', () => {
    const text = `S1 term=1 role=leader log=[1:a 1:b 1:c] commit=1
S1 log=[1:b 1:c]
S2 term=2 role=leader log=[1:a 2:d] commit=2
S1 term=2 role=follower log=[2:d] commit=2
S1 term=3 role=leader`;
    expect(readText(text, '').finding).toMatchObject({ broken: null, unseen: ['S1'] });
  });

  test('that has lost committed entries behind its beginning is no snapshot', () => {
    const all = 'log=[1:a 1:b] commit=2';
    const lines = [`S1 term=1 role=leader ${all}`, `S2 term=1 ${all}`, 'S2 role=down'];
    const text = [...lines, 'S2 role=follower log=[1:a]', 'S2 term=2 role=leader'].join('\n');
    expect(readText(text, '').finding.broken).toMatchObject({
      line: 5,
      text: 'S2 leads term 2 without entry 2, which was committed in term 1',
    });
  });

  test.each([
    ['hears of a higher term', 'S1 term=2 vote=S2'],
    ['crashes and starts again', 'S1 role=down\nS1 term=2'],
  ])('in which a leader %s has one leader less, said or not', (_, line) => {
    const text = `S1 term=1 role=leader\n${line}\nS2 term=2 role=leader`;
    const { finding, recording } = readText(text, '');
    expect(finding.broken).toBeNull();
    expect(recording.go(9).frame.servers.map(({ role }) => role)).toEqual(['follower', 'leader']);
  });

  test('that tells nothing of the log of a leader accuses it of nothing until it does', () => {
    const text = 'S1 term=1 role=leader log=[1:a] commit=1\nS2 term=2 role=leader';
    expect(readText(text, '').finding).toMatchObject({ broken: null, unseen: ['S2'] });
    const sound = readText(`${text}\nS2 log=[1:a 2:b]`, '').finding;
    expect(sound).toMatchObject({ broken: null, unseen: [] });
    const { broken } = readText(`${text}\nS2 log=[2:b]`, '').finding;
    expect(broken?.text).toBe('S2 leads term 2 without entry 1, which was committed in term 1');
  });

  test('with commands that are bytes or pointers is read', () => {
    const text = `S1 term=1 role=leader log=[{Term:1 Command:[1 2]} {Term:1 Command:0xc000010}]
S2 log=[{Term:1 Command:[1 2]} {Term:1 Command:0xc000020}]`;
    const { finding, recording } = readText(text, '');
    expect(finding).toMatchObject({ broken: null, unread: null });
    const [server] = recording.go(2).frame.servers;
    expect(server!.cells.map(({ text }) => text)).toEqual(['[1 2]', '']);
  });

  test('as the guide prints it is read whole', () => {
    const guide = readFileSync(
      join(import.meta.dirname, '../../../docs/guide/playground.md'),
      'utf8',
    );
    const example = /```\n(\d+ S1 [^`]*)```/.exec(guide)![1]!;
    const { finding } = readText(example, '');
    expect(finding).toMatchObject({ broken: null, unread: null, lacking: null, untold: [] });
  });

  test('says which fields no line has told', () => {
    expect(readText('S1 term=1 role=leader', '').finding.untold).toEqual(['log', 'commit']);
    expect(readText(SAMPLE_LOG, '').finding.untold).toEqual([]);
  });

  test('in colours is read without them, and roles by their beginning', () => {
    const { recording } = readText('\u001b[31m1 S1 term=1 role=crashed vote=S1\u001b[0m', '');
    expect(recording.go(1).frame.servers[0]).toMatchObject({ up: false, votedFor: 1 });
  });

  test('from the command line of Windows is read in its encoding', async () => {
    const text = '\ufeff1 S1 term=1 role=leader\r\n2 S2 term=1 role=leader\r\n';
    const { finding } = await readFile(new Blob([Buffer.from(text, 'utf16le')]), '', () => {});
    expect(finding.broken).toMatchObject({ line: 2 });
  });

  test('of more servers than anybody can look at is refused', () => {
    const lines = Array.from({ length: 100 }, (_, i) => `req${i} term=1`);
    expect(() => readText(lines.join('\n'), '')).toThrow('manyServers');
  });

  test.each([
    ['tells nothing', 'hello\nworld', ''],
    ['holds JSON of another program', '{"level":"info","term":3}\n{"a":1}\n', ''],
    ['is empty', '', ''],
  ])('that %s is refused', (_, text, pattern) => {
    expect(() => readText(text, pattern)).toThrow('emptyLog');
  });

  test('is refused with a pattern that is none', () => {
    expect(() => readText('x', '(')).toThrow('badPattern');
  });

  test('in pieces is the same as whole, and tells how far it is', async () => {
    const log =
      SAMPLE_LOG.repeat(60_000 / SAMPLE_LOG.length) + `# ${'结束'.repeat(100)}\r\n`.repeat(4_000);
    const shares: number[] = [];
    const pieces = await readFile(new Blob([log]), '', share => shares.push(share));
    const whole = readText(log, '');
    expect(pieces.finding).toEqual(whole.finding);
    expect(pieces.recording.go(100)).toEqual(whole.recording.go(100));
    expect(shares).toEqual(shares.toSorted((a, b) => a - b));
    expect(shares.length).toBeGreaterThan(2);
  });

  test('that is too long is read as far as it goes, and says how far', () => {
    const line = '1 S1 term=1\n';
    expect(readText(line.repeat(10), '').finding.readTo).toBeNull();
    expect(readText(line.repeat(10), '', 7).finding.readTo).toBe(7);
  });

  test('with thousands of entries shows the newest, and judges all', () => {
    const lines = Array.from({ length: 3_000 }, (_, i) => `S1 entry=${i + 1}:1:x`);
    const broken = ['S1 commit=3000', 'S2 term=2 role=leader log=[]'];
    const { recording, finding } = readText([...lines, ...broken].join('\n'), '');
    expect(finding.broken).toMatchObject({ line: 3_002 });
    const [server] = recording.go(3_001).frame.servers;
    expect(server!.base.index + server!.cells.length).toBe(3_000);
    expect(server!.cells.length).toBeLessThan(100);
  });
});

/** What the servers of a sound run print of themselves whenever something changes, the whole of it or the change. */
function printed(seed: number, isWhole: boolean): string {
  const does = ['put', 'timeout', 'reboot', 'split', 'heal', 'snapshot'] as const;
  const chaos = new Chaos('', seed, { does });
  const acts: TimedAct[] = [];
  const cluster = new Cluster({ settings: { ...chaos.settings, broken: null }, acts }, Raft);
  const last = new Map<string, string>();
  const lines: string[] = [];
  while (cluster.next() !== null && cluster.n < 500) {
    if (cluster.n > (acts.at(-1)?.after ?? 0)) {
      const fresh = chaos.after(cluster.n, cluster.leaders);
      acts.push(...fresh.map(act => ({ after: cluster.n, act })));
    }
    for (const { id, up, role, term, commit, cells } of cluster.frame().servers) {
      const log = cells.map(cell => `${cell.term}:${cell.text || cell.kind}`).join(' ');
      const fields = [
        `term=${term}`,
        `role=${up ? role : 'down'}`,
        `commit=${commit}`,
        `log=[${log}]`,
      ];
      const fresh = fields.filter((field, i) => last.get(`${id}/${i}`) !== field);
      for (const [i, field] of fields.entries()) last.set(`${id}/${i}`, field);
      if (fresh.length > 0) lines.push(`S${id} ${(isWhole ? fields : fresh).join(' ')}`);
    }
  }
  return lines.join('\n');
}

test.each([true, false])(
  'logs of sound runs with snapshots accuse nobody (whole lines: %s)',
  isWhole => {
    const findings = Array.from(
      { length: 40 },
      (_, i) => readText(printed(i + 1, isWhole), '').finding,
    );
    expect(findings.flatMap(({ broken }) => broken ?? [])).toEqual([]);
    expect(findings.some(({ lacking }) => lacking !== null)).toBe(true);
  },
);

describe('a run of the simulator', () => {
  const plan = { durationMs: 5_000 };

  test('is the same here, and ends with the logs that the nodes had', async () => {
    const studio = new Studio(parts);
    const { shown, verdict } = await studio.simulate({ seed: 3, plan }, null);
    const { hash, trace } = await simulator.simulate({ seed: 3, plan });
    expect(verdict).toMatchObject({ hash, violation: null });
    const { servers } = studio.go(shown.length).frame;
    for (const { id, base, cells, commit } of servers) {
      const { event } = trace.findLast(({ event: { node } }) => node === id)!;
      expect([base.index + cells.length, (cells.at(-1) ?? base).term]).toEqual([
        event.now.last.index,
        event.now.last.term,
      ]);
      expect(commit).toBe(event.now.commitIndex);
    }
  });

  test('that breaks something opens at its last step, though no property of Figure 3 is broken', async () => {
    const slow = { durationMs: 500, nodes: 3, classes: [], turnUs: 60_000_000 };
    const { shown, verdict } = await new Studio(parts).simulate({ seed: 11, plan: slow }, null);
    expect(verdict.violation?.property).toBe('A-46');
    expect(shown.broken).toBe(shown.length);
    expect(shown.frame.n).toBe(shown.length);
  });

  test('shows a leader that has crashed as down, and a node that has taken no step', async () => {
    const lines: string[] = [];
    const onTrace = (...step: Parameters<typeof stepLine>) => lines.push(stepLine(...step));
    await simulator.simulate({ seed: 3, plan: { ...plan, nodes: 3, classes: ['crash'] }, onTrace });
    const { recording, finding } = readText(lines.join(''), '');
    const frames = Array.from({ length: finding.steps }, (_, n) => recording.go(n).frame.servers);
    const crashes = (was: ServerView, now: ServerView) => was.role === 'leader' && !now.up;
    expect(
      frames.slice(1).some((now, n) => now.some((one, i) => crashes(frames[n]![i]!, one))),
    ).toBe(true);
    expect(readText(lines[0]!, '').finding.servers).toBe(3);
  });

  test('comes as a trace file, too', async () => {
    const lines: string[] = [];
    const onTrace = (...step: Parameters<typeof stepLine>) =>
      lines.push(stepLine(...step).trimEnd());
    await simulator.simulate({ seed: 3, plan, onTrace });
    const { finding, recording } = readText(`${lines.join('\n')}\n`, '');
    const { trails, at } = recording.go(finding.steps).frame;
    expect(trails.length).toBeGreaterThan(20);
    for (const { from, to, sentAt, arrivesAt } of trails) {
      expect(from).not.toBe(to);
      expect(sentAt).toBeLessThan(arrivesAt);
      expect(arrivesAt).toBeLessThanOrEqual(at);
    }
    // Two runs in one file are two clusters.
    const twice = readText([...lines, ...lines].join('\n'), '');
    expect(twice.finding).toMatchObject({ broken: null, steps: 2 * finding.steps });
    const ends = [recording, twice.recording].map(run => run.go(1e9).frame);
    expect(ends[1]!.servers).toEqual(ends[0]!.servers);
    // Files of before tell nothing of it.
    const old = lines.map(line => line.replace(/"sentMs":[^,]*,/, '')).join('\n');
    expect(readText(old, '').recording.go(finding.steps).frame.trails).toEqual([]);
    expect(finding.broken).toBeNull();
    expect(finding.steps).toBeGreaterThan(50);
    // A writer that was ended leaves half a line; anything else that is no event was damaged.
    const cut = lines.at(-1)!.slice(0, 40);
    expect(readText([...lines, cut].join('\n'), '').finding).toEqual({ ...finding, readTo: null });
    expect(() => readText([lines[0], cut, lines[1]].join('\n'), '')).toThrow('badTrace: 2');
    const other = lines[0]!.replace(/"version":\d+/, '"version":99');
    expect(() => readText(other, '')).toThrow('otherTrace: 99');
  });
});

test('the production core does no harm where broken ones are hunted', () => {
  let runs = 0;
  expect(hunt('vote-any-log', Raft, () => runs++ >= 150)).toBeNull();
});

describe('a link that was changed', () => {
  const studio = new Studio(parts);
  const place = { lesson: 'sandbox', step: 30 };
  const acts = (...list: unknown[]) => ({ acts: list.map(act => ({ after: 3, act })) }) as Own;
  type Own = Pick<Place, 'settings' | 'acts'>;

  test.each<[string, object]>([
    ['a step that nobody reaches', { step: 1e9 }],
    ['a thousand million servers', { settings: { servers: 1e9 } }],
    ['a delay that is no time', { settings: { delayMs: 1.5 } }],
    ['a log that is none', { settings: { logs: [5] } }],
    ['a seed that is a word', { settings: { seed: 'abc' } }],
    ['acts that are no list', { acts: 5 }],
    ['an act without a time', { acts: [{ act: { do: 'heal' } }] }],
    ['nothing to do', acts(null)],
    ['something that nobody can do', acts({ do: 'explode', at: 1 })],
    ['a server that is none', acts({ do: 'crash', at: 99 })],
    ['a split without groups', acts({ do: 'split' })],
    ['a write of nothing', acts({ do: 'put', at: 1, client: 'C1' })],
    ['a stranger as member', acts({ do: 'members', at: 1, changes: [{ kind: 'x', node: 7 }] })],
  ])('to ask for %s is refused', async (_, changed) => {
    await expect(studio.open({ ...place, ...changed })).rejects.toThrow('badLink');
  });

  test('by hand to nine servers that exist is followed', async () => {
    expect((await studio.open({ ...place, settings: { servers: 9 } })).frame.servers).toHaveLength(
      9,
    );
    const { frame } = await studio.open({ ...place, ...acts({ do: 'crash', at: 2 }) });
    expect(frame.servers[1]!.up).toBe(false);
  });
});
