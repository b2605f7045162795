// Create the secret and the directory for the checkpoint once, because all processes of all releases share them:
//   (umask 077; openssl rand -hex 32 > secret; mkdir checkpoint)
//   pm2 start ecosystem.config.cjs, and for each release: pm2 reload orders
// The file `secret` and the directory `checkpoint` must stay the same from release to release.

module.exports = {
  apps: [
    {
      name: 'orders',
      script: 'server.mjs',
      exec_mode: 'cluster',
      instances: 5,
      env: { KONTIKI_SECRET_FILE: 'secret', KONTIKI_STORE: 'checkpoint' },
      // An old process is stopped when the new one is ready, which takes at most 40 s (waitMs).
      wait_ready: true,
      listen_timeout: 45_000,
      // 20 s for running jobs (drainMs), 20 s for the handover (handOverMs), and time for the last checkpoint.
      kill_timeout: 60_000,
    },
  ],
};
