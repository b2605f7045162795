// Builds the console's page as one HTML file with an inline script and style sheet, so that it works under any path.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { root } from '../lib.mjs';

const GZIP_BYTES_MAX = 120_000;

/** @returns {Promise<{ html: string, gzipBytes: number, inputs: string[] }>} `inputs` are the bundled files */
export async function buildConsolePage() {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['ui/console/main.tsx'],
    outdir: 'unused',
    write: false,
    metafile: true,
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2022',
    legalComments: 'none',
    logLevel: 'error',
  });
  const output = extension => outputFiles.find(({ path }) => path.endsWith(extension)).text.trim();
  const script = output('.js');
  const style = output('.css');
  if (/<\/script|<!--/i.test(script)) throw new Error("the console's script can't be inlined");
  const icon = /<link rel="icon".*\/>/.exec(readFileSync(join(root, 'ui/index.html'), 'utf8'))[0];
  const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Kontiki</title>
${icon}
<style>${style}</style>
</head>
<body>
<div id="page"></div>
<noscript>The Kontiki console needs JavaScript.</noscript>
<script>${script}</script>
</body>
</html>
`;
  const gzipBytes = gzipSync(html).length;
  if (gzipBytes > GZIP_BYTES_MAX)
    throw new Error(`the console is ${gzipBytes} bytes gzipped, more than ${GZIP_BYTES_MAX}`);
  return { html, gzipBytes, inputs: Object.keys(metafile.inputs) };
}
