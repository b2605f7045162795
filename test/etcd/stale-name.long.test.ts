// A pod restarts with a new address while DNS still has the old one. A relay plays the name, and is closed.

import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../src/client/client.ts';
import { MemberProcess } from '../support/process-member.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { serverCommand } from '../support/process-program.ts';
import { Relay } from '../support/process-relay.ts';

test('a restarted member becomes ready while its name leads nowhere', async () => {
  const directory = temporaryDirectory();
  const ports = await freePorts(6);
  const name = await Relay.to(`127.0.0.1:${ports[5]}`);
  const url = (at: number) => `http://127.0.0.1:${ports[at]}`;
  const peerUrls = [url(3), url(4), `http://${name.endpoint}`];
  const initialCluster = peerUrls.map((peerUrl, i) => `m${i}=${peerUrl}`).join(',');
  writeFileSync(`${directory}/secret`, 'the secret of this test cluster');
  const command = await serverCommand();
  const members = peerUrls.map((peerUrl, i) => {
    const own = { name: `m${i}`, dataDir: `${directory}/m${i}`, clientUrl: url(i), peerUrl };
    const flags = { ...own, initialCluster, token: 'stale-name' };
    const extraFlags = [
      `--listen-peer-urls=${url(3 + i)}`,
      `--peer-secret-file=${directory}/secret`,
    ];
    return new MemberProcess({ command, flags, extraFlags, environment: {} }, directory);
  });
  onTestFinished(async () => {
    name.close();
    await Promise.all(members.map(member => member.kill()));
    removeDirectory(directory);
  });
  for (const member of members) member.spawn();
  for (const member of members) await member.waitForOutput('ready to serve client requests');

  const restarted = members[2]!;
  name.close();
  await restarted.terminate();
  await using others = new EtcdClient({ endpoints: [members[0]!.endpoint, members[1]!.endpoint] });
  await others.put('written', 'while it was away');
  restarted.spawn();
  await restarted.waitForOutput('ready to serve client requests');

  await using client = new EtcdClient({ endpoints: [restarted.endpoint] });
  await client.put('written', 'through it');
  expect(new TextDecoder().decode((await others.get('written'))?.value)).toBe('through it');
  expect(members[0]!.output()).toContain('on a connection that it has opened');
}, 90_000);
