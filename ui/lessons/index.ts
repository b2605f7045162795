// All lessons in the order of the lecture.

import type { Lesson } from '../engine/lesson.ts';
import { type Settings, USUAL } from '../engine/run.ts';
import { LEADER_LESSONS } from './leaders.ts';
import { LOG_LESSONS } from './logs.ts';
import { SAFETY_LESSONS } from './safety.ts';
import { SERVICE_LESSONS } from './services.ts';

export const LESSONS: readonly Lesson[] = [
  LEADER_LESSONS.election,
  LEADER_LESSONS.majority,
  LEADER_LESSONS.splitVote,
  LEADER_LESSONS.cutOff,
  LOG_LESSONS.append,
  LOG_LESSONS.figure6,
  LOG_LESSONS.figure7,
  LOG_LESSONS.backUp,
  SAFETY_LESSONS.upToDate,
  SAFETY_LESSONS.figure8,
  SAFETY_LESSONS.figure8e,
  SAFETY_LESSONS.figure8Broken,
  SERVICE_LESSONS.restart,
  SERVICE_LESSONS.lostDisk,
  SERVICE_LESSONS.lossFound,
  SERVICE_LESSONS.snapshot,
  SERVICE_LESSONS.repeat,
  SERVICE_LESSONS.staleRead,
  SERVICE_LESSONS.joint,
  LEADER_LESSONS.returns,
  LEADER_LESSONS.preVote,
  { id: 'sandbox', settings: { servers: 5, seed: 20 }, scenes: [] },
  { id: 'break', settings: { servers: 3, seed: 21 }, scenes: [] },
];

/** What a run has otherwise than its lesson: what a link has to tell. */
export function changedSettings(lesson: string, settings: Settings): Partial<Settings> {
  const usual = { ...USUAL, ...LESSONS.find(({ id }) => id === lesson)?.settings };
  const isOther = ([name, value]: [string, unknown]) =>
    JSON.stringify(value) !== JSON.stringify(usual[name as keyof Settings]);
  return Object.fromEntries(Object.entries(settings).filter(isOther));
}
