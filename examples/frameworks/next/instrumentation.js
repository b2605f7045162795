// Next.js calls this when the server starts. It also compiles this file for the Edge runtime, which has no sockets.
export async function register() {
  if (process.env.NEXT_RUNTIME === 'nodejs') await import('./kontiki.js');
}
