import { describe, expect, test } from 'vitest';
import type { Timer } from '../../core/base/clock.ts';
import type { LinkStatus, MemberStatus, ReceivedStatus } from '../../core/base/member-status.ts';
import { type ClusterFacts, clusterReport, type KnownMember } from './cluster-report.ts';
import { ClusterMonitor, SAMPLE_MS } from './monitor.ts';
import { problemTitle } from './problems.ts';

const nameOf = (id: number) => 'abcde'[id - 1]!;

function member(id: number, votes = true, isGuest = false): KnownMember {
  return { id, name: nameOf(id), address: `10.0.0.${id}:2380`, votes, isGuest };
}

function link(to: number, state: LinkStatus['state'] = 'up', ageMs = 60_000): LinkStatus {
  return { to, state, problem: state === 'up' ? null : 'ECONNREFUSED', roundTripMs: 1, ageMs };
}

function status(id: number, changes: Partial<MemberStatus> = {}, ageMs = 400): ReceivedStatus {
  const usual: MemberStatus = {
    id,
    name: nameOf(id),
    version: '0.4.0',
    uptimeMs: 60_000,
    memoryBytes: 1,
    memoryLimitBytes: null,
    diskBytes: null,
    diskLimitBytes: null,
    lastBackupAt: null,
    problems: [],
    role: id === 1 ? 'leader' : 'follower',
    leader: 1,
    term: 2,
    commitIndex: 10,
    appliedIndex: 10,
    links: [1, 2, 3].filter(to => to !== id).map(to => link(to)),
  };
  return { status: { ...usual, ...changes }, ageMs };
}

const THREE = [member(1), member(2), member(3)];

function factsOf([local, ...others]: ReceivedStatus[], members = THREE): ClusterFacts {
  const statuses = [{ ...local!, ageMs: 0 }, ...others];
  return { context: { kind: 'server' }, members, statuses, problems: [], formatId: String };
}

function reportOf(statuses: ReceivedStatus[], members = THREE) {
  const history = { now: 0, samples: [], commitIndexBefore: () => 0 };
  const report = clusterReport(factsOf(statuses, members), history);
  return { ...report, titles: report.problems.map(problemTitle) };
}

