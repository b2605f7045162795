// Records the metrics of three real members through good and bad hours, for rules.long.test.ts. Needs strace.
//   npx tsx test/shared/alerts/record.ts [--minute-ms 1000] [HOUR ...]
// An hour is sixty scrapes, and with --minute-ms 60000 it takes an hour.

import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { methods } from '../../../src/etcd/api/methods.ts';
import { fromJson } from '../../../src/etcd/server/gateway/from-json.ts';
import { ask, b64, type Door, must } from '../../support/json-calls.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { RawClient } from '../../support/process-raw.ts';
import { pause } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const RULES = readFileSync(new URL('../../../docs/alerts.yml', import.meta.url), 'utf8');
const BEGINS = 5;
const ENDS = 40;
const MINUTES = 60;
const BURSTS_A_MINUTE = 10;
const PUT = fromJson('PutRequest', JSON.stringify({ key: b64('k') }));

interface Scene {
  readonly cluster: ProcessCluster;
  /** A follower at first; the clients use it. */
  readonly member: MemberProcess;
  readonly others: readonly MemberProcess[];
  /** Resolves at the minute at which the trouble ends. */
  readonly end: Promise<void>;
}

const { values, positionals } = parseArgs({
  options: { 'minute-ms': { type: 'string', default: '1000' } },
  allowPositionals: true,
});
const minuteMs = Number(values['minute-ms']);
const doorOf = ({ endpoint }: MemberProcess): Door => ({ way: 'gRPC', endpoint });

const HOURS: Readonly<Record<string, (scene: Scene) => Promise<unknown>>> = {
  async good({ cluster }) {
    const leader = await cluster.leader();
    await cluster.member(leader).terminate();
    await cluster.restart(leader);
  },
  'slow-disk': ({ member, end }) =>
    tamper(member, 'pwrite64,fsync,fdatasync', 'delay_exit=700000', end),
  async 'full-disk'({ others: [other], end }) {
    await tamper(other!, 'pwrite64', 'error=ENOSPC', end);
    other!.spawn();
  },
  async 'lost-leader'({ others, end }) {
    await Promise.all([...others.map(other => other.kill()), end]);
    for (const other of others) other.spawn();
  },
  async 'full-database'({ member, end }) {
    const door = doorOf(member);
    const large = { key: b64('large'), value: b64('x'.repeat(200_000)) };
    for (let i = 0; i < 1000 && !('code' in (await ask(door, 'kv/put', large))); i++);
    await end;
    const { header } = await must(door, 'kv/deleterange', { key: large.key });
    await must(door, 'kv/compaction', { revision: header.revision, physical: true });
  },
  async 'stalling-member'({ member }) {
    for (
      const until = Date.now() + (ENDS - BEGINS) * minuteMs;
      Date.now() < until;
      await pause(100)
    ) {
      member.pause();
      await pause(600);
      member.resume();
    }
  },
  async 'restless-leader'({ cluster }) {
    for (let i = 0; i < 8; i++, await pause(2 * minuteMs)) {
      const targetID = String((await cluster.status(await cluster.follower())).header!.memberId);
      await must(
        doorOf(cluster.member(await cluster.leader())),
        'maintenance/transfer-leadership',
        { targetID },
      );
    }
  },
  async 'broken-audit-log'({ member, end }) {
    member.pause();
    rmSync(`${member.dataDir}.audit`);
    mkdirSync(`${member.dataDir}.audit`);
    member.resume();
    await end;
    rmSync(`${member.dataDir}.audit`, { recursive: true });
  },
  async 'broken-backup-dir'({ cluster, end }) {
    // The directory is a symbolic link, which can be replaced atomically while members write to it.
    linkBackups(cluster, cluster.member(0).logFile);
    await end;
    linkBackups(cluster, cluster.directory);
  },
};

function linkBackups({ directory }: ProcessCluster, target: string): void {
  symlinkSync(target, `${directory}/backups.new`);
  renameSync(`${directory}/backups.new`, `${directory}/backups`);
}

