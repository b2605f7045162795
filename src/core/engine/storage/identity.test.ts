import { expect, test } from 'vitest';
import { WIRE_VERSION } from '../wire/message.ts';
import { readIdentity, replaceFile, writeIdentity } from './identity.ts';
import { MemoryDisk } from './memory/disk.ts';

const IDENTITY = { clusterId: 7, nodeId: 1, birth: 9, begun: true };
const codeOf = (disk: MemoryDisk) => readIdentity(disk, ['identity']).catch(({ code }) => code);

test.each([1, WIRE_VERSION])(
  'a flipped bit is damage, also in the number of format %i',
  async formats => {
    const disk = new MemoryDisk();
    await writeIdentity(disk, { ...IDENTITY, formats });
    for (const [at, byte] of [...disk.peek('identity')!].entries()) {
      for (let bit = 0; bit < 8; bit++) {
        disk.poke('identity', at, Uint8Array.of(byte ^ (1 << bit)));
        expect(await codeOf(disk), `byte ${at}, bit ${bit}`).toBe('CORRUPT');
      }
      disk.poke('identity', at, Uint8Array.of(byte));
    }
  },
);

test('a file of a newer format is called newer, whatever follows its number', async () => {
  const disk = new MemoryDisk();
  await writeIdentity(disk, { ...IDENTITY, formats: WIRE_VERSION + 1 });
  expect(await codeOf(disk)).toBe('UNSUPPORTED_VERSION');
  await replaceFile(disk, 'identity', 'kontiki data directory\nformat 99\nsomething else');
  expect(await codeOf(disk)).toBe('UNSUPPORTED_VERSION');
});
