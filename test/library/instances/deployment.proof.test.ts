import { expect, test } from 'vitest';
import { liveOn } from './life-of-a-service.ts';
import { deployment } from './platforms.ts';

// Other systems have only one address on loopback.
test.runIf(process.platform === 'linux')(
  'a Deployment is scaled, updated and killed, and no due time, lock or write suffers',
  async () => {
    expect((await liveOn(deployment)).processes).toBe(25);
  },
  400_000,
);
