// The fields that a student has added to requests. A handler may depend on them, so the lab's requests need them too.

import { type Method, type Request, SHAPES } from '../student/step.ts';

export class AddedFields {
  /** A field whose value differs between requests, so that the lab cannot fill it. */
  varying: string | null = null;
  readonly #fields: Partial<Record<Method, Record<string, unknown>>> = {};

  observe({ method, args }: Request): void {
    const added = Object.fromEntries(
      Object.entries(args).filter(([name]) => !(name in SHAPES[method].args)),
    );
    const first = (this.#fields[method] ??= added);
    for (const name in { ...first, ...added }) {
      if (JSON.stringify(first[name]) !== JSON.stringify(added[name])) {
        this.varying ??= `${method}.${name}`;
      }
    }
    for (const name in method === 'appendEntries' ? args.entries[0] : {}) {
      if (name !== 'term' && name !== 'command') this.varying ??= `${method}.entries[].${name}`;
    }
  }

  /** Returns the arguments of a request of the lab as JSON, with the added fields. */
  complete({ method, args }: Request): string {
    return JSON.stringify({ ...args, ...this.#fields[method] });
  }
}
