// Reads --root-password-file as editors, shells and configuration tools save it.

import { readFileSync } from 'node:fs';
import { decodeText } from '../../tls/pem.ts';
import { secretLines } from '../../tls/secrets.ts';
import { ConfigError } from '../config/config.ts';
import { PASSWORD_BYTES_MAX } from './password-job.ts';

/** Throws a ConfigError, whose message never contains the password. */
export function readRootPassword(file: string): string {
  const unusable = (why: string) => new ConfigError(`--root-password-file: ${file} ${why}`);
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (error) {
    throw unusable(`can't be read (${(error as NodeJS.ErrnoException).code})`);
  }
  const [password, ...more] = passwordLines(text);
  if (password === undefined) throw unusable('is empty: write the password into it');
  if (/[\p{Cc}\ufffd]/u.test(password.replaceAll('\t', '')))
    throw unusable('has control characters or an unknown encoding: save it as UTF-8');
  if (/^#(\s|$)/.test(password)) throw unusable('has only a comment: add the password');
  if (more.length > 0) throw unusable('has several lines: keep only the password');
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
    throw unusable(`has a password of more than ${PASSWORD_BYTES_MAX} bytes: choose a shorter one`);
  return password;
}

/** The password that a file with this text holds; the text itself if such a file would be refused. */
export function passwordIn(text: string): string {
  const lines = passwordLines(text);
  return lines.length === 1 ? lines[0]! : text;
}

function passwordLines(text: string): string[] {
  return secretLines(text.replaceAll('\r', '\n'));
}
