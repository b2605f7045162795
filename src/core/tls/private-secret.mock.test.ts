import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keepPrivateSecrets } from './private-secret.ts';

vi.mock('node:fs', { spy: true });

test('a process that loses the race for the first copy takes the secret of the winner', () => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'kontiki-private-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const files = [join(directory, 'home'), join(directory, 'memory')];
  let winner: Buffer | undefined;
  vi.mocked(fs.linkSync).mockImplementationOnce((draft, file) => {
    [winner] = keepPrivateSecrets([String(file)]);
    fs.linkSync(draft, file);
  });
  expect(keepPrivateSecrets(files)).toEqual([winner, winner]);
});
