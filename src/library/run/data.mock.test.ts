import * as fs from 'node:fs';
import * as os from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { keepPrivateSecrets } from '../../core/tls/private-secret.ts';
import { dataTaker } from './data.ts';

vi.mock('node:os', { spy: true });

test('the private secret stays out of a home that is in --dir, also behind a link', () => {
  using root = fs.mkdtempDisposableSync(join(os.tmpdir(), 'kontiki-home-'));
  const dir = join(root.path, 'data');
  const homedir = join(root.path, 'home');
  fs.mkdirSync(dir);
  fs.symlinkSync(dir, homedir);
  vi.mocked(os.userInfo).mockReturnValue({ ...os.userInfo(), homedir });
  const context = { dataDir: undefined, backupDirectory: undefined, log() {} };
  dataTaker({ dir, files: [], ignored: [] }, context);
  expect(keepPrivateSecrets()).not.toEqual([]);
  expect(fs.readdirSync(dir)).toEqual([]);
});
