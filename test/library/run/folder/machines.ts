// Launchers' folders with their keepers on one real node. The test takes the steps of a launcher, and is the application.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { offered, registered } from '../../../../src/library/run/decisions/roster.ts';
import { FolderAttachment } from '../../../../src/library/run/folder/folder-attachment.ts';
import { layoutOf } from '../../../../src/library/run/folder/layout.ts';
import { LocalFolder } from '../../../../src/library/run/folder/local-folder.ts';
import { DataKeeper } from '../../../../src/library/run/launcher/data-keeper.ts';
import { NEVER, oneNode, openGate } from './one-node.ts';

export type Node = Awaited<ReturnType<typeof oneNode>>;

export class Machine {
  readonly path: string;
  readonly own: string;
  readonly log: string[] = [];
  folder!: LocalFolder;
  keeper!: DataKeeper;
  ignored = ['cache'];
  #attachment: FolderAttachment | null = null;
  readonly #node: Node;
  readonly #id: number;
  readonly #members: readonly number[];

  constructor(node: Node, id: number, members: readonly number[]) {
    this.#node = node;
    this.#id = id;
    this.#members = members;
    this.path = join(node.folder, `data${id}`);
    this.own = `${this.path}.kontiki`;
  }

  /** Starts a launcher, without any step that the previous one has left undone. */
  async restart(): Promise<this> {
    await this.close();
    const { state } = this.#node;
    const log = (_level: string, text: string) => void this.log.push(text);
    const settings = { release: '', hasBackups: false, ignored: this.ignored };
    this.folder = new LocalFolder(layoutOf({ ...settings, dir: this.path, files: [] }, {}), log);
    const members = { list: () => this.#members.map(id => ({ id })) };
    const node = { id: this.#id, cluster: 1, members };
    this.keeper = new DataKeeper({ node, state, file: this.folder, log } as never);
    await state.change(registered(this.#id, settings, this.#members), NEVER);
    for (const id of this.#members.filter(one => one !== this.#id))
      await state.change(offered(id, { kind: 'none' }), NEVER);
    return this;
  }

  check(): Promise<void> {
    return this.keeper.check(NEVER);
  }

  /** Resolves when the application could start. The result begins to serve. */
  async start() {
    const { folder } = this;
    const writer = await this.#node.claim();
    await this.keeper.prepare(writer);
    await folder.write(this.#node.current(), 1);
    writer.onBatch = batch => folder.reached(batch);
    const attachment = new FolderAttachment(folder, () => {});
    this.#attachment = attachment;
    const group = { processes: [], whileSuspended: (work: () => Promise<void>) => work() };
    const running = { group, signal: NEVER, log() {}, probe: async () => {}, lostLocks() {} };
    return async () => openGate(await attachment.attach(running as never), writer);
  }

  async serve() {
    await this.check();
    return (await this.start())();
  }

  async endEpoch(): Promise<void> {
    const attachment = this.#attachment;
    this.#attachment = null;
    await attachment?.close();
  }

  async close(): Promise<void> {
    await this.endEpoch();
    this.folder?.close();
    this.folder = undefined!;
  }

  /** As if the launcher had been down for long, so that any later change shows. */
  age(): void {
    const now = new Date(Date.now() + 1);
    fs.utimesSync(join(this.own, 'record.json'), now, now);
    // The clock of the file system is coarse.
    for (const until = Date.now() + 12; Date.now() < until;);
  }

  ownNames(start: RegExp): string[] {
    return fs.readdirSync(this.own).filter(name => start.test(name));
  }
}

export async function machines(size: number, parent?: string) {
  const node = await oneNode(parent);
  const members = Array.from({ length: size }, (_, i) => i + 1);
  const all = members.map(id => new Machine(node, id, members));
  return {
    node,
    all,
    async [Symbol.asyncDispose]() {
      for (const machine of all) await machine.close();
      await node[Symbol.asyncDispose]();
    },
  };
}

export function save(root: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(join(root, name, '..'), { recursive: true });
    fs.writeFileSync(join(root, name), text);
  }
}
