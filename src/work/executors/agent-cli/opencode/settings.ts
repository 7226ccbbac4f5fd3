import * as z from 'zod';
import { matchesWildcard } from '#base/values/wildcard.ts';
import { notInWorktree, onlyInCheckout, requireInWorktree } from '../main-checkout.ts';
import { readSettingsFile, table } from '../settings-files.ts';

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
  /** Absent if the rule applies to all agents. */
  readonly agent?: string;
}

const FILES = ['opencode.json', 'opencode.jsonc', '.opencode/opencode.json', '.opencode/opencode.jsonc'];

/** The agents that `opencode run` can use without any configuration. */
const AGENTS = ['build', 'general', 'explore'];

/** The frontmatter of an agent file, if it restricts something. */
const RESTRICTING_FRONTMATTER = /^---(?:(?!\n---).)*:\s*["']?(?:deny|ask|false)\b.*?\n---/gs;

/**
 * The deny and ask rules that the main checkout has and its worktree `cwd` lacks. They are read from the files, because
 * `opencode debug config` would run the plugins of the checkout and write into it.
 *
 * @throws SwarmError BAD_INPUT when such a rule is for one agent or has an exception, or a file cannot be read.
 */
export async function checkoutRules(cwd: string): Promise<readonly PermissionRule[]> {
  for (const directory of ['agent', 'agents']) {
    for (const agent of AGENTS)
      await requireInWorktree(cwd, `.opencode/${directory}/${agent}.md`, RESTRICTING_FRONTMATTER);
  }
  const rules: PermissionRule[] = [];
  for (const name of FILES) {
    const missing = await onlyInCheckout(cwd, name, restrictionsAt);
    if (missing.some(({ agent, hasException }) => hasException || agent !== undefined)) throw notInWorktree(cwd, name);
    rules.push(...missing);
  }
  return rules;
}

/**
 * Reads the deny and ask rules. `hasException` is set if a later rule allows a subset: without that allow rule, the
 * restriction would deny something that the user relies on.
 */
async function restrictionsAt(path: string): Promise<readonly (PermissionRule & { readonly hasException: boolean })[]> {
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
