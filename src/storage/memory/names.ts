// The names of a disk in memory: which file stands under which path, as programs see it and as it
// is durable. A name is durable only after its directory was synced; a crash keeps any subset of
// the changes in between.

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

/** What a power loss left behind that is worth a note. */
export interface CrashTraces {
  /** Renames that were taken back. */
  readonly renamesLost: number;
  /** By chance something that was not synced stayed. */
  readonly keptSome: boolean;
  /** Of some file that stayed, only a part did. */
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

export class MemoryNames {
  #seen = new View();
  #durable = new View();
  /** Changes of names that no sync has made durable, in order. */
  #pending: Pending[] = [];

  get files(): ReadonlyMap<Path, MemoryInode> {
    return this.#seen.files;
  }

  get(path: Path): MemoryInode | undefined {
    return this.#seen.files.get(path);
  }

  hasParent(path: Path): boolean {
    return this.#seen.hasParent(path);
  }

  create(path: Path): MemoryInode {
    const file = new MemoryInode();
    this.#change(parentOf(path), { kind: 'link', path, file });
    return file;
  }

  makeDir(path: Path): void {
    if (path === '' || this.#seen.dirs.has(path)) return;
    this.#change(parentOf(path), { kind: 'makeDir', path });
  }

  remove(path: Path): void {
    this.#change(parentOf(path), { kind: 'unlink', path });
  }

  removeTree(dir: Path): void {
    for (const path of [...this.#seen.files.keys()]) {
      if (path.startsWith(`${dir}/`)) this.remove(path);
    }
    const inside = [...this.#seen.dirs].filter(path => path.startsWith(`${dir}/`));
    for (const path of [...inside.sort().reverse(), dir]) {
      if (!this.#seen.dirs.has(path)) continue;
      this.#change(parentOf(path), { kind: 'removeDir', path });
    }
  }

  rename(from: Path, to: Path, file: MemoryInode): void {
    this.#change(parentOf(to), { kind: 'rename', from, to, file });
  }

  list(dir: Path): string[] {
    const names: string[] = [];
    for (const path of [...this.#seen.files.keys(), ...this.#seen.dirs]) {
      if (path !== '' && parentOf(path) === dir) names.push(path.slice(path.lastIndexOf('/') + 1));
    }
    return names.sort();
  }

  /** What a sync of the directory that begins now will cover; call the result at its end. */
  beginSync(dir: Path): () => void {
    const covered = new Set(this.#pending.filter(pending => pending.dir === dir));
    return () => {
      const left: Pending[] = [];
      // Only what no other sync has settled meanwhile: done again, an old removal would take away a
      // file that was made again since.
      for (const pending of this.#pending) {
        if (covered.has(pending)) this.#durable.apply(pending.change);
        else left.push(pending);
      }
      this.#pending = left;
    };
  }

  crash(loss: Loss, chance: Chance): CrashTraces {
    let renamesLost = 0;
    let [keptSome, toreSome] = [false, false];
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
    this.#seen.files = new Map(this.#durable.files);
    this.#seen.dirs = new Set(this.#durable.dirs);
    return { renamesLost, keptSome, toreSome };
  }

  detach(): void {
    for (const file of this.#seen.files.values()) file.detach();
  }

  /** An independent copy of what is seen and of what is durable. */
  clone(): MemoryNames {
    const copy = new MemoryNames();
    const files = new Map<MemoryInode, MemoryInode>();
    const of = (file: MemoryInode): MemoryInode => {
      const known = files.get(file) ?? file.clone();
      files.set(file, known);
      return known;
    };
    copy.#seen = this.#seen.clone(of);
    copy.#durable = this.#durable.clone(of);
    copy.#pending = this.#pending.map(({ dir, change }) => ({
      dir,
      change: 'file' in change ? { ...change, file: of(change.file) } : change,
    }));
    return copy;
  }

  /** Only what would be there after a power loss that takes everything it can. */
  cloneDurable(): MemoryNames {
    const copy = new MemoryNames();
    for (const [path, file] of this.#durable.files) {
      if (!this.#durable.hasParent(path)) continue;
      const clone = file.cloneDurable();
      copy.#seen.files.set(path, clone);
      copy.#durable.files.set(path, clone);
    }
    copy.#seen.dirs = new Set(this.#durable.dirs);
    copy.#durable.dirs = new Set(this.#durable.dirs);
    return copy;
  }

  /** Under this prefix everything is as in the image again: newer files are gone, removed ones are back. */
  putBack(image: MemoryNames, prefix: string): void {
    const { files, dirs } = image.cloneDurable().#durable;
    for (const view of [this.#seen, this.#durable]) {
      for (const path of [...view.files.keys()])
        if (path.startsWith(prefix)) view.files.delete(path);
      for (const [path, file] of files) if (path.startsWith(prefix)) view.files.set(path, file);
      if (prefix === '') view.dirs = new Set(dirs);
    }
  }

  #change(dir: Path, change: NameChange): void {
    this.#seen.apply(change);
    this.#pending.push({ dir, change });
  }
}

function parentOf(path: Path): Path {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '' : path.slice(0, slash);
}
