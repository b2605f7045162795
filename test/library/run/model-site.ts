// A model of a machine with an application and its file, in virtual time. A file is a list of pages, each of which has one
// number. The first page is a counter. A folder is modelled as that one file with an entry.

import { type Clock, pause } from '../../../src/core/base/clock.ts';
import type { Found, Position } from '../../../src/library/run/decisions/found-file.ts';
import type {
  Application,
  ApplicationData,
  Changes,
  Exit,
  PathCost,
  Site,
  StoredPages,
  Unready,
} from '../../../src/library/run/launcher/site.ts';
import type { Part } from '../../../src/library/run/state/page-writer.ts';
import { encodeEntry } from '../../../src/library/run-format/folder-entries.ts';
import {
  entryNumberOf,
  FOLDER_SIZE,
  type Page,
} from '../../../src/library/run-format/page-tables.ts';
import type { Dice } from '../../support/dice.ts';

export type Image = readonly number[];

const PAGE_SIZE = 512;
/** Small, so that many batches have several parts. */
const PART_PAGES = 3;
/** A broken release writes this into the counter before it exits. */
export const DROPPED = 999_999;

export interface World {
  readonly clock: Clock;
  readonly dice: Dice;
  /** The states that a user's file or a ready application has had. The cluster may have no other. */
  readonly images: Set<string>;
  readonly starts: { node: number; release: string; at: number }[];
  readonly violations: string[];
}

/** It outlives the launchers of its machine. */
export class Disk {
  file: { image: Image; isOwn: boolean } | null = null;
  isBlocked = false;
  record: { cluster: number; leftAt: Position | null } = { cluster: 0, leftAt: null };
  reached = 0;
  /** The flag of its next launcher. */
  hasDir = false;
  /** The time that the next update of the copy takes. */
  followMs = 0;
  /** Set to make each update of the copy fail. */
  copyError: string | null = null;
  freeBytes = 2 ** 30;
  readonly moved = new Map<string, Image>();

  /** Returns false if the path is taken. */
  putUsersFile(image: Image, world: World): boolean {
    if (this.isBlocked || this.file !== null) return false;
    this.file = { image, isOwn: false };
    world.images.add(image.join());
    return true;
  }
}

export function imageOf(stored: StoredPages): Image {
  const entry = stored.isFolder ? stored.entriesAfter({ batch: 0, number: 0 }).at(-1)!.entry : null;
  const pageCount = entry?.kind === 'file' ? entry.size / PAGE_SIZE : stored.pageCount;
  stored.checkIsCurrent();
  const bytes = Buffer.from(stored.blocks({ id: 0, pageSize: PAGE_SIZE, pageCount }, 1));
  return Array.from({ length: pageCount }, (_, i) => bytes.readUInt32BE(i * PAGE_SIZE));
}

async function* partsOf(from: Image, to: Image, disk: Disk): AsyncGenerator<Part, void> {
  const pages = to.flatMap((value, i): Page[] => {
    const bytes = Buffer.alloc(PAGE_SIZE);
    bytes.writeUInt32BE(value);
    return from[i] === value ? [] : [[i + 1, bytes]];
  });
  while (pages.length > PART_PAGES) yield { pages: pages.splice(0, PART_PAGES) };
  if (!disk.hasDir) return yield { pages, size: { pageSize: PAGE_SIZE, pageCount: to.length } };
  const sizes = { size: to.length * PAGE_SIZE, block: PAGE_SIZE, mtimeMs: 0 };
  const entry = encodeEntry({ kind: 'file', paths: ['db'], mode: 0, uid: 0, gid: 0, ...sizes });
  pages.push([entryNumberOf(0), entry]);
  yield { pages, size: FOLDER_SIZE, shrinks: to.length < from.length };
}

