// The invariant of a repair: if an acknowledged write survives only in the files that a member has set aside, that member
// reports them. No exception excuses its silence.

import { textOf } from '../../../../core/base/bytes.ts';
import { join } from '../../../../core/base/path.ts';
import { utf8Of } from '../../../../core/base/utf8.ts';
import { UNVERIFIED } from '../../../../core/engine/storage/set-aside.ts';
import { listsReplica } from '../../../../core/members/address-book.ts';
import { emptyRangeRequest } from '../../../../etcd/api/kv-codec.ts';
import { BackendError } from '../../../../etcd/kv/backend/backend.ts';
import { memberDir } from '../../../../etcd/server/files/data-dir.ts';
import type { Member } from '../../../../etcd/server/member/member.ts';
import type { SimVolume } from '../../host/files/volume.ts';
import { onVolume } from '../operator/maintenance.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Pod } from '../platform/pod.ts';
import { LEDGER_PREFIX, type Ledger } from './ledger.ts';

const KEY = new RegExp(`${LEDGER_PREFIX}\\w+/\\d+`, 'g');
const FOLDER = /^(damaged|removed)-\d+$/;

interface OnlyCopy {
  readonly pod: Pod;
  readonly volume: SimVolume;
  readonly folder: string;
  readonly key: string;
}

export class SetAsideOracle {
  readonly #main: Deployment;
  readonly #ledger: Ledger;
  /** The replicas that have opened before. */
  readonly #births = new Set<number>();
  readonly #folders = new WeakMap<SimVolume, string[]>();
  #onlyCopies: OnlyCopy[] = [];

  constructor(main: Deployment, ledger: Ledger) {
    this.#main = main;
    this.#ledger = ledger;
  }

  /** A new replica opens just after the files of its predecessor were set aside. */
  observe(member: Member): void {
    const { birth } = member.membership;
    const pod = this.#main.slots.find(one => one.member === member);
    if (pod === undefined || this.#births.has(birth)) return;
    this.#births.add(birth);
    const { volume } = pod;
    const folder = this.#newFolder(pod);
    if (folder === undefined) return;
    const leader = this.#main.leader?.member;
    if (!leader || !listsReplica(leader.membership.committedVersion(), member.id, birth)) return;
    const key = keysIn(volume, join(folder, 'log')).find(
      key => this.#ledger.acknowledged.has(key) && lacks(leader, key),
    );
    this.#main.context.judge.count('reportedLoss');
    if (key === undefined) return;
    this.#main.context.judge.mark('only copy set aside');
    this.#onlyCopies.push({ pod, volume, folder, key });
    this.#check(this.#onlyCopies.at(-1)!, member.membership.warnings);
  }

  /** The cluster is healthy. The reports must have lasted, and the operator then acknowledges them. */
  endEpisode(): void {
    for (const copy of this.#onlyCopies) {
      const { pod, volume, folder } = copy;
      const served = pod.container?.served;
      if (served && pod.volume === volume && volume.files.existsSync(folder))
        this.#check(copy, served.monitor.report('none').problems);
    }
    this.#onlyCopies = [];
    for (const pod of this.#main.pods)
      for (const folder of foldersOf(pod)) pod.volume.files.rmSync(join(folder, UNVERIFIED));
  }

  /** Undefined also if a copy of a volume has several folders, whose order is unknown. */
  #newFolder(pod: Pod): string | undefined {
    const known = this.#folders.get(pod.volume) ?? [];
    this.#folders.set(pod.volume, foldersOf(pod));
    const [folder, other] = foldersOf(pod).filter(one => !known.includes(one));
    return other === undefined ? folder : undefined;
  }

  #check({ pod, folder, key }: OnlyCopy, problems: readonly { detail: string }[]): void {
    const isReported = problems.some(({ detail }) => detail.includes(folder));
    this.#main.context.judge.check('reportedLoss', pod.node, isReported, () => {
      return `only ${folder} of ${pod.name} has the acknowledged write ${key}, and nobody reports that`;
    });
  }
}

function foldersOf({ volume: { files }, config }: Pod): string[] {
  const dir = onVolume(memberDir(config.dataDir));
  const names = files.existsSync(dir) ? files.readdirSync(dir) : [];
  return names.filter(name => FOLDER.test(name)).map(name => join(dir, name));
}

/** Searches the bytes, so that it also finds a key in a damaged batch. */
function keysIn({ files }: SimVolume, log: string): string[] {
  const dir = files.lstatSync(log)?.kind === 'link' ? onVolume(files.readlinkSync(log)) : log;
  if (!files.existsSync(dir)) return [];
  return files
    .readdirSync(dir)
    .filter(name => name.endsWith('.log'))
    .flatMap(name => textOf(files.readFileSync(join(dir, name))).match(KEY) ?? []);
}

function lacks({ kv, driver }: Member, key: string): boolean {
  if (driver.lacksState) return false;
  try {
    const found = kv.range({ ...emptyRangeRequest(), key: utf8Of(key) });
    return !('text' in found) && found.encodedKvs.length === 0;
  } catch (error) {
    // The store is damaged, which its member has to find by itself.
    if (error instanceof BackendError) return false;
    throw error;
  }
}
