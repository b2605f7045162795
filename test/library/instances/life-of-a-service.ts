// All that a platform does to a service, while its instances work.

import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { Journal } from './journal.ts';
import type { Platform } from './platforms.ts';

/** Throws what went wrong, and gives the figures. */
export async function liveOn(create: (folder: string) => Promise<Platform>) {
  const folder = temporaryDirectory();
  const journal = new Journal(folder);
  const platform = await create(folder);
  let hasFailed = false;
  try {
    for (const step of stepsOn(platform, journal)) {
      await step();
      await journal.settled(await platform.pids());
    }
    return await journal.judge((await platform.pids())[0]!);
  } catch (cause) {
    hasFailed = true;
    throw new Error(`the service has failed; its journal is in ${folder}`, { cause });
  } finally {
    await platform.end();
    if (!hasFailed) removeDirectory(folder);
  }
}

function stepsOn(platform: Platform, journal: Journal): (() => Promise<void>)[] {
  const scaleTo = (count: number) => () => platform.scaleTo(count);
  const rollOut = () => platform.rollOut(journal);
  const killVoters = (count: number) => async () => {
    const voters = (await platform.pids()).filter(pid => journal.states().get(pid)?.votes);
    await platform.kill(voters.slice(0, count));
  };
  const blueAndGreen = [scaleTo(10), scaleTo(5)];
  return [
    scaleTo(5),
    scaleTo(9),
    scaleTo(3),
    rollOut,
    rollOut,
    killVoters(1),
    scaleTo(5),
    killVoters(2),
    ...blueAndGreen,
  ];
}
