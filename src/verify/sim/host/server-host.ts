// The simulated machine of one server process, put together from the parts in this folder.

import { pause } from '../../../core/base/clock.ts';
import type { Host, WallClock } from '../../../core/base/host.ts';
import { directoryStorage } from '../../../core/replica/directory-storage.ts';
import type { TransportKind } from '../../../core/replica/kinds.ts';
import type { MemberProof } from '../../../core/replica/peer-options.ts';
import type { BackupHost } from '../../../etcd/server/backup/host.ts';
import {
  type LineageResult,
  readLineage,
  verifyFile,
} from '../../../etcd/server/backup/scheduled/verify.ts';
import { peerAddress } from '../../../etcd/server/config/config.ts';
import type { PeerHost, ServerHost } from '../../../etcd/server/startup/host.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import type { Plan } from '../types.ts';
import { plainCalendar } from '../workloads/plain-calendar.ts';
import { simLmdb } from './database/lmdb.ts';
import type { SimFiles } from './files/files.ts';
import { simMemberHost } from './member-host.ts';
import type { PeerNetwork } from './network/network.ts';

/** The wall-clock time at which every run begins: the first of January 2026. */
export const START_TIME = 1_767_225_600_000;
const COMMAND_MS_MAX = 4000;
const COMMAND_FAILURE_RATE = 0.1;

export interface HostParts {
  readonly process: Process;
  readonly files: SimFiles;
  readonly network: PeerNetwork;
  readonly plan: Plan;
  readonly random: Prng;
  /** The error of the machine's wall clock. */
  clockOffsetMs(): number;
  /** Called with each backup file that has passed its verification. */
  onVerified(path: string): void;
  /** Whether `--backup-command` fails now and then. Default true. */
  isCommandFlaky?(): boolean;
}

export function simServerHost(parts: HostParts): ServerHost {
  const { process, files, random, plan } = parts;
  const clock = wallClock(parts);
  const base: Host = {
    clock,
    background: clock,
    files,
    random: () => random.float(),
    randomBytes: length => randomBytes(random, length),
  };
  return {
    ...simMemberHost(base, process, random, plan.singleFault === true),
    lmdb: simLmdb(files, process, random),
    peers: simPeers(parts),
    backups: simBackups(base, parts),
    storage(dir) {
      const storage = directoryStorage(base, dir, () => files.disk(dir));
      // No run would fill a segment of the server's own size.
      const { segmentBytes } = plan;
      return { ...storage, open: (id, request) => storage.open(id, { ...request, segmentBytes }) };
    },
  };
}

/** Only the first bytes are random, because the server asks for megabytes to fill its reserve. */
function randomBytes(random: Prng, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < Math.min(length, 64); i++) bytes[i] = random.below(256);
  return bytes;
}

function wallClock({ process, random, plan, clockOffsetMs }: HostParts): WallClock {
  const clock = new SimClock(process, random.between(-plan.driftPpm, plan.driftPpm));
  return {
    now: () => clock.now(),
    wall: () => START_TIME + Math.floor(clock.wall()) + clockOffsetMs(),
    after: (delayMs, fire) => clock.after(delayMs, fire),
    endOfTurn: run => clock.endOfTurn(run),
  };
}

function simPeers({ network, process }: HostParts): PeerHost {
  const links = ({ scope, secret }: MemberProof, listen?: string): TransportKind => ({
    create: request =>
      network.transport(process, request, {
        listen: listen ?? request.address,
        scope,
        secret: secret as string | undefined,
      }),
  });
  return {
    // A simulated secret is no file.
    check() {},
    queryLinks: proof => links(proof),
    open: ({ memberProof, listenPeerUrls }) => ({
      key: undefined,
      links: () => links(memberProof, peerAddress(listenPeerUrls[0]!)),
    }),
  };
}

function simBackups(host: Host, { random, onVerified, isCommandFlaky }: HostParts): BackupHost {
  const inThread = async (signal: AbortSignal, ms = random.heavyTail(20)): Promise<void> => {
    await pause(host.clock, ms);
    signal.throwIfAborted();
  };
  return {
    calendar: plainCalendar,
    async verify(path, { signal, progress }) {
      await verifyFile(host, path, text => inThread(signal).then(() => progress(text)));
      onVerified(path);
    },
    async readLineages(paths, signal) {
      const results: LineageResult[] = [];
      for (const path of paths) {
        await inThread(signal, 1);
        results.push(await readLineage(host, path));
      }
      return results;
    },
    async runCommand(_command, _file, { signal }) {
      await inThread(signal, random.below(COMMAND_MS_MAX));
      if (random.chance(COMMAND_FAILURE_RATE) && isCommandFlaky?.() !== false)
        throw new Error('--backup-command exited with code 1');
    },
  };
}
