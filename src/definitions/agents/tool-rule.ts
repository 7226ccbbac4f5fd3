/** The syntax of a tool rule, such as `Read` or `Bash(git *)`, in agent files and in settings. */

export interface ToolRule {
  readonly tool: string;
  /** The text in the parentheses; undefined if the rule does not end with parentheses. */
  readonly pattern: string | undefined;
}

export function parseRule(rule: string): ToolRule {
  const [name = ''] = rule.split('(', 1);
  const hasPattern = name !== rule && rule.endsWith(')');
  return { tool: name.trim(), pattern: hasPattern ? rule.slice(name.length + 1, -1).trim() : undefined };
}

/** The tool name of a rule, such as `Bash` for `Bash(git *)`. */
export function toolOf(rule: string): string {
  return parseRule(rule).tool;
}

/** The text in the parentheses of a rule; undefined when the rule covers the whole tool. */
export function patternOf(rule: string): string | undefined {
  const { pattern } = parseRule(rule);
  return pattern === '*' ? undefined : pattern;
}

/** The patterns of a `Bash` rule; `*` for the whole tool. */
export function commandsOf(rule: string): readonly string[] {
  const patterns = (patternOf(rule) ?? '*').split(',');
  return patterns.map((pattern) => pattern.trim()).filter((pattern) => pattern !== '');
}

/** Rewrites the older form of a command pattern, `git:*`, as `git *`. */
export function canonicalCommand(pattern: string): string {
  return pattern.replace(/:\*$/, ' *');
}

/**
 * Whether a rule closes its parentheses and ends with them, if it has any. `patternOf` reads `Bash(git *` as the whole
 * tool, which is safe only for a deny rule, so every reader of allow rules drops those that are not well formed.
 */
export function isWellFormed(rule: string): boolean {
  const unquoted = rule.replaceAll(/\\[()]|"[^"]*"|'[^']*'/g, '');
  return !rule.includes('(') || (rule.endsWith(')') && unquoted.split('(').length <= unquoted.split(')').length);
}
