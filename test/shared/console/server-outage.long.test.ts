// The server's console and its status while members are down.

import { expect, test } from 'vitest';
import { problemTitle } from '../../../src/shared/health/problems.ts';
import { ConsoleClient } from '../../support/console-client.ts';
import { addUser, b64, type Door, must, signedIn } from '../../support/json-calls.ts';
import { ProcessCluster } from '../../support/processes.ts';

const PATIENT = { timeout: 60_000, interval: 100 };

test('a member without a quorum signs users in, shows its data, and names the problems', async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--ui-actions', '--bcrypt-cost=4'] });
  const survivor = cluster.member(0);
  const door: Door = { way: 'gateway', endpoint: survivor.endpoint };
  const key = b64('greeting');
  await must(door, 'kv/put', { key });
  await addUser(door, 'root');
  await must(door, 'auth/enable');
  const page = new ConsoleClient(`${survivor.clientUrl}/ui`);
  let ui = await page.signIn('root');
  const summary = async () => {
    const { state, problems, members } = await ui.read('cluster');
    const described = members.filter(({ version }) => version !== null).length;
    const titles = problems.filter(({ name }) => /QUORUM|LEADER$|MEMBER|LINK/.test(name));
    return [state, described, ...titles.map(problemTitle)];
  };
  await expect.poll(summary, PATIENT).toEqual(['healthy', 3]);

  await cluster.kill(2);
  await expect.poll(summary, PATIENT).toEqual(['fragile', 3, 'MEMBER_UNREACHABLE (n3)']);

  await cluster.kill(1);
  const titles = ['NO_QUORUM', 'MEMBER_UNREACHABLE (n2)', 'MEMBER_UNREACHABLE (n3)'];
  await expect.poll(summary, PATIENT).toEqual(['unavailable', 3, ...titles]);
  ui = await page.signIn('root');
  expect(await ui.read('keys', { prefix: '' })).toMatchObject({ rows: [{ key }], isStale: true });
  await expect(ui.act('delete', { key, tag: '2' })).rejects.toThrow(/^UNAVAILABLE/);
  const status = await must(await signedIn(door, 'root'), 'maintenance/status');
  expect(status.problems[0]).toMatchObject({ name: 'NO_QUORUM' });
}, 240_000);
