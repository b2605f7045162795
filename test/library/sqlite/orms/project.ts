// A project that is pasted together from a section of the guide to ORMs.

import { fork } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { Worker } from '../../../../bench/peers/worker.ts';
import { sharedFiles, textOf } from '../../../compat/docs/pages.ts';
import { endWithThisProcess } from '../../../support/process-children.ts';
import { runTool } from './packages.ts';

export class Project {
  readonly #packages: string;
  readonly folder: string;
  readonly #commands: string[] = [];

  constructor(packages: string, title: string, folderName = title) {
    this.#packages = packages;
    this.folder = join(packages, folderName);
    this.write('package.json', '{ "type": "module" }');
    for (const [name, text] of Object.entries(sharedFiles())) this.write(name, text);
    this.addSection('Start the node');
    this.addSection(title);
  }

  addSection(title: string): void {
    const sections = textOf('docs/guide/orms.md').split('\n## ');
    const text = sections.find(one => one.startsWith(title))!;
    for (const [, language, block] of text.matchAll(/^```(\w+)\n(.*?)\n```$/gms)) {
      if (language === 'sh') this.#commands.push(...block!.split('\n'));
      else this.write(/^\/\/ (\S+)/.exec(block!)![1]!, block!);
    }
  }

  write(name: string, text: string): void {
    const file = join(this.folder, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  edit(name: string, from: string | RegExp, to: string): void {
    this.write(name, readFileSync(join(this.folder, name), 'utf8').replace(from, to));
  }

  /** A copy of the code without its newest migration. */
  previousRelease(orm: string): Project {
    const older = new Project(this.#packages, orm, `${orm}-previous`);
    const filter = (path: string) => !basename(path).startsWith('data-');
    cpSync(this.folder, older.folder, { recursive: true, filter });
    if (orm === 'Drizzle') {
      const name = 'drizzle/meta/_journal.json';
      const journal = JSON.parse(readFileSync(join(older.folder, name), 'utf8'));
      older.write(name, JSON.stringify({ ...journal, entries: journal.entries.slice(0, -1) }));
    } else {
      const folder = join(older.folder, orm === 'Prisma' ? 'prisma/migrations' : 'migrations');
      const numbered = readdirSync(folder).filter(name => /^\d/.test(name));
      rmSync(join(folder, numbered.sort().at(-1)!), { recursive: true });
    }
    return older;
  }

  /** Runs the guide's command that contains these words. */
  run(words: string, more = ''): Promise<string> {
    const line = this.#commands.find(one => one.includes(words))!;
    return runTool(this.#packages, `${line} ${more}`, this.folder);
  }

  /** Starts a process whose tasks are the exports of the file. */
  start(name: string, env: NodeJS.ProcessEnv): Worker {
    const child = fork(join(import.meta.dirname, 'tasks.mjs'), [name], {
      cwd: this.folder,
      env: { ...process.env, ...env },
      execArgv: [],
      silent: true,
    });
    let log = '';
    child.stderr!.on('data', text => (log += text));
    child.once('close', code => code && process.stderr.write(log));
    endWithThisProcess(child);
    const worker = new Worker(child);
    onTestFinished(() => worker.stop('SIGKILL'));
    return worker;
  }
}
