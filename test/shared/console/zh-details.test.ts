import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DETAILS, detail } from '../../../ui/console/words/zh-details.ts';

test('each English text is still in the source, so that its translation is used', () => {
  const files = globSync(join(import.meta.dirname, '../../../src/**/*.ts'));
  const source = files
    .filter(file => !file.endsWith('.test.ts'))
    .map(file => readFileSync(file, 'utf8').replaceAll('\\`', '`'))
    .join();
  // A message may be put together from sentences and clauses.
  const pieces = DETAILS.flatMap(([english]) => english.split(/\{\}|[.:"] ?/));
  expect(pieces.map(piece => piece.trim()).filter(piece => !source.includes(piece))).toEqual([]);
});

test('no entry is hidden by an earlier one', () => {
  for (const [english, chinese] of DETAILS) {
    let n = 0;
    const text = english.replaceAll('{}', () => `<${++n}>`);
    expect(detail(text)).toBe(chinese.replace(/\{(\d)\*?\}/g, '<$1>'));
  }
});

test.each([
  [
    'The release "v2" has been starting on a for 3 s: GET /up answers 500.',
    '发布版本 "v2" 已在 a 上启动了 3 秒：GET /up 返回 500。',
  ],
  [
    'Its release is "v2": the application has exited with code 3.',
    '其发布版本是“v2”：应用已退出，退出码为 3。',
  ],
  [
    'It can run only on 10.0.0.1:7 and b. If the release "v2" works, restart the other nodes with it.',
    '它只能在 10.0.0.1:7 和 b 上运行。如果发布版本 "v2" 工作正常，请用它重启其他节点。',
  ],
  ['a timed backup failed: EIO: $1 {1}', '定时备份失败：EIO: $1 {1}'],
  ['connect ECONNREFUSED', 'connect ECONNREFUSED'],
])('%s', (english, chinese) => expect(detail(english)).toBe(chinese));
