// File operations on the objects below one prefix of an S3 bucket. Each request is given up when it makes no progress.

import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  type ListObjectsV2Output,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { onAbort } from '../../core/base/abort.ts';
import { messageOf } from '../../core/base/errors.ts';
import type { FileStamp } from '../../core/base/files.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import { BucketError } from '../node/backups/catalog.ts';
import { HEADER_BYTES_MAX } from '../node/backups/format.ts';
import type { BackupFiles } from './system-backup-files.ts';

export interface BucketPlace {
  readonly client: S3Client;
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}

/** S3 needs at least 5 MiB, and some compatible services need parts of equal size. */
const PART_BYTES = 8 * 1024 * 1024;
const PARTS_MAX = 10_000;
/** The limit for one request, including the client's own retries, and for each chunk of a download. */
const STALL_MS = 60_000;
/** The client does not report the progress of an upload, so a large one gets the time that it needs at this rate. */
const UPLOAD_BYTES_PER_SECOND_MIN = 16 * 1024;
/** S3 may take several minutes to assemble the parts. */
const COMPLETE_MS = 600_000;
const ABORT_MS = 5000;
const NOT_FOUND = 404;
const RANGE_NOT_SATISFIABLE = 416;
/** The service's codes for an object that is archived, or that this client may not read. */
const REFUSALS = ['InvalidObjectState', 'AccessDenied'];
/** The statuses for wrong credentials and for a missing bucket. An outage has others, or none. */
const WRONG_SETTINGS = [401, 403, 404];

type Send<T> = (options: { readonly abortSignal: AbortSignal }) => Promise<T>;

/** One use of the bucket, such as a backup or a listing. Its errors are no KontikiErrors, which would mean damage. */
export class Bucket implements BackupFiles {
  readonly #place: BucketPlace;
  readonly #client: S3Client;
  readonly #signal: AbortSignal;

  constructor(place: BucketPlace, signal: AbortSignal = new AbortController().signal) {
    this.#place = place;
    this.#client = place.client;
    this.#signal = signal;
  }

  locate(name: string): string {
    return `s3://${this.#place.bucket}/${this.#place.prefix}${name}`;
  }

  async list(kind: 'files' | 'folders' = 'files'): Promise<string[]> {
    const names: string[] = [];
    for await (const page of this.pages(kind)) names.push(...page);
    return names;
  }

  /** @param after Only names that sort after this one are listed. */
  async *pages(kind: 'files' | 'folders', after?: string): AsyncGenerator<string[], void> {
    const { length } = this.#place.prefix;
    for await (const { Contents = [], CommonPrefixes = [] } of this.#listings(after)) {
      yield kind === 'files'
        ? Contents.map(({ Key = '' }) => Key.slice(length))
        : CommonPrefixes.map(({ Prefix = '' }) => Prefix.slice(length, -1));
    }
  }

  async *stamps(after: string): AsyncGenerator<[name: string, FileStamp], void> {
    for await (const { Contents = [] } of this.#listings(after || undefined))
      for (const one of Contents) yield [one.Key!.slice(this.#place.prefix.length), stampOf(one)];
  }

  stamp(name: string): Promise<FileStamp | null> {
    const command = new HeadObjectCommand(this.#object(name));
    return this.#request('read', name, options =>
      this.#client
        .send(command, options)
        .then(stampOf, error =>
          error?.$metadata?.httpStatusCode === NOT_FOUND ? null : Promise.reject(error),
        ),
    );
  }

  async *#listings(after: string | undefined): AsyncGenerator<ListObjectsV2Output, void> {
    const { bucket, prefix } = this.#place;
    const query = {
      Bucket: bucket,
      Prefix: prefix,
      Delimiter: '/',
      StartAfter: after && prefix + after,
    };
    let token: string | undefined;
    do {
      const input = { ...query, ContinuationToken: token };
      const { next, ...listing } = await this.#request('list', '', async options => {
        const page = await this.#client.send(new ListObjectsV2Command(input), options);
        const next = page.IsTruncated ? page.NextContinuationToken : undefined;
        // The client reads any empty or foreign answer with status 200 as a list without objects.
        if (page.IsTruncated !== false && (!next || next === input.ContinuationToken))
          throw new Error('the answer is no complete list of objects. Check the endpoint');
        return { ...page, next };
      });
      yield listing;
      token = next;
    } while (token !== undefined);
  }

  async *read(name: string, range?: string): AsyncGenerator<Uint8Array, void> {
    const command = new GetObjectCommand({ ...this.#object(name), Range: range });
    const body = await this.#request('read', name, options =>
      this.#client.send(command, options).then(
        ({ Body }) => Body as Readable,
        // An empty object has no range.
        error =>
          error?.$metadata?.httpStatusCode === RANGE_NOT_SATISFIABLE ? null : Promise.reject(error),
      ),
    );
    if (body === null) return;
    const chunks = body[Symbol.asyncIterator]();
    try {
      for (;;) {
        const { done, value } = await this.#request('read', name, () => chunks.next());
        if (done === true) return;
        yield value;
      }
    } finally {
      // A body that was not read to its end would hold one of the client's connections.
      body.destroy?.();
    }
  }

  /** Reads its range to the end, so that the connection can be used again. */
  async *readHeader(name: string): AsyncGenerator<Uint8Array, void> {
    const range = await buffer(this.read(name, `bytes=0-${HEADER_BYTES_MAX - 1}`)).catch(error =>
      this.isRefusal(error) ? Promise.reject(error) : null,
    );
    // Some services send a range with the checksum of the whole object, which the client rejects.
    yield* range === null ? this.read(name) : [range];
  }

