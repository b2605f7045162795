import { describe, expect, test } from 'vitest';
import type { StatusResponse } from '../../etcd/api/maintenance.ts';
import { problemTitle } from '../../shared/health/problems.ts';
import { formatReport } from '../terminal/report.ts';
import { NO_STYLE } from '../terminal/style.ts';
import type { ClusterView, MemberView } from './cluster-view.ts';
import { formatProblems } from './status-problems.ts';
import {
  assess,
  formatStatus,
  HEALTH_EXIT,
  jsonStatus,
  plainStatus,
  unknownStateReport,
} from './status-report.ts';

function status(fields: Partial<StatusResponse>): StatusResponse {
  return {
    header: { clusterId: 9n, memberId: 1n, revision: 88_412, raftTerm: 14 },
    version: '3.6.14',
    dbSize: 222_298_112,
    leader: 1n,
    raftIndex: 102_931,
    raftTerm: 14,
    raftAppliedIndex: 102_931,
    errors: [],
    dbSizeInUse: 0,
    isLearner: false,
    storageVersion: '',
    dbSizeQuota: 0,
    downgradeInfo: null,
    notices: [],
    problems: [],
    ...fields,
  };
}

function member(id: number, fields: Partial<StatusResponse> | string): MemberView {
  const silent = typeof fields === 'string';
  return {
    id: BigInt(id),
    name: String.fromCharCode(96 + id),
    isLearner: false,
    address: `10.0.0.${id}:2379`,
    status: silent ? null : status(fields),
    roundTripMs: 0.6,
    problem: silent ? fields : null,
  };
}

function view(...members: MemberView[]): ClusterView {
  return { clusterId: 9n, seenBy: '10.0.0.1:2379', members };
}

const DOWN = 'connection refused';
const HEALTHY = view(member(1, {}), member(2, {}), member(3, { raftAppliedIndex: 102_377 }));
const DEGRADED = view(member(1, {}), member(2, {}), member(3, DOWN));
const NO_QUORUM = view(member(1, { leader: 0n }), member(2, DOWN), member(3, DOWN));

