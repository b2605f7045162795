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
const page = linesOf('../../../docs/reference/etcd.md');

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

/** Also checks that the server gives a reason for a flag that does not work. */
function stateOf(name: string): string {
  const today = OLD_NAMES[name] ?? name;
  if (USED_FLAGS.some(flag => flag.name === today)) return 'Works';
  const start = () => serveSettings([`--${name}=true`], {});
  const why = REFUSED_FLAGS[today]?.why;
  if (why !== undefined) {
    expect(start).toThrow(`--${name}: ${why}`);
    return 'Refused';
  }
  const [, reason = ''] = start().warnings.join().split(`--${name} has no effect here: `);
  expect(reason, name).not.toBe('');
  return today in MISSING_FLAGS ? 'Missing' : 'No effect';
}

test.each(['Missing', 'Refused'])('the manual lists the flags of the state "%s"', state => {
  const line = page.find(one => one.startsWith(`- **${state}:**`))!;
  const listed = [...line.matchAll(/`--([\w-]+)`/g)].map(([, name]) => name);
  const names = [...SERVE_FLAGS.names].filter(name => stateOf(name) === state);
  const isOldSpelling = (name: string) => names.some(other => name === `experimental-${other}`);
  expect(listed.sort()).toEqual(names.filter(name => !isOldSpelling(name)).sort());
});

test('the help explains each flag that works', () => {
  const lines = serveHelp().split('\n');
  for (const { name, brief } of USED_FLAGS)
    expect(
      lines.find(line => line.startsWith(`  --${name} `)),
      name,
    ).toContain(brief);
});

test('each call is served, and the manual names its service', () => {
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
    const [, service] = /(\w+)\/\w+$/.exec(path)!;
    expect(path in handlers, path).toBe(true);
    expect(page.find(line => line.includes('has every call'))).toContain(service);
  }
});
