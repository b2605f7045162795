import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { findPrivateSecrets, keepPrivateSecrets } from './private-secret.ts';

const KNOWN = 'a'.repeat(64);
let directory: string;
let home: string;
let memory: string;

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'kontiki-private-'));
  home = join(directory, 'home');
  memory = join(directory, 'memory');
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

test('each place gets a copy that only this user can read, and a lost copy comes back', () => {
  expect(findPrivateSecrets([home, memory])).toEqual([]);
  const [secret, copy] = keepPrivateSecrets([home, memory]);
  expect(copy).toEqual(secret);
  expect(fs.readdirSync(directory).sort()).toEqual(['home', 'memory']);
  for (const file of [home, memory]) {
    expect(fs.statSync(file).mode & 0o777).toBe(0o600);
    fs.rmSync(file);
    expect(keepPrivateSecrets([home, memory])).toEqual([secret, secret]);
  }
});

test('a service that sees no home shares a secret with a shell, also if it starts first after a reboot', () => {
  keepPrivateSecrets([home]);
  const [own] = keepPrivateSecrets([join(directory, 'hidden/home'), memory]);
  expect(findPrivateSecrets([home, memory])).toContainEqual(own);
});

const planted = (file: string, mode = 0o600): string => {
  fs.writeFileSync(file, KNOWN);
  fs.chmodSync(file, mode);
  return file;
};

test.for<[string, () => unknown]>([
  ['a readable file', () => planted(home, 0o644)],
  ['a link', () => fs.symlinkSync(planted(`${home}-target`), home)],
  ['a link to nothing', () => fs.symlinkSync(`${home}-target`, home)],
  ['a directory', () => fs.mkdirSync(home, 0o700)],
  ['a pipe', () => execFileSync('mkfifo', ['-m', '600', home])],
  ['an empty file', () => fs.writeFileSync(home, '', { mode: 0o600 })],
  ["another user's file", () => fs.chownSync(planted(home), 65_534, 65_534)],
])(
  '%s is not used, and the error names the step if no place is left',
  ([what, plant], { skip }) => {
    skip(what.includes('user') && process.geteuid?.() !== 0);
    plant();
    const names = fs.readdirSync(directory);
    expect(() => keepPrivateSecrets([home])).toThrow(/home: .*KONTIKI_SECRET/);
    expect(fs.readdirSync(directory)).toEqual(names);
    expect(keepPrivateSecrets([home, memory]).map(one => one.toString('hex'))).toEqual([
      expect.not.stringMatching(KNOWN),
    ]);
  },
);
