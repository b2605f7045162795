import { setImmediate as settle } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { encodePageCommand, PageReply } from '../../run-format/page-command.ts';
import { Deposed, PartSender } from './part-sender.ts';

const PAGES = [[1, new Uint8Array(512).fill(1)]] as const;
const partOf = (isStaged: boolean) => ({ batch: 1, pages: PAGES, isStaged, end: null });

function setUp() {
  const open: ({ command: Uint8Array } & PromiseWithResolvers<number>)[] = [];
  const propose = (command: Uint8Array) => {
    open.push({ command, ...Promise.withResolvers<number>() });
    return open.at(-1)!.promise;
  };
  const beforeRetry = async (error: Error) => {
    if (error.message !== 'transient') throw error;
  };
  const stop = new AbortController();
  const position = { epoch: 3, sequence: 10 };
  return {
    open,
    stop,
    sender: new PartSender({ propose, beforeRetry } as never, position, stop.signal),
  };
}

test('parts are numbered in turn, and the fourth in flight waits for the first', async () => {
  const { open, sender } = setUp();
  for (let i = 0; i < 3; i++) await sender.send(partOf(true));
  const sent = vi.fn();
  void sender.send(partOf(true)).then(sent);
  await settle();
  expect(sent).not.toHaveBeenCalled();
  open[0]!.resolve(PageReply.applied);
  await settle();
  expect(sent).toHaveBeenCalled();
  expect(open[3]!.command).toEqual(
    encodePageCommand({ epoch: 3, sequence: 14 }, partOf(true), () => undefined),
  );
});

test('a row is sent as a patch only while nothing else can have written it', async () => {
  const { open, sender } = setUp();
  const isPatch = async (isStaged: boolean) => {
    await sender.send(partOf(isStaged));
    open.at(-1)!.resolve(PageReply.applied);
    return open.at(-1)!.command.length < 512;
  };
  const patches = [
    await isPatch(false),
    await isPatch(false),
    await isPatch(true),
    await isPatch(false),
  ];
  sender.forgetRows();
  expect([...patches, await isPatch(false)]).toEqual([false, true, false, false, false]);
});

test.each(['an error', 'a refusal'])(
  'after %s, all parts in flight are repeated, once each has its outcome',
  async kind => {
    const { open, sender } = setUp();
    for (let i = 0; i < 2; i++) await sender.send(partOf(true));
    const landed = sender.landed();
    if (kind === 'an error') open[0]!.reject(new Error('transient'));
    else open[0]!.resolve(-1);
    await settle();
    expect(open).toHaveLength(2);
    open[1]!.resolve(-1);
    await settle();
    expect(open.slice(2).map(one => one.command)).toEqual(open.slice(0, 2).map(one => one.command));
    for (const one of open) one.resolve(PageReply.applied);
    await landed;
  },
);

test.each(['deposed', 'fatal', 'aborted'])(
  'once it is %s, it proposes nothing more',
  async kind => {
    const { open, stop, sender } = setUp();
    await sender.send(partOf(false));
    stop.abort(new Error('aborted'));
    if (kind === 'deposed') open[0]!.resolve(PageReply.deposed);
    else open[0]!.reject(new Error(kind === 'fatal' ? kind : 'transient'));
    const error = kind === 'deposed' ? Deposed : kind;
    for (const work of [
      () => sender.landed(),
      () => sender.send(partOf(false)),
      () => sender.landed(),
    ])
      await expect(work()).rejects.toThrow(error);
    expect(open).toHaveLength(1);
  },
);
