import { alternatives, matchesPath } from '#base/values/wildcard.ts';
import type { ToolRules } from '#definitions/agents/fields.ts';
import { parseRule, type ToolRule } from '#definitions/agents/tool-rule.ts';
import type { Execution } from '../port.ts';
import { type Autorun, containsName, foldPath } from './autorun.ts';
import { asksBeforeEdits, deniedRulesOf, SHELL_ONLY } from './restrictions.ts';
import { verifyPatterns } from './verify-command.ts';

/** How much of a tool an agent file allows. `some` allows only what matches one of the patterns. */
export type Grant =
  | { readonly kind: 'none' }
  | { readonly kind: 'all' }
  | { readonly kind: 'some'; readonly patterns: readonly string[] };

/** The tools of an agent file without `tools`. They can only read. */
const READ_ONLY: readonly string[] = ['Read', 'Grep', 'Glob'];

/** Tools that show file contents. Denying one of them for a path denies all of them. */
const READERS: readonly string[] = ['Read', 'Grep', 'Glob'];
const WRITERS: readonly string[] = ['Write', 'Edit'];

/**
 * The tool rules for a task. In a worktree, an agent without a tool list may also edit, unless its permission mode
 * requires approval, and an agent with a shell may run the task's `verify` command.
 */
export function rulesFor({ agent, worktree }: Pick<Execution, 'agent' | 'worktree'>): ToolRules {
  const { allowed } = agent.tools;
  const denied = deniedRulesOf(agent);
  if (worktree === undefined) return { allowed, denied };
  const defaults = asksBeforeEdits(agent) ? READ_ONLY : [...READ_ONLY, 'Write', 'Edit'];
  const check = verifyPatterns({ worktree }).map((pattern) => `Bash(${pattern})`);
  if (check.length === 0 && worktree.verify !== undefined) check.push(SHELL_ONLY);
  const hasShell = allowed === undefined || allowed.some((rule) => /^Bash\b/.test(rule));
  return { allowed: [...(allowed ?? defaults), ...(hasShell ? check : [])], denied };
}

/** The tool rules of an agent file. Tasks cannot change them. */
export class Permissions {
  readonly #allowed: readonly ToolRule[];
  readonly #denied: readonly ToolRule[];

  constructor({ allowed, denied }: ToolRules) {
    this.#allowed = (allowed ?? READ_ONLY).map(allowRuleOf);
    this.#denied = denied.map((rule) => parseRule(rule.trim()));
  }

  /** The names of all tools that the agent file requests. */
  get requested(): readonly string[] {
    return [...new Set(this.#allowed.map(({ tool }) => tool))];
  }

  grantOf(tool: string): Grant {
    if (this.isDenied(tool)) return { kind: 'none' };
    const rules = this.#allowed.filter((rule) => rule.tool === tool);
    if (rules.length === 0) return { kind: 'none' };
    const patterns = rules.flatMap(({ pattern }) => pattern ?? []);
    // An entry without a pattern allows the whole tool.
    return patterns.length < rules.length || patterns.includes('*') ? { kind: 'all' } : { kind: 'some', patterns };
  }

  /** Whether the tool is denied entirely: by a rule without a pattern, or with one that matches everything. */
  isDenied(tool: string): boolean {
    return this.#denied.some((rule) => rule.tool === tool && (rule.pattern ?? '*') === '*');
  }

  deniedPatterns(tool: string): readonly string[] {
    return this.#denied.flatMap((rule) => (rule.tool === tool ? (rule.pattern ?? []) : []));
  }

  /** Whether `tool` may use the file at `path`, relative to the workspace. */
  allowsPath(tool: string, path: string): boolean {
    const grant = this.grantOf(tool);
    if (grant.kind === 'none') return false;
    // A file that may not be read may not be changed either, because an edit shows its text.
    const related = WRITERS.includes(tool) ? [...WRITERS, ...READERS] : READERS;
    const isDenied = related.some((one) =>
      this.deniedPatterns(one).some((pattern) => matchesDenyPattern(pattern, path)),
    );
    return !isDenied && (grant.kind === 'all' || grant.patterns.some((pattern) => matchesAllowPattern(pattern, path)));
  }

  /** Whether a `Write` or `Edit` pattern matches `path` and explicitly contains one of the names of `autorun`. */
  allowsAutorun(autorun: Autorun, path: string): boolean {
    return this.#allowed.some(
      ({ tool, pattern }) =>
        pattern !== undefined &&
        WRITERS.includes(tool) &&
        matchesAllowPattern(pattern, path) &&
        alternatives(pattern).some((one) => containsName(autorun, foldPath(one))),
    );
  }
}

/** Parses an allow rule. A malformed one, such as `Bash(git *`, counts as the name of an unknown tool, and so allows nothing. */
function allowRuleOf(text: string): ToolRule {
  const rule = parseRule(text.trim());
  return rule.pattern !== undefined && /^[^)\s]+$/.test(rule.tool) ? rule : { tool: text.trim(), pattern: undefined };
}

/**
 * Whether the pattern of an allow rule matches `path`, a file below the workspace. Patterns for other locations
 * (`//etc`, `~/x`) match nothing.
 */
function matchesAllowPattern(pattern: string, path: string): boolean {
  if (/^(\/\/|~)/.test(pattern)) return false;
  return matchesPath(pattern.replace(/^\.?\//, ''), path);
}

/**
 * Whether the pattern of a deny rule matches `path`. It matches broadly: plain names at any depth, directories with
 * their contents, and any case.
 */
export function matchesDenyPattern(pattern: string, path: string): boolean {
  const plain = pattern.replace(/^(\.?\/+|~\/)/, '').toLowerCase();
  const lower = path.toLowerCase();
  return [plain, `${plain}/**`, `**/${plain}`, `**/${plain}/**`].some((one) => matchesPath(one, lower));
}
