/** Finds the scripts of a package that build it and run its tests, once. */
import { parseJson } from '#base/protocol/stored-format.ts';
import { type Table, tableAt } from '#base/values/table.ts';

export type TestScript =
  | { readonly kind: 'found'; readonly name: string; readonly needsCi: boolean; readonly note: string }
  | { readonly kind: 'missing' | 'unusable'; readonly problem: string };

/** The names of test scripts, in order of preference. */
const NAMES = ['test', 'test:ci', 'test:run', 'test:once', 'test:unit', 'tests'];

/** Matches the scripts that usually lint a package, check its format or check its types. */
export const CHECK_SCRIPTS =
  /^(?:lint|eslint|(?:format|fmt|prettier)[:-]check|check[:-](?:format|types)|type-?check|types|tsc)$/;
/** Matches a command that runs others which `package.json` does not show. */
const OPAQUE_COMMAND =
  /\b(?:make|just|turbo|nx|lerna|gulp|grunt|(?:ba)?sh|run-[ps]|npm-run-all)\s|\.(?:sh|[cm]?[jt]s)$/m;

/** Matches the test script that `npm init` writes, and other commands that only print and exit. */
const IDLE_COMMAND = /^(?:echo(?: .*)?|exit(?: \d+)?|true|false|:|)$/s;
const WATCH_OPTION = /\s--watch(?:All|-all)?(?:=true)?(?=\s|$)(?!\s+false)/;
const WATCH_COMMAND = /(?:^|[\s/])(?:nodemon|vitest\s+(?:watch|dev)|cypress\s+open)(?:\s|$)/;
/** Matches Angular's test command, which watches by default. */
const NG_TEST = /(?:^|\s)ng\s+test(?:\s|$)/;
const NO_WATCH = /--no-watch|--watch[= ]false/;
/**
 * Matches the test commands that watch unless the variable `CI` is set. Plain `vitest` is left out, because it also
 * runs once when it has no terminal.
 */
const WATCHES_OUTSIDE_CI = /(?:^|\s)(?:react-scripts|craco|react-app-rewired)\s+test(?:\s|$)/;
const SCRIPT_CALL = /(?:^|\s)(?:npm|pnpm|yarn|bun(?!\s+test\b))\s+(?:(?:run(?:-script)?|-s|--silent)\s+)*([\w:.-]+)/;

export function testScriptOf(manifest: Table): TestScript {
  const scripts = tableAt(manifest, 'scripts') ?? {};
  let first: Exclude<TestScript, { kind: 'found' }> | undefined;
  for (const name of NAMES.filter((one) => typeof scripts[one] === 'string')) {
    const commands = commandsOf(manifest, name);
    if (commands.every((command) => IDLE_COMMAND.test(command))) {
      first ??= {
        kind: /\b(?:exit [1-9]|false$)/.test(commands.at(-1) ?? '') ? 'unusable' : 'missing',
        problem: `script "${name}" is a placeholder`,
      };
    } else if (commands.some(watches)) {
      first ??= { kind: 'unusable', problem: `script "${name}" watches files and would not exit` };
    } else {
      const needsCi = commands.some((command) => WATCHES_OUTSIDE_CI.test(command));
      return { kind: 'found', name, needsCi, note: first === undefined ? '' : `; ${first.problem}` };
    }
  }
  return first ?? { kind: 'missing', problem: 'no script "test"' };
}

/** Whether a package has a script `build` that exits by itself. */
export function hasBuildScript(manifest: Table): boolean {
  const commands = commandsOf(manifest, 'build');
  return commands.length > 0 && !commands.some(watches);
}

/** The simple commands of a script and, unless only its `own` are wanted, of the scripts that it calls. Quoted text is left out. */
export function commandsOf(manifest: Table, name: string, scope: 'all' | 'own' = 'all'): readonly string[] {
  const scripts = tableAt(manifest, 'scripts') ?? {};
  const names = new Set([name]);
  const commands: string[] = [];
  for (const next of names) {
    const script = scripts[next];
    if (typeof script !== 'string') continue;
    for (const command of script.replace(/"[^"]*"|'[^']*'/g, '""').split(/[;&|\n]+/)) {
      commands.push(command.trim());
      const called = SCRIPT_CALL.exec(command)?.[1];
      if (scope === 'all' && called !== undefined && !NO_WATCH.test(command)) names.add(called);
    }
  }
  return commands;
}

/** The scripts of a package that `command` runs: the one that it names, its `pre` and `post`, and those that these call. */
export function scriptsCalledBy(manifest: Table, command: string): readonly string[] {
  const scripts = tableAt(manifest, 'scripts') ?? {};
  const namesIn = (text: string): readonly string[] => {
    const name = SCRIPT_CALL.exec(text)?.[1];
    return [`pre${name}`, `${name}`, `post${name}`].filter((one) => typeof scripts[one] === 'string');
  };
  const names = new Set(namesIn(command));
  // Grows during the loop.
  for (const name of names) for (const next of commandsOf(manifest, name, 'own').flatMap(namesIn)) names.add(next);
  return [...names];
}

/** The scripts in the text of a `package.json` that check or build it, by whether the commands `verify` run them. One in doubt is left out. */
export function sortCheckScripts(
  text: string,
  verify: readonly string[],
): Readonly<Record<'run' | 'unrun', readonly string[]>> {
  const manifest = tableAt(parseJson(text)) ?? {};
  const steps = verify.flatMap((command) => command.split(/[;&|\n]+/).map((step) => step.trim()));
  const called = steps.flatMap((step) => scriptsCalledBy(manifest, step));
  const usual = Object.keys(tableAt(manifest, 'scripts') ?? {}).filter(
    (name) => CHECK_SCRIPTS.test(name) || name === 'build',
  );
  const others = called.filter((name) => !usual.includes(name));
  const commands = [...steps, ...others.flatMap((name) => commandsOf(manifest, name, 'own'))];
  const isKnown = steps.length > 0 && !commands.some((command) => OPAQUE_COMMAND.test(command));
  const words = new Set(
    [...steps, ...called.flatMap((name) => commandsOf(manifest, name))].flatMap((one) => one.split(/[\s/]/)),
  );
  // `verify` may call the programs of a script by itself.
  const mayBeRun = (name: string): boolean =>
    commandsOf(manifest, name).every((one) => words.has(one.split(' ', 1).join('')));
  const run = usual.filter((name) => called.includes(name));
  return { run, unrun: usual.filter((name) => isKnown && !run.includes(name) && !mayBeRun(name)) };
}

function watches(command: string): boolean {
  if (NO_WATCH.test(command)) return false;
  const hasShortOption = /(?:^|\s)(?:mocha|vitest|ava)\s/.test(command) && /\s-w(?:\s|$)/.test(command);
  return hasShortOption || [WATCH_OPTION, WATCH_COMMAND, NG_TEST].some((pattern) => pattern.test(command));
}
