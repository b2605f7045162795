// Applications with disks on the real platforms, by the commands of the manual. Arguments choose parts:
//   npx tsx test/platforms/with-disks.ts shop seats corrections compose run run-compose run-upgrade image image-compose
// Needs root, minio, sqlite3, Go, musl-tools, busybox-static and the programs that lab/lab.ts names. After a failure the logs stay.

import { join } from 'node:path';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { step } from './deployment/steps.ts';
import { Lab } from './lab/lab.ts';
import { liveOnCompose } from './with-disks/compose.ts';
import { liveWithCorrections } from './with-disks/corrections.ts';
import { buildStockImages, liveFromImage, liveFromImageOnCompose } from './with-disks/image.ts';
import { buildPocketBase, buildSeats, buildShop } from './with-disks/projects.ts';
import { liveUnderRun, liveUnderRunOnCompose } from './with-disks/run.ts';
import { buildUploads, upgradeUploads } from './with-disks/run-upgrade.ts';
import { liveAsSeats } from './with-disks/seats.ts';
import { liveAsShop } from './with-disks/shop.ts';

const kubernetes = (nodes: number) => (directory: string, images: string) =>
  Lab.kubernetes(directory, { images, nodes, dnsCacheSeconds: 0 });

const PARTS = {
  shop: { build: buildShop, start: kubernetes(3), live: liveAsShop },
  seats: { build: buildSeats, start: kubernetes(3), live: liveAsSeats },
  corrections: { build: buildSeats, start: kubernetes(1), live: liveWithCorrections },
  run: { build: buildPocketBase, start: kubernetes(1), live: liveUnderRun },
  'run-compose': { build: buildPocketBase, start: Lab.compose, live: liveUnderRunOnCompose },
  'run-upgrade': { build: buildUploads, start: kubernetes(1), live: upgradeUploads },
  image: { build: buildStockImages, start: kubernetes(1), live: liveFromImage },
  'image-compose': { build: buildStockImages, start: Lab.compose, live: liveFromImageOnCompose },
  compose: { build: buildShop, start: Lab.compose, live: liveOnCompose },
};

const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS);
if (!chosen.every(name => Object.hasOwn(PARTS, name)))
  throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);

for (const name of chosen) {
  const { build, start, live } = PARTS[name as keyof typeof PARTS];
  const folder = temporaryDirectory();
  const project = join(folder, 'project');
  const images = join(folder, 'images');
  try {
    await step(`the images of ${name} in ${folder}`, () => build(project, images));
    {
      await using lab = await step('the lab', () => start(join(folder, 'lab'), images));
      console.log(name, await live(lab, project));
    }
    removeDirectory(folder);
  } catch (error) {
    console.error(`${name} FAILED; the logs are in ${folder}`, error);
    process.exitCode = 1;
  }
}
