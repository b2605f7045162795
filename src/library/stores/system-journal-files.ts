// The journal of the directory store: one immutable file for each record, named by its sequence number. An append or a
// poll lists no directory, because a long journal has many files.
//
// A paused writer must not create a record again after it was pruned. Pruning goes upwards, so the record before it is
// then missing too, which the writer checks after its link().

import { randomBytes } from 'node:crypto';
import { open, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeAtomically } from '../../core/base/durable-files.ts';
import { hasCode } from '../../core/base/files.ts';
import { systemHost } from '../../core/base/system-host.ts';
import type { JournalRecord } from './checkpoint-options.ts';
import { checkJournalRecord, JOURNAL_PAGE } from './common.ts';
import { hardLink } from './system-hard-links.ts';
import { listSubdirectory, subdirectory } from './system-lease-files.ts';

const FOLDER = '.journal';
const RECORD = /^\d{15}$/;
const TEMPORARY = /^\d{15}\.[0-9a-f]{16}\.tmp$/;
const GONE = ['ENOENT', 'ESTALE'];

export async function loadJournal(
  dir: string,
  after: number | 'last',
  signal?: AbortSignal,
): Promise<JournalRecord[]> {
  const folder = join(dir, FOLDER);
  for (let from = after; ;) {
    signal?.throwIfAborted();
    if (from !== 'last') {
      const records = await readPage(folder, from + 1);
      if (records.length > 0 || (await exists(folder, from))) return records;
    }
    const all = sequencesOf(await listSubdirectory(dir, FOLDER));
    const next = after === 'last' ? all.at(-1) : all.find(sequence => sequence > after);
    if (next === undefined) return [];
    const records = await readPage(folder, next);
    // Otherwise the record was pruned after the listing.
    if (records.length > 0) return after === 'last' ? records.slice(-1) : records;
    from = 'last';
  }
}

export async function appendJournal(
  dir: string,
  record: JournalRecord,
  signal?: AbortSignal,
): Promise<boolean> {
  checkJournalRecord(record);
  signal?.throwIfAborted();
  const { sequence, data } = record;
  const folder = sequence === 1 ? await subdirectory(dir, FOLDER) : join(dir, FOLDER);
  const follows = async () =>
    sequence === 1
      ? sequencesOf(await readdir(folder)).every(other => other === 1)
      : exists(folder, sequence - 1);
  if (!(await follows())) return false;
  const name = join(folder, nameOf(sequence));
  const temporary = `${nameOf(sequence)}.${randomBytes(8).toString('hex')}.tmp`;
  const isLinked = await writeAtomically(
    systemHost,
    folder,
    { temporary, content: [data], signal },
    async path => {
      signal?.throwIfAborted();
      try {
        await hardLink(path, name);
        return true;
      } catch (error) {
        if (hasCode(error, 'EEXIST', ...GONE)) return false;
        throw error;
      }
    },
  );
  if (!isLinked || (await follows())) return isLinked;
  // The record may also be a rightful one that others have read. The next prune removes it if it is not.
  throw new Error('the journal has moved on during an append');
}

export async function pruneJournal(
  dir: string,
  before: number,
  signal?: AbortSignal,
): Promise<void> {
  const names = await listSubdirectory(dir, FOLDER);
  const end = Math.min(before, sequencesOf(names).at(-1) ?? 0);
  const old = names.filter(
    name => (RECORD.test(name) || TEMPORARY.test(name)) && Number.parseInt(name, 10) < end,
  );
  for (const name of old.sort()) {
    signal?.throwIfAborted();
    await rm(join(dir, FOLDER, name), { force: true });
  }
}

/** The consecutive records from this one on. */
async function readPage(folder: string, first: number): Promise<JournalRecord[]> {
  const records: JournalRecord[] = [];
  for (let bytes = 0; records.length < JOURNAL_PAGE.records && bytes < JOURNAL_PAGE.bytes;) {
    const sequence = first + records.length;
    const data = await unlessGone(readFile(join(folder, nameOf(sequence))));
    if (data === null) break;
    records.push({ sequence, data });
    bytes += data.length;
  }
  return records;
}

/** Unlike stat(), open() makes an NFS client ask its server. */
async function exists(folder: string, sequence: number): Promise<boolean> {
  const file = await unlessGone(open(join(folder, nameOf(sequence))));
  await file?.close();
  return file !== null;
}

async function unlessGone<T>(call: Promise<T>): Promise<T | null> {
  try {
    return await call;
  } catch (error) {
    if (hasCode(error, ...GONE)) return null;
    throw error;
  }
}

function sequencesOf(names: readonly string[]): number[] {
  return names
    .filter(name => RECORD.test(name))
    .map(Number)
    .sort((a, b) => a - b);
}

function nameOf(sequence: number): string {
  return String(sequence).padStart(15, '0');
}