describe('the cluster report', () => {
  test('three connected voters are healthy, also before any status has arrived', () => {
    const started = status(1, { links: [link(2, 'up', 900), link(3, 'up', 900)] });
    for (const statuses of [[started], [status(1), status(2), status(3)]])
      expect(reportOf(statuses)).toMatchObject({ state: 'healthy', canLose: 1, titles: [] });
  });

  test('a killed member is unreachable at once, although older statuses show it connected', () => {
    const local = status(1, { links: [link(2), link(3, 'down', 100)] });
    const report = reportOf([local, status(2), status(3)]);
    expect(report).toMatchObject({ state: 'fragile', titles: ['MEMBER_UNREACHABLE (c)'] });
    expect(report.members[2]).toMatchObject({ isReachable: false, links: [], version: '0.4.0' });
    expect(report.problems[0]!.command).toContain('/10.0.0.3/2380');
  });

  test('a clock that is far off is named by every member, and of two clocks both are', () => {
    const a = status(1, { time: 0 });
    const b = status(2, { time: 20_000 });
    const c = status(3, { time: 3_600_000 });
    for (const statuses of [
      [a, b, c],
      [c, a, b],
    ])
      expect(reportOf(statuses).problems).toMatchObject([
        { name: 'CLOCK_SKEW', subject: 'c', detail: 'It is 60 min ahead of a.' },
      ]);
    expect(reportOf([a, status(2), c]).titles).toEqual(['CLOCK_SKEW (a)', 'CLOCK_SKEW (c)']);
  });

  test.each([0, 5])('a learner that stays at index %i degrades the cluster', appliedIndex => {
    const problemsAfter = (ms: number) => {
      const statuses = [
        status(1, { links: [link(2), link(3, 'up', ms)] }),
        status(2),
        status(3, { appliedIndex }),
      ];
      const facts = factsOf(statuses, [member(1), member(2), member(3, false)]);
      return clusterReport(facts, { now: 0, samples: [], commitIndexBefore: () => 10 }).problems;
    };
    expect(problemsAfter(20_000)).toEqual([]);
    expect(problemsAfter(40_000)).toMatchObject([
      { name: 'MEMBER_LAGGING', subject: 'c', impact: 'degraded' },
    ]);
  });

  test('a killed leader is not shown as the leader', () => {
    const local = status(2, { links: [link(1, 'down', 100), link(3)] });
    const report = reportOf([local, status(1), status(3)]);
    expect(report.titles).toEqual(['NO_LEADER', 'MEMBER_UNREACHABLE (a)']);
    expect(report.members.map(({ role }) => role)).not.toContain('leader');
  });

  test('during an election, the leader of an earlier term is not said to be followed', () => {
    const detailAt = (term: number) =>
      reportOf([status(2, { leader: 0, term }), status(1), status(3)]).problems[0]!.detail;
    expect(detailAt(2)).toBe('Other members follow a, but b does not hear from it.');
    expect(detailAt(3)).toBe('');
  });

  test('a member without a quorum says what it sees', () => {
    const report = reportOf([status(1, { links: [link(2, 'down'), link(3, 'down')] })]);
    expect(report.sentence).toBe('Unavailable: a reaches 1 of 3 voters, and a leader needs 2.');
    expect(report.titles[0]).toBe('NO_QUORUM');
  });

  test('a reversed link is reported on every member, and costs no fault tolerance', () => {
    const cut = status(2, { links: [link(1), link(3, 'reversed')] });
    for (const statuses of [
      [status(1), cut, status(3)],
      [cut, status(1), status(3)],
      [status(3), status(1), cut],
    ]) {
      const report = reportOf(statuses);
      expect(report).toMatchObject({ state: 'healthy', titles: ['LINK_ONE_WAY (b -> c)'] });
      expect(report.problems[0]!.command).toContain('/10.0.0.3/2380');
    }
  });

  test('a member that others reach is running, and the broken link makes the cluster fragile', () => {
    const local = status(2, { links: [link(1), link(3, 'down')] });
    const report = reportOf([local, status(1)]);
    expect(report).toMatchObject({ state: 'fragile', votersUp: 3, titles: ['LINK_DOWN (b -> c)'] });
  });

  test("a peer's status from before a restart does not count as a broken link", () => {
    const local = status(1, { links: [link(2), link(3, 'up', 200)] });
    const before = status(2, { links: [link(1), link(3, 'down')] }, 3000);
    expect(reportOf([local, before]).titles).toEqual([]);
  });

  test('a single voter is fragile and has no problem', () => {
    const report = reportOf([status(1, { links: [] })], [member(1)]);
    expect(report).toMatchObject({ state: 'fragile', canLose: 0, titles: [] });
  });

  test('guests and learners need no links to each other', () => {
    const members = [...THREE, member(4, false, true), member(5, false)];
    const guest = status(4, { role: 'guest', links: [link(1)] });
    const learner = status(5, { role: 'learner', links: [link(1), link(4, 'down')] });
    const leader = status(1, { links: [2, 3, 4, 5].map(to => link(to)) });
    for (const statuses of [
      [guest, leader, learner],
      [leader, status(2), status(3), guest, learner],
    ])
      expect(reportOf(statuses, members)).toMatchObject({ state: 'healthy', titles: [] });
  });

  test("a guest learns of a dead voter from the leader's links", () => {
    const guest = status(4, { role: 'guest', links: [link(1)] });
    const leader = status(1, { links: [link(2), link(3, 'down'), link(4)] });
    expect(reportOf([guest, leader, status(3, {}, 900)]).titles).toEqual([
      'MEMBER_UNREACHABLE (c)',
    ]);
  });

  test('a peer that has not been asked for its status is no problem', () => {
    expect(reportOf([status(2), status(1)]).titles).toEqual([]);
  });

  test('an instance that is joining has no problem and no lag, unless it takes long', () => {
    const joiningFor = (ageMs: number) => {
      const busy = { commitIndex: 1e15, appliedIndex: 1e15 };
      const leader = status(1, { ...busy, links: [link(2), link(3), link(4, 'up', ageMs)] });
      const problems = [{ name: 'NOT_JOINED', detail: '' }];
      const joining = status(4, { commitIndex: 0, appliedIndex: 0, problems }, 0);
      return reportOf([leader, joining], [...THREE, member(4, false)]);
    };
    expect(joiningFor(900).titles).toEqual([]);
    expect(joiningFor(900).members[3]!.lag).toBeNull();
    expect(joiningFor(60_000).titles).toEqual(['NOT_JOINED (d)']);
  });

  test('a member that waits for its vote degrades a cluster of two voters, and no other', () => {
    const reportWith = (voters: KnownMember[], learner: KnownMember) =>
      reportOf([status(1), status(2), status(3)], [...voters, learner]);
    const coming = (id: number) => ({ ...member(id, false), isComing: true });
    const two = THREE.slice(0, 2);
    expect(reportWith(two, coming(3))).toMatchObject({
      health: 'degraded',
      titles: ['MEMBER_LAGGING (c)'],
    });
    expect(reportWith(two, member(3, false)).health).toBe('healthy');
    expect(reportWith([member(1)], coming(2)).health).toBe('healthy');
    const leader = status(1, { links: [link(2), link(3), link(4)] });
    expect(reportOf([leader, status(4)], [...THREE, coming(4)]).health).toBe('healthy');
  });

  test('statuses from before the cluster formed do not cost a leader its quorum', () => {
    const waiting = { leader: 0, term: 0, problems: [{ name: 'NOT_JOINED', detail: '' }] };
    const peers = [status(2, waiting, 5000), status(3, waiting, 5000)];
    expect(reportOf([status(1), ...peers]).health).toBe('degraded');
    expect(reportOf([status(1, { leader: 0 }), ...peers]).titles[0]).toBe('NO_QUORUM');
    expect(reportOf([status(1), status(2), peers[1]!]).votersUp).toBe(2);
  });

  test('a new member without a vote is not unreachable while it is being dialed', () => {
    const dialedFor = (ageMs: number) => {
      const leader = status(1, { links: [link(2), link(3), link(4, 'down', ageMs)] });
      return reportOf([leader], [...THREE, member(4, false)]).titles;
    };
    expect(dialedFor(300)).toEqual([]);
    expect(dialedFor(6000)).toEqual(['MEMBER_UNREACHABLE (d)']);
  });

  test('a server that was added and never started is unreachable', () => {
    const report = reportOf([status(1), status(2), status(3)], [...THREE, member(4, false)]);
    expect(report.titles).toEqual(['MEMBER_UNREACHABLE (d)']);
  });

  test('a member that has stopped does not call the others unreachable', () => {
    const problems = [{ name: 'MEMBER_STOPPED', detail: '' }];
    const report = reportOf([status(1, { leader: 0, links: [], problems })]);
    expect(report.titles).toEqual(['MEMBER_STOPPED (a)']);
  });

  test('nor does it call them lagging by a status from their start', () => {
    const problems = [{ name: 'MEMBER_STOPPED', detail: '' }];
    const started = status(2, { appliedIndex: 0, uptimeMs: 60_000 });
    const report = reportOf([status(1, { leader: 0, links: [], problems }), started]);
    expect(report.titles).toEqual(['MEMBER_STOPPED (a)']);
  });

  test('stalled disks cost fault tolerance, and diverged data is not healthy', () => {
    const has = (id: number, name: string) => status(id, { problems: [{ name, detail: '' }] });
    const stalled = has(3, 'DISK_STALLED');
    expect(reportOf([status(1), status(2), stalled])).toMatchObject({ state: 'fragile' });
    expect(reportOf([status(1), has(2, 'DISK_STALLED'), stalled]).sentence).toMatch(/^Writes wait/);
    expect(reportOf([status(1), status(2), has(3, 'DATA_DIVERGED')]).state).toBe('impaired');
  });

  test('the age of a status is not lag, but entries that others had committed by then are', () => {
    const busy = { commitIndex: 90_000, appliedIndex: 90_000 };
    expect(reportOf([status(1, busy), status(2), status(3)]).titles).toEqual([]);
    const behind = reportOf([status(1, busy), status(2, busy), status(3)]);
    expect(behind.titles).toEqual(['MEMBER_LAGGING (c)']);
  });

  test("a peer's full database impairs the cluster, and a problem of a newer release does not", () => {
    const withProblem = (name: string) =>
      reportOf([status(1), status(2, { problems: [{ name, detail: '' }] }), status(3)]);
    expect(withProblem('DATABASE_FULL').state).toBe('impaired');
    expect(withProblem('constructor')).toMatchObject({ state: 'healthy', titles: ['ALARM (b)'] });
  });

  test('a member without a membership has not joined', () => {
    const report = reportOf([status(1, { leader: 0, links: [] })], []);
    expect(report).toMatchObject({ state: 'unavailable', titles: ['NOT_JOINED (a)'] });
  });
});

