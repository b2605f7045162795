// The playground's engine without a page: what it shows must be the run that it was asked for.

import { describe, expect, test } from 'vitest';
import { Raft } from '../../../src/core/engine/raft/raft.ts';
import { Chaos } from '../../../ui/engine/chaos.ts';
import { Cluster } from '../../../ui/engine/cluster.ts';
import { concedes } from '../../../ui/engine/departures.ts';
import type { Frame } from '../../../ui/engine/frame.ts';
import { prepare } from '../../../ui/engine/lesson.ts';
import { Player } from '../../../ui/engine/player.ts';
import { type Settings, type TimedAct, USUAL } from '../../../ui/engine/run.ts';
import { LESSONS } from '../../../ui/lessons/index.ts';
import { publicLink } from '../../../ui/page/public-link.ts';
import { EN } from '../../../ui/words/en.ts';
import type { Words } from '../../../ui/words/types.ts';
import { ZH } from '../../../ui/words/zh.ts';

/** Played with the production core; one lesson needs another. */
const SOUND = LESSONS.filter(({ settings }) => settings?.broken === undefined);

function player(id: string): Player {
  const { run, stops } = prepare(LESSONS.find(lesson => lesson.id === id)!, Raft);
  return new Player(run, Raft, stops);
}

function atStop(id: string, stop: number): Frame {
  const open = player(id);
  return open.go(open.shown.stops[stop]!).frame;
}

function terms({ servers }: Frame): number[][] {
  return servers.map(({ cells }) => cells.map(({ term }) => term));
}

/** Roles, terms, logs up to the commit and beyond it, and what clients were told. */
function picture({ servers, requests }: Frame): string {
  const rows = servers.map(({ up, role, term, cells, commit }) => {
    const log = cells.map(cell => `${cell.index > commit ? '?' : ''}${cell.term}`).join(' ');
    return `${up ? role : 'down'}/${term} [${log}]`;
  });
  return [...rows, ...requests.map(({ text, state }) => `${text} ${state}`)].join(' · ');
}

describe("the sandbox's timing (§5.6)", () => {
  const sandbox = { ...USUAL, ...LESSONS.find(({ id }) => id === 'sandbox')!.settings };

  /** Counts the elections that are won in ten seconds, and the last term. */
  function elections(change: Partial<Settings>): { won: number; term: number } {
    const open = new Player({ settings: { ...sandbox, ...change }, acts: [] }, Raft);
    const won = new Set<number>();
    const terms = [0];
    for (let n = 1; open.go(n).frame.at < 10_000; n++) {
      const { now } = open.shown.steps.at(-1)!;
      if (now?.role === 'leader') won.add(now.term);
      terms.push(now?.term ?? 0);
    }
    expect(open.shown.broken).toBeNull();
    return { won: won.size, term: Math.max(...terms) };
  }

  test('nobody is elected with a delay of 200 ms, until the timeout is 1000 ms', () => {
    expect(elections({}).won).toBe(1);
    const slow = elections({ delayMs: 200 });
    expect(slow.won).toBe(0);
    expect(slow.term).toBeGreaterThan(10);
    expect(elections({ delayMs: 200, electionMs: 1000 }).won).toBe(1);
  });

  test('lost messages end leaderships', () => {
    expect(elections({ lossPercent: 60 }).won).toBeGreaterThan(1);
  });
});