describe('the problems', () => {
  const problemsIn = (cluster: ClusterView) => assess(cluster).problems;
  const said = (name: string, subject = '', peer = '') => {
    return {
      name,
      subject,
      peer,
      peerAddress: peer && `${peer}:2380`,
      detail: '',
      impact: '',
      dataDir: '',
    };
  };

  test('are derived from the status if no member reports any', () => {
    expect(problemsIn(HEALTHY)).toEqual([]);
    expect(problemsIn(NO_QUORUM).map(problemTitle)).toEqual([
      'NO_QUORUM',
      'MEMBER_UNREACHABLE (b)',
      'MEMBER_UNREACHABLE (c)',
    ]);
  });

  test("in a partition are those of the leader's side, and each member's own", () => {
    const cutOff = [said('NO_QUORUM'), said('MEMBER_UNREACHABLE', 'a'), said('DISK_STALLED', 'c')];
    const cluster = view(
      member(1, { problems: [said('MEMBER_UNREACHABLE', 'c'), said('DATABASE_FULL', 'b')] }),
      member(2, { problems: [said('MEMBER_UNREACHABLE', 'c'), said('LINK_ONE_WAY', 'b', 'a')] }),
      member(3, { leader: 0n, problems: cutOff }),
    );
    expect(problemsIn(cluster).map(problemTitle)).toEqual([
      'NO_QUORUM (c)',
      'DISK_STALLED (c)',
      'MEMBER_UNREACHABLE (c)',
      'LINK_ONE_WAY (b -> a)',
    ]);
  });

  test('of a link that is down between two voters leave no voter to lose', () => {
    const canLose = (name: string) =>
      assess(view(member(1, {}), member(2, { problems: [said(name, 'b', 'c')] }), member(3, {})))
        .canLose;
    expect([canLose('LINK_DOWN'), canLose('LINK_ONE_WAY')]).toEqual([0, 1]);
  });

  test('of stalled disks degrade the cluster, and stop its writes if they are a majority', () => {
    const stalled = (id: number, name: string) =>
      member(id, { problems: [said('DISK_STALLED', name)] });
    const one = view(member(1, {}), stalled(2, 'b'), member(3, {}));
    expect(formatStatus(one, assess(one), NO_STYLE)).toMatch(/DEGRADED {2}writes ok .* can lose 0/);
    const two = view(member(1, {}), stalled(2, 'b'), stalled(3, 'c'));
    expect(formatStatus(two, assess(two), NO_STYLE)).toMatch(
      /DEGRADED {2}Writes wait.*\nb +follower +DISK_STALLED/s,
    );
  });

  test.each<[Partial<StatusResponse>, string]>([
    [{ errors: ['it is catching up'] }, 'MEMBER_ERROR (b)'],
    [{ errors: ['etcdserver: mvcc: database space exceeded'] }, 'DATABASE_FULL (b)'],
    [{ errors: ['etcdserver: no leader'], leader: 0n }, 'NO_LEADER (b)'],
    [{ problems: [{ ...said('OF_A_LATER_RELEASE', 'b'), impact: 'degraded' }] }, 'ALARM (b)'],
  ])('of etcd and other releases degrade the cluster: %o', (fields, title) => {
    const { health, problems } = assess(view(member(1, {}), member(2, fields), member(3, {})));
    expect([health, ...problems.map(problemTitle)]).toEqual(['degraded', title]);
  });

  test.each(['NO_LEADER', 'NO_QUORUM'])(
    'a member with %s is called cut off while the others have a leader',
    name => {
      const problems = [{ ...said(name, ''), impact: 'unavailable' }];
      const cluster = view(member(1, {}), member(2, { leader: 0n, problems }), member(3, {}));
      expect(assess(cluster).problems).toMatchObject([
        { name, subject: 'b', meaning: expect.stringContaining('cut off from the majority') },
      ]);
    },
  );

  test('are printed with meaning, advice and command, and without control characters', () => {
    const cluster = view(member(1, {}), member(2, {}), { ...member(3, DOWN), name: 'c\x1b[2J' });
    const problems = assess(cluster, { flags: ' --endpoints a:1' }).problems;
    const text = formatProblems(problems, NO_STYLE);
    expect(text).not.toContain('\x1b');
    expect(text).toMatch(
      /^\nMEMBER_UNREACHABLE \(c.*\) {2}connection refused\n {2}The member does not/,
    );
    expect(text).toMatch(/\n {2}\$ timeout .*tcp\/10.0.0.3\/2379.*\n$/);
  });
});

