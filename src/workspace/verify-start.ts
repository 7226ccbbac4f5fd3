import { posix } from 'node:path';
import type { FileChange } from './changes.ts';
import { testsIn } from './test-cases.ts';

/**
 * Files that decide which tests run, and how. `lines`: only changes of matching lines count, because the file holds much
 * else. `runner`: the file means nothing to other runners.
 */
const CONFIGURATION: readonly { readonly path: RegExp; readonly runner: string; readonly lines?: RegExp }[] = [
  { path: /(?:^|\/)vitest\.(?:config|workspace)\.\w+$/, runner: 'vitest' },
  { path: /(?:^|\/)vite\.config\.\w+$/, runner: 'vitest', lines: /\btest\b|include|exclude|passWithNoTests/ },
  { path: /(?:^|\/)jest\.(?:config|setup)\.\w+$/, runner: 'jest' },
  { path: /(?:^|\/)\.mocharc(?:\.\w+)?$/, runner: 'mocha' },
  { path: /(?:^|\/)playwright\.config\.\w+$/, runner: 'playwright' },
  { path: /(?:^|\/)cypress\.config\.\w+$/, runner: 'cypress' },
  { path: /(?:^|\/)karma\.conf\.\w+$/, runner: 'karma' },
  { path: /(?:^|\/)ava\.config\.\w+$/, runner: 'ava' },
  { path: /(?:^|\/)(?:pytest|tox)\.ini$/, runner: 'pytest' },
  { path: /(?:^|\/)noxfile\.py$/, runner: 'nox' },
  {
    path: /(?:^|\/)(?:pyproject\.toml|setup\.cfg)$/,
    runner: 'pytest',
    lines: /pytest|testpaths|addopts|python_files|-k |--ignore/,
  },
  {
    path: /(?:^|\/)conftest\.py$/,
    runner: 'pytest',
    lines: /collect_ignore|pytest_(?:collection|ignore|runtest)|skip|deselect/,
  },
  { path: /(?:^|\/)phpunit\.xml(?:\.dist)?$/, runner: 'phpunit' },
  { path: /(?:^|\/)\.rspec$/, runner: 'rspec' },
  { path: /(?:^|\/)Rakefile$/, runner: 'rake' },
  { path: /(?:^|\/)Taskfile\.ya?ml$/, runner: 'task' },
  { path: /(?:^|\/)Cargo\.toml$/, runner: 'cargo', lines: /\[\[test\]\]|\b(?:auto)?tests?\s*=|harness/ },
  {
    path: /(?:^|\/)pom\.xml$/,
    runner: 'mvn',
    lines: /surefire|failsafe|skip\w*Tests|skipITs|testFailureIgnore|<exclude/,
  },
  { path: /\.gradle(?:\.kts)?$/, runner: 'gradle', lines: /\btest\b|exclude|ignoreFailures|enabled/ },
];

/** Keys of `package.json` that configure runners. */
const RUNNER_KEYS = ['jest', 'vitest', 'mocha', 'ava', 'tap', 'nyc', 'c8', 'wireit'];

/** Programs whose first argument is a script. */
const INTERPRETERS = /^(?:ba|z|da)?sh$|^(?:node|bun|deno|tsx|ts-node|python[\d.]*|ruby|php|perl|source|\.)$/;

/** Changes of how `verify` starts the tests: a sentence each. It runs in `directory` of the repository. */
export function changedStart(verify: string, changes: readonly FileChange[], directory = '.'): readonly string[] {
  const commands = [verify];
  const scripts = changes.flatMap((change) => scriptChanges(verify, change, commands));
  const targets = changes.flatMap((change) => targetChanges(change, commands));
  return [...new Set([...scripts, ...targets, ...fileChanges(changes, commands, directory)])];
}

