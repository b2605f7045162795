import { describe, expect, test } from 'vitest';
import { systemCalendar } from './system-calendar.ts';

const HOUR_MS = 3_600_000;

/** The due times that follow, as `day hour:minute` in UTC. */
function next(cron: string, from: string, count: number, zone = 'Europe/Berlin'): string[] {
  const calendar = systemCalendar(cron, zone);
  const times: string[] = [];
  let time = Date.parse(from);
  while (times.length < count) {
    time = calendar.next(time)!;
    times.push(new Date(time).toISOString().slice(8, 16).replace('T', ' '));
  }
  return times;
}

describe('a day on which clocks are changed', () => {
  test('has its daily run when the hour of the run is left out', () => {
    const times = next('30 2 * * *', '2026-03-27T12:00Z', 3);
    expect(times).toEqual(['28 01:30', '29 01:00', '30 00:30']);
  });

  test('has one daily run when the hour of the run comes twice', () => {
    const times = next('30 2 * * *', '2026-10-23T12:00Z', 3);
    expect(times).toEqual(['24 00:30', '25 00:30', '26 01:30']);
  });

  test.each([
    ['30 2,14 * * *', '2026-03-28T12:00Z', ['28 13:30', '29 01:00', '29 12:30', '30 00:30']],
    ['30 2,14 * * *', '2026-10-24T12:00Z', ['24 12:30', '25 00:30', '25 13:30', '26 01:30']],
    ['0 30 1-3 * * *', '2026-03-28T12:00Z', ['29 00:30', '29 01:00', '29 01:30', '29 23:30']],
    ['10,50 2 * * *', '2026-10-24T12:00Z', ['25 00:10', '25 00:50', '26 01:10', '26 01:50']],
    ['30 2,14 * * *', '2026-10-25T01:10Z', ['25 13:30', '26 01:30', '26 13:30', '27 01:30']],
  ])('has each time of %s once, from %s on', (cron, from, times) => {
    expect(next(cron, from, 4)).toEqual(times);
  });

  test('has each set time once west of Greenwich too', () => {
    const times = next('30 1,13 * * *', '2026-10-31T20:00Z', 3, 'America/New_York');
    expect(times).toEqual(['01 05:30', '01 18:30', '02 06:30']);
  });

  test('counts a set time as passed from its first moment on', () => {
    const due = Date.parse('2026-10-25T00:30Z');
    const calendar = systemCalendar('30 2,14 * * *', 'Europe/Berlin');
    for (const lateMs of [0, 500, 0.75 * HOUR_MS, 2 * HOUR_MS]) {
      expect(calendar.newest(5, due - HOUR_MS, due + lateMs)).toEqual([due]);
    }
  });

  test('has a run every half an hour all the same', () => {
    const times = next('*/30 * * * *', '2026-10-25T00:10Z', 4);
    expect(times).toEqual(['25 00:30', '25 01:00', '25 01:30', '25 02:00']);
  });
});

test('the newest due times are those that next() gives, over each change of the clocks', () => {
  const zones = ['Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe', 'UTC'];
  for (const zone of zones) {
    for (const cron of ['30 2 * * *', '0 * * * *', '15 1,2,3 * * *']) {
      const calendar = systemCalendar(cron, zone);
      for (const day of ['2026-03-08', '2026-03-29', '2026-04-05', '2026-10-25', '2026-11-01']) {
        const from = Date.parse(day) - 24 * HOUR_MS;
        const until = from + 72 * HOUR_MS;
        const all: number[] = [];
        for (let at = calendar.next(from)!; at <= until; at = calendar.next(at)!) all.push(at);
        expect(calendar.newest(1000, from, until)).toEqual(all);
        expect(calendar.newest(2, from, until)).toEqual(all.slice(-2));
      }
    }
  }
});