export class ModelSite implements Site, ApplicationData {
  readonly file = this;
  readonly path = 'data.db';
  readonly isFolder: boolean;
  readonly database = this.path;
  readonly folder = 'data.db.kontiki';
  lacksRoom: string | null = null;
  paths: PathCost[] = [];
  application: ModelApplication | null = null;
  /** The launcher's process has been killed, so what is left of its work has no effect. */
  isDead = false;
  readonly #disk: Disk;
  readonly #world: World;
  readonly #node: number;
  readonly #release: string;

  constructor(disk: Disk, world: World, node: number, release: string) {
    this.isFolder = disk.hasDir;
    this.#disk = disk;
    this.#world = world;
    this.#node = node;
    this.#release = release;
  }

  get disk(): Disk {
    if (this.isDead) throw new Error('killed');
    return this.#disk;
  }

  async start(): Promise<Application> {
    const { clock, starts } = this.#world;
    this.application = new ModelApplication(this.disk, this.#world, this.#release);
    starts.push({ node: this.#node, release: this.#release, at: clock.now() });
    return this.application;
  }

  find(): Found {
    const { file, record, reached } = this.disk;
    const kind = file === null ? 'none' : file.isOwn ? 'own' : 'foreign';
    return { kind, ...record, reached: kind === 'own' && record.leftAt === null ? reached : 0 };
  }

  access(): undefined {}

  async hash(): Promise<string> {
    return this.disk.file!.image.join();
  }

  costliestPaths(): PathCost[] {
    return this.paths;
  }

  foundFiles(): string[] {
    return [...this.#disk.moved.keys()].filter(name => name.startsWith('found'));
  }

  move(as: 'ready' | 'original' | 'found'): string {
    const { disk } = this;
    const name = as === 'ready' ? as : `${as}-${disk.moved.size}`;
    disk.moved.set(name, disk.file!.image);
    disk.file = null;
    disk.record = { ...disk.record, leftAt: null };
    return name;
  }

  block(cluster: number): void {
    this.#checkIsFree();
    Object.assign(this.disk, { isBlocked: true, record: { cluster, leftAt: null } });
  }

  unblock(): void {
    this.disk.isBlocked = false;
  }

  read(source: string, stored: StoredPages): AsyncIterable<Part> {
    const image = source === this.path ? this.disk.file!.image : this.disk.moved.get(source)!;
    return partsOf(imageOf(stored), image, this.disk);
  }

  async keep(stored: StoredPages): Promise<string> {
    this.disk.moved.set('replaced', imageOf(stored));
    return 'replaced';
  }

  async follow(): Promise<void> {
    const { followMs, copyError } = this.disk;
    if (copyError !== null) throw new Error(copyError);
    this.disk.followMs = 0;
    if (followMs > 0) await pause(this.#world.clock, followMs);
  }

  async write(stored: StoredPages, cluster: number): Promise<void> {
    const { clock, dice, images, violations } = this.#world;
    await pause(clock, dice.between(0, 30));
    if (this.disk.copyError !== null) throw new Error(this.disk.copyError);
    const image = imageOf(stored);
    if (image.length > 0 && !images.has(image.join()))
      violations.push(`the cluster has a file that no ready application has had: ${image}`);
    if (stored.batch > 0 && stored.isFolder !== this.isFolder)
      violations.push('an application starts on the other kind of data');
    this.#checkIsFree();
    const file = image.length === 0 ? null : { image, isOwn: true };
    Object.assign(this.disk, { file, isBlocked: false, record: { cluster, leftAt: null } });
    this.reached(stored.batch);
  }

  reached(batch: number): void {
    if (!this.isDead) this.#disk.reached = batch;
  }

  markAhead(): void {
    this.reached(Number.MAX_SAFE_INTEGER);
  }

  async hasAllOf(stored: StoredPages): Promise<boolean> {
    return this.disk.file!.image.join() === imageOf(stored).join();
  }

  async leave(leftAt: Position): Promise<boolean> {
    this.disk.record = { cluster: leftAt.cluster, leftAt };
    return true;
  }

  #checkIsFree(): void {
    if (this.disk.file !== null) throw new Error('something else has written the file');
  }
}

/** A release whose name begins with `broken` destroys the data and exits, and one with `slow` never becomes ready. */
export class ModelApplication implements Application {
  readonly host = 'loopback';
  readonly port = 0;
  readonly exited: Promise<Exit>;
  output: string[] = [];
  suspendedMs = 0;
  isRunning = true;
  isHung = false;
  hasListened = false;
  mustRestart = false;
  isReadingUpload = false;
  /** Set to make it give this status, whether it is ready or not. */
  status: number | null = null;
  probes = 0;
  /** Set to make the launcher's next look at the file fail. */
  isOverwritten = false;
  /** The number of writes that it makes while it shuts down. */
  lastWrites = 0;
  /** The time that the launcher needs to read a batch, once the application has ended. */
  lastBatchMs = 0;
  readonly #disk: Disk;
  readonly #world: World;
  #isReady = false;
  #exit: (exit: Exit) => void = () => {};

  constructor(disk: Disk, world: World, release: string) {
    this.#disk = disk;
    this.#world = world;
    this.exited = new Promise(resolve => (this.#exit = resolve));
    disk.file ??= { image: [0], isOwn: true };
    this.output.push(`output of ${release}`);
    const before = this.image;
    // A migration passes through states that no other start may see.
    disk.file.image = [DROPPED];
    world.clock.after(world.dice.between(20, 400), () => {
      if (!this.isRunning || release.startsWith('slow')) return;
      if (release.startsWith('broken')) return this.crash(3);
      this.#isReady = true;
      this.#commit(before[0]!, before);
    });
  }

  get image(): Image {
    return this.#disk.file!.image;
  }

  add(): number {
    this.#commit(this.image[0]! + 1, this.image);
    return this.image[0]!;
  }

  grow(pages: number): void {
    this.#disk.file!.image = [...this.image, ...Array<number>(pages).fill(1)];
    this.#world.images.add(this.image.join());
  }

  crash(code: number | null): void {
    this.isRunning = false;
    this.#exit({ code, text: `has exited with code ${code}` });
  }

  async probe(): Promise<Unready | null> {
    this.probes++;
    const status = this.status ?? (this.isRunning && this.#isReady && !this.isHung ? 200 : null);
    this.hasListened ||= status !== null;
    return status === 200 ? null : { status, text: `${status ?? 'no answer'}` };
  }

  hasReadMore(): boolean {
    return this.isReadingUpload;
  }

  async attach(stored: StoredPages): Promise<Changes> {
    const application = this;
    const disk = this.#disk;
    const file = disk.file!;
    const { clock } = this.#world;
    let sent = imageOf(stored);
    return {
      get hasChanges() {
        if (application.isOverwritten) throw new Error('the file was overwritten');
        return file.image !== sent;
      },
      async *take() {
        const from = sent;
        sent = file.image;
        if (!application.isRunning && application.lastBatchMs > 0)
          await pause(clock, application.lastBatchMs);
        if (from !== sent) yield* partsOf(from, sent, disk);
      },
    };
  }

  async stop(): Promise<void> {
    await pause(this.#world.clock, this.#world.dice.between(0, 100));
    for (; this.isRunning && this.lastWrites > 0; this.lastWrites--) this.add();
    this.crash(null);
  }

  async close(): Promise<void> {
    this.crash(null);
  }

  /** Also changes some other pages, and now and then the file's size. */
  #commit(counter: number, before: Image): void {
    const { dice, images } = this.#world;
    const length = dice.chance(0.15) ? dice.between(1, 12) : before.length;
    const share = dice.pick([0.1, 0.1, 0.9]);
    const pageAt = (i: number) =>
      i < before.length && !dice.chance(share) ? before[i]! : dice.between(1, 1e9);
    const image = Array.from({ length }, (_, i) => (i === 0 ? counter : pageAt(i)));
    this.#disk.file!.image = image;
    images.add(image.join());
  }
}
