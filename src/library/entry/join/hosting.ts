// The limits of hosting platforms, from the variables that they set: the time to stop, and whether a process keeps running
// between requests.

import type { Variables } from './options.ts';

/** The times of a shutdown on a platform whose grace period is too short for the defaults. */
export interface ShortStop {
  readonly platform: string;
  readonly graceMs: number;
  readonly drainMs: number;
  /** How long a web framework's last requests may take after the drain. */
  readonly requestsMs: number;
}

export const DRAIN_MS = 20_000;
/** The grace period into which the default drain fits. */
const GRACE_MS = 30_000;
/** An aborted run has a second to stop, and the node needs about another to close. */
const CLOSE_MS = 2000;

const SERVERLESS = {
  VERCEL: 'Vercel',
  NETLIFY: 'Netlify',
  AWS_LAMBDA_FUNCTION_NAME: 'AWS Lambda',
  FUNCTION_TARGET: 'Cloud Run functions',
  FUNCTIONS_WORKER_RUNTIME: 'Azure Functions',
};

/**
 * The times of a shutdown for this platform's short grace period. Null if the platform is unknown, or allows at least 30
 * seconds.
 */
export function shortStopOf(variables: Variables): ShortStop | null {
  const [platform, graceMs] = graceOf(variables) ?? ['', GRACE_MS];
  if (graceMs >= GRACE_MS) return null;
  const spareMs = Math.max(0, graceMs - CLOSE_MS);
  return { platform, graceMs, drainMs: spareMs / 2, requestsMs: spareMs / 4 };
}

/** The platform's default, unless a variable shows its setting. */
function graceOf(variables: Variables): readonly [platform: string, ms: number] | null {
  const has = (name: string): boolean => Boolean(variables[name]);
  const setting = (name: string): number | null =>
    /^\d+$/.test(variables[name] ?? '') ? Number(variables[name]) : null;
  if (variables['GAE_ENV'] === 'standard') return ['App Engine', 3000];
  if (isCloudRun(variables)) return ['Cloud Run', 10_000];
  if (has('FLY_MACHINE_ID')) return ['Fly.io', 5000];
  if (has('RAILWAY_REPLICA_ID'))
    return ['Railway', (setting('RAILWAY_DEPLOYMENT_DRAINING_SECONDS') ?? 0) * 1000];
  if (has('WEBSITE_INSTANCE_ID'))
    return ['Azure App Service', (setting('WEBSITES_CONTAINER_STOP_TIME_LIMIT') ?? 5) * 1000];
  if (has('CF_INSTANCE_GUID')) return ['Cloud Foundry', 10_000];
  if (has('NOMAD_ALLOC_ID')) return ['Nomad', 5000];
  if (has('pm_id')) return ['PM2', setting('kill_timeout') ?? setting('PM2_KILL_TIMEOUT') ?? 1600];
  return null;
}

/** Knative sets K_SERVICE too. */
function isCloudRun(variables: Variables): boolean {
  return Boolean(variables['K_SERVICE']) && !variables['KUBERNETES_SERVICE_HOST'];
}

export function serverlessPlatform(variables: Variables): string | null {
  // `vercel env pull` writes VERCEL to the files of a laptop.
  if (variables['VERCEL_ENV'] === 'development') return null;
  return Object.entries(SERVERLESS).find(([variable]) => variables[variable])?.[1] ?? null;
}

/** Says what can't work in a serverless function. Null elsewhere. */
export function serverlessText(variables: Variables): string | null {
  const platform = serverlessPlatform(variables);
  if (platform === null) return null;
  return `this process runs on ${platform}, whose serverless functions are frozen between requests. Jobs do not run on time there, locks expire while they are held, and no store changes that. Run joinCluster() in a process that keeps running`;
}

/** Says what to set on a platform that may take the processor away between requests. No variable shows that setting. */
export function throttlingText(variables: Variables): string | null {
  const harm = 'jobs and locks stall between requests';
  if (variables['GAE_ENV'] === 'standard')
    return `on App Engine ${harm}, except with manual scaling`;
  return isCloudRun(variables)
    ? `on Cloud Run ${harm}, except with --no-cpu-throttling and --min-instances=1`
    : null;
}
