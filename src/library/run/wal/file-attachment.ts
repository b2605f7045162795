// The launcher's hold on a single file during one epoch.

import { join } from 'node:path';
import type { LocalFile } from '../file/database-file.ts';
import type { OtherState } from '../file/other-state.ts';
import type { Changes, StoredPages } from '../launcher/site.ts';
import { type Attachment, checkDatabase, followDatabase, type Running } from './follow-database.ts';
import type { WalReader } from './wal-reader.ts';

const OTHER_STATE_MS = 30_000;

export class FileAttachment implements Attachment {
  readonly #file: LocalFile;
  readonly #otherState: OtherState;
  #reader: WalReader | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(file: LocalFile, otherState: OtherState) {
    this.#file = file;
    this.#otherState = otherState;
  }

  async attach(application: Running, stored: StoredPages): Promise<Changes> {
    const { path, folder, writtenAtMs } = this.#file;
    await checkDatabase(path, application, { isNew: stored.batch === 0, followed: [] });
    const spillPath = join(folder, 'unsent');
    this.#reader = await followDatabase({ path, spillPath, stored, writtenAtMs }, application);
    const check = () => this.#otherState.check(application.group.processes);
    this.#timer = setInterval(check, OTHER_STATE_MS);
    check();
    return this.#reader;
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#reader?.close();
  }
}
