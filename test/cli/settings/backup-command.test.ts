// The quotes of --backup-command: those of the shell stay, and a pair around the whole command is stripped.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { suiteDirectory } from '../../support/directories.ts';

const directory = suiteDirectory();
const tools = join(directory, 'backup tools');
mkdirSync(tools);
writeFileSync(join(tools, 'ship.sh'), '');

const commandOf = (args: string[], env = {}) =>
  serveSettings(['--backup-dir=/backups', ...args], env).config.backup?.command;

function expectCommand(text: string, expected: string): void {
  expect(commandOf(['--backup-command', text])).toBe(expected);
  expect(commandOf([], { KONTIKI_BACKUP_COMMAND: text })).toBe(expected);
  expect(commandOf([], { ETCD_BACKUP_COMMAND: `${text}\r` })).toBe(expected);
}

test.each([
  '"/opt/backup tools/ship.sh" "$BACKUP_FILE"',
  "'/opt/backup tools/ship.sh' 'remote:a b'",
  '"$HOME/backup tools/ship.sh"<"$BACKUP_FILE"',
  '"C:\\Program Files\\ship.exe" "%BACKUP_FILE%"',
  '"rclone" copy "$BACKUP_FILE" "remote:"',
  '"$HOME"/ship.sh "$BACKUP_FILE"',
  '"TOOLS"/ship.sh "$BACKUP_FILE"',
  '"TOOLS/ship.sh"',
  'ship "$BACKUP_FILE"',
])('%s is kept as typed', template => {
  const text = template.replace('TOOLS', tools);
  expectCommand(text, text);
  const file = join(directory, 'config.yml');
  writeFileSync(file, `backup-dir: /backups\nbackup-command: '${text.replaceAll("'", "''")}'`);
  expect(commandOf(['--config-file', file])).toBe(text);
});

test.each([
  '"/opt/ship.sh $BACKUP_FILE /remote"',
  '"$SHIP_WITH_FLAGS"',
  `'"/opt/backup tools/ship.sh" "$BACKUP_FILE"'`,
  '""/opt/backup tools/ship.sh" "$BACKUP_FILE""',
  '"/bin/cp "$BACKUP_FILE" /remote"',
  '"/opt/ship.sh --file="$BACKUP_FILE""',
  '"/opt/ship.sh -d" " $BACKUP_FILE"',
  '"/bin/cp $BACKUP_FILE /remote/"a b""',
  '"TARGET="a b" ship"',
  '"ship<"$BACKUP_FILE""',
])('%s loses its outer quotes, as in 0.4', text => expectCommand(text, text.slice(1, -1)));