  isRefusal(error: unknown): boolean {
    return REFUSALS.includes(Object(error).cause?.name);
  }

  /** Resolves to the error if the service refuses a listing because of the client's settings, and otherwise to null. */
  async refusal(): Promise<string | null> {
    try {
      await this.pages('files').next();
      return null;
    } catch (error) {
      const { name, $metadata } = Object(Object(error).cause);
      const isWrong =
        name === 'CredentialsProviderError' || WRONG_SETTINGS.includes($metadata?.httpStatusCode);
      return isWrong ? messageOf(error) : null;
    }
  }

  async remove(name: string): Promise<void> {
    const command = new DeleteObjectCommand(this.#object(name));
    await this.#request('delete', name, options => this.#client.send(command, options));
  }

  /** Resolves to the version of the object's stamp. */
  async put(name: string, content: Uint8Array): Promise<string> {
    const command = new PutObjectCommand({ ...this.#object(name), Body: content });
    const answer = await this.#request(
      'write',
      name,
      options => this.#client.send(command, options),
      uploadMs(content),
    );
    return stampOf(answer).version;
  }

  /** Holds one part in memory. The object appears only if `content` ends without an error. */
  async write(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const client = this.#client;
    const object = this.#object(name);
    const send = <T>(request: Send<T>, ms?: number) => this.#request('write', name, request, ms);
    const parts: CompletedPart[] = [];
    let uploadId: string | undefined;
    try {
      for await (const part of partsOf(content)) {
        if (parts.length === 0 && part.length < PART_BYTES)
          return void (await this.put(name, part));
        if (parts.length === PARTS_MAX)
          throw new Error(`a backup in a bucket may have at most ${PARTS_MAX * PART_BYTES} bytes`);
        uploadId ??= (
          await send(options => client.send(new CreateMultipartUploadCommand(object), options))
        ).UploadId;
        const input = { ...object, UploadId: uploadId, PartNumber: parts.length + 1, Body: part };
        const { ETag } = await send(
          options => client.send(new UploadPartCommand(input), options),
          uploadMs(part),
        );
        parts.push({ PartNumber: input.PartNumber, ETag });
      }
      const input = { ...object, UploadId: uploadId, MultipartUpload: { Parts: parts } };
      await send(
        options => client.send(new CompleteMultipartUploadCommand(input), options),
        COMPLETE_MS,
      );
    } catch (error) {
      // With a signal of its own, because the caller's may have caused the failure.
      if (uploadId !== undefined) await new Bucket(this.#place).#abortUpload(name, uploadId);
      throw error;
    }
  }

  /** The parts are billed until then. If this fails too, the bucket's lifecycle rule removes them. */
  async #abortUpload(name: string, uploadId: string): Promise<void> {
    const command = new AbortMultipartUploadCommand({ ...this.#object(name), UploadId: uploadId });
    await this.#request(
      'abort',
      name,
      options => this.#client.send(command, options),
      ABORT_MS,
    ).catch(() => {});
  }

  #object(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#place.bucket, Key: this.#place.prefix + name };
  }

  /** Does not rely on the client to obey the signal: it may wait for credentials, or for the body of an answer. */
  async #request<T>(verb: string, name: string, send: Send<T>, limitMs = STALL_MS): Promise<T> {
    const stop = new AbortController();
    const timer = systemClock.after(limitMs, () =>
      stop.abort(new Error(`no progress for ${limitMs / 1000} s`)),
    );
    const forget = onAbort(this.#signal, () => stop.abort(this.#signal.reason));
    try {
      return await new Promise<T>((resolve, reject) => {
        stop.signal.throwIfAborted();
        onAbort(stop.signal, () => reject(stop.signal.reason));
        send({ abortSignal: stop.signal }).then(resolve, reject);
      });
    } catch (cause) {
      throw new BucketError(`can't ${verb} ${this.locate(name)} (${reasonOf(cause)})`, { cause });
    } finally {
      timer.cancel();
      forget();
    }
  }
}

/** Some services quote the tag only in a header. */
function stampOf(object: {
  ETag?: string | undefined;
  LastModified?: Date | undefined;
}): FileStamp {
  const { ETag = '', LastModified } = object;
  return { version: ETag.replaceAll('"', ''), changedAt: LastModified?.getTime() ?? 0 };
}

function uploadMs({ length }: Uint8Array): number {
  return Math.max(STALL_MS, 1000 * Math.ceil(length / UPLOAD_BYTES_PER_SECOND_MIN));
}

/** The client puts the service's code, such as NoSuchBucket, into the error's name. */
function reasonOf(error: unknown): string {
  const { name = 'Error', code = '' } = Object(error) as { name?: string; code?: string };
  const text = messageOf(error) || code;
  return name === 'Error' ? text : `${name}: ${text}`;
}

/** All parts share one buffer, so each is valid until the next is requested. */
async function* partsOf(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const part = Buffer.allocUnsafe(PART_BYTES);
  let length = 0;
  for await (let chunk of content) {
    while (chunk.length > 0) {
      if (length === PART_BYTES) {
        yield part;
        length = 0;
      }
      const taken = chunk.subarray(0, PART_BYTES - length);
      part.set(taken, length);
      length += taken.length;
      chunk = chunk.subarray(taken.length);
    }
  }
  yield part.subarray(0, length);
}
