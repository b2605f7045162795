// The image has no etcdctl, so no procedure and no advice may need it.

import { readdirSync, statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { PAGES, textOf } from './pages.ts';

/** The tool with a flag or a command. */
const COMMAND =
  /etcd[cu]tl +(?:[-$]|alarm|auth|check|compact|defrag|del|elect|endpoint|get|lease|lock|make-mirror|member|move-leader|put|role|snapshot|txn|user|watch)/;
const COMMENT = /^\s*(?:\/\/|\/\*\*|\* (?!\*))/;
/** The places that show compatibility with etcd's tools, or move data to etcd, with a part of the line. */
const COMPATIBILITY: Readonly<Record<string, RegExp>> = {
  'docs/operate/server.md': /get greeting/,
  'docs/zh/operate/server.md': /get greeting/,
  'src/cli/demo/demo-text.ts': /get greeting/,
  'docs/operate/backup.md': /gives the same file/,
  'docs/operate/from-etcd.md': /to-etcd/,
  'docs/operate/permissions.md': /3\.4 sends no user/,
  'docs/reference/membership.md': /do the same/,
  'docs/reference/etcd.md': /./,
};

function filesIn(dir: string): string[] {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .map(name => `${dir}/${name.replaceAll('\\', '/')}`)
    .filter(file => !file.endsWith('.test.ts') && statSync(file).isFile());
}

test('the manual, the deployment files and the messages need no command of etcdctl', () => {
  const rules = filesIn('docs').filter(file => file.endsWith('.yml'));
  const found = [...PAGES, ...rules, ...['src', 'deploy', 'ui/console'].flatMap(filesIn)].flatMap(
    file =>
      textOf(file)
        .split('\n')
        .filter(line => COMMAND.test(line) && !COMMENT.test(line))
        .map(line => ({ file, line })),
  );
  expect(found.map(({ file }) => file)).toContain('docs/operate/server.md');
  expect(found.filter(({ file, line }) => !COMPATIBILITY[file]?.test(line))).toEqual([]);
});
