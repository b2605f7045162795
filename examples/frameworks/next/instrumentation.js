// Next.js calls this when the server starts. It also compiles this file for the Edge runtime, which has no sockets.
export const register = () => process.env.NEXT_RUNTIME === 'nodejs' && import('./kontiki.js');
