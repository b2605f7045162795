// The mailboxes of the directory store. Each message is a file, and only the process that deletes the file returns the
// message. Messages need not survive a crash of the machine, so the files are not synced.

import { randomBytes } from 'node:crypto';
import { readFile, rename, rm, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../core/base/files.ts';
import { checkMailbox, MESSAGE_KEPT_MS } from './common.ts';
import { notPerformed } from './not-performed.ts';
import { listSubdirectory, subdirectory } from './system-lease-files.ts';

const FOLDER = '.messages';
/** The time in microseconds, a random part, and the mailbox. A temporary file begins with a dot. */
const NAME = /^(\.?)(\d{16})-[0-9a-f]{16}-([\w-]+)$/;

let lastTime = 0;

export async function sendMessage(
  dir: string,
  mailbox: string,
  data: Uint8Array,
  signal?: AbortSignal,
): Promise<void> {
  checkMailbox(mailbox);
  signal?.throwIfAborted();
  const unsent = (error: unknown) => Promise.reject(notPerformed(error));
  const folder = await subdirectory(dir, FOLDER).catch(unsent);
  lastTime = Math.max(lastTime + 1, Date.now() * 1000);
  const name = `${String(lastTime).padStart(16, '0')}-${randomBytes(8).toString('hex')}-${mailbox}`;
  await writeFile(join(folder, `.${name}`), data, { flag: 'wx', mode: 0o600 }).catch(unsent);
  await rename(join(folder, `.${name}`), join(folder, name));
}

export async function takeMessages(
  dir: string,
  mailbox: string,
  signal?: AbortSignal,
): Promise<Uint8Array[]> {
  checkMailbox(mailbox);
  const messages: Uint8Array[] = [];
  for (const name of (await listSubdirectory(dir, FOLDER)).sort()) {
    signal?.throwIfAborted();
    const [, temporary, time, to] = NAME.exec(name) ?? [];
    const path = join(dir, FOLDER, name);
    if (to === mailbox && temporary === '') messages.push(...(await take(path)));
    else if (Date.now() - Number(time) / 1000 > MESSAGE_KEPT_MS) await rm(path, { force: true });
  }
  return messages;
}

async function take(path: string): Promise<Uint8Array[]> {
  try {
    const data = await readFile(path);
    await unlink(path);
    return [data];
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ESTALE')) return [];
    throw error;
  }
}
