// Arguments in another encoding than UTF-8. Node can't pass such bytes itself, so a shell does.

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const WINDOWS_1252 = 'Z\\374rich';
const REPLACEMENT = 'Z\\357\\277\\275rich';

/** With --help, a command that passes the check connects to nothing. */
function run(command: string, escaped: string) {
  const script = `"$0" dist/cli/main.js ${command} "$(printf '${escaped}')" --help`;
  return spawnSync('sh', ['-c', script, process.execPath], { encoding: 'utf8' });
}

test
  .runIf(process.platform === 'linux')
  .each(['sql --write', 'put city', '--timeout 1s append city', 'user add'])(
  '%s refuses invalid bytes',
  command => {
    const { status, stderr } = run(command, WINDOWS_1252);
    expect([status, stderr]).toEqual([64, expect.stringContaining('not valid UTF-8')]);
  },
);

test('a real U+FFFD passes, because a repair needs it', () => {
  const { status, stderr } = run('sql --write', REPLACEMENT);
  expect([status, stderr]).toEqual([0, expect.stringContaining('replacement character')]);
});
