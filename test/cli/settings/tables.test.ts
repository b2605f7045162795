// The help and the tables of docs/reference/etcd.md say what the server does with each flag and each call of etcd.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { MISSING_FLAGS, OLD_NAMES, REFUSED_FLAGS } from '../../../src/cli/serve/other-flags.ts';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { SERVE_FLAGS, USED_FLAGS } from '../../../src/cli/serve/serve-flags.ts';
import { serveHelp } from '../../../src/cli/serve/serve-help.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import type { Member } from '../../../src/etcd/server/member/member.ts';
import { systemMemberHost } from '../../../src/etcd/server/member/system-host.ts';
import { createServices } from '../../../src/etcd/server/services/services.ts';
import type { ClusterMonitor } from '../../../src/shared/health/monitor.ts';

const linesOf = (path: string) =>
  readFileSync(new URL(path, import.meta.url), 'utf8')
    .trim()
    .split(/\r?\n/);
const rows = linesOf('../../../docs/reference/etcd.md').map(line =>
  line
    .split('|')
    .slice(1, -1)
    .map(cell => cell.trim()),
);

test('every flag of etcd is understood, and a switch needs no value', () => {
  const known = [...SERVE_FLAGS.names].map(name =>
    SERVE_FLAGS.booleans.has(name) ? `${name} switch` : name,
  );
  expect(
    linesOf('etcd-flags.txt')
      .slice(1)
      .filter(flag => !known.includes(flag)),
  ).toEqual([]);
});

function stateOf(name: string): [state: string, words: string] {
  const today = OLD_NAMES[name] ?? name;
  const used = USED_FLAGS.find(flag => flag.name === today);
  if (used !== undefined) return ['works', used.brief];
  const start = () => serveSettings([`--${name}=true`], {});
  const why = REFUSED_FLAGS[today]?.why;
  if (why !== undefined) {
    expect(start).toThrow(`--${name}: ${why}`);
    return ['refused', why];
  }
  const [, reason = ''] = start().warnings.join().split(`--${name} has no effect here: `);
  expect(reason, name).not.toBe('');
  return [today in MISSING_FLAGS ? 'missing' : 'no effect', reason];
}

test('a missing or refused flag has one row, with its state and the reason that the server gives', () => {
  for (const name of SERVE_FLAGS.names) {
    const own = rows.filter(([flags]) => flags?.split(', ').includes(`\`--${name}\``));
    const [state, words] = stateOf(name);
    expect(
      own.map(row => row.slice(1)),
      name,
    ).toEqual(state === 'missing' || state === 'refused' ? [[state, words]] : []);
  }
});

test('the help explains each flag that works', () => {
  const lines = serveHelp().split('\n');
  for (const { name, brief } of USED_FLAGS)
    expect(
      lines.find(line => line.startsWith(`  --${name} `)),
      name,
    ).toContain(brief);
});

test('each call is listed as served or as missing', () => {
  const config = { watchProgressNotifyIntervalMs: 1000, electionTimeoutMs: 1000 };
  const { handlers, close } = createServices(
    { host: systemMemberHost, config } as Member,
    {} as ClusterMonitor,
  );
  close();
  const paths = Object.values(methods).flatMap(service =>
    Object.values(service).map(({ path }) => path),
  );
  for (const path of paths.filter(path => !path.startsWith('/kontiki'))) {
    const [, service, call] = /(\w+)\/(\w+)$/.exec(path)!;
    const [, served, missing] = rows.find(([name]) => name === service)!;
    expect((path in handlers ? served : missing)!.split(', '), path).toContain(call);
  }
});
