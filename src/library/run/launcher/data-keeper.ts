// Carries out the decisions about the user's file or folder: it clears the path, offers data to a new cluster, and
// replicates the data that the cluster takes.

import { messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import type { Pointer } from '../../run-format/page-tables.ts';
import { type FileAction, type FileFacts, fileAction } from '../decisions/found-file.ts';
import { type Offer, offered, replacing, seeded, withAccess } from '../decisions/roster.ts';
import { firstData } from '../decisions/succession.ts';
import { Deposed, type PageWriter } from '../state/page-writer.ts';
import { otherKindOf, type RunNode, type RunState } from '../state/run-state.ts';
import type { ApplicationData, StoredPages } from './site.ts';
import { storedFile } from './stored-file.ts';

interface KeeperParts {
  readonly node: RunNode;
  readonly state: RunState;
  readonly file: ApplicationData;
  readonly log: Log;
}

/** An operator's request to replace the data. */
interface Replacement {
  readonly source: string;
  /** @param kept The path of a copy of the previous data, if there was any. */
  resolve(kept: string | null): void;
  reject(error: unknown): void;
}

/** The error of a replacement whose batch was proposed. */
export class MayHaveCommitted extends Error {}

export class DataKeeper {
  replacement: Replacement | null = null;
  readonly #parts: KeeperParts;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
  }

  /** Call it regularly while no application runs on this node. */
  async check(signal: AbortSignal): Promise<void> {
    const { node, state, file } = this.#parts;
    const action = await this.#clear();
    // A file that waits for its adoption becomes the copy itself.
    if (state.pointer.batch > 0)
      return action === 'block' ? file.follow(() => this.#current(signal)) : undefined;
    const offer: Offer =
      action === 'offer'
        ? { kind: 'file', hash: await file.hash() }
        : { kind: action === 'report' ? 'earlier' : 'none' };
    if (JSON.stringify(state.roster.launchers[node.id]?.offer) !== JSON.stringify(offer))
      await state.change(offered(node.id, offer), signal);
  }

  /** The winner of the election calls it before it writes the file. */
  async prepare(writer: PageWriter): Promise<void> {
    const { node, state, file, log } = this.#parts;
    this.#checkKind(writer.pointer);
    const action = await this.#clear();
    if (writer.pointer.batch === 0) {
      // The offers may have changed since this node campaigned.
      const members = node.members.list().map(({ id }) => id);
      const first = firstData(state.roster, members);
      const isOwn =
        first.kind === 'file' && action === 'offer' && first.hash === (await file.hash());
      if (!isOwn && !(first.kind === 'empty' && action === 'block'))
        throw new Error(
          `the members' files have changed during the start. Stop any other program that writes to ${file.path}, on each member`,
        );
      if (isOwn) {
        await file.checkLinks?.(file.path);
        log('info', `the cluster begins with ${file.path}`);
        const change = withAccess(file.access(), seeded(first.hash));
        await writer.write(this.#read(file.path, writer), change);
        log(
          'info',
          `the data is replicated, and the original is now ${await file.move('original')}`,
        );
        this.#keepIgnored(writer);
      }
    } else if (action === 'adopt') await this.#adopt(writer);
    await this.#replace(writer);
  }

  /** Rule `single-node`. @param isComplete The launcher's own file has exactly the pages of the cluster. */
  async leave(isComplete: boolean): Promise<void> {
    const { node, state, file, log } = this.#parts;
    const { pointer } = state;
    const position = { cluster: node.cluster, batch: pointer.batch };
    if (otherKindOf(pointer, file.isFolder) !== null) return file.unblock();
    if (node.members.list().length > 1 || pointer.batch === 0) {
      await this.#clear();
      if (pointer.batch > 0)
        log(
          'info',
          `the data is in the cluster, and not at ${file.path}. For a plain copy, see "Move data in and out" in docs/guide/existing-app.md`,
        );
      return file.unblock();
    }
    if (!(isComplete && (await file.leave(position)))) {
      if ((await this.#clear()) === 'adopt') return;
      await file.write(storedFile(state, pointer), node.cluster);
      await file.leave(position);
    }
    log('info', `${file.path} is a complete ${file.isFolder ? 'folder' : 'SQLite file'} again`);
  }

  /**
   * Rule `last-batch`: the application has written at an orderly end, and its last batch has not come in time. A cluster of one adopts that
   * data at its next start. Resolves to the path to which it is set aside otherwise.
   */
  async keepUnreplicated(): Promise<string | null> {
    const { node, state, file, log } = this.#parts;
    // The batch that was in flight may still commit.
    const position = { cluster: node.cluster, batch: state.pointer.batch + 1 };
    if (node.members.list().length === 1 && (await file.leave(position))) {
      log(
        'warn',
        `the application's last writes are in ${file.path}, and are replicated and backed up at its next start`,
      );
      return null;
    }
    const target = await file.move('found');
    log(
      'error',
      `the application's last writes were not replicated in time, so the cluster goes on without them. No client has seen them. They are in ${target}, which \`kontiki replace\` can load in place of the cluster's data. If the application saves much at its end, raise --stop-timeout`,
    );
    return target;
  }

  /** For a stop that can't wait for leave(). Rule `placeholder`: only the placeholder goes, and data stays as it is. */
  abandon(): void {
    try {
      this.#parts.file.unblock();
    } catch (error) {
      this.#parts.log('error', messageOf(error));
    }
  }

  /** Rule `data-kind`. The first data of a new cluster may come from a member with the other flag. */
  #checkKind(pointer: Pointer): void {
    const refusal = otherKindOf(pointer, this.#parts.file.isFolder);
    if (refusal !== null) throw refusal;
  }

  #current(signal?: AbortSignal): StoredPages {
    const { state } = this.#parts;
    const { pointer } = state;
    this.#checkKind(pointer);
    return storedFile(state, pointer, signal);
  }

  async #facts(): Promise<FileFacts> {
    const { node, state, file } = this.#parts;
    let found = await file.find();
    if (found.kind === 'foreign' && (await file.hasOnlyOwn?.(this.#current())))
      found = { ...found, kind: 'own' };
    const { pointer } = state;
    this.#checkKind(pointer);
    const position = { cluster: node.cluster, batch: pointer.batch };
    return { found, position, isAlone: node.members.list().length === 1 };
  }

  /** Moves away a file that must not stay. Returns `block` if the path is now free. */
  async #clear(): Promise<FileAction> {
    const { state, file, log } = this.#parts;
    const facts = await this.#facts();
    const action = fileAction(facts);
    const { position } = facts;
    if (action === 'offer' || action === 'adopt' || action === 'report') return action;
    if (action === 'reuse') await file.move('ready');
    else if (action === 'setAside' && (await file.hash()) === state.roster.seed)
      await file.move('original');
    else if (action === 'setAside')
      log(
        'warn',
        `${file.path} is not the cluster's data, so it was moved to ${await file.move('found')}`,
      );
    await file.block(position.batch === 0 ? 0 : position.cluster);
    return 'block';
  }

  /** A failure leaves the data as it was, so the start goes on. */
  async #replace(writer: PageWriter): Promise<void> {
    const { node, state, file } = this.#parts;
    const { replacement } = this;
    if (replacement === null) return;
    this.replacement = null;
    try {
      const stored = storedFile(state, writer.pointer);
      const kept = stored.batch === 0 ? null : await file.keep(stored);
      // A replacement leaves the mode as it was.
      await writer.write(this.#read(replacement.source, writer), replacing(node.id, false));
      replacement.resolve(kept);
      this.#parts.log('warn', `the data was replaced with ${replacement.source}`);
    } catch (error) {
      replacement.reject(writer.isInDoubt ? new MayHaveCommitted(messageOf(error)) : error);
      this.#parts.log('error', `the replacement of the data has failed: ${messageOf(error)}`);
      if (writer.isInDoubt) throw error;
      await writer.discard();
    }
  }

  /** Rules `single-node` and `compare-first`: the previous data is kept, unless the data at the path has all of it, or is the application's own later state. */
  async #adopt(writer: PageWriter): Promise<void> {
    const { state, file, log } = this.#parts;
    const stored = storedFile(state, writer.pointer);
    const losesNothing = (await file.find()).kind === 'own' || (await file.hasAllOf(stored));
    const kept = losesNothing ? '' : `. The previous data is in ${await file.keep(stored)}`;
    const change = withAccess(file.access(), roster => roster);
    await writer.write(this.#read(file.path, writer), change).catch((error: unknown) => {
      if (error instanceof Deposed) throw error;
      throw new Error(
        `${file.path} is newer than the node's copy, and stays as it is, but can't be adopted: ${messageOf(error)}`,
      );
    });
    await file.move('ready');
    this.#keepIgnored(writer);
    log('info', `${file.path} is newer than the node's copy, and is adopted${kept}`);
  }

  /** Rule `exact-folder`: the ignored files that came with the data belong to its batch. */
  #keepIgnored({ pointer }: PageWriter): void {
    this.#parts.file.reached(pointer.batch);
  }

  #read(source: string, writer: PageWriter): ReturnType<ApplicationData['read']> {
    const { state, file } = this.#parts;
    return file.read(source, storedFile(state, writer.pointer));
  }
}
