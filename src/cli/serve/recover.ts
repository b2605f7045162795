// `kontiki recover`: reports the possible data loss, and recovers only with --accept-data-loss.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { looksLikeUrl } from '../../core/base/check-options.ts';
import { KontikiError } from '../../core/base/errors.ts';
import { DATABASE_DIR } from '../../core/engine/storage/set-aside.ts';
import type { MemberProof } from '../../core/replica/peer-options.ts';
import { ConfigError } from '../../etcd/server/config/config.ts';
import { hasMemberFiles } from '../../etcd/server/files/data-dir.ts';
import { describeLoss } from '../../etcd/server/startup/loss-report.ts';
import { type NamedLoss, recoverData } from '../../etcd/server/startup/recover.ts';
import { systemServerHost } from '../../etcd/server/system-host.ts';
import { type DirectorySettings, recoverDirectory } from '../../library/entry/recover-directory.ts';
import { describeNodeLoss, hasNodeFiles } from '../../library/node/open/recover-cluster.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError, reporting, usageError } from '../terminal/report.ts';
import { nodeFailureReport } from './node-advice.ts';
import { memberProof } from './serve-tls.ts';

export interface RecoverFlags {
  readonly dataDir: string;
  readonly name?: string;
  readonly backupDir?: string;
  readonly acceptDataLoss: boolean;
  readonly acceptSecondCluster: boolean;
  readonly peerAutoTls: boolean;
  readonly peerSecretFile?: string;
  readonly peerScope?: string;
  readonly peerCertFile?: string;
  readonly peerKeyFile?: string;
  readonly peerTrustedCaFile?: string;
}

export function recover(this: CliContext, flags: RecoverFlags): Promise<void> {
  const { stdout, env: variables } = this.process;
  return reporting(this, async () => {
    // A server keeps its files in the folder `member`.
    const isNode = !hasMemberFiles(systemServerHost, flags.dataDir) && hasNodeFiles(flags.dataDir);
    const words = isNode ? NODE : SERVER;
    let undone = nothingChanged(words);
    let isAlone = false;
    const accept = (loss: NamedLoss) => {
      stdout.write(isNode ? describeNodeLoss(loss, '--backup-dir') : describeLoss(loss));
      isAlone = loss.others.length === 0;
      if (loss.isFollowed) undone = ALREADY_RECOVERED;
      else if (loss.salvage !== undefined) undone = isAlone ? ONLY_COPY : damagedCopy(words);
      return flags.acceptDataLoss;
    };
    const { dataDir, name, backupDir, peerAutoTls, acceptSecondCluster } = flags;
    if (looksLikeUrl(backupDir ?? ''))
      throw usageError("--backup-dir must be a directory's path, not a URL.");
    const settings = {
      proof: peerCredentialsOf(flags),
      name,
      backupDir,
      peerAutoTls,
      acceptSecondCluster,
    };
    const recovery = isNode
      ? machineOf(dataDir).then(machine =>
          recoverDirectory(dataDir, { ...settings, variables, machine }, accept),
        )
      : recoverData(systemServerHost, dataDir, settings, accept);
    const isDone = await recovery.catch(error => refused(error, isNode));
    stdout.write(isDone ? done(words) : undone);
    if (isDone && !isAlone) stdout.write(EMPTY_THE_OTHERS);
    if (isDone && !isAlone && peerAutoTls) stdout.write(NEW_KEYS);
    return isDone ? ExitCode.OK : ExitCode.FAILED;
  });
}

/** Builds the peer credentials from the same flags that the server takes. */
function peerCredentialsOf(flags: RecoverFlags): MemberProof {
  const names = [
    'peer-secret-file',
    'peer-cert-file',
    'peer-key-file',
    'peer-trusted-ca-file',
    'peer-scope',
  ];
  const { peerSecretFile, peerCertFile, peerKeyFile, peerTrustedCaFile, peerScope } = flags;
  const texts = [peerSecretFile, peerCertFile, peerKeyFile, peerTrustedCaFile, peerScope];
  const given = names.map(
    (name, i) => [name, { text: texts[i] ?? '', source: `--${name}` }] as const,
  );
  return memberProof(new Map(given));
}

/** Both of SQLite's state machines keep the node's records in the same way. */
async function machineOf(dataDir: string): Promise<DirectorySettings['machine']> {
  if (!existsSync(join(dataDir, DATABASE_DIR, 'state.sqlite'))) return undefined;
  return (await import('../../library/sqlite/index.ts')).sqliteDatabase();
}

const SERVER = { program: 'server', otherProof: '--peer-auto-tls', repair: 'with --auto-repair' };
const NODE = {
  program: 'application',
  otherProof: 'KONTIKI_SECRET',
  repair: 'with an empty directory',
};
type Words = typeof SERVER;

const done = ({ program }: Words) => `
Done: this data directory is now a single-member cluster.
  next   start the ${program} on it as before
`;

const EMPTY_THE_OTHERS = `         empty the data directories of the other members, and only then start them: they rejoin
         automatically. With their old data they stop serving once they reach this member; until then, a
         majority of them would continue as the old cluster
`;

const NEW_KEYS = `         with --peer-auto-tls they have new keys: first member remove for all of them, then member add
`;

const nothingChanged = ({ program, otherProof }: Words) => `
Nothing was changed.
  next   if the others can be started, start them instead: nothing is lost then
         if they are running but do not answer, pass the peer credentials: --peer-secret-file, or
         --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, or ${otherProof}, as for the ${program}
         if they are gone for good, repeat the command with --accept-data-loss
         run it on the member whose last entry is the newest
`;

const ONLY_COPY = `
Nothing was changed.
  next   to continue with this data, repeat the command with --accept-data-loss
         if a backup is newer than this data, restore the backup instead
`;

const damagedCopy = ({ repair }: Words) => `
Nothing was changed.
  next   if a majority of the others is undamaged, start them, and start this member ${repair}: nothing
         is lost then
         if not, run this command on each member, and repeat it with --accept-data-loss on the member whose last
         entry is the newest
`;

/** Printed if a recovered cluster has replaced this one. Restarted members of the old cluster would wait forever. */
const ALREADY_RECOVERED = `
Nothing was changed. Members have learned that a recovered cluster replaced this one: their logs name it.
  next   to keep that cluster, start its members, and start this member with an empty data directory
         to keep this cluster instead, stop all members of both, and run this command on each old member. Repeat
         the command with --accept-data-loss on the member whose last entry is the newest
`;

function refused(error: unknown, isNode: boolean): never {
  if (error instanceof ConfigError) throw usageError(`--data-dir: ${error.message}.`);
  if (!(error instanceof KontikiError)) throw error;
  const headline = "The data can't be recovered as a single-member cluster.";
  // The server's advice names its flags, and for damaged data this command.
  const isFinal = isNode || error.code === 'STORAGE_CORRUPT';
  throw new CliError({
    ...nodeFailureReport(headline, error),
    ...(isFinal && { details: [['why', [error.message]]] }),
  });
}
