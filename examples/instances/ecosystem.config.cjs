// SECRET=$(openssl rand -hex 32) pm2 start ecosystem.config.cjs, and for each release: pm2 reload orders

module.exports = {
  apps: [
    {
      name: 'orders',
      script: 'server.mjs',
      exec_mode: 'cluster',
      instances: 5,
      // An old process is told to stop when the new one has the state, and gets time to hand its vote on.
      wait_ready: true,
      listen_timeout: 30_000,
      kill_timeout: 25_000,
    },
  ],
};
