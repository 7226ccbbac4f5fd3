/** Finds out from the files whether turbo or Nx may hide the output of tests, which then cannot be counted. */
import { posix } from 'node:path';
import { isObject } from '#domain/commands/shape.ts';
import { mayBeTestTask } from '../test-results/hidden-output.ts';
import { parseSettings, valueAt } from './documents.ts';
import { type Location, lineIndex, lineOfWords } from './finding.ts';
import { ancestorsOf } from './package-scripts.ts';
import type { Step } from './steps.ts';
import type { Tree } from './trees.ts';

const HIDING_COMMAND =
  /\bnx (?![^\n;&|]{0,500}--(?:verbose|output-style[= ](?:static|stream)(?!-fail)))|--output-logs[= ](?!full)/;

/**
 * Finds the command or setting that may hide the output of tests. For a command in `verify` itself, the `file` of the
 * location is `verify`.
 */
export async function findOutputHiding(
  tree: Tree,
  { directory, steps, verify }: Record<'directory' | 'verify', string> & { readonly steps: readonly Step[] },
): Promise<Location | undefined> {
  const scripts = new Map([['verify', verify]]);
  const add = async (files: readonly string[]): Promise<void> => {
    for (const file of new Set(files)) scripts.set(file, `${scripts.get(file) ?? ''}${(await tree.read(file)) ?? ''}`);
  };
  const mentions = (pattern: RegExp): boolean => [...scripts.values()].some((text) => pattern.test(text));
  await add(steps.flatMap(({ callers, script }) => callers.map(({ file }) => file).concat(script ?? [])));
  // A package script leads to no step if its targets are in Nx's own files.
  if (mentions(/\b(?:npm|pnpm|yarn|bun) /))
    await add(ancestorsOf(directory).map((one) => posix.join(one, 'package.json')));
  for (const [file, text] of scripts) {
    const offset = text.search(HIDING_COMMAND);
    if (offset !== -1) return { file, line: lineIndex(text)(offset) };
  }
  return mentions(/\bturbo\b/) ? findTurboSetting(tree) : undefined;
}

async function findTurboSetting(tree: Tree): Promise<Location | undefined> {
  const files = [...(await tree.paths())].filter((path) => /(?:^|\/)turbo\.jsonc?$/.test(path));
  await tree.load(files);
  for (const file of files) {
    const text = (await tree.read(file)) ?? '';
    const settings = await parseSettings(file, text);
    // `pipeline` and `outputMode` are the names in turbo 1.
    const tasks = valueAt(settings, ['tasks']) ?? valueAt(settings, ['pipeline']);
    for (const [name, task] of Object.entries(isObject(tasks) ? tasks : {})) {
      const mode = valueAt(task, ['outputLogs']) ?? valueAt(task, ['outputMode']) ?? 'full';
      if (mode !== 'full' && mayBeTestTask(name.replace(/^.*#/, '')))
        return { file, line: lineOfWords(text, [`"${name}"`]) };
    }
  }
  return undefined;
}
