import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { matchesWildcard } from '#base/values/wildcard.ts';
import type { Execution } from '../../port.ts';
import { settingsError } from '../../results/causes.ts';
import { notInWorktree } from '../main-checkout.ts';
import { checkoutOf, directoriesUpTo, readSettingsFile, readSettingsText, table } from '../settings-files.ts';
import type { ConfigPlaces } from './config-files.ts';

/** An action for all uses of a tool, or one for each pattern. */
const actionsSchema = z.union([z.string().transform((action) => ({ '*': action })), z.record(z.string(), z.string())]);
export const permissionSchema = z
  .union([z.string().transform((action) => ({ '*': { '*': action } })), z.record(z.string(), actionsSchema)])
  .default({});

/** One entry of `permission`. */
export interface PermissionRule {
  readonly tool: string;
  readonly pattern: string;
  readonly action: string;
  /** The agent to which the rule applies; absent if it applies to all. */
  readonly agent?: string;
}

const FILES = ['opencode.json', 'opencode.jsonc', '.opencode/opencode.json', '.opencode/opencode.jsonc'];

/** The agents that `opencode run` can use without any configuration. */
const AGENTS = ['build', 'general', 'explore'];
const AGENT_FILES = AGENTS.flatMap((agent) => [`.opencode/agent/${agent}.md`, `.opencode/agents/${agent}.md`]);

/** The frontmatter of an agent file, if it restricts something. */
const RESTRICTING_FRONTMATTER = /^---(?:(?!\n---).)*:\s*["']?(?:deny|ask|false)\b.*?\n---/gs;

/**
 * The deny and ask rules that the client does not load by itself: those that only the worktree has if it loads the
 * settings of `places`, and otherwise those that only the main checkout has.
 *
 * @throws SwarmError BAD_INPUT when such a rule is for one agent or has an exception, or a file cannot be read.
 */
export async function unloadedRules(
  { cwd, worktree }: Pick<Execution, 'cwd' | 'worktree'>,
  places: ConfigPlaces | undefined,
): Promise<readonly PermissionRule[]> {
  const rules: PermissionRule[] = [];
  for (const [at, own] of directoriesUpTo(cwd, worktree?.root).entries()) {
    const other = places?.loaded.directories[at] ?? (await checkoutOf(own)) ?? own;
    const [source, loaded] = places === undefined ? [other, own] : [own, other];
    for (const name of source === loaded ? [] : [...FILES, ...AGENT_FILES]) {
      const present = await restrictionsAt(join(loaded, name));
      const missing = (await restrictionsAt(join(source, name))).filter(
        (rule) => !present.some((one) => isDeepStrictEqual(one, rule)),
      );
      rules.push(...missing);
      if (!missing.some(({ agent, hasException }) => hasException || agent !== undefined)) continue;
      if (places === undefined) throw notInWorktree(own, name);
      throw settingsError({
        problem: `${join(own, name)} has restrictions that are missing from your checkout`,
        remedy: `add them to ${join(places.checkout.cwd, relative(cwd, own), name)}, or remove them`,
      });
    }
  }
  return rules;
}

/**
 * Reads the deny and ask rules. `hasException` is set if a later rule allows a subset: without that allow rule, the
 * restriction would deny something that the user relies on. The frontmatter of an agent file counts as one rule.
 */
async function restrictionsAt(path: string): Promise<readonly (PermissionRule & { readonly hasException: boolean })[]> {
  if (path.endsWith('.md')) {
    const pattern = (await readSettingsText(path)).match(RESTRICTING_FRONTMATTER)?.[0].replaceAll(/\s+/g, ' ');
    return pattern === undefined ? [] : [{ tool: '*', pattern, action: 'deny', hasException: true }];
  }
  const config = await readSettingsFile(path);
  const agents = table.parse(config.agent);
  const chosen = typeof config.default_agent === 'string' ? [config.default_agent] : [];
  const rules = [
    ...rulesOf(config),
    ...[...AGENTS, ...chosen].flatMap((agent) =>
      rulesOf(table.parse(agents[agent])).map((rule) => ({ ...rule, agent })),
    ),
    // The built-in agent `plan` may not edit.
    ...(chosen.includes('plan') ? [{ tool: 'edit', pattern: '*', action: 'deny', agent: 'plan' }] : []),
  ];
  return rules.flatMap((rule, at) => {
    const hasException = rules
      .slice(at + 1)
      .some(
        ({ action, pattern, tool }) =>
          action === 'allow' && matchesWildcard(rule.tool, tool) && matchesWildcard(rule.pattern, pattern),
      );
    return rule.action === 'allow' ? [] : [{ ...rule, hasException }];
  });
}

/**
 * The permission rules in a configuration, including deny rules for disabled MCP servers and for the disabled entries
 * of `tools`, the older form of `permission`.
 */
function rulesOf({ mcp, permission, tools }: Readonly<Record<string, unknown>>): readonly PermissionRule[] {
  const disabled = [
    ...Object.entries(table.parse(tools))
      .filter(([, isEnabled]) => isEnabled === false)
      .map(([tool]) => tool.replace(/^(write|patch|multiedit)$/, 'edit')),
    ...Object.entries(table.parse(mcp))
      .filter(([, server]) => table.parse(server).enabled === false)
      .map(([server]) => toolPrefixOf(server)),
  ];
  return [
    ...disabled.map((tool) => ({ tool, pattern: '*', action: 'deny' })),
    ...Object.entries(permissionSchema.safeParse(permission).data ?? {}).flatMap(([tool, actions]) =>
      Object.entries(actions).map(([pattern, action]) => ({ tool, pattern, action })),
    ),
  ];
}

/** The prefix of the names of an MCP server's tools. */
export function toolPrefixOf(server: string): string {
  return `${server.replaceAll(/[^\w-]/g, '_')}_`;
}
