// The uploads and settings of an application under `kontiki run`: changes before a failover, and their check afterwards.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { until } from '../../support/process-wait.ts';
import { WAIT_MS } from './processes.ts';

export interface StoredFile {
  /** The application serves it there. */
  readonly path: string;
  /** The headers that the path needs. */
  readonly headers?: Record<string, string>;
}

export interface RemovableFile extends StoredFile {
  remove(url: string): Promise<unknown>;
}

/** Each `text` is new, and the stored file or setting must contain it. */
export interface ContentDriver {
  upload(url: string, text: string): Promise<StoredFile>;
  uploadRemovable(url: string, text: string): Promise<RemovableFile>;
  /** Changes a theme or a setting. */
  configure(url: string, text: string): Promise<unknown>;
  configuration(url: string): Promise<string>;
}

interface Upload<Stored> {
  readonly text: string;
  readonly file: Stored;
}

export class Contents {
  readonly #driver: ContentDriver;
  readonly #activeFolder: () => Promise<string>;
  readonly #kept: Upload<StoredFile>[] = [];
  readonly #removed: Upload<StoredFile>[] = [];
  #removable: Upload<RemovableFile> | null = null;
  #configuration = '';

  constructor(driver: ContentDriver, activeFolder: () => Promise<string>) {
    this.#driver = driver;
    this.#activeFolder = activeFolder;
  }

  get counts(): object {
    return { uploads: this.#kept.length, deleted: this.#removed.length };
  }

  /** It deletes a file of the previous call, which the standbys have had for a while. */
  async change(url: string): Promise<void> {
    const previous = this.#removable;
    if (previous !== null) {
      await previous.file.remove(url);
      // PocketBase deletes the file after it has answered.
      await until('the file is gone', async () => !(await this.#isOnDisk(previous)), WAIT_MS);
      this.#removed.push(previous);
    }
    const removable = newText();
    const kept = newText();
    const configuration = newText();
    this.#removable = { text: removable, file: await this.#driver.uploadRemovable(url, removable) };
    await this.#driver.configure(url, configuration);
    this.#configuration = configuration;
    this.#kept.push({ text: kept, file: await this.#driver.upload(url, kept) });
  }

  /** Makes changes that the caller takes back by a restore. */
  async changeUntilRestore(url: string): Promise<void> {
    const text = newText();
    this.#removed.push({ text, file: await this.#driver.upload(url, text) });
    await this.#removable!.file.remove(url);
    await this.#driver.configure(url, newText());
  }

  async check(urls: readonly string[]): Promise<void> {
    const removable = this.#removable!;
    for (const url of urls) {
      assert.match(await this.#driver.configuration(url), new RegExp(this.#configuration));
      for (const { text, file } of this.#kept)
        assert.match(await (await get(url, file)).text(), new RegExp(text));
      assert.equal((await get(url, removable.file)).status, 200);
      // For a missing file, Ghost answers 400, and Directus 403.
      for (const { file } of this.#removed)
        assert.match(`${(await get(url, file)).status}`, /^40[034]$/, file.path);
    }
    // An application that has deleted a file's row would not show that the file has come back.
    assert(await this.#isOnDisk(removable));
    for (const upload of this.#removed) assert(!(await this.#isOnDisk(upload)), upload.file.path);
  }

  async #isOnDisk({ text }: Upload<StoredFile>): Promise<boolean> {
    // The application's own backups keep deleted files.
    const args = ['-rqF', '--exclude=*.zip', text, await this.#activeFolder()];
    return spawnSync('grep', args).status === 0;
  }
}

const newText = (): string => randomUUID().replaceAll('-', '');

function get(url: string, { path, headers = {} }: StoredFile): Promise<Response> {
  return fetch(url + path, { headers, redirect: 'manual', signal: AbortSignal.timeout(WAIT_MS) });
}

/** A form whose field `file` has this content. */
export function formWith(
  name: string,
  type: string,
  content: string | Buffer<ArrayBuffer>,
): FormData {
  const form = new FormData();
  form.set('file', new File([content], name, { type }));
  return form;
}

export function formWithImage(text: string): FormData {
  const image = `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"><text>${text}</text></svg>`;
  return formWith('image.svg', 'image/svg+xml', image);
}
