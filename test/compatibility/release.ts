import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Running } from './session.ts';

/** A release that was built for recording. */
export interface Release {
  readonly name: string;
  /** The folder of its checkout. */
  readonly folder: string;
  readonly api: typeof import('#index.ts');
  /** Starts `raft-manager ARGS`. Its standard input stays open, as `mcp` requires. */
  start(args: readonly string[], place?: Place): Running;
  /** Runs it and returns its stdout. Rejects when it fails. */
  run(args: readonly string[], place?: Place): Promise<string>;
}

export interface Place {
  /** Default: the checkout of the release. */
  readonly cwd?: string;
  readonly environment?: NodeJS.ProcessEnv;
}

/** Builds a commit of `repository` in the new folder `to`. */
export function buildRelease(commit: string, { repository, to }: Record<'repository' | 'to', string>): void {
  mkdirSync(to);
  const archive = execFileSync('git', ['archive', commit], { cwd: repository, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x', '-C', to], { input: archive });
  lowerLimits(sourceOf(to, ['base/limits/log.ts', 'protocol/limits.ts']));
  execFileSync('npm', ['ci', '--no-audit', '--no-fund'], { cwd: to, stdio: 'inherit' });
}

/** A source file of the release in `folder`. `paths` are its places below `src/` in different releases. */
export function sourceOf(folder: string, paths: readonly string[]): string {
  const found = paths.map((path) => join(folder, 'src', path)).find(existsSync);
  if (found === undefined) throw new Error(`${folder}/src has none of ${paths.join(', ')}`);
  return found;
}

export async function openRelease({ folder, name }: Pick<Release, 'folder' | 'name'>): Promise<Release> {
  const main = join(folder, 'dist/bin/main.js');
  const start: Release['start'] = (args, { cwd = folder, environment } = {}) => {
    const { HOME, PATH } = process.env;
    const env = { HOME, PATH, LANG: 'C.UTF-8', NO_COLOR: '1', ...environment };
    return follow(spawn(process.execPath, [main, ...args], { cwd, env }));
  };
  return {
    name,
    folder,
    start,
    api: await import(join(folder, 'dist/index.js')),
    async run(args, place) {
      const { exitCode, stderr, stdout } = await start(args, place).ended;
      if (exitCode !== 0) throw new Error(`${args.join(' ')} ended with ${exitCode}: ${stderr}`);
      return stdout;
    },
  };
}

function follow(child: ChildProcess): Running {
  const said = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      said[name] += text;
    });
  }
  const ended = new Promise<Awaited<Running['ended']>>((resolveEnd, reject) => {
    child.once('error', reject);
    child.once('close', (exitCode) => resolveEnd({ exitCode, ...said }));
  });
  return { ended, stdout: () => said.stdout, signal: (signal) => void child.kill(signal) };
}

/**
 * Segments of 64 MiB would be too large for a repository. The limits are not part of any format: the release writes the
 * same data in more and smaller files.
 */
function lowerLimits(limits: string): void {
  const replacements: readonly (readonly [RegExp, string])[] = [
    [/(?<=MAX_SEGMENT_BYTES = )64 \* MIB/, '32 * KIB'],
    [/(?<=SNAPSHOT_TAIL_ENTRIES = )20_000/, 'Number(process.env.RECORDED_TAIL ?? 20_000)'],
    [/(?<=SNAPSHOT_EVERY_ENTRIES = )10_000/, 'Number(process.env.RECORDED_SNAPSHOT ?? 10_000)'],
  ];
  let text = readFileSync(limits, 'utf8');
  for (const [pattern, replacement] of replacements) {
    if (!pattern.test(text)) throw new Error(`${limits} has no ${pattern}: tell release.ts what it is called now`);
    text = text.replace(pattern, replacement);
  }
  writeFileSync(limits, text);
}