describe('the monitor', () => {
  function start(uptimeMs = 600_000) {
    const cluster = { isDown: false, leader: 1, leaderChanges: 0 };
    const state = { nowMs: 0, fire: null as (() => void) | null, ...cluster };
    const lines: string[] = [];
    const after = (_: number, fire: () => void): Timer => {
      state.fire = fire;
      return { cancel: () => (state.fire = null) };
    };
    const monitor = new ClusterMonitor({
      clock: { now: () => state.nowMs, after },
      facts: () => {
        const links = [link(2), link(3, state.isDown ? 'down' : 'up')];
        const peer = status(2, { uptimeMs, links: [link(1), links[1]!] });
        const third = status(3, { uptimeMs, name: 'c\nd' }, 60_000);
        return factsOf([status(1, { uptimeMs, links, leader: state.leader }), peer, third]);
      },
      counters: () => ({
        writes: state.nowMs / 10,
        timedWrites: state.nowMs / 100,
        timedWritesMs: state.nowMs / 50,
        leaderChanges: state.leaderChanges,
      }),
      log: (level, message) => lines.push(`${level} ${message}`),
    }).start();
    const tick = (count: number) => {
      for (let i = 0; i < count; i++) {
        state.nowMs += SAMPLE_MS;
        state.fire?.();
      }
    };
    return { state, lines, monitor, tick };
  }

  test('keeps ten minutes of samples, until it is stopped', () => {
    const { monitor, tick } = start();
    tick(130);
    monitor.stop();
    tick(1);
    const { samples } = monitor.report();
    expect(samples).toHaveLength(120);
    const last = { at: 650_000, writesPerSecond: 100, latencyMs: 2, leaderChanges: 0 };
    expect(samples.at(-1)).toEqual(last);
  });

  test('logs a lasting problem once, on one line, and once more when it is over', () => {
    const { state, lines, tick } = start();
    for (const ticks of [1, 9]) {
      state.isDown = true;
      tick(ticks);
      state.isDown = false;
      tick(2);
    }
    expect(lines).toEqual([
      expect.stringMatching(
        /^warn problem MEMBER_UNREACHABLE \(c\\nd\): The .* Command: timeout .*$/,
      ),
      'warn verdict degraded: Degraded, and cannot lose another member: 2 of 3 voters are up.',
      'info problem MEMBER_UNREACHABLE (c\\nd) is over',
      'info verdict healthy: Healthy: 3 of 3 voters are up, and 1 may fail.',
    ]);
  });

  test('two elections in a row log nothing, and one that lasts does', () => {
    const { state, lines, tick } = start();
    state.leader = 0;
    tick(1);
    state.leaderChanges += 1;
    tick(1);
    expect(lines).toEqual([]);
    tick(1);
    expect(lines[0]).toMatch(/^error problem NO_LEADER/);
  });

  test('the leader changes of a rolling restart are no problem', () => {
    const { state, monitor, tick } = start(100_000);
    state.leaderChanges = 5;
    tick(1);
    expect(monitor.report().problems).toEqual([]);
  });

  test('reports frequent leader changes for five minutes', () => {
    const { state, monitor, tick } = start();
    state.leaderChanges = 5;
    tick(1);
    expect(monitor.report().problems.map(problemTitle)).toEqual(['LEADER_FLAPPING']);
    tick(60);
    expect(monitor.report().problems).toEqual([]);
  });
});
