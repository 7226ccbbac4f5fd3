/** Which files the user keeps from models. A client cannot apply its rules to a file that we attach or copy. */

import { join, relative, resolve } from 'node:path';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { WORKER_ROLES } from '#definitions/agents/roles.ts';
import { patternOf, toolOf } from '#definitions/agents/tool-rule.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { CLIENTS } from '../clients/catalog.ts';
import { homeOf, projectDirectories, readSettingsText } from '../executors/agent-cli/settings-files.ts';
import { findOwnAgents } from '../executors/agent-files/agent-search.ts';
import { holderOfRole } from '../executors/agent-files/role-trust.ts';
import { matchesDenyPattern } from '../executors/permissions/tool-access.ts';
import { userSetupOf } from '../executors/registry.ts';
import { credentialPaths } from '../sandbox/credentials.ts';
import { canonical } from '../sandbox/paths.ts';
import { isSecretPath } from '../worktree/files/secret-files.ts';

export interface ReadRuleSources {
  readonly cwd: string;
  readonly environment: Environment;
  /** The agents whose deny rules apply, or their paths. If there are none, those of the workers' roles are used. */
  readonly agentFiles: readonly (AgentDefinition | string)[];
}

/**
 * Returns a function that says why an absolute path below `top` may not be read, if so. A relative pattern
 * matches at any depth, and exceptions are ignored, so it may deny more than the client.
 *
 * @throws SwarmError BAD_INPUT if a file with rules cannot be read.
 */
export async function readRestrictions(
  top: string,
  { agentFiles, cwd, environment }: ReadRuleSources,
): Promise<(path: string) => string | undefined> {
  const credentials = credentialPaths(environment, []).map((path) => `/${path}`);
  const sources = new Map([['the protection of credentials', credentials]]);
  const directories = await projectDirectories(cwd);
  for (const { files, name } of CLIENTS) {
    const settings = await (await userSetupOf(name))?.restrictions?.({ directory: cwd, environment });
    for (const { hidden, path, rules } of settings ?? []) sources.set(path, [...readPatterns(rules), ...hidden]);
    for (const path of directories.flatMap((directory) => files.ignore?.map((one) => join(directory, one)) ?? [])) {
      sources.set(path, (await readSettingsText(path)).match(/^[^#!\s].*/gm) ?? []);
    }
  }
  const agents =
    agentFiles.length > 0
      ? agentFiles.map(async (file) => (typeof file === 'string' ? loadAgentFile(file) : file))
      : await roleAgents({ cwd, environment });
  for (const { source, tools } of await Promise.all(agents)) sources.set(source.path, readPatterns(tools.denied));
  const matches = (pattern: string, path: string): boolean => {
    if (!/^(\/\/|~|\.\.\/)/.test(pattern))
      return matchesDenyPattern(pattern.trim().replace(/\/$/, ''), relative(top, path));
    const absolute = resolve(cwd, pattern.replace(/^~/, homeOf(environment)));
    return matchesDenyPattern(canonical(absolute), path.slice(1));
  };
  return (path) => {
    if (/(^|\/)\.git(\/|$)/i.test(relative(top, path))) return "is part of git's internal state";
    if (isSecretPath(relative(top, path))) return 'has the name of a secret file';
    const source = [...sources].find(([, patterns]) => patterns.some((pattern) => matches(pattern, path)))?.[0];
    return source && `may not be read because of ${source}`;
  };
}

async function roleAgents({ cwd, environment }: Omit<ReadRuleSources, 'agentFiles'>) {
  const { pathOf } = await findOwnAgents({ directory: cwd, environment });
  return WORKER_ROLES.map(async (role) => (await holderOfRole(role, pathOf(role))).agent);
}

function readPatterns(rules: readonly string[]): string[] {
  return rules.filter((rule) => toolOf(rule) === 'Read').map((rule) => patternOf(rule) ?? '**');
}
