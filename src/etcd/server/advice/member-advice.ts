// The advice that currently applies to a running member, as its log and `kontiki status` give it.

import type { Advice } from '../../../core/base/advice/advice.ts';
import { SERVER_ADVICE } from '../../../shared/health/catalogue.ts';
import { NOSPACE } from '../member/alarms.ts';
import type { Served } from '../runtime/running-server.ts';

export function memberAdvice({ member, monitor }: Served): Advice[] {
  const { membership, storeCheck, alarms, id, kv } = member;
  if (kv.isClosed) return [];
  return [
    ...membership.advice,
    ...(storeCheck.alarms.get(id)?.advice ?? []),
    ...(alarms.isFull ? NOSPACE.advice : []),
    ...monitor.report().problems.flatMap(({ name }) => SERVER_ADVICE[name] ?? []),
  ];
}
