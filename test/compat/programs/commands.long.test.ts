// What the documentation of released commits tells people to type is understood by today's program: letter for letter
// but for addresses, files and how long a simulation goes on.

import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { sampledInCi } from '../../support/proof.ts';
import { LAST_RELEASE, RELEASED } from '../../support/released.ts';
import { programsOf, releasedSimulations, Sandbox } from './sandbox.ts';

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());
const main = join(sandbox.folder, 'node_modules/kontiki/dist/cli/main.js');

/** `kontiki get greeting   what it does`, as a shell understands it. */
function wordsOf(line: string): string[] {
  const [command] = line.replace(/^(npx )?kontiki /, '').split(/ {2,}/);
  return [...command!.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, word]) => quoted ?? word!);
}

function linesOf(commit: string, name: string): string[] {
  const { text } = programsOf(commit).get(name)!;
  return text
    .replace(/\\\n */g, '')
    .trim()
    .split('\n');
}

/** The members a, b and c, each by the command that is written down for the first one. Gives their clients' ports. */
async function startServers(commit: string): Promise<number[]> {
  const [command] = linesOf(commit, 'server.sh');
  const ports = await freePorts(6);
  const secret = join(sandbox.folder, 'secret');
  writeFileSync(secret, 'a secret of thirty-two characters');
  const servers = ['a', 'b', 'c'].map((name, i) => {
    const own = wordsOf(command!.replace('--name a', `--name ${name}`)).map(word => {
      const here = /^http:[^,]*$/.test(word) ? word.replace('10.0.0.1', `10.0.0.${i + 1}`) : word;
      return here
        .replace(/10\.0\.0\.(\d):2379/g, (_, id) => `127.0.0.1:${ports[id - 1]}`)
        .replace(/10\.0\.0\.(\d):2380/g, (_, id) => `127.0.0.1:${ports[2 + Number(id)]}`)
        .replace('/var/lib/kontiki', join(sandbox.folder, commit, name))
        .replace('/etc/kontiki/secret', secret);
    });
    return sandbox.start(main, own);
  });
  await Promise.all(servers.map(server => server.says('ready to serve')));
  return ports.slice(0, 3);
}

const TRIED = sampledInCi(RELEASED, commit => commit === LAST_RELEASE);

describe.each(TRIED)('of %s', commit => {
  test('the servers start by the command of the README, and clients are served', async () => {
    const ports = await startServers(commit);
    const env = { KONTIKI_ENDPOINTS: ports.map(port => `127.0.0.1:${port}`).join() };
    sandbox.write('backup.sh', '#!/bin/sh\necho backup\n');
    chmodSync(join(sandbox.folder, 'backup.sh'), 0o700);
    const said: string[] = [];
    for (const line of linesOf(commit, 'client.sh')) {
      const client = sandbox.start(main, wordsOf(line), env);
      // It goes on until somebody ends it.
      if (!line.includes('watch')) said.push(await client.ended());
    }
    expect(said[0]).toBe('OK\n');
    const appendsFirst = /append greeting.*get greeting/.test(linesOf(commit, 'client.sh').join());
    expect(said).toContain(appendsFirst ? 'greeting\nhello, world\n' : 'greeting\nhello\n');
    expect(await sandbox.start(main, ['status'], env).ended()).toMatch(/healthy/);
    if (commit !== '18599c6') expect(said).toContain('backup\n');
    if (commit === '9cc92a9') await clientPrograms(commit, ports);
  }, 120_000);
});

/** What would take a minute or more takes a second. Without --seeds, the clock would choose them. */
function shortened(line: string): string {
  return line
    .replace(/--minutes 1|--hours 2/, '--minutes 0.02 --seeds 1-1000')
    .replace(/\b1-(500|20|2)\b/, '1-1')
    .replace('FILE', join(sandbox.folder, 'file'));
}

// Most lines are the same in all releases.
test.each([...new Set(TRIED.flatMap(releasedSimulations))])(
  '%s',
  async line => {
    const words = wordsOf(shortened(line));
    const isBounded = words.some(word => /^--(seeds?|minutes)$/.test(word));
    const bound = isBounded ? [] : ['--seeds', '1-1'];
    expect(await sandbox.start(main, [...words, ...bound]).ended()).toMatch(/\d/);
  },
  60_000,
);

/** Those that need servers. */
async function clientPrograms(commit: string, ports: readonly number[]): Promise<void> {
  const programs = programsOf(commit);
  const textOf = (name: string) => programs.get(name)!.text;
  const here = (text: string) =>
    text
      .replace(
        /127\.0\.0\.1:(2|22|32)379/g,
        (_, which) => `127.0.0.1:${ports[which.length === 1 ? 0 : which[0] - 1]}`,
      )
      .replace(/10\.0\.0\.(\d):2379/g, (_, id) => `127.0.0.1:${ports[id - 1]}`);
  const before = `import { EtcdClient, prefixRange } from 'kontiki/client';\n`;
  sandbox.write('client.ts', `${before}${here(textOf('client.ts'))}`);
  sandbox.write(
    'client-lock.ts',
    `import { op, when } from 'kontiki/client';
    const [id, host, url] = ['A-17', 'a', 'http://a'];
    const [order, gateway] = [{}, { charge: async (_: object, by: { fencingToken: number; signal: AbortSignal }) => by }];
    ${here(textOf('client-lock.ts'))}
    ${textOf('client-txn.ts')}
    ${textOf('client-lease.ts')}
    console.log((await node.get('paid/A-17'))?.value, (await node.get('services/api/a'))?.value);`,
  );
  await sandbox.check(['client.ts', 'client-lock.ts']);
  expect(await sandbox.start('client-lock.ts').ended()).toMatch(/yes|121/);
  const watcher = sandbox.start('client.ts');
  await until('the watcher has heard', async () => {
    await sandbox
      .start(main, ['put', 'config/a', 'b', '--endpoints', `127.0.0.1:${ports[0]}`])
      .ended();
    return watcher.output.includes("type: 'put'");
  });
}
