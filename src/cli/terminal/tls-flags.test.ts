import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../test/support/directories.ts';
import { CliError } from './report.ts';
import { tlsOf } from './tls-flags.ts';

test('files that TLS can not use are named, and are no bug of the program', () => {
  const directory = testDirectory();
  const [cert, key] = ['cert.pem', 'key.pem'].map(name => join(directory, name));
  const { privateKey } = generateKeyPairSync('ed25519');
  writeFileSync(key!, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  writeFileSync(cert!, '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n');
  const tls = () => tlsOf({ cert: cert!, key: key! }, {});
  expect(tls).toThrow(CliError);
  expect(tls).toThrow(`${cert}, ${key}: `);
});