describe('lessons', () => {
  const lostData = ['lost-disk'];

  test.each(SOUND.map(({ id }) => id))('%s comes to its end, and breaks no property', id => {
    const open = player(id);
    const broken = [];
    for (let n = 1; n <= open.shown.stops.at(-1)!; n++) {
      broken.push(...open.go(n).steps.at(-1)!.broken);
    }
    expect(broken.map(({ property }) => property)).toEqual(
      lostData.includes(id) ? ['Leader Completeness'] : [],
    );
  });

  test.each(SOUND.map(({ id }) => id))('%s stops at each of its stops for who only goes on', id => {
    const open = player(id);
    const { stops } = open.shown;
    const seen = [0];
    while (seen.at(-1)! < stops.at(-1)!) seen.push(open.forward('turn').frame.n);
    expect(seen).toEqual(expect.arrayContaining([...stops]));
  });

  test('at the ties of the split vote both are still candidates, as in the paper', () => {
    for (const stop of [2, 3]) {
      const roles = atStop('split-vote', stop).servers.map(({ role }) => role);
      expect(roles).toEqual(['candidate', 'follower', 'candidate', 'follower']);
    }
  });

  test('a step down without a higher term or a leader is marked, or cites the dissertation', () => {
    const marked = SOUND.flatMap(({ id }) => {
      const open = player(id);
      const steps = Array.from(
        { length: open.shown.stops.at(-1)! },
        (_, n) => open.go(n + 1).steps.at(-1)!,
      );
      const beyondFigure2 = steps.filter(
        ({ was, now, rules }) =>
          now?.role === 'follower' &&
          was?.term === now.term &&
          was.role !== 'follower' &&
          !rules.some(({ rule }) => rule === 'Cand3' || rule.startsWith('§')),
      );
      expect(steps.filter(concedes)).toEqual(beyondFigure2);
      return beyondFigure2.map(() => id);
    });
    expect([...new Set(marked)]).toEqual(['split-vote', 'figure-8', 'figure-8-e']);
  });

  // The words name servers: when these pictures change, read the lessons again before `vitest -u`.
  test('show at each stop what their words speak of', async () => {
    const pictures = SOUND.flatMap(({ id }) => {
      const open = player(id);
      return open.shown.stops.map((stop, i) => `${id} ${i}: ${picture(open.go(stop).frame)}`);
    });
    await expect(`${pictures.join('\n')}\n`).toMatchFileSnapshot('lessons.txt');
  });

  test.each([
    ['English', EN],
    ['Chinese', ZH],
  ])('in %s there is a text for each stop, and a right answer to each question', (_, words) => {
    for (const { id, scenes } of LESSONS) {
      const said = (words as Words).lessons[id]!;
      expect([id, said.scenes.length]).toEqual([id, scenes.length + 1]);
      for (const { ask } of said.scenes) {
        if (ask !== undefined) expect(ask.answers[ask.right]).toBeDefined();
      }
    }
    const listed = (words as Words).groups.flatMap(([, ids]) => ids);
    const pages = ['own', 'figure-3', 'fidelity'];
    expect([...listed].sort()).toEqual([...LESSONS.map(({ id }) => id), ...pages].sort());
  });

  test('each remark of the core is said in Chinese, and names servers by their names', () => {
    const notes = SOUND.flatMap(({ id }) => {
      const open = player(id);
      const steps = open.shown.stops.flatMap(stop => open.go(stop).steps);
      return steps.flatMap(({ rules, broken }) => [
        ...rules.map(r => r.note),
        ...broken.map(b => b.message),
      ]);
    });
    expect([...new Set(notes)].filter(note => /[a-z]{3}/.test(ZH.remark(note)))).toEqual([]);
    expect(EN.remark('term 2 of 3')).toBe('S3 is in term 2');
  });

  test('both languages ask the same questions with the same right answers', () => {
    const asked = ({ lessons }: Words) =>
      LESSONS.map(({ id }) =>
        lessons[id]!.scenes.map(({ ask }) => [ask?.answers.length, ask?.right]),
      );
    expect(asked(ZH)).toEqual(asked(EN));
  });
});

test('a link from a page on this machine leads to the public copy', () => {
  const copy = 'https://example.org/raft/';
  expect(publicLink('http://127.0.0.1:81/?lang=zh#step=7', copy)).toBe(`${copy}?lang=zh#step=7`);
  expect(publicLink('file:///ui/index.html#step=7', copy)).toBe(`${copy}#step=7`);
  expect(publicLink('https://example.edu/#step=7', copy)).toBe('https://example.edu/#step=7');
  expect(publicLink('http://localhost/#step=7')).toBe('http://localhost/#step=7');
});

