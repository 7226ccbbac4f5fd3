import type { Finding } from './diagnostic.ts';
import { toolOf } from './tool-rule.ts';
import type { Fields } from './yaml-fields.ts';

/**
 * Reports where Claude Code reads an agent file differently from its author's intention. Checked with the clients
 * 2.1.351 and 2.1.355, which split the file at `/^---\s*\n([\s\S]*?)---\s*\n?/`.
 */

/**
 * The names of Claude Code's tools, from https://code.claude.com/docs/en/tools-reference on 2026-12-18, and those of
 * its earlier releases.
 */
const TOOLS: readonly string[] = [
  'Agent',
  'Artifact',
  'AskUserQuestion',
  'Bash',
  'BashOutput',
  'CronCreate',
  'CronDelete',
  'CronList',
  'Edit',
  'EnterPlanMode',
  'EnterWorktree',
  'ExitPlanMode',
  'ExitWorktree',
  'Glob',
  'Grep',
  'KillShell',
  'LS',
  'LSP',
  'ListMcpResourcesTool',
  'Monitor',
  'MultiEdit',
  'NotebookEdit',
  'NotebookRead',
  'PowerShell',
  'PushNotification',
  'Read',
  'ReadMcpResourceTool',
  'RemoteTrigger',
  'ScheduleWakeup',
  'SendMessage',
  'Skill',
  'SlashCommand',
  'Task',
  'TaskCreate',
  'TaskGet',
  'TaskList',
  'TaskOutput',
  'TaskStop',
  'TaskUpdate',
  'TeamCreate',
  'TeamDelete',
  'TodoRead',
  'TodoWrite',
  'ToolSearch',
  'WebFetch',
  'WebSearch',
  'Workflow',
  'Write',
];

/** Tools of the executor `claude`. */
const OWN_TOOLS: readonly string[] = ['swarm_status', 'task_submit', 'task_note', 'reserve_files', 'release_files'];

const KNOWN: ReadonlySet<string> = new Set([...TOOLS, ...OWN_TOOLS, '*']);
const BY_BARE_NAME: ReadonlyMap<string, string> = new Map(TOOLS.map((tool) => [bare(tool), tool]));

/** Normalises a name, to suggest the tool that `read_file`, `web-search` or `bash` stands for. */
function bare(name: string): string {
  return name.toLowerCase().replace(/[-_ ]|file$/g, '');
}

/** Whether a word such as `Bash(git:*)` names a tool that Claude Code can have. */
export function isTool(word: string): boolean {
  return TOOLS.includes(toolOf(word)) || word.startsWith('mcp__');
}

/** The tool that a denied `entry` means. The client ignores `bash`, which would leave the agent what its file denies. */
export function deniedTool(entry: string): string {
  const [name = ''] = entry.split('(', 1);
  return KNOWN.has(name) ? entry : (BY_BARE_NAME.get(bare(name)) ?? name) + entry.slice(name.length);
}

/** Reports entries of `tools` that have no effect. Tools of MCP servers cannot be checked. */
export function reportTools(fields: Fields, allowed: readonly string[]): void {
  const names = new Set(allowed.map(toolOf));
  const unknown = [...names].filter((name) => !KNOWN.has(name) && !name.startsWith('mcp__'));
  if (unknown.length === 0) return;
  const shown = unknown.slice(0, MAX_SHOWN).map((name) => `\`${name.slice(0, 60)}\``);
  const more = unknown.length > MAX_SHOWN ? ` and ${unknown.length - MAX_SHOWN} more` : '';
  const meant = unknown.slice(0, MAX_SHOWN).flatMap((name) => BY_BARE_NAME.get(bare(name)) ?? []);
  const message = `Claude Code has no tool named ${shown.join(', ')}${more}; this entry has no effect`;
  const hint = meant.length === 0 ? 'remove it, or specify a Claude Code tool' : `use ${meant.join(', ')}`;
  fields.report({ at: fields.valueAt('tools'), code: 'unknown-tool', message, hint });
}

const MAX_SHOWN = 5;

/** Reports keys that seem to restrict an agent but do not, and values that the client reads differently. */
export function reportKeys(fields: Fields, keys: Iterable<string>): void {
  const known = new Set(keys);
  const { values } = fields;
  for (const given of Object.keys(values)) {
    const lower = given.toLowerCase();
    // A missing `name` is reported elsewhere.
    if (given === lower || lower === 'name' || !known.has(lower) || lower in values) continue;
    const message = `Claude Code ignores \`${given}\`: keys are case-sensitive`;
    fields.report({ at: fields.keyAt(given), code: 'key-case', message, hint: `rename it to \`${lower}\`` });
  }
  const key = ['allowed-tools', 'allowedTools'].find((one) => one in values);
  if (key !== undefined) {
    fields.report({
      at: fields.keyAt(key),
      code: 'no-restriction',
      message: `\`${key}\` applies only to skills and commands: in an agent file, Claude Code ignores it and gives the agent all tools`,
      hint: 'use `tools` instead',
    });
  }
  for (const text of ['name', 'description']) reportText(fields, text);
}

/** Reports values such as `name: 2024`, which is a number, and text that is cut off by a comment. */
function reportText(fields: Fields, key: string): void {
  const rest = fields.restOfLine(key);
  if (/^(?:[-+]?[\d.]+(?:e[-+]?\d+)?|0x[\da-f]+|0o[0-7]+|true|false)$/i.test(rest)) {
    fields.report({
      at: fields.valueAt(key),
      code: 'not-text',
      message: `\`${key}: ${rest}\` is not a string in YAML; Claude Code does not load this agent`,
      hint: 'quote the value',
    });
  }
  const comment = /^[^"'|>#].*?[ \t](#.*)$/.exec(rest)?.[1];
  const value = fields.values[key];
  if (comment === undefined || typeof value !== 'string' || value.includes(comment)) return;
  fields.report({
    at: fields.valueAt(key),
    code: 'comment-value',
    message: `\`${key}\` ends before \`${comment.slice(0, 40)}\`: a \`#\` after a space starts a comment`,
    hint: 'quote the value',
  });
}

/** Reports a `---` inside a value, where the client ends the frontmatter. `text` follows the opening fence. */
export function fenceInside(text: string, origin: (offset: number) => number): Finding[] {
  const at = text.indexOf('---');
  if (at === -1) return [];
  const lost = [...text.slice(at).matchAll(/^([A-Za-z][\w-]*)[ \t]*:/gm)].map(([, key]) => `\`${key}\``);
  const unread = lost.length === 0 ? '' : ` and does not read ${lost.slice(0, 8).join(', ')}`;
  const tools = lost.includes('`tools`') ? '; without `tools` it gives the agent all tools' : '';
  const message = `Claude Code ends the frontmatter at this \`---\`${unread}${tools}`;
  const hint = 'remove the `---` from the value, or move the other keys above it';
  return [{ at: origin(at), code: 'fence-inside', message, hint }];
}
