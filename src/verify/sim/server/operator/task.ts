// The form of the operator's procedures.

import type { Advice } from '../../../../core/base/advice/advice.ts';
import type { Prng } from '../../time/prng.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Pod } from '../platform/pod.ts';

export type Action = Advice['action'];

export interface Task {
  readonly deployment: Deployment;
  readonly random: Prng;
  /** The pod whose advice is followed. */
  readonly pod: Pod;
  /** All pods that advise the same action. */
  readonly pods: readonly Pod[];
}

/** The operator's steps for one piece of advice. Gives false if there is nothing to do. */
export type Procedure<A extends Action = Action> = (
  task: Task,
  advice: Advice & { readonly action: A },
) => Promise<boolean> | false;

export type Procedures = { readonly [A in Action]?: Procedure<A> };
