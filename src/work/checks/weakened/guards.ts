/** Finds changes to the guards of clients. Only the files of the two commits count, so every executor and machine agrees. */
import { posix } from 'node:path';
import { parentsOf, withParents } from '#base/values/relative-path.ts';
import { shortened } from '#base/values/text.ts';
import { isObject } from '#domain/commands/shape.ts';
import { CLIENTS, clientFiles } from '../../clients/catalog.ts';
import { FROM_TOP, findHookScripts, hookDirectory } from '../../clients/hook-scripts.ts';
import { limitFindings, type Weakening } from './compare.ts';
import { stringsOf } from './documents.ts';
import { finding, quoted } from './finding.ts';
import { type GuardSettings, readGuardSettings } from './guard-settings.ts';
import type { Comparison, Tree } from './trees.ts';

const MAX_RULE_CHARS = 100;
const KINDS = CLIENTS.flatMap(({ guards }) => guards);

/** Finds changed hooks, changes to their scripts and to the files beside those, and removed deny rules. */
export async function findChangedGuards({
  after,
  before,
  changed,
}: Pick<Comparison, 'after' | 'before' | 'changed'>): Promise<readonly Weakening[]> {
  const files = [...new Set([...(await before.paths()), ...changed])].flatMap((file) => {
    const kind = KINDS.find(({ path }) => path.test(`/${file}`));
    return kind === undefined ? [] : { file, kind, isSettings: (kind.hooks ?? kind.denyRules) !== undefined };
  });
  const settings = files.filter(({ isSettings }) => isSettings);
  const hookPaths = new Set(files.flatMap(({ file, isSettings }) => (isSettings ? [] : file)));
  await before.load(settings.map(({ file }) => file));
  const texts: string[] = [];
  for (const { file, kind } of settings) {
    const read = async (tree: Tree): Promise<GuardSettings | undefined> => {
      const text = (await tree.paths()).has(file) ? await tree.read(file) : '';
      return text === undefined ? undefined : readGuardSettings(kind, { path: file, text });
    };
    const was = await read(before);
    const scripts = listScripts([...(was?.hooks.values() ?? [])]);
    for (const path of scripts.flatMap((script) => protectedPaths(script, file))) hookPaths.add(path);
    const messages = changed.has(file) ? describeChanges(was, await read(after)) : [];
    texts.push(...messages.map((message) => finding({ file, line: 1 }, message)));
  }
  // A script may also be in a changed submodule.
  const containers = new Set([...hookPaths].flatMap(parentsOf));
  for (const file of changed) {
    if (containers.has(file) || withParents(file).some((path) => hookPaths.has(path))) {
      texts.push(finding({ file, line: 1 }, "a file of a client's hooks is changed"));
    }
  }
  return limitFindings('guards', texts);
}

function describeChanges(was: GuardSettings | undefined, is: GuardSettings | undefined): readonly string[] {
  if (is === undefined || (!is.isValid && was?.isValid))
    return ["a client's settings cannot be parsed, so their guards may not apply"];
  const differing = [...(was?.hooks.keys() ?? []), ...is.hooks.keys()].filter(
    (setting) => was?.hooks.has(setting) !== true || !is.hooks.has(setting),
  );
  const removed = [...(was?.denyRules ?? [])].filter((rule) => !is.denyRules.has(rule));
  return [
    ...differing.map((setting) => `a client's hooks are changed by ${quoted(setting.replace(/=.*/, ''))}`),
    ...removed.map((rule) => `a deny rule is removed: ${shortened(rule, MAX_RULE_CHARS)}`),
  ];
}

/** The scripts that the value of a setting names: a command or plugin, a hook, a group of hooks, or a list of these. */
function listScripts(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap(listScripts);
  const { args, command, hooks } = isObject(value) ? value : { args: undefined, command: value, hooks: [] };
  if (typeof command !== 'string') return listScripts(hooks);
  return findHookScripts({ command, ...(Array.isArray(args) && { args: [...stringsOf(args)] }) }, (path) => path).paths;
}

/** The files or directories of the repository that belong to a `script` which the settings in `file` name. */
function protectedPaths(script: string, file: string): readonly string[] {
  if (/^~?\//.test(script)) return [];
  const own = parentsOf(file).find((parent) => clientFiles('directory').includes(posix.basename(parent)));
  const path = script.startsWith(FROM_TOP) ? script.slice(FROM_TOP.length) : posix.join(own ?? file, '..', script);
  // The path of a plugin starts at the settings file.
  return [hookDirectory(path) ?? path, posix.join(file, '..', script)];
}
