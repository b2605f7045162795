// The private secret, which protects the loopback ports of one user's processes if the user has set no secret.
// Processes see different parts of the disk: systemd can hide the home and /tmp, and a container's root may be read-only.
// So the secret has a copy in each place that a process can use, and two processes need one place in common.

import { createHmac, randomBytes, randomUUID, timingSafeEqual } from 'node:crypto';
import * as fs from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { invalid } from '../base/check-options.ts';
import { messageOf } from '../base/errors.ts';
import { hasCode } from '../base/files.ts';

export const PRIVATE_SECRETS_MAX = 3;
export const PROOF_BYTES = 32;

let places: readonly string[] | undefined;

/**
 * The secret of each usable place. Missing copies are created, so call this for each use: a cleaner may delete one at any
 * time. Throws INVALID_OPTION if no place can be used.
 */
export function keepPrivateSecrets(files: readonly string[] = privateFiles()): Buffer[] {
  const secrets = findPrivateSecrets(files);
  if (secrets.length === files.length) return secrets;
  const kept: Buffer[] = [];
  const problems: string[] = [];
  for (const file of files) {
    try {
      // The first copy may be that of a process that was faster.
      kept.push(readOrCreate(file, kept[0] ?? secrets[0] ?? randomBytes(PROOF_BYTES)));
    } catch (error) {
      problems.push(`${file}: ${messageOf(error)}`);
    }
  }
  if (kept.length > 0) return kept;
  throw invalid(
    `a loopback port needs a secret, or any user of this machine could use it, and Kontiki can't keep a private one (${problems.join('; ')}). Make one of these files writable, or give all nodes the same secret: KONTIKI_SECRET, the option \`secret\`, or the server's --peer-secret-file.`,
  );
}

/** Reads the private secrets that exist, and creates none. */
export function findPrivateSecrets(files: readonly string[] = privateFiles()): Buffer[] {
  return files.flatMap(file => {
    try {
      return [read(file)];
    } catch {
      return [];
    }
  });
}

/**
 * Gives up the places in a folder whose files others get, as the home may be under `kontiki run`. Call it before the first use.
 * @param isShared Gets the directory of a copy.
 */
export function avoidForPrivateSecrets(isShared: (directory: string) => boolean): void {
  places = privateFiles().filter(file => !isShared(dirname(file)));
}

/** Shows that its maker has `key`, and is of no use for another statement. */
export function proofOf(key: Uint8Array, statement: string): Buffer {
  return createHmac('sha256', key).update(statement).digest();
}

export function isProof(given: Uint8Array, key: Uint8Array, statement: string): boolean {
  return given.length === PROOF_BYTES && timingSafeEqual(given, proofOf(key, statement));
}

/** The paths of the copies. The home comes first, because its copy outlives a reboot and a container. */
export function privateFiles(): readonly string[] {
  const user = process.geteuid?.();
  const shared = user === undefined ? [] : ['/dev/shm', '/tmp'];
  places ??= [
    ...homes().map(home => join(home, '.kontiki-secret')),
    ...shared.map(directory => `${directory}/kontiki-${user}-secret`),
  ];
  return places;
}

/** HOME differs between a login shell, sudo and a service manager, so it counts only for a user without an account. */
function homes(): string[] {
  for (const find of [() => userInfo().homedir, homedir]) {
    try {
      const home = find();
      if (home) return [home];
    } catch {}
  }
  return [];
}

function readOrCreate(file: string, secret: Buffer): Buffer {
  try {
    return read(file);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
  const draft = `${file}.${randomUUID()}`;
  try {
    fs.writeFileSync(draft, secret.toString('hex'), { mode: 0o600, flag: 'wx' });
    // A link shows the whole file at once, and never replaces that of another process.
    fs.linkSync(draft, file);
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  } finally {
    fs.rmSync(draft, { force: true });
  }
  return read(file);
}

/** Checks the open file, because another user may have put a link, a pipe or a file of their own in its place. */
function read(file: string): Buffer {
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const descriptor = fs.openSync(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    const stats = fs.fstatSync(descriptor);
    const user = process.geteuid?.();
    if (user !== undefined && stats.uid !== user) throw new Error('it belongs to another user');
    if (user !== undefined && (stats.mode & 0o077) !== 0) throw new Error('its mode is not 600');
    const text = stats.isFile() ? fs.readFileSync(descriptor, 'latin1').trim() : '';
    if (!/^[\da-f]{64}$/.test(text)) throw new Error('it holds no secret, so delete it');
    return Buffer.from(text, 'hex');
  } finally {
    fs.closeSync(descriptor);
  }
}
