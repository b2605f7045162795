// Named cron expressions, under the names that programs import from @nestjs/schedule.

const HOURS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11] as const;
const STEPS = [5, 10, 30] as const;

/** One entry for each number, which replaces the # in the name. */
function series<Name extends string, N extends number>(
  name: Name,
  numbers: readonly N[],
  expression: (n: number) => string,
): Record<Name extends `${infer Head}#${infer Tail}` ? `${Head}${N}${Tail}` : never, string> {
  return Object.fromEntries(numbers.map(n => [name.replace('#', `${n}`), expression(n)])) as never;
}

type Hour = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11;
type CronExpressionName =
  | `EVERY_${'SECOND' | 'MINUTE' | 'HOUR' | 'WEEKDAY' | 'WEEKEND' | 'WEEK' | 'QUARTER' | '6_MONTHS' | 'YEAR'}`
  | `EVERY_${5 | 10 | 30}_${'SECONDS' | 'MINUTES'}`
  | `EVERY_30_MINUTES_BETWEEN_${'9AM_AND_5PM' | '9AM_AND_6PM' | '10AM_AND_7PM'}`
  | `EVERY_${Exclude<Hour, 1> | 12}_HOURS`
  | `EVERY_2ND_${'HOUR' | 'HOUR_FROM_1AM_THROUGH_11PM' | 'MONTH'}`
  | `EVERY_${'DAY' | '1ST_DAY_OF_MONTH'}_AT_${'MIDNIGHT' | 'NOON'}`
  | `${'EVERY_DAY' | 'MONDAY_TO_FRIDAY'}_AT_${Hour}${'AM' | 'PM'}`
  | `MONDAY_TO_FRIDAY_AT_${'09_30AM' | '11_30AM' | '12PM'}`;

export const CronExpression: Readonly<Record<CronExpressionName, string>> = {
  EVERY_SECOND: '* * * * * *',
  ...series('EVERY_#_SECONDS', STEPS, n => `*/${n} * * * * *`),
  EVERY_MINUTE: '* * * * *',
  ...series('EVERY_#_MINUTES', STEPS, n => `*/${n} * * * *`),
  ...series('EVERY_30_MINUTES_BETWEEN_9AM_AND_#PM', [5, 6], n => `*/30 9-${n + 12} * * *`),
  EVERY_30_MINUTES_BETWEEN_10AM_AND_7PM: '*/30 10-19 * * *',
  EVERY_HOUR: '0 * * * *',
  ...series('EVERY_#_HOURS', [2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12], n => `0 0-23/${n} * * *`),
  EVERY_2ND_HOUR: '0 */2 * * *',
  EVERY_2ND_HOUR_FROM_1AM_THROUGH_11PM: '0 1-23/2 * * *',
  EVERY_DAY_AT_MIDNIGHT: '0 0 * * *',
  ...series('EVERY_DAY_AT_#AM', HOURS, n => `0 ${n} * * *`),
  EVERY_DAY_AT_NOON: '0 12 * * *',
  ...series('EVERY_DAY_AT_#PM', HOURS, n => `0 ${n + 12} * * *`),
  ...series('MONDAY_TO_FRIDAY_AT_#AM', HOURS, n => `0 ${n} * * MON-FRI`),
  ...series('MONDAY_TO_FRIDAY_AT_#PM', [...HOURS, 12], n => `0 ${(n % 12) + 12} * * MON-FRI`),
  MONDAY_TO_FRIDAY_AT_09_30AM: '30 9 * * MON-FRI',
  MONDAY_TO_FRIDAY_AT_11_30AM: '30 11 * * MON-FRI',
  EVERY_WEEKDAY: '0 0 * * MON-FRI',
  EVERY_WEEKEND: '0 0 * * SAT,SUN',
  EVERY_WEEK: '0 0 * * SUN',
  EVERY_1ST_DAY_OF_MONTH_AT_MIDNIGHT: '0 0 1 * *',
  EVERY_1ST_DAY_OF_MONTH_AT_NOON: '0 12 1 * *',
  EVERY_2ND_MONTH: '0 0 1 */2 *',
  EVERY_QUARTER: '0 0 1 */3 *',
  EVERY_6_MONTHS: '0 0 1 */6 *',
  EVERY_YEAR: '0 0 1 1 *',
};