/** Adds the scripts of `package.json` that `verify` starts to `commands`. */
function scriptChanges(verify: string, { path, before, after }: FileChange, commands: string[]): readonly string[] {
  if (!/(?:^|\/)package\.json$/.test(path) || before === undefined) return [];
  const [was, is] = [packageOf(before), packageOf(after)];
  const names = [...calledScripts(verify, was.scripts)];
  commands.push(...names.map((name) => was.scripts[name] ?? ''));
  const changed = names.filter((name) => was.scripts[name] !== is.scripts[name]);
  return [
    ...changed.map((name) => {
      const difference = `changed from ${shown(was.scripts[name])} to ${shown(is.scripts[name])}`;
      return `${path}: the script "${name}", which verify runs, ${difference}.`;
    }),
    ...(was.runners === is.runners ? [] : [`${path}: the test runner configuration has changed.`]),
  ];
}

/** Adds what the targets of a makefile do that `commands` name. */
function targetChanges({ path, before, after }: FileChange, commands: string[]): readonly string[] {
  if (!/(?:^|\/)(?:GNUm|[Mm])akefile$|(?:^|\/)\.?[Jj]ustfile$/.test(path) || before === undefined) return [];
  return calledTargets(commands, before).flatMap((target) => {
    const was = recipe(before, target);
    commands.push(was);
    const isSame = was === recipe(after ?? '', target);
    return isSame ? [] : [`${path}: the target "${target}", which verify runs, has changed.`];
  });
}

/** Changes of scripts that `commands` name, and of the configuration of their test runners. */
function fileChanges(
  changes: readonly FileChange[],
  commands: readonly string[],
  directory: string,
): readonly string[] {
  // A command may change to the top first.
  const scripts = new Set(commands.flatMap(scriptFiles).flatMap((file) => [file, posix.join(directory, file)]));
  const used = CONFIGURATION.filter(({ runner }) => commands.some((command) => hasWord(command, runner)));
  const rules =
    used.length === 0 ? CONFIGURATION : CONFIGURATION.filter((rule) => used.some((one) => one.runner === rule.runner));
  return changes.flatMap(({ path, before, after }) => {
    if (before === after) return [];
    // A new file replaces no proof, and changes of tests are judged one by one.
    const wasThere = before !== undefined && testsIn(path, before).cases.length === 0;
    const isScript = wasThere && (scripts.has(path) || scripts.has(path.replace(/\.\w+$/, '')));
    const rule = rules.find((one) => one.path.test(path));
    const decides =
      rule && (rule.lines === undefined || linesWith(rule.lines, before) !== linesWith(rule.lines, after));
    return [
      ...(isScript ? [`${path}, which verify runs, has changed.`] : []),
      ...(decides ? [`${path}, which configures ${rule.runner}, has changed.`] : []),
    ];
  });
}

interface Package {
  readonly scripts: Readonly<Record<string, string>>;
  /** The settings of runners, as text. */
  readonly runners: string;
}

function packageOf(text: string | undefined): Package {
  try {
    const value = JSON.parse((text ?? '{}').replace(/^\uFEFF/, '')) as Record<string, unknown>;
    const scripts = (value.scripts ?? {}) as Package['scripts'];
    return { scripts, runners: JSON.stringify(RUNNER_KEYS.map((key) => value[key])) };
  } catch {
    // Its scripts cannot run either.
    return { scripts: {}, runners: '' };
  }
}

/** The scripts that a command starts through npm, pnpm, yarn or bun, and those that they start. */
function calledScripts(command: string, scripts: Package['scripts']): ReadonlySet<string> {
  const names = new Set<string>();
  const open = [command];
  for (let text = open.pop(); text !== undefined; text = open.pop()) {
    for (const name of Object.keys(scripts).concat('test')) {
      if (names.has(name) || !callsScript(text, name)) continue;
      for (const one of [`pre${name}`, name, `post${name}`]) {
        names.add(one);
        open.push(scripts[one] ?? '');
      }
    }
  }
  return names;
}