describe('the sentence', () => {
  test('a healthy cluster says how many it can lose', () => {
    expect(formatStatus(HEALTHY, assess(HEALTHY), NO_STYLE)).toBe(
      `● HEALTHY  writes ok · reads ok · can lose 1 of 3     term 14 · revision 88412 · seen by 10.0.0.1:2379

MEMBER  ROLE      STATE  APPLIED  LAG  TOOK  DB       VERSION  ENDPOINT
a       leader    ok     102,931  0    1 ms  212 MiB  3.6.14   10.0.0.1:2379
b       follower  ok     102,931  0    1 ms  212 MiB  3.6.14   10.0.0.2:2379
c       follower  ok     102,377  554  1 ms  212 MiB  3.6.14   10.0.0.3:2379
`,
    );
    expect(HEALTH_EXIT[assess(HEALTHY).health]).toBe(0);
  });

  test('a degraded one names who does not answer, why, and what one more failure means', () => {
    expect(formatStatus(DEGRADED, assess(DEGRADED), NO_STYLE)).toBe(
      `◐ DEGRADED  writes ok · reads ok · can lose 0 more     term 14 · revision 88412 · seen by 10.0.0.1:2379
  c does not answer (connection refused).
  One more failure stops writes.

MEMBER  ROLE      STATE      APPLIED  LAG  TOOK  DB       VERSION  ENDPOINT
a       leader    ok         102,931  0    1 ms  212 MiB  3.6.14   10.0.0.1:2379
b       follower  ok         102,931  0    1 ms  212 MiB  3.6.14   10.0.0.2:2379
c       -         no answer  -        -    -     -        -        10.0.0.3:2379
`,
    );
    expect(HEALTH_EXIT[assess(DEGRADED).health]).toBe(1);
  });

  test('one without a quorum says how many a leader needs', () => {
    const { health, reasons, canLose } = assess(NO_QUORUM);
    expect(reasons).toEqual([
      'Only 1 of 3 voters answer, a leader needs 2.',
      'a knows no leader.',
      'b does not answer (connection refused).',
      'c does not answer (connection refused).',
    ]);
    expect(canLose).toBe(-1);
    expect(HEALTH_EXIT[health]).toBe(2);
  });

  test('enough voters without a leader are in an election', () => {
    const electing = view(member(1, { leader: 0n }), member(2, { leader: 0n }), member(3, DOWN));
    expect(assess(electing).reasons[0]).toContain('2 of 3 voters answer, but none of them leads');
  });

  test('a leader of an old term does not count', () => {
    const old = view(
      member(1, { leader: 1n, raftTerm: 13 }),
      member(2, { leader: 0n }),
      member(3, { leader: 0n }),
    );
    expect(assess(old).health).toBe('unavailable');
  });

  test('an alarm makes a cluster degraded', () => {
    const alarmed = view(member(1, { errors: ['memberID:1 alarm:NOSPACE '] }));
    expect(assess(alarmed).reasons[0]).toBe('a reports: memberID:1 alarm:NOSPACE .');
    expect(assess(alarmed).health).toBe('degraded');
    expect(formatStatus(alarmed, assess(alarmed), NO_STYLE)).toContain('Writes are refused');
    expect(plainStatus(alarmed, assess(alarmed))).toContain('\tterm=14\talarm=NOSPACE\n');
  });

  test('what should be looked at is told once, and does not make a cluster degraded', () => {
    const noted = view(member(1, { notices: ['open'] }), member(2, { notices: ['open'] }));
    expect(assess(noted).health).toBe('healthy');
    expect(formatStatus(noted, assess(noted), NO_STYLE)).toContain('\n  Warning  a, b: open.\n');
  });

  test('a learner neither counts as a voter nor can be lost', () => {
    const learner = { ...member(2, {}), isLearner: true };
    expect(assess(view(member(1, {}), learner))).toMatchObject({ canLose: 0, voters: 1 });
  });
});

test('scripts get a line a member, with tabs between', () => {
  expect(plainStatus(DEGRADED, assess(DEGRADED))).toBe(
    'degraded\tcan-lose=0\tterm=14\n' +
      'a\tleader\t10.0.0.1:2379\tapplied=102931\n' +
      'b\tfollower\t10.0.0.2:2379\tapplied=102931\n' +
      'c\t-\t10.0.0.3:2379\tconnection refused\n',
  );
});

test('programs get JSON with a schema', () => {
  expect(jsonStatus(DEGRADED, assess(DEGRADED))).toMatchObject({
    schema: 'kontiki.status/1',
    health: 'degraded',
    canLose: 0,
    clusterId: '9',
    members: [
      { id: '1', name: 'a', role: 'leader', applied: 102_931, roundTripMs: 0.6 },
      { name: 'b' },
      { name: 'c', role: '-', problem: 'connection refused' },
    ],
  });
});

test('if nobody can be asked, the state is unknown', () => {
  const report = unknownStateReport({ asked: [{ endpoint: 'a:1', problem: DOWN }] }, ['do this']);
  expect(
    formatReport(report),
  ).toBe(`✗ The server does not answer: the state of the cluster is unknown.
  asked  a:1  connection refused
  next   do this
`);
  expect(report.exitCode).toBe(3);
});
