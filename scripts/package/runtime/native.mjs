// The programs of the self-contained build: this Node, Debian's loader and libraries for it, and the starter.

import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, dirname, join, normalize } from 'node:path';

/** The programs that the build runs, each with its Debian package. */
const TOOLS = { cc: 'gcc libc6-dev', strip: 'binutils', 'dpkg-query': 'dpkg' };
/** Relative to the parent of Node's `bin`: in its archive and its image, and in packages for Debian. */
const NODE_LICENCES = ['LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/nodejs/copyright'];

const output = (program, ...args) =>
  execFileSync(program, args, { encoding: 'utf8', env: { PATH: process.env.PATH } });

/** @returns {string | null} why this machine can't make the build */
export function machineProblem() {
  const missing = Object.keys(TOOLS).filter(tool => spawnSync(tool, ['--version']).error);
  if (process.platform !== 'linux' || missing.includes('dpkg-query'))
    return 'The build takes its libraries from Debian or Ubuntu. On other systems, use deploy/runtime.Dockerfile.';
  if (missing.length > 0)
    return `The build needs ${missing.join(' and ')}: apt-get install ${missing.map(tool => TOOLS[tool]).join(' ')}`;
  if (nodeLicence() === undefined)
    return `The licence of ${process.execPath} was not found. Use an official build of Node, or deploy/runtime.Dockerfile.`;
  return null;
}

/** @param {string[]} addons whose libraries the build needs too */
export function addNative(folder, addons) {
  for (const name of ['bin', 'lib', 'licenses']) fs.mkdirSync(join(folder, name));
  const loader = /^\s*(\/\S+) \(/m.exec(output('ldd', process.execPath))[1];
  // Without its cache, the loader finds only libraries in the system's own folders.
  const lists = [process.execPath, ...addons].map(file =>
    output(loader, '--inhibit-cache', '--list', file),
  );
  const found = [...lists.join().matchAll(/^\s*([^/\s]+) => (\S+)/gm)];
  const paths = new Map([
    ['ld.so', fs.realpathSync(loader)],
    ...found.map(([, name, path]) => [name, path]),
  ]);
  const libraries = [...paths].map(([name, path]) => ({ name, ...packaged(path) }));
  for (const { name, file } of libraries) fs.copyFileSync(file, join(folder, 'lib', name));
  output('strip', '-o', join(folder, 'lib/node'), process.execPath);
  fs.copyFileSync(join(import.meta.dirname, 'exec-path.cjs'), join(folder, 'lib/exec-path.cjs'));

  const starter = join(folder, 'bin/kontiki');
  // The compiler of Debian 12 knows C23 only by this name.
  const flags = ['-std=c2x', '-Os', '-Wall', '-Wextra', '-static', '-s'];
  output('cc', ...flags, '-o', starter, join(import.meta.dirname, 'starter.c'));
  fs.copyFileSync(starter, join(folder, 'bin/node'));
  addLicences(
    join(folder, 'licenses'),
    libraries.map(({ owner }) => owner),
  );
  // This fails if the system's libraries are too old for this Node.
  output(starter, '--version');
}

function addLicences(folder, owners) {
  fs.copyFileSync(nodeLicence(), join(folder, 'node'));
  const packages = [...new Set(owners)].sort();
  for (const name of packages)
    fs.copyFileSync(`/usr/share/doc/${name}/copyright`, join(folder, name));
  // Debian's copyright files refer to these texts.
  fs.cpSync('/usr/share/common-licenses', join(folder, 'common-licenses'), {
    recursive: true,
    dereference: true,
  });
  // biome-ignore lint/suspicious/noTemplateCurlyInString: These are the fields of dpkg-query.
  const format = '${Package}: apt-get source ${source:Package}=${source:Version}\n';
  const system = /^PRETTY_NAME="(.*)"/m.exec(fs.readFileSync('/etc/os-release', 'utf8'))?.[1];
  fs.writeFileSync(
    join(folder, 'SOURCES'),
    `lib/node is Node.js ${process.version}, without its symbols.\nThe libraries are from ${system}, where these commands get their sources:\n${output('dpkg-query', '--show', `--showformat=${format}`, ...packages)}`,
  );
}

/** The package of a library, and its file there. The link at `path` may lead to a copy whose licence and source are unknown. */
function packaged(path) {
  const name = basename(path);
  // A package may list a file below /lib although that is a link to /usr/lib.
  const pattern = `*/${basename(dirname(normalize(path)))}/${name}`;
  const [, qualified, owner] = /^(([^:\s]+)\S*): /m.exec(output('dpkg-query', '--search', pattern));
  const files = output('dpkg-query', '--listfiles', qualified).split('\n');
  const isLibrary = one =>
    basename(one).startsWith(name) && !one.includes('/share/') && fs.lstatSync(one).isFile();
  return { owner, file: files.find(isLibrary) };
}

function nodeLicence() {
  const prefixes = [dirname(dirname(process.execPath)), '/usr'];
  return prefixes
    .flatMap(prefix => NODE_LICENCES.map(name => join(prefix, name)))
    .find(fs.existsSync);
}
