/** Keeps the restrictions of a repository in force when Claude Code starts in a directory below its top. */

import { join } from 'node:path';
import { splitDenied } from '../../permissions/restrictions.ts';
import type { Execution } from '../../port.ts';
import type { Environment } from '../client.ts';
import {
  checkoutOf,
  directoriesUpTo,
  homeOf,
  mergeSettings,
  readSettingsFile,
  realPathOf,
  type Settings,
  table,
} from '../settings-files.ts';
import { absolutePaths, anchored, restrictionsSchema } from './checkout-settings.ts';
import { directoryOf } from './descriptor.ts';

/**
 * Adds to `settings`, the JSON for `--settings`, the restrictions that the client would apply at the top of the worktree
 * and in the directories down to `cwd`. By itself it reads the project settings of `cwd` only, and resolves the relative
 * paths of all rules from there.
 *
 * @throws SwarmError BAD_INPUT when a file exists and cannot be read.
 */
export async function withParentSettings(
  settings: string | undefined,
  { agent, cwd, worktree }: Pick<Execution, 'agent' | 'cwd' | 'worktree'>,
  environment: Environment,
): Promise<string | undefined> {
  if (worktree?.root === undefined) return settings;
  const user = await readSettingsFile(join(directoryOf(environment, homeOf(environment)), 'settings.json'));
  const { ask, deny } = restrictionsSchema.parse(user).permissions;
  const top = [realPathOf(worktree.root)];
  const fromTop = (rules: readonly string[]) => anchored(rules.filter(isRelative).map(fromProject), top);
  const layers: Settings[] = [
    { permissions: { ask: fromTop(ask), deny: fromTop([...deny, ...splitDenied(agent.tools.denied)]) } },
  ];
  for (const directory of directoriesUpTo(cwd, worktree.root).slice(1)) layers.push(...(await layersOf(directory)));
  return JSON.stringify(layers.reduce(mergeSettings, table.parse(JSON.parse(settings ?? '{}'))));
}

async function layersOf(directory: string): Promise<readonly Settings[]> {
  const roots = [directory, (await checkoutOf(directory)) ?? []].flat();
  const layers: Settings[] = [];
  for (const root of roots) {
    const [shared, local] = [
      await readSettingsFile(join(root, '.claude/settings.json')),
      await readSettingsFile(join(root, '.claude/settings.local.json')),
    ];
    layers.push(...[shared, local].map((file) => restrictionsOf(file, roots)));
  }
  return layers;
}

function restrictionsOf(file: Settings, roots: readonly string[]): Settings {
  const { permissions, sandbox } = restrictionsSchema.parse(file);
  const rules = (some: readonly string[]) => anchored(some.map(fromProject), roots);
  const { denyRead, denyWrite } = sandbox.filesystem;
  return {
    permissions: { ...permissions, deny: rules(permissions.deny), ask: rules(permissions.ask) },
    sandbox: {
      ...sandbox,
      // By default a sandbox allows every command that runs inside it.
      ...(sandbox.enabled && { autoAllowBashIfSandboxed: false }),
      filesystem: { denyRead: absolutePaths(denyRead, roots), denyWrite: absolutePaths(denyWrite, roots) },
    },
  };
}

const RELATIVE_RULE = /^(Read|Edit|Write)\((?![/~])(?:\.\/)?(.+)\)$/s;

function isRelative(rule: string): boolean {
  return RELATIVE_RULE.test(rule);
}

/** Rewrites a rule with a relative path so that it matches that path at any depth of the project. */
function fromProject(rule: string): string {
  return rule.replace(RELATIVE_RULE, '$1(/**/$2)');
}
