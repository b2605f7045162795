// The audit log: one JSON line for each change that this member applies, whichever member was called.
// Values and passwords are never logged.

import { base64Of } from '../../../core/base/base64.ts';
import { textOf } from '../../../core/base/bytes.ts';
import type { Host } from '../../../core/base/host.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { EventType } from '../../api/common.ts';
import { compareBytes } from '../../kv/bytes.ts';
import { CommandTag } from '../../kv/commands/command-tag.ts';
import type { Change } from '../../kv/mvcc/changes.ts';
import { type AuditConfig, ConfigError } from '../config/config.ts';
import type { Fields, Logger } from '../config/logger.ts';
import { ANONYMOUS_CALLER, type CallerHeader } from '../formats/caller-header.ts';
import { AuditQueue, type LineSink } from './audit-queue.ts';

const CAUSES: Readonly<Record<number, string>> = {
  [CommandTag.TXN]: 'txn',
  [CommandTag.APPEND]: 'append',
  [CommandTag.LEASE_REVOKE]: 'leaseRevoke',
  [CommandTag.LEASE_EXPIRE]: 'leaseExpiry',
};

export interface AuditSink extends LineSink {
  /** Resolves to the last complete lines. */
  open(): Promise<string[]>;
}

export interface AuditHost extends Host {
  auditSink(config: AuditConfig): AuditSink;
}

export async function openAuditLog(
  host: AuditHost,
  config: AuditConfig | null,
  logger: Logger,
): Promise<AuditLog | null> {
  if (config === null) return null;
  const file = host.auditSink(config);
  const tail = await file.open().catch((error: Error) => {
    throw new ConfigError(`--audit-log: ${error.message}`);
  });
  return new AuditLog(new AuditQueue(host, file, logger), tail);
}

export class AuditLog {
  readonly queue: AuditQueue;
  /** The last lines of the previous run, without timestamps. Used to skip commands that a restart applies again. */
  readonly #logged: Set<string>;
  readonly #loggedRevision: number;
  #revision: number;
  #caller: CallerHeader = ANONYMOUS_CALLER;
  #cause: string | undefined;

  constructor(queue: AuditQueue, tail: readonly string[]) {
    this.queue = queue;
    this.#logged = new Set(tail.map(line => line.slice(line.indexOf(',') + 1)));
    this.#loggedRevision = Number(/"revision":(\d+)/.exec(tail.at(-1) ?? '')?.[1] ?? 1);
    this.#revision = this.#loggedRevision;
  }

  /** Sets the caller and the command type to which the following changes are attributed. */
  beginCommand(caller: CallerHeader, tag: number): void {
    this.#caller = caller;
    this.#cause = CAUSES[tag];
  }

  changed({ type, key, revision: { main } }: Change): void {
    const op = type === EventType.DELETE ? 'delete' : 'put';
    this.advanceTo(main - 1);
    this.#revision = main;
    this.record(this.#caller, { op, revision: main, ...keyField('key', key), via: this.#cause });
  }

  /**
   * Records that the store is at this revision. Logs a gap if revisions were skipped, as after a snapshot, a crash or a
   * run without the audit log.
   */
  advanceTo(revision: number): void {
    if (revision <= this.#revision) return;
    if (revision > this.#loggedRevision)
      this.queue.addGap({ from: this.#revision + 1, to: revision });
    this.#revision = revision;
  }

  record(caller: CallerHeader, event: AuditEvent): void {
    this.advanceTo(event.revision);
    const fields = fieldsOf(caller, event);
    if (event.revision > this.#loggedRevision && this.#logged.size > 0) this.#logged.clear();
    if (!this.#logged.delete(fields)) this.queue.add(fields, event.revision);
  }

  /** Logs a call that is not a log command, and so is never replayed. */
  recordCall(caller: CallerHeader, event: AuditEvent): void {
    this.advanceTo(event.revision);
    this.queue.add(fieldsOf(caller, event), event.revision);
  }
}

type AuditEvent = Fields & { readonly op: string; readonly revision: number };

function fieldsOf({ user, address }: CallerHeader, event: AuditEvent): string {
  return JSON.stringify({ ...event, user, address }).slice(1);
}

/** Formats a key as text if it is UTF-8, otherwise as base64 in the field `<name>Base64`. */
export function keyField(name: string, key: Uint8Array): Fields {
  const text = textOf(key);
  const isUtf8 = !text.includes('\ufffd') || compareBytes(utf8Of(text), key) === 0;
  return isUtf8 ? { [name]: text } : { [`${name}Base64`]: base64Of(key) };
}