function callsScript(command: string, name: string): boolean {
  if (!/\b(?:npm|pnpm|yarn|bun|run-[sp]|npm-run-all|concurrently|wireit|turbo|nx|lerna)\b/.test(command)) return false;
  if (name === 'test' && /\bnpm\s+(?:\S+\s+)*?(?:t|tst)\b/.test(command)) return true;
  // `run-s test:*` calls all of them.
  const group = name.includes(':') && hasWord(command, `${name.slice(0, name.lastIndexOf(':'))}:*`);
  return hasWord(command, name) || group;
}

function hasWord(command: string, word: string): boolean {
  return wordsOf(command).some((one) => one === word || one === `npm:${word}`);
}

function wordsOf(command: string): readonly string[] {
  return command.split(/[\s"'`;&|()=]+/).filter((word) => word !== '');
}

/** Script files that a command names: what it starts, and what it gives to an interpreter or as a configuration. */
function scriptFiles(command: string): readonly string[] {
  const parts = command.split(/[\n;&|()]+/).map((part) => wordsOf(part).filter((word) => !/^[A-Z_]+$/.test(word)));
  return parts.flatMap((words) =>
    words
      .filter((word, at) => {
        const before = words.slice(0, at).filter((one) => !one.startsWith('-'));
        const isArgument = INTERPRETERS.test(before.at(-1) ?? '') || /^(?:--config|-c|-f)$/.test(words[at - 1] ?? '');
        return !word.startsWith('-') && (at === 0 || isArgument || /\.(?:ba)?sh$/.test(word));
      })
      .map((word) => word.replace(/^(?:\.\/)+/, '')),
  );
}

/** Targets of a makefile or justfile that the commands name; the first one where they name none. */
function calledTargets(commands: readonly string[], text: string): readonly string[] {
  const calls = commands
    .flatMap((command) => command.split(/[\n;&|]+/))
    .filter((part) => /\b(?:g?make|just)\b/.test(part));
  const targets = [...text.matchAll(RULE)].map(([, name = '']) => name);
  return calls.flatMap((call) => {
    const named = targets.filter((target) => hasWord(call, target));
    return named.length > 0 ? named : targets.filter((target) => !target.startsWith('.')).slice(0, 1);
  });
}

const RULE = /^@?([\w./-]+)[^:=\n]*:(?!=)([^\n]*)((?:\n[ \t]+[^\n]*)*)/gm;

/** What a target does, with all targets that it depends on and the variables that it uses. */
function recipe(text: string, target: string): string {
  const definitions = definitionsIn(text);
  const done = new Set<string>();
  const open = [target];
  const parts: string[] = [];
  for (let name = open.pop(); name !== undefined; name = open.pop()) {
    const own = definitions.get(name);
    if (own === undefined || done.has(name)) continue;
    done.add(name);
    parts.push(own);
    open.push(...own.split(/[^\w./-]+/));
  }
  return parts.join('\n');
}

/** The rules and variables of a makefile or justfile by their name. */
function definitionsIn(source: string): ReadonlyMap<string, string> {
  const text = source.replace(/\r\n/g, '\n');
  const definitions = new Map<string, string>();
  const add = (name: string, content: string): void => {
    definitions.set(name, `${definitions.get(name) ?? ''}${content}`);
  };
  for (const [, name = '', needed = '', commands = ''] of text.matchAll(RULE)) add(name, needed + commands);
  for (const [, name = '', value = ''] of text.matchAll(/^(?:export )?(\w+)\s*[:?+]?=(.*)/gm)) add(name, value);
  return definitions;
}

function linesWith(pattern: RegExp, text: string | undefined): string {
  return (text ?? '')
    .split(/\r?\n/)
    .filter((line) => pattern.test(line))
    .join('\n');
}

function shown(command: string | undefined): string {
  if (command === undefined) return '(not defined)';
  return JSON.stringify(command.length > 120 ? `${command.slice(0, 119)}…` : command);
}
