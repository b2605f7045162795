// `npm run bench -- playground`: what the playground costs its visitors, against its budgets. Sizes and
// going back are measured in Node; frames in Chromium, where there is one.

import { servePage } from '../src/cli/demo/page-server.ts';
import { Raft } from '../src/core/engine/raft/raft.ts';
import { browserPath, launchBrowser } from '../test/support/browser.ts';
import { FIRST_LOAD_BYTES_MAX, firstLoadBytes } from '../test/support/first-load.ts';
import { Player } from '../ui/engine/player.ts';
import { USUAL } from '../ui/engine/run.ts';

const BACK_MS_MAX = 100;
const FRAME_MS_MAX = 16;
/** No budget of its own: a person should not notice it. */
const REPLAY_MS_MAX = 300;
const STEPS = 10_000;
const FRAMES = 100;
const FLIGHTS = 200;

let isOver = false;

function print(what: string, value: number, unit: string, max: number): void {
  const isGood = value < max;
  isOver ||= !isGood;
  const shown = value.toFixed(1);
  const limit = `at most ${max} ${unit}`;
  console.log(`${isGood ? '✓' : '✗'} ${what.padEnd(52)} ${shown.padStart(7)} ${unit}   ${limit}`);
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)]!;
}

/** From the last of 10,000 steps to the first ones, and to steps between. */
function goingBack(player: Player): number[] {
  return [1, STEPS / 2, STEPS - 300].map(target => {
    player.go(STEPS);
    const start = performance.now();
    player.go(target);
    return performance.now() - start;
  });
}

/** The CPU time of a change to a past step, which replays all steps before it. */
function changingThePast(player: Player): number {
  player.go(STEPS - 300);
  const start = process.cpuUsage();
  player.act({ do: 'crash', at: 1 });
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1000;
}

/** Seven servers whose messages take so long that hundreds are under way. */
const CROWDED = {
  settings: { servers: 7, voters: 7, delayMs: 1000, timers: false },
  acts: [{ after: 0, act: { do: 'timeout', at: 1 } }],
};

/** What the page's own script takes for each of the next steps. */
async function frames(executable: string): Promise<number[]> {
  const server = await servePage();
  const browser = await launchBrowser(executable);
  try {
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    const run = Buffer.from(JSON.stringify(CROWDED)).toString('base64url');
    await page.goto(`${server.url}#lesson=sandbox&step=1500&run=${run}`);
    await page.waitForSelector('.letter');
    const flights = await page.locator('.letter').count();
    if (flights < FLIGHTS) throw new Error(`only ${flights} messages are under way`);
    await page.selectOption('.fine select', 'event');
    const session = await page.context().newCDPSession(page);
    // The time of its own thread, whatever else the machine does.
    await session.send('Performance.enable', { timeDomain: 'threadTicks' });
    const scriptMs = async () => {
      const { metrics } = await session.send('Performance.getMetrics');
      return 1000 * metrics.find(({ name }) => name === 'ScriptDuration')!.value;
    };
    const times: number[] = [];
    let before = await scriptMs();
    for (let i = 0; i < FRAMES; i++) {
      await page.keyboard.press('ArrowRight');
      await page.getByText(`Step ${1501 + i} `).waitFor();
      const now = await scriptMs();
      times.push(now - before);
      before = now;
    }
    return times;
  } finally {
    await browser.close();
    server.close();
  }
}

print('first load, gzipped', firstLoadBytes() / 1000, 'kB', FIRST_LOAD_BYTES_MAX / 1000);
const player = new Player({ settings: { ...USUAL, servers: 5 }, acts: [] }, Raft);
print(`going back up to ${STEPS} steps`, Math.max(...goingBack(player)), 'ms', BACK_MS_MAX);
print(`doing something ${STEPS - 300} steps in, CPU`, changingThePast(player), 'ms', REPLAY_MS_MAX);
const path = browserPath();
if (path !== null) {
  const times = await frames(path);
  print(
    `a frame with 7 servers and ${FLIGHTS} messages, median`,
    median(times),
    'ms',
    FRAME_MS_MAX,
  );
}
process.exitCode = isOver ? 1 : 0;
