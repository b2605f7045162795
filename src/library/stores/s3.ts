// kontiki/s3: backups in a bucket of S3 or a compatible service. The objects have the names of a backup directory's
// files, so a copy of one serves as the other.

import { buffer } from 'node:stream/consumers';
import type { S3Client } from '@aws-sdk/client-s3';
import { checkNames, invalid, looksLikeUrl, wrongValue } from '../../core/base/check-options.ts';
import { KontikiError } from '../../core/base/errors.ts';
import { storeAsNewest } from '../../core/replica/backup-store.ts';
import { readRecordFiles, recordFile, recordName } from '../../core/replica/lineage-records.ts';
import {
  CATALOGS,
  type Catalog,
  describeBackup,
  type SegmentFiles,
} from '../node/backups/catalog.ts';
import { verifyBackup } from '../node/backups/format.ts';
import type {
  Backup,
  BackupLoadOptions,
  BackupSaveOptions,
  BackupStore,
} from '../node/backups/options.ts';
import {
  checkKeep,
  listBackups,
  loadNewest,
  newestFirst,
  restorable,
  retentionOf,
} from './system-backup-files.ts';
import { Bucket, type BucketPlace } from './system-bucket.ts';

export interface BackupBucketOptions {
  /** The application's client, with its credentials, region and endpoint. */
  readonly client: S3Client;
  /** The name of an existing bucket. */
  readonly bucket: string;
  /** The folder in the bucket, such as `orders/production`. Use one for each service and environment. Default: none. */
  readonly prefix?: string | undefined;
}

/** The backups in a bucket. The methods can be called without options. */
export interface BackupBucket extends BackupStore {
  /** Uploads the backup, and reads it back to verify it. Without `keep`, no older backup is deleted. */
  save(backup: Backup, options?: Partial<BackupSaveOptions>): Promise<void>;
  /** The newest backup. Rejects if the bucket is missing or can't be read. */
  load(options?: Partial<BackupLoadOptions>): Promise<AsyncIterable<Uint8Array> | null>;
}

/** Keeps backups as objects in a bucket, for the option `backups.store`. */
export function backupBucket(options: BackupBucketOptions): BackupBucket {
  const place = placeOf(options);
  const store: BackupBucket = {
    async save(backup, given = {}) {
      if ('replacesUpTo' in given)
        throw invalid(
          'backupBucket() keeps backups, not checkpoints. Use PostgreSQL or a directory for those.',
        );
      await save(new Bucket(place, given.signal), backup, given);
    },
    load: given => loadNewest(new Bucket(place, given?.signal)),
  };
  CATALOGS.set(store.load, catalogOf(place));
  return store;
}

function placeOf(options: BackupBucketOptions): BucketPlace {
  // The value is not shown, because a client's configuration has credentials.
  if (typeof options?.client?.send !== 'function')
    throw invalid(
      'backupBucket() needs an S3Client of @aws-sdk/client-s3: backupBucket({ client, bucket }).',
    );
  checkNames(options, ['client', 'bucket', 'prefix']);
  const { client, bucket, prefix = '' } = options;
  if (typeof bucket !== 'string' || !/^(arn:\S+|[^\s/]+)$/.test(bucket))
    throw invalid(
      '`bucket` must be the name of a bucket, without s3:// or a path. A folder goes into `prefix`.',
    );
  if (typeof prefix !== 'string') throw wrongValue('prefix', prefix, "a folder's name");
  if (looksLikeUrl(prefix) || /\?.*=/s.test(prefix))
    throw invalid(
      "`prefix` must be a folder's name, without s3:// or options after a `?`. Those go to the S3Client. If backups exist under this prefix, first move them to the new folder.",
    );
  const folders = prefix.split('/').filter(name => name !== '' && name !== '.');
  return { client, bucket, prefix: folders.map(name => `${name}/`).join('') };
}

async function save(
  bucket: Bucket,
  backup: Backup,
  options: Partial<BackupSaveOptions>,
): Promise<void> {
  checkKeep(options.keep ?? Number.POSITIVE_INFINITY);
  const retention = await retentionOf(bucket, backup, options);
  const { name } = retention;
  await storeAsNewest(bucket, retention, async marker => {
    if (marker !== null) await bucket.put(marker, new Uint8Array(0));
    await bucket.write(name, backup);
    await verifyBackup(bucket.read(name)).catch(async error => {
      // A bucket can't rename, so a damaged upload is visible already, and would block a restore.
      if (error instanceof KontikiError) await bucket.remove(name);
      throw error;
    });
    // A restore finds the backup through other requests, which a service may answer wrongly.
    await describeBackup(bucket.readHeader(name));
    if (!(await restorable(bucket)).includes(name))
      throw new Error(
        `${bucket.locate(name)} is stored, but a restore would not find it in the bucket's list`,
      );
  });
}

function catalogOf(place: BucketPlace): Catalog {
  return {
    list: (signal, chosen) => listBackups(new Bucket(place, signal), chosen),
    newestFirst: signal => newestFirst(new Bucket(place, signal)),
    refusal: signal => new Bucket(place, signal).refusal(),
    segments: signal => segmentFilesOf(place, signal),
    stamps: signal => ({
      list: (folder, after) => folderOf(place, folder, signal).stamps(after),
      of: path => new Bucket(place, signal).stamp(path),
    }),
    only: id => ({ load: async ({ signal }) => new Bucket(place, signal).read(id) }),
    async readRecords(signal) {
      const bucket = new Bucket(place, signal);
      return readRecordFiles(await bucket.list(), name => buffer(bucket.read(name)));
    },
    removeRecord: (cluster, signal) =>
      new Bucket(place, signal).remove(recordName(String(cluster))),
    async writeRecord(record) {
      const { name, text } = recordFile(String(record.cluster), record);
      await new Bucket(place).put(name, Buffer.from(text));
    },
  };
}

function folderOf(place: BucketPlace, name: string, signal: AbortSignal): Bucket {
  return new Bucket({ ...place, prefix: place.prefix + (name && `${name}/`) }, signal);
}

function segmentFilesOf(place: BucketPlace, signal: AbortSignal): SegmentFiles {
  const folder = (chain: string) => folderOf(place, chain, signal);
  return {
    folders: () => new Bucket(place, signal).list('folders'),
    list: (chain, after) => folder(chain).pages('files', after),
    read: (chain, name) => buffer(folder(chain).read(name)),
    write: (chain, name, bytes) => folder(chain).put(name, bytes),
    remove: (chain, name) => folder(chain).remove(name),
    // A folder of a bucket ends with its last object.
    async removeFolder() {},
  };
}
