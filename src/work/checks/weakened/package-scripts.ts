/** Resolves commands of npm, pnpm, yarn and bun, and of script runners, to the scripts of `package.json` files. */

import { posix } from 'node:path';
import { isObject } from '#domain/commands/shape.ts';
import { parseSettings, stringsOf, valueAt } from './documents.ts';
import { expressionMatcher, globMatcher } from './patterns.ts';
import type { Tree } from './trees.ts';

/** A request to run scripts. */
export interface ScriptCall {
  /** Names of scripts; `*` is a wildcard. */
  readonly names: readonly string[];
  /** The arguments that are appended to the script. */
  readonly args: readonly string[];
  /** Where the scripts are looked up, relative to the working directory. */
  readonly directory: string;
  /** Selects workspaces by name or path. Empty: all of them. Undefined: the nearest package instead. */
  readonly workspaces: readonly string[] | undefined;
  /** True if the name is run as a program when there is no such script, as in `yarn tsc`. */
  readonly mayBeProgram: boolean;
}

export interface Manifest {
  readonly path: string;
  readonly text: string;
  readonly name: unknown;
  readonly scripts: ReadonlyMap<string, string>;
  readonly workspaces: readonly string[];
}

/** The package scripts that a command asks for. Undefined if it is not a command that runs scripts. */
export function scriptCallOf([program = '', ...args]: readonly string[]): ScriptCall | undefined {
  const plain = { args: [], directory: '.', workspaces: undefined, mayBeProgram: false };
  const operands = args.filter((one) => !one.startsWith('-') && one !== 'run');
  if (/^(?:run-[sp]|npm-run-all2?)$/.test(program)) return { ...plain, names: operands };
  if (/^(?:turbo|lerna|nx)$/.test(program)) return { ...plain, names: operands, workspaces: [] };
  if (program === 'node' && args[0] === '--run') return { ...plain, names: args.slice(1, 2) };
  if (!/^(?:npm|pnpm|yarn|bun)$/.test(program)) return undefined;
  const { directory, workspaces, rest } = readOptions(program, args);
  const isExplicit = /^run(?:-script)?$/.test(rest[0] ?? '');
  const [name, ...more] = rest.slice(isExplicit ? 1 : 0);
  if (name === undefined) return undefined;
  const script = !isExplicit && /^(?:t|tst)$/.test(name) ? 'test' : name;
  const isBuiltIn =
    program === 'npm'
      ? !/^(?:test|start)$/.test(script)
      : /^(?:i|install|ci|pack)$/.test(script) || `${program} ${script}` === 'bun test';
  if (!isExplicit && isBuiltIn) return undefined;
  return { names: [script], args: more, directory, workspaces, mayBeProgram: program !== 'npm' && script !== 'test' };
}

function readOptions(program: string, args: readonly string[]) {
  let directory = '.';
  let workspaces: string[] | undefined;
  const rest: string[] = [];
  const words = args.values();
  // Only npm reads options after the name of the script.
  const isPassedOn = (): boolean => program !== 'npm' && rest.some((one) => one !== 'run');
  const selects = program === 'npm' ? /^(?:-w|--workspace)$/ : /^(?:-F|--filter|workspace)$/;
  for (const word of words) {
    const [option = '', value] = word.split('=');
    const takeValue = (): string => value ?? words.next().value ?? '';
    if (word === '--') rest.push(...words);
    else if (isPassedOn()) rest.push(word);
    else if (/^(?:--prefix|-C|--dir|--cwd)$/.test(option)) directory = takeValue();
    else if (selects.test(option)) workspaces = [...(workspaces ?? []), takeValue()];
    else if (/^(?:-r|--recursive|--?ws|(?:--)?workspaces|foreach)$/.test(word)) workspaces ??= [];
    else if (!word.startsWith('-')) rest.push(word);
  }
  return { directory, workspaces, rest };
}

/** A directory and those above it, nearest first. The top is `.`. */
export function ancestorsOf(directory: string): readonly string[] {
  const parent = posix.dirname(directory);
  return parent === directory ? [directory] : [directory, ...ancestorsOf(parent)];
}

/** The packages whose scripts `call` runs from `directory`. */
export async function packagesOf(tree: Tree, call: ScriptCall, directory: string): Promise<readonly Manifest[]> {
  const paths = await tree.paths();
  const nearest = ancestorsOf(posix.join(directory, call.directory))
    .map((one) => posix.join(one, 'package.json'))
    .find((path) => paths.has(path));
  if (nearest === undefined) return [];
  const root = await readManifest(tree, nearest);
  if (call.workspaces === undefined) return [root];
  const top = posix.dirname(nearest);
  const listed = await parseSettings('.yaml', (await tree.read(posix.join(top, 'pnpm-workspace.yaml'))) ?? '');
  const patterns = [...root.workspaces, ...stringsOf(valueAt(listed, ['packages']))];
  const matchers = (list: readonly string[]) =>
    list.map((one) => globMatcher(`${one.replace(/^!/, '')}/package.json`, 'top'));
  const included = matchers(patterns.filter((one) => !one.startsWith('!')));
  const excluded = matchers(patterns.filter((one) => one.startsWith('!')));
  const members = [...paths].filter((path) => {
    const isMatch = (matches: (one: string) => boolean): boolean => matches(posix.relative(top, path));
    return path !== nearest && path.endsWith('/package.json') && included.some(isMatch) && !excluded.some(isMatch);
  });
  await tree.load(members);
  const manifests = await Promise.all(members.map((path) => readManifest(tree, path)));
  return manifests.filter((one) => isSelected(one, call.workspaces ?? [], top));
}

function isSelected({ name, path }: Manifest, selectors: readonly string[], top: string): boolean {
  const matches = (selector: string): boolean => {
    const matcher = globMatcher(selector.replace(/^!|\.{3}/g, ''), 'top');
    return matcher(String(name)) || matcher(posix.relative(top, posix.dirname(path)));
  };
  const wanted = selectors.filter((one) => !one.startsWith('!'));
  return (wanted.length === 0 || wanted.some(matches)) && !selectors.some((one) => one.startsWith('!') && matches(one));
}

async function readManifest(tree: Tree, path: string): Promise<Manifest> {
  const text = (await tree.read(path)) ?? '';
  const document = await parseSettings(path, text);
  const scripts = valueAt(document, ['scripts']);
  const commands = Object.entries(isObject(scripts) ? scripts : {}).map(([name, command]): [string, string] => {
    if (command !== 'wireit') return [name, String(command)];
    const needed = stringsOf(valueAt(document, ['wireit', name, 'dependencies'])).map((one) => `npm run ${one}`);
    return [name, [...needed, ...stringsOf(valueAt(document, ['wireit', name, 'command']))].join(' && ')];
  });
  const workspaces = stringsOf(valueAt(document, ['workspaces', 'packages']) ?? valueAt(document, ['workspaces']));
  return { path, text, name: valueAt(document, ['name']), scripts: new Map(commands), workspaces };
}

/** The scripts of a package that a name such as `test` or `test:*` selects. */
export function scriptsNamed({ scripts }: Manifest, name: string): readonly string[] {
  // pnpm takes a regular expression.
  if (/^\/.+\/$/.test(name))
    return [...scripts.keys()].filter(expressionMatcher(name)).filter((one) => !scripts.get(one)?.includes(name));
  if (!name.includes('*')) return scripts.has(name) ? [name] : [];
  const matches = globMatcher(name.replaceAll(':', '/'), 'top');
  return [...scripts.keys()].filter((one) => matches(one.replaceAll(':', '/')));
}