describe('the figures of the paper, cell by cell', () => {
  test('Figure 6: logs of 8, 5, 8, 2 and 7 entries, committed up to 7', () => {
    const { servers } = atStop('figure-6', 4);
    const cells = ['1 x=3', '1 y=1', '1 y=9', '2 x=2', '3 x=0', '3 y=7', '3 x=5', '3 x=4'];
    const held = servers.map(server => server.cells.map(({ term, text }) => `${term} ${text}`));
    expect(held).toEqual([8, 5, 8, 2, 7].map(count => cells.slice(0, count)));
    expect(servers[0]!.commit).toBe(7);
  });

  test('Figure 7: the leader over the followers (a) to (f), and all in line at the end', () => {
    const leader = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    expect(terms(atStop('figure-7', 1))).toEqual([
      leader,
      [1, 1, 1, 4, 4, 5, 5, 6, 6],
      [1, 1, 1, 4],
      [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
      [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
      [1, 1, 1, 4, 4, 4, 4],
      [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    ]);
    const { servers } = atStop('figure-7', 1);
    expect(servers.filter(({ votedFor }) => votedFor === 1).map(({ id }) => id)).toEqual([
      1, 2, 3, 6, 7,
    ]);
    expect(terms(atStop('figure-7', 3))).toEqual(Array(7).fill([...leader, 8]));
  });

  test('Figure 8: (a) to (d)', () => {
    expect(terms(atStop('figure-8', 2))).toEqual([[1, 2], [1, 2], [1], [1], [1]]);
    expect(terms(atStop('figure-8', 4))).toEqual([[1, 2], [1, 2], [1], [1], [1, 3]]);
    const c = atStop('figure-8', 8);
    expect(terms(c)).toEqual([[1, 2, 4], [1, 2], [1, 2], [1], [1, 3]]);
    expect(c.servers.map(({ commit }) => commit)).toEqual([0, 0, 0, 0, 0]);
    expect(terms(atStop('figure-8', 11))).toEqual(Array(5).fill([1, 3]));
  });

  test('Figure 8: (e)', () => {
    const e = atStop('figure-8-e', 11);
    expect(terms(e)).toEqual([[1, 2, 4], [1, 2, 4], [1, 2, 4], [1], [1, 3]]);
    expect(e.servers[0]!.commit).toBe(3);
    expect(e.servers[4]!.role).toBe('candidate');
  });
});

test('a snapshot stands in the place of the entries that it holds', () => {
  const { servers } = atStop('snapshot', 4);
  expect(servers[0]!.base.index).toBe(5);
  expect(servers[0]!.cells).toEqual([]);
  expect(atStop('snapshot', 7).servers.map(({ cells }) => cells.at(-1))).toEqual(
    Array(3).fill({ index: 6, term: 1, kind: 'command', text: 'z=5' }),
  );
});

test('after a repair no request waits, and each acknowledgement of the production core was true', () => {
  const does = [
    'put',
    'puts',
    'get',
    'timeout',
    'reboot',
    'split',
    'heal',
    'drop',
    'delay',
    'snapshot',
  ] as const;
  for (let seed = 1; seed <= 60; seed++) {
    const chaos = new Chaos('none', seed, { does, diskMs: 2 });
    const acts: TimedAct[] = [];
    const cluster = new Cluster({ settings: chaos.settings, acts }, Raft);
    const step = () => expect(cluster.next()!.broken, `seed ${seed}`).toEqual([]);
    while (cluster.n < 200) {
      const after = cluster.n;
      if (acts.length < 10)
        acts.push(...chaos.after(after, cluster.leaders).map(act => ({ after, act })));
      step();
    }
    acts.push({ after: cluster.n, act: { do: 'heal' } });
    const end = cluster.frame().at + 1_400;
    while (cluster.frame().at < end) step();
    const states = cluster.frame().requests.map(({ state }) => state);
    expect(states, `seed ${seed}`).not.toContain('waiting');
  }
});

describe('going back', () => {
  const run = { settings: { ...USUAL, servers: 5, seed: 7 }, acts: [] };

  test('1,000 steps back give the hashes of the way forward', () => {
    const forward = new Player(run, Raft);
    const hashes = Array.from({ length: 1_001 }, (_, n) => forward.go(n).frame.hash);
    const backward = new Player(run, Raft);
    backward.go(1_000);
    for (let n = 1_000; n >= 0; n--) expect(backward.go(n).frame.hash).toBe(hashes[n]);
    expect(new Set(hashes).size).toBeGreaterThan(990);
    // What was kept is one thing, what comes of running it again another.
    for (let n = 0; n <= 1_000; n += 50)
      expect(new Player(run, Raft).go(n).frame.hash).toBe(hashes[n]);
  });

  test('who changes the past gets a run of his own, and the old one stays', () => {
    const open = new Player(run, Raft);
    const old = open.go(100).frame;
    open.go(40);
    const changed = open.act({ do: 'crash', at: 1 });
    expect(changed.branches).toHaveLength(2);
    expect(changed.frame.servers[0]!.up).toBe(false);
    expect(open.go(100).frame.hash).not.toBe(old.hash);
    open.choose(0);
    expect(open.go(100).frame).toEqual(old);
  });

  test('the cluster of a past step is the one that was there', () => {
    const crash = { do: 'crash', at: 1 } as const;
    const straight = new Player(run, Raft);
    straight.go(40);
    const expected = straight.act(crash).frame;
    const roundabout = new Player(run, Raft);
    roundabout.go(300);
    roundabout.go(40);
    expect(roundabout.act(crash).frame).toEqual(expected);
    expect(roundabout.go(120).frame).toEqual(straight.go(120).frame);
  });

  test('what is done at the end goes on in the same run', () => {
    const open = new Player(run, Raft);
    open.go(40);
    open.act({ do: 'crash', at: 1 });
    const { branches, run: now } = open.act({ do: 'crash', at: 2 });
    expect(branches).toHaveLength(1);
    expect(now.acts.map(({ after }) => after)).toEqual([40, 41]);
  });

  test('a search for the next stop, and a move that was halted, leave no future behind', () => {
    const open = new Player(run, Raft);
    for (let i = 0; i < 30; i++) open.forward('turn');
    const { frame, length, branches } = open.act({ do: 'crash', at: 1 });
    expect(branches).toHaveLength(1);
    open.go(frame.n + 20);
    open.halt(frame.n + 5, length);
    expect(open.act({ do: 'crash', at: 2 }).branches).toHaveLength(1);
  });

  test('the same acts in another player give the same hashes', () => {
    const open = new Player(run, Raft);
    open.go(60);
    open.act({ do: 'crash', at: 2 });
    const { frame, run: mine } = open.go(200);
    const other = new Player(run, Raft);
    other.add(mine.acts);
    expect(other.go(200).frame).toEqual(frame);
  });
});
