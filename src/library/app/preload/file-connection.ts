// A `Database` of `sqlite3` for the replicated file. Its statements wait for the start (start.ts).

import { clientOf } from '../../sqlite/drivers/node-client.ts';
import type { Answer } from '../../sqlite/drivers/session/session.ts';
import { Database, type FileMode, type Send } from '../../sqlite/drivers/sqlite3/database.ts';
import type { RealDriver } from '../../sqlite/drivers/sqlite3/real-drivers.ts';
import type { Callback } from '../../sqlite/drivers/sqlite3/statement.ts';
import { withBinder } from './number-binding.ts';
import type { ReplicatedFile } from './replicated-file.ts';

export class FileConnection extends Database {
  /** Set by Knex, which closes the node itself when it destroys its pool. */
  isPooled = false;
  readonly #replicated: ReplicatedFile;
  readonly #driver: RealDriver;
  #client: ReturnType<typeof clientOf> | null = null;

  constructor(replicated: ReplicatedFile, filename: string, mode: FileMode, onOpen?: Callback) {
    super(filename, mode, onOpen);
    this.#replicated = replicated;
    this.#driver = mode.driver;
    replicated.opened();
  }

  protected admit(sql: string, send: Send): Promise<Answer> {
    const { start } = this.#replicated;
    return new Promise(resolve => {
      const run = (isOfStart: boolean): void => {
        const ended = isOfStart ? start.activity.sent(this, sql) : null;
        const answer = this.#send(send);
        if (ended !== null)
          answer.then(
            ({ changes }) => ended(changes),
            () => ended(0),
          );
        resolve(answer);
      };
      start.whenAdmitted(() => start.send(run));
    });
  }

  protected override async afterClose(wasOpen: boolean): Promise<void> {
    if (wasOpen) this.#replicated.closed();
    if (!this.isPooled) await this.#replicated.closeIfUnused();
  }

  async #send(send: Send): Promise<Answer> {
    const { node } = this.#replicated;
    const client = (this.#client ??= clientOf(node).withOptions({ extendHold: true }));
    return await withBinder(node, this.#driver, bind => send(client, bind));
  }
}
