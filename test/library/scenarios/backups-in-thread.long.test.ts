// Backup and restore with `thread`, real files and TCP.

import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';

// A worker thread loads the build, not the sources.
const built = new URL('../../../dist/node/index.js', import.meta.url).href;
const kontiki: typeof import('../../../src/library/entry/index.ts') = await import(
  /* @vite-ignore */ built
);

/** Keeps the log index of each command. */
class Indexes {
  list: number[] = [];
  apply(_: null, { index }: { index: number }): void {
    this.list.push(index);
  }
  *snapshotParts(): Iterable<number[]> {
    const copy = [...this.list];
    for (let at = 0; at < copy.length; at += 100) yield copy.slice(at, at + 100);
  }
  async restoreParts(parts: AsyncIterable<number[]>): Promise<void> {
    const list: number[] = [];
    for await (const part of parts) list.push(...part);
    this.list = list;
  }
}

test('a backup under load ends exactly at its index, and a new cluster starts from it', async () => {
  const directory = testDirectory();
  const ports = await freePorts(2);
  const peers = { 1: `127.0.0.1:${ports[0]}`, 2: `127.0.0.1:${ports[1]}` };
  mkdirSync(join(directory, 'backups'));
  const store = kontiki.backupDirectory(join(directory, 'backups'));
  const start = (id: number) =>
    kontiki.createNode({
      id,
      peers,
      machine: new Indexes(),
      thread: true,
      backups: { store },
      logger: {},
      storage: kontiki.fileStorage(join(directory, 'data', `${id}`)),
      transport: kontiki.tcpTransport(),
      requestTimeoutMs: 30_000,
    });
  const old = await Promise.all([start(1), start(2)]);
  await old[1].propose(null);
  const writes = Array.from({ length: 8 }, async () => {
    for (let i = 0; i < 2; i++)
      await Promise.all(Array.from({ length: 100 }, () => old[1].propose(null)));
  });
  await writes[0];
  const [backup] = await Promise.all([old[1].backup(), ...writes]);
  await store.save(backup);
  const saved = await old[1].read(({ list }) => list.filter(index => index <= backup.index));
  await Promise.all(old.map(node => node.close()));
  rmSync(join(directory, 'data'), { recursive: true });

  const restored = await Promise.all([start(1), start(2)]);
  onTestFinished(async () => void (await Promise.all(restored.map(node => node.close()))));
  for (const node of restored) {
    await node.ready;
    expect(await node.read(({ list }) => [...list])).toEqual(saved);
  }
}, 60_000);
