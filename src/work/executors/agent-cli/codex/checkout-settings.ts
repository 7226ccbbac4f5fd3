import { basename, join } from 'node:path';
import { notInWorktree, onlyInCheckout, requireInWorktree } from '../main-checkout.ts';
import { checkoutOf, filesIn, readSettingsFile, table } from '../settings-files.ts';
import { RESTRICTING_RULE } from './descriptor.ts';

const CONFIG = '.codex/config.toml';
const RULES = '.codex/rules';

/** Settings that only switch something off, so `--config` can repeat them. */
const SWITCH =
  /^((features\.\w+|tools\.\w+|agents\.enabled|allow_login_shell|sandbox_workspace_write\.network_access)=false|web_search="disabled"|sandbox_workspace_write\.exclude_\w+=true)$/;

/** Restrictions that `--config` would put in place of the user's own, or that refer to other settings of the file. */
const OTHER_RESTRICTION =
  /^(default_permissions="[^:]|permissions\.|shell_environment_policy\.(inherit="(core|none)"|include_only=|filters\..*="include")|(mcp_servers|apps|plugins)\..*(enabled=false|\.(en|dis)abled_tools=|approval_mode="prompt"))/;

/**
 * Values for `--config` that repeat the restrictions of a trusted project's main checkout in its worktree `cwd`.
 *
 * @throws SwarmError BAD_INPUT when the worktree lacks a restriction that no flag can express, or a file cannot be
 *   read.
 */
export async function checkoutOverrides(cwd: string): Promise<readonly string[]> {
  const checkout = await checkoutOf(cwd);
  if (checkout === undefined) return [];
  for (const path of await filesIn(join(checkout, RULES), '.rules')) {
    await requireInWorktree(cwd, join(RULES, basename(path)), RESTRICTING_RULE);
  }
  const missing = await onlyInCheckout(cwd, CONFIG, async (path) => assignmentsIn(await readSettingsFile(path)));
  if (missing.some((one) => OTHER_RESTRICTION.test(one))) throw notInWorktree(cwd, CONFIG);
  return missing.filter((one) => SWITCH.test(one));
}

/** Flattens settings to one `dotted.key=value` for each value. */
function assignmentsIn(settings: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.entries(settings).flatMap(([key, value]) => {
    const inner = table.parse(value);
    if (Object.keys(inner).length > 0) return assignmentsIn(inner).map((one) => `${key}.${one}`);
    return typeof value === 'bigint' ? [] : [`${key}=${JSON.stringify(value)}`];
  });
}
