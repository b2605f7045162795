// Three servers that dial each other through relays. Closing a relay is like a name that leads to an old address.

import { writeFileSync } from 'node:fs';
import { MemberProcess } from './process-member.ts';
import { freePorts, removeDirectory, temporaryDirectory } from './process-ports.ts';
import { serverCommand } from './process-program.ts';
import { Relay } from './process-relay.ts';

export const READY = 'ready to serve client requests';

export class RelayedMembers implements AsyncDisposable {
  readonly members: MemberProcess[] = [];
  readonly relays: Relay[] = [];
  readonly #directory = temporaryDirectory();

  static async start(flags: readonly string[] = []): Promise<RelayedMembers> {
    const cluster = new RelayedMembers();
    await cluster.#create(flags);
    for (const member of cluster.members) member.spawn();
    for (const member of cluster.members) await member.waitForOutput(READY, 60_000);
    return cluster;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const relay of this.relays) relay.close();
    await Promise.all(this.members.map(member => member.kill()));
    removeDirectory(this.#directory);
  }

  async #create(more: readonly string[]): Promise<void> {
    const directory = this.#directory;
    const ports = await freePorts(6);
    for (const port of ports.slice(3)) this.relays.push(await Relay.to(`127.0.0.1:${port}`));
    const url = (at: number) => `http://127.0.0.1:${ports[at]}`;
    const peerUrls = this.relays.map(({ endpoint }) => `http://${endpoint}`);
    const initialCluster = peerUrls.map((peerUrl, i) => `m${i}=${peerUrl}`).join(',');
    writeFileSync(`${directory}/secret`, 'the secret of this test cluster');
    const command = await serverCommand();
    for (const [i, peerUrl] of peerUrls.entries()) {
      const own = { name: `m${i}`, dataDir: `${directory}/m${i}`, clientUrl: url(i), peerUrl };
      const flags = { ...own, initialCluster, token: 'relayed' };
      const extraFlags = [
        `--listen-peer-urls=${url(3 + i)}`,
        `--peer-secret-file=${directory}/secret`,
        ...more,
      ];
      this.members.push(
        new MemberProcess({ command, flags, extraFlags, environment: {} }, directory),
      );
    }
  }
}
