// Builds deploy/Dockerfile from the working tree and from the last release, and checks what the image holds.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { packageJson, root } from '../../../scripts/lib.mjs';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { LAST_RELEASE } from '../../support/released.ts';
import { step } from '../deployment/steps.ts';
import { buildImage } from '../lab/lab.ts';
import { IMAGE } from './release.ts';

const DOCKERFILE = join(root, 'deploy/Dockerfile');
const OLD_IMAGE = 'kontiki:released';

/** Leaves out an image that the directory has already. */
export async function buildImages(images: string, withOldRelease: boolean): Promise<void> {
  const isMissing = (tag: string) => !existsSync(join(images, `${tag.replace(':', '-')}.tar`));
  if (isMissing(IMAGE)) await step(IMAGE, () => buildImage(root, IMAGE, images, DOCKERFILE));
  if (!withOldRelease || !isMissing(OLD_IMAGE)) return;
  const sources = temporaryDirectory();
  const archive = execFileSync('git', ['archive', LAST_RELEASE], { cwd: root, maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-x', '-C', sources], { input: archive });
  await step(OLD_IMAGE, () => buildImage(sources, OLD_IMAGE, images, DOCKERFILE));
  removeDirectory(sources);
}

/** `files` lists the image's /opt/kontiki. */
export function checkFiles(files: readonly string[]): void {
  const packages = files.flatMap(
    file => /node_modules\/((?:@[^/]+\/)?[^/]+)\/package\.json$/.exec(file)?.[1] ?? [],
  );
  const { dependencies } = packageJson();
  const lmdb = `@lmdb/lmdb-linux-${process.arch}`;
  assert.deepEqual(packages.sort(), [...Object.keys(dependencies), lmdb].sort());
  assert.deepEqual(
    files.filter(file => /\.(node|[cm]?ts|tsx)$/.test(file)),
    [`/opt/kontiki/node_modules/${lmdb}/node.napi.glibc.node`],
  );
}
