// Backup locations in which a test deletes or replaces a random part.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { ListObjectsV2Command, type S3Client } from '@aws-sdk/client-s3';
import { type BackupStore, backupDirectory } from '../../../src/library/entry/index.ts';
import { backupBucket } from '../../../src/library/stores/s3.ts';
import { Bucket } from '../../../src/library/stores/system-bucket.ts';
import type { Dice } from '../../support/dice.ts';

export interface Location {
  readonly store: BackupStore;
  paths(): Promise<string[]>;
  read(path: string): Promise<Uint8Array>;
  write(path: string, bytes: Uint8Array): Promise<unknown>;
  remove(path: string): Promise<void>;
  /** Only a directory has folders that can be missing, or be something else. */
  readonly dir?: string;
}

/** A node may still add a file while its folder is removed. */
const removeTree = (path: string) =>
  fs.rmSync(path, { recursive: true, force: true, maxRetries: 5 });

export function inDirectory(dir: string): Location {
  fs.mkdirSync(dir, { recursive: true });
  return {
    dir,
    store: backupDirectory(dir),
    paths: async () =>
      fs
        .readdirSync(dir, { recursive: true, encoding: 'utf8' })
        .filter(path => /\.(kbackup|klog|db|json)$/.test(path)),
    read: async path => fs.readFileSync(join(dir, path)),
    async write(path, bytes) {
      fs.mkdirSync(dirname(join(dir, path)), { recursive: true });
      fs.writeFileSync(join(dir, path), bytes);
    },
    remove: async path => removeTree(join(dir, path)),
  };
}

export function inBucket(client: S3Client, bucket: string): Location {
  const files = new Bucket({ client, bucket, prefix: '' });
  return {
    store: backupBucket({ client, bucket }),
    async paths() {
      const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket: bucket }));
      return Contents.map(({ Key }) => Key!);
    },
    read: path => buffer(files.read(path)),
    write: (path, bytes) => files.put(path, bytes),
    remove: path => files.remove(path),
  };
}

export async function copyOf(location: Location): Promise<Map<string, Uint8Array>> {
  const copy = new Map<string, Uint8Array>();
  for (const path of await location.paths()) copy.set(path, await location.read(path));
  return copy;
}

interface Scene {
  readonly location: Location;
  readonly dice: Dice;
  /** A backup, a segment or a record. */
  readonly file: string;
  readonly earlier: ReadonlyMap<string, Uint8Array>;
}

async function removeAll({ location }: Scene, prefix = ''): Promise<void> {
  for (const path of await location.paths())
    if (path.startsWith(prefix)) await location.remove(path);
}

function replaceByFile(path: string): void {
  removeTree(path);
  fs.writeFileSync(path, 'not a folder');
}

const ANYWHERE = {
  'removes all files': scene => removeAll(scene),
  'removes all segments': scene => removeAll(scene, 'log-'),
  'removes a file': ({ location, file }) => location.remove(file),
  async 'cuts a file short'({ location, dice, file }) {
    const bytes = await location.read(file);
    await location.write(file, bytes.subarray(0, dice.pick([0, 1, bytes.length - 1])));
  },
  async 'changes one byte'({ location, dice, file }) {
    const bytes = await location.read(file);
    bytes[dice.between(0, bytes.length - 1)]! ^= 0x10;
    await location.write(file, bytes);
  },
  async 'replaces a file by another'({ location, dice, file }) {
    const others = (await location.paths()).filter(path => path !== file);
    const bytes = others.length > 0 ? await location.read(dice.pick(others)) : Buffer.from('other');
    await location.write(file, bytes);
  },
  async 'puts an earlier copy back'(scene) {
    await removeAll(scene);
    for (const [path, bytes] of scene.earlier) await scene.location.write(path, bytes);
  },
} satisfies Record<string, (scene: Scene) => Promise<unknown>>;

const IN_DIRECTORY = {
  'removes the directory': ({ location }) => removeTree(location.dir!),
  'replaces the directory by a file': ({ location }) => replaceByFile(location.dir!),
  'replaces the folder of a file by a file': ({ location, file }) =>
    replaceByFile(dirname(join(location.dir!, file))),
  'replaces a file by a folder'({ location, file }) {
    removeTree(join(location.dir!, file));
    fs.mkdirSync(join(location.dir!, file));
  },
} satisfies Record<string, (scene: Scene) => unknown>;

/** Consecutive seeds get different kinds of damage. Resolves to a description. */
export async function damage(
  seed: number,
  { location, dice, earlier }: Omit<Scene, 'file'>,
): Promise<string> {
  const kinds = Object.entries({ ...ANYWHERE, ...(location.dir && IN_DIRECTORY) });
  const [name, act] = kinds[seed % kinds.length]!;
  const paths = await location.paths();
  const records = dice.chance(0.15) ? paths.filter(path => path.endsWith('.json')) : [];
  const file = dice.pick(
    records.length > 0 ? records : paths.filter(one => !one.endsWith('.json')),
  );
  await act({ location, dice, earlier, file });
  return `seed ${seed} ${name} (${file})`;
}
