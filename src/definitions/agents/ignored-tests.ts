import { readFileSync } from 'node:fs';
import { findBash, isStrict } from '#base/shell/bash.ts';
import { absolutePath } from '#base/shell/program.ts';
import { type Diagnostic, toDiagnostics } from './diagnostic.ts';
import type { RegisteredAgent } from './registry.ts';

/** A `[[ … ]]` or `(( … ))` used as a standalone command. */
const BARE_TEST = /^[ \t]*(\[\[ .* \]\]|\(\(.*\)\))[ \t]*$/m;

/** Finds tests in hooks whose failure does not stop the script. `isStrictBash`: whether the local bash stops on them. */
export function ignoredTests(agents: readonly RegisteredAgent[], isStrictBash: () => boolean): readonly Diagnostic[] {
  const scriptsOf = ({ definition }: RegisteredAgent) => [...definition.hooks.pre, ...definition.hooks.post];
  const affected = agents.filter((agent) => scriptsOf(agent).some((script) => BARE_TEST.test(script)));
  if (affected.length === 0 || isStrictBash()) return [];
  return affected.flatMap(({ definition: { source } }) => {
    const text = readFileSync(source.path, 'utf8');
    const message = 'bash on this machine is older than version 4 and continues even if this test fails';
    const hint = 'install a newer bash (brew install bash), or write `[[ … ]] || exit 1`';
    return toDiagnostics(source.path, text, [{ at: text.search(BARE_TEST), code: 'ignored-test', message, hint }]);
  });
}

/** `ignoredTests` for the bash that is found on `searchPath`, the value of PATH. */
export function ignoredTestsOnPath(
  agents: readonly RegisteredAgent[],
  searchPath: string | undefined,
): readonly Diagnostic[] {
  return ignoredTests(agents, () => isStrict(findBash(absolutePath(searchPath))));
}