/** Makes system calls of one of our members slow, or fail. */
async function tamper(
  { pid }: MemberProcess,
  calls: string,
  how: string,
  end: Promise<void>,
): Promise<void> {
  const args = ['-fqq', '-o/dev/null', `-etrace=${calls}`, `-einject=${calls}:${how}`, `-p${pid}`];
  const strace = spawn('strace', args, { stdio: 'inherit' });
  endWithThisProcess(strace);
  await end;
  strace.kill();
}

async function record(hour: string): Promise<Map<string, string>[]> {
  const flags = hour === 'full-database' ? ['--quota-backend-bytes=6000000'] : [];
  await using cluster = await ProcessCluster.create({ flags });
  linkBackups(cluster, cluster.directory);
  const backups = [
    `--backup-dir=${cluster.directory}/backups`,
    `--backup-schedule=${Math.ceil((2 * minuteMs) / 1000)}s`,
  ];
  for (const one of cluster.members) one.spawn([`--audit-log=${one.dataDir}.audit`, ...backups]);
  await cluster.ready();
  const startedAt = Date.now();
  const member = cluster.member(await cluster.follower());
  const scene = {
    cluster,
    member,
    others: cluster.members.filter(one => one !== member),
    end: pause(ENDS * minuteMs),
  };
  const client = new RawClient(member.endpoint);
  // Failing writes raise their alert from five a second on.
  const burst = { 'lost-leader': 60, 'broken-backup-dir': 0 }[hour] ?? 2;
  const load = setInterval(() => {
    for (let i = 0; i < burst; i++) void client.call(methods.kv.put.path, PUT);
  }, minuteMs / BURSTS_A_MINUTE);
  const scrapes = Array.from({ length: MINUTES + 1 }, async (_, minute) => {
    await pause(minute * minuteMs);
    return new Map((await Promise.all(cluster.members.map(one => scrape(one, startedAt)))).flat());
  });
  await Promise.all([...scrapes, pause(BEGINS * minuteMs).then(() => HOURS[hour]!(scene))]);
  clearInterval(load);
  client.close();
  return Promise.all(scrapes);
}

/** The series that a rule reads, with the labels that Prometheus adds. */
async function scrape(
  { clientUrl, name }: MemberProcess,
  startedAt: number,
): Promise<[string, string][]> {
  const text = await fetch(`${clientUrl}/metrics`)
    .then(answer => answer.text())
    .catch(() => '');
  const samples = [
    ...`up ${Number(text !== '')}\n${text}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm),
  ];
  return samples
    .filter(([, metric]) => RULES.includes(`${metric}{`))
    .map(([, metric, labels = '', value]) => [
      `${metric}{job="etcd",instance="${name}",${labels}}`,
      metric!.endsWith('_timestamp_seconds') ? scaled(Number(value), startedAt) : value!,
    ]);
}

/** Converts a timestamp to promtool's clock, which starts at 0 and counts a minute for each scrape. */
function scaled(seconds: number, startedAt: number): string {
  return String(Math.round((60 * (1000 * seconds - startedAt)) / minuteMs));
}

/** One line a series, its values as promtool reads them. Codes that no call ended with are left out. */
function seriesText(scrapes: readonly Map<string, string>[]): string {
  const names = [...new Set(scrapes.flatMap(one => [...one.keys()]))].sort();
  const lines = names.map(
    name => `${name}\t${scrapes.map(one => one.get(name) ?? 'stale').join(' ')}\n`,
  );
  return lines.filter(line => !/^grpc_server_handled.*\t[^1-9]*$/.test(line)).join('');
}

for (const hour of positionals.length > 0 ? positionals : Object.keys(HOURS)) {
  if (!Object.hasOwn(HOURS, hour))
    throw new Error(`the hours are ${Object.keys(HOURS).join(', ')}`);
  writeFileSync(
    new URL(`hours/${hour}.tsv.gz`, import.meta.url),
    gzipSync(seriesText(await record(hour))),
  );
  console.log(`recorded ${hour}`);
}
