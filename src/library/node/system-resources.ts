// Watches the volume and the certificate of a node, for its status.

import { type Clock, wallOf } from '../../core/base/clock.ts';
import type { LocalProblem } from '../../core/base/member-status.ts';
import { certificateValidity } from '../../core/base/system-certificate.ts';
import { volumeOf } from '../../core/base/system-volume.ts';
import type { TcpTransportOptions } from '../../core/replica/system-transport.ts';
import { certificateProblems, volumeProblems } from '../../shared/health/resources.ts';
import type { OpenOptions } from './open-node.ts';

/** A status is made several times a second, and the check reads files. */
const CHECK_MS = 10_000;

export function watchResources(
  { storage, transport }: Pick<OpenOptions<never>, 'storage' | 'transport'>,
  clock: Clock,
): () => readonly LocalProblem[] {
  const directory = storage.recipe;
  const certFile = (transport.recipe as TcpTransportOptions | undefined)?.tls?.certFile;
  const files = certFile === undefined ? [] : [certFile];
  let checkedAt = Number.NEGATIVE_INFINITY;
  let problems: readonly LocalProblem[] = [];
  return () => {
    if (clock.now() - checkedAt < CHECK_MS) return problems;
    checkedAt = clock.now();
    problems = [
      ...(typeof directory === 'string' ? volumeProblems(volumeOf(directory)) : []),
      ...certificateProblems({ certificateValidity }, files, wallOf(clock)),
    ];
    return problems;
  };
}
