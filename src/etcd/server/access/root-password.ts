// Reads --root-password-file as editors, shells and configuration tools save it.

import type { FileError } from '../../../core/base/files.ts';
import type { Host } from '../../../core/base/host.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { decodeText, secretLines } from '../../../core/tls/text-files.ts';
import { ConfigError } from '../config/config.ts';
import type { Logger } from '../config/logger.ts';
import { PASSWORD_BYTES_MAX } from './password-job.ts';

/** Reads the root password from its file. Throws a ConfigError, whose message never contains the password. */
export function readRootPassword(host: Host, file: string): string {
  const text = readText(host, file);
  const problem = problemOf(text);
  if (problem !== null) throw new ConfigError(`--root-password-file: ${file} ${problem}`);
  return passwordIn(text);
}

/**
 * Throws a ConfigError if the file can't be read. Its content never stops a start: authentication may be on already,
 * and the chart of 0.4 took any Secret.
 */
export function checkRootPasswordFile(
  host: Host,
  file: string,
  logger: Pick<Logger, 'warn'>,
): void {
  const text = readText(host, file);
  const problem = problemOf(text);
  if (problem !== null)
    logger.warn(
      `--root-password-file: ${file} ${problem}. Until then, no client is served if authentication is off`,
    );
  else if (passwordLines(text).length > 1)
    logger.warn(
      `--root-password-file: ${file} has several lines, so the password is the whole file with its line breaks`,
    );
}

function readText(host: Host, file: string): string {
  try {
    return decodeText(host.files.readFileSync(file));
  } catch (error) {
    const { code } = error as FileError;
    throw new ConfigError(`--root-password-file: ${file} can't be read (${code})`);
  }
}

function problemOf(text: string): string | null {
  const [first] = passwordLines(text);
  const password = passwordIn(text);
  if (first === undefined) return 'is empty: write the password into it';
  if (/[\0\ufffd]/.test(password)) return 'has an unknown encoding: save it as UTF-8';
  if (/^#(\s|$)/.test(first) || (first.startsWith('#') && password !== first))
    return 'has only a comment: add the password';
  if (utf8Of(password).length > PASSWORD_BYTES_MAX)
    return `has a password of more than ${PASSWORD_BYTES_MAX} bytes: choose a shorter one`;
  return null;
}

/** The password that a file with this text holds: its only line, or else the whole text. */
export function passwordIn(text: string): string {
  const lines = passwordLines(text);
  return lines.length === 1 ? lines[0]! : text;
}

function passwordLines(text: string): string[] {
  return secretLines(text.replaceAll('\r', '\n'));
}
