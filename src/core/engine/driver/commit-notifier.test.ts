import { expect, test } from 'vitest';
import { ScriptedCore } from '../../../../test/support/scripted-core.ts';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { CommitNotifier } from './commit-notifier.ts';

function setUp() {
  const core = new ScriptedCore();
  const clock = new VirtualClock();
  const news = new CommitNotifier(core, clock, () => {});
  const told = () => core.of('tellCommit').map(({ index }) => index);
  return { core, clock, news, told };
}

test('a commit that no append has carried in the meantime is told by itself', async () => {
  const { core, clock, news, told } = setUp();
  core.untoldCommit = 7;
  news.watch();
  await clock.advance(1);
  expect(told()).toEqual([]);
  core.onStep = () => {
    core.untoldCommit = 0;
  };
  await clock.advance(10);
  expect(told()).toEqual([7]);
});

test('a commit that came meanwhile has its own moment', async () => {
  const { core, clock, news, told } = setUp();
  core.untoldCommit = 7;
  news.watch();
  core.untoldCommit = 9;
  await clock.advance(2);
  expect(told()).toEqual([7]);
  await clock.advance(2);
  expect(told()).toEqual([7, 9]);
});

test('nothing is told after the end', async () => {
  const { core, clock, news, told } = setUp();
  core.untoldCommit = 7;
  news.watch();
  news.stop();
  await clock.advance(10);
  expect(told()).toEqual([]);
});
