// Lists and clears alarms. While an alarm is active, the cluster refuses writes.

import { AlarmAction, AlarmType } from '../api/maintenance.ts';
import type { Caller, CallSettings } from './rpc/caller.ts';
import { calls } from './rpc/calls.ts';

export interface Alarm {
  /** The id of the member that the alarm is about. */
  readonly memberId: bigint;
  /** NOSPACE: the store is over its quota. CORRUPT: the data of members differ. */
  readonly type: 'NOSPACE' | 'CORRUPT';
}

export async function alarms(caller: Caller, settings: CallSettings): Promise<Alarm[]> {
  const request = { action: AlarmAction.GET, memberId: 0n, alarm: AlarmType.NONE };
  const answer = await caller.call(calls.alarm, request, settings);
  return answer.alarms.map(({ memberId, alarm }) => ({
    memberId,
    type: alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT',
  }));
}

export async function disarm(caller: Caller, alarm: Alarm, settings: CallSettings): Promise<void> {
  if (typeof alarm?.memberId !== 'bigint' || !AlarmType[alarm.type]) {
    throw new TypeError('disarm() takes one of the alarms that alarms() returns');
  }
  const request = {
    action: AlarmAction.DEACTIVATE,
    memberId: alarm.memberId,
    alarm: AlarmType[alarm.type],
  };
  await caller.call(calls.alarm, request, settings);
}
