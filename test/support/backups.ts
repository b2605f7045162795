import type { MemberProcess } from './process-member.ts';

/** Reads the metric `kontiki_backup_NAME`. */
export async function backupMetric({ clientUrl }: MemberProcess, name: string): Promise<number> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(new RegExp(`^kontiki_backup_${name} (\\S+)$`, 'm').exec(text)?.[1]);
}
