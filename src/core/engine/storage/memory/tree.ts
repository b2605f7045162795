// The directory tree of the memory disk, in its visible and its durable state. A name is durable only after its
// directory was synced; a crash keeps any subset of the unsynced changes.

import type { Path } from '../disk.ts';
import { type Chance, type Loss, MemoryInode } from './inode.ts';

type NameChange =
  | { readonly kind: 'link'; readonly path: Path; readonly file: MemoryInode }
  | { readonly kind: 'unlink'; readonly path: Path }
  | { readonly kind: 'rename'; readonly from: Path; readonly to: Path; readonly file: MemoryInode }
  | { readonly kind: 'makeDir'; readonly path: Path }
  | { readonly kind: 'removeDir'; readonly path: Path };

interface Pending {
  readonly dir: Path;
  readonly change: NameChange;
}

/** The effects of a simulated power loss, for coverage statistics. */
export interface CrashTraces {
  /** The number of renames that were undone. */
  readonly renamesLost: number;
  /** Some unsynced data survived. */
  readonly keptSome: boolean;
  /** In some file, only a part of the unsynced data survived. */
  readonly toreSome: boolean;
}

class View {
  files = new Map<Path, MemoryInode>();
  dirs = new Set<Path>();

  apply(change: NameChange): void {
    switch (change.kind) {
      case 'link':
        this.files.set(change.path, change.file);
        break;
      case 'unlink':
        this.files.delete(change.path);
        break;
      case 'rename':
        if (this.files.get(change.from) === change.file) this.files.delete(change.from);
        this.files.set(change.to, change.file);
        break;
      case 'makeDir':
        this.dirs.add(change.path);
        break;
      case 'removeDir':
        this.dirs.delete(change.path);
        break;
    }
  }

  clone(of: (file: MemoryInode) => MemoryInode): View {
    const copy = new View();
    copy.files = new Map([...this.files].map(([path, file]) => [path, of(file)]));
    copy.dirs = new Set(this.dirs);
    return copy;
  }

  hasParent(path: Path): boolean {
    for (let dir = parentOf(path); dir !== ''; dir = parentOf(dir)) {
      if (!this.dirs.has(dir)) return false;
    }
    return true;
  }
}

/** The directory tree of a MemoryDisk, in its visible and its durable state. */
export class MemoryTree {
  #visible = new View();
  #durable = new View();
  /** Changes of names that no sync has made durable, in order. */
  #pending: Pending[] = [];

  get files(): ReadonlyMap<Path, MemoryInode> {
    return this.#visible.files;
  }

  get(path: Path): MemoryInode | undefined {
    return this.#visible.files.get(path);
  }

  hasParent(path: Path): boolean {
    return this.#visible.hasParent(path);
  }

  create(path: Path): MemoryInode {
    const file = new MemoryInode();
    this.#change(parentOf(path), { kind: 'link', path, file });
    return file;
  }

  makeDir(path: Path): void {
    if (path === '' || this.#visible.dirs.has(path)) return;
    this.#change(parentOf(path), { kind: 'makeDir', path });
  }

  remove(path: Path): void {
    this.#change(parentOf(path), { kind: 'unlink', path });
  }

  removeTree(dir: Path): void {
    for (const path of [...this.#visible.files.keys()]) {
      if (path.startsWith(`${dir}/`)) this.remove(path);
    }
    const inside = [...this.#visible.dirs].filter(path => path.startsWith(`${dir}/`));
    for (const path of [...inside.sort().reverse(), dir]) {
      if (!this.#visible.dirs.has(path)) continue;
      this.#change(parentOf(path), { kind: 'removeDir', path });
    }
  }

  rename(from: Path, to: Path, file: MemoryInode): void {
    this.#change(parentOf(to), { kind: 'rename', from, to, file });
  }

  list(dir: Path): string[] {
    const names: string[] = [];
    for (const path of [...this.#visible.files.keys(), ...this.#visible.dirs]) {
      if (path !== '' && parentOf(path) === dir) names.push(path.slice(path.lastIndexOf('/') + 1));
    }
    return names.sort();
  }

  /**
   * Starts a sync of the directory. Call the returned function when it completes, to make the covered changes durable.
   */
  beginSync(dir: Path): () => void {
    const covered = new Set(this.#pending.filter(pending => pending.dir === dir));
    return () => {
      const left: Pending[] = [];
      // Skip changes that another sync has made durable meanwhile: repeating an old removal would delete a file that
      // has been created again.
      for (const pending of this.#pending) {
        if (covered.has(pending)) this.#durable.apply(pending.change);
        else left.push(pending);
      }
      this.#pending = left;
    };
  }

  crash(loss: Loss, chance: Chance): CrashTraces {
    let renamesLost = 0;
    let keptSome = false;
    let toreSome = false;
    for (const { change } of this.#pending) {
      const stays = loss === 'torn' ? chance.chance(0.5) : loss !== 'lost';
      if (stays) this.#durable.apply(change);
      else if (change.kind === 'rename') renamesLost += 1;
    }
    this.#pending = [];
    for (const path of [...this.#durable.files.keys()]) {
      if (!this.#durable.hasParent(path)) this.#durable.files.delete(path);
    }
    for (const file of new Set(this.#durable.files.values())) {
      const { some, all } = file.crash(loss, chance);
      keptSome ||= some;
      toreSome ||= some && !all;
    }
    this.#visible.files = new Map(this.#durable.files);
    this.#visible.dirs = new Set(this.#durable.dirs);
    return { renamesLost, keptSome, toreSome };
  }

  detach(): void {
    for (const file of this.#visible.files.values()) file.detach();
  }

  /** An independent copy of what is seen and of what is durable. */
  clone(): MemoryTree {
    const copy = new MemoryTree();
    const files = new Map<MemoryInode, MemoryInode>();
    const of = (file: MemoryInode): MemoryInode => {
      const known = files.get(file) ?? file.clone();
      files.set(file, known);
      return known;
    };
    copy.#visible = this.#visible.clone(of);
    copy.#durable = this.#durable.clone(of);
    copy.#pending = this.#pending.map(({ dir, change }) => ({
      dir,
      change: 'file' in change ? { ...change, file: of(change.file) } : change,
    }));
    return copy;
  }

  /** A copy of only the durable state: the result of a power loss that loses everything unsynced. */
  cloneDurable(): MemoryTree {
    const copy = new MemoryTree();
    for (const [path, file] of this.#durable.files) {
      if (!this.#durable.hasParent(path)) continue;
      const clone = file.cloneDurable();
      copy.#visible.files.set(path, clone);
      copy.#durable.files.set(path, clone);
    }
    copy.#visible.dirs = new Set(this.#durable.dirs);
    copy.#durable.dirs = new Set(this.#durable.dirs);
    return copy;
  }

  /** Restores all paths with this prefix from `image`: newer files disappear, and removed ones come back. */
  putBack(image: MemoryTree, prefix: string): void {
    const { files, dirs } = image.cloneDurable().#durable;
    for (const view of [this.#visible, this.#durable]) {
      for (const path of [...view.files.keys()])
        if (path.startsWith(prefix)) view.files.delete(path);
      for (const [path, file] of files) if (path.startsWith(prefix)) view.files.set(path, file);
      if (prefix === '') view.dirs = new Set(dirs);
    }
  }

  #change(dir: Path, change: NameChange): void {
    this.#visible.apply(change);
    this.#pending.push({ dir, change });
  }
}

function parentOf(path: Path): Path {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '' : path.slice(0, slash);
}
