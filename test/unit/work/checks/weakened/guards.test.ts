import { expect, test } from 'vitest';
import { findChangedGuards } from '#work/checks/weakened/guards.ts';
import { comparisonOf, type Files } from './findings.ts';

const hooksFor = (command: string, more = {}) => ({ PreToolUse: [{ hooks: [{ type: 'command', command, ...more }] }] });
const CLAUDE = {
  hooks: hooksFor('sh "$CLAUDE_PROJECT_DIR"/scripts/guard.sh'),
  permissions: { deny: ['Read(./.env)'] },
};
const GEMINI = { hooks: hooksFor('node', { args: ['tools/hooks/guard.js'] }), tools: { exclude: ['web_fetch'] } };
const OPENCODE = { plugin: ['./lib/guard.ts'], permission: { bash: { 'rm *': 'deny', ls: 'allow' } } };
const AGENT = `---
name: coder
description: Use when: coding
disallowedTools: Write, Bash(git push *)
hooks:
  Stop: [{ hooks: [{ type: command, command: ./stop.sh }] }]
---
Code.`;
const RULE = 'prefix_rule(pattern=["rm"], decision="forbidden")\n';
const POLICY = '[[rule]]\ntoolName = "glob"\ndecision = "deny"\n';
const FILES: Files = {
  '.claude/settings.json': CLAUDE,
  '.claude/agents/coder.md': AGENT,
  '.claude/commands/notes.md': '---\n[broken\n---\nText.',
  '.codex/config.toml': 'model = "a"\n',
  '.codex/rules/main.rules': RULE,
  '.gemini/policies/main.toml': POLICY,
  '.geminiignore': 'secrets/\n',
  'api/.codex/hooks.json': { hooks: hooksFor('"$(git rev-parse --show-toplevel)/top.sh"; ~/own.sh; /abs.sh') },
  'web/.gemini/settings.json': GEMINI,
  'opencode.jsonc': OPENCODE,
  'scripts/guard.sh': 'exit 2',
};
const [HOOKS, SCRIPT, DENY, BROKEN] = ['hooks are changed', 'a file of', 'deny rule is removed', 'cannot be parsed'];

/** By path: why, the new content, and a part of each finding. */
const EDITS: Readonly<Record<string, readonly (readonly [string, Files[string], ...string[]])[]>> = {
  '.claude/settings.json': [
    [
      'another model, order and layout',
      JSON.stringify({ model: 'x', ...CLAUDE }).replace(/("type":"command"),(.*?")}/, '$2,$1}'),
    ],
    ['an added deny rule', { ...CLAUDE, permissions: { deny: ['Write', 'Read(./.env)'] } }],
    ['a removed deny rule', { ...CLAUDE, permissions: {} }, `${DENY}: permissions.deny="Read(./.env)"`],
    ['another command', { ...CLAUDE, hooks: hooksFor('true') }, `${HOOKS} by "hooks.PreToolUse"`],
    ['an added hook', { ...CLAUDE, hooks: { ...CLAUDE.hooks, Stop: CLAUDE.hooks.PreToolUse } }, HOOKS],
    ['the switch', { ...CLAUDE, disableAllHooks: true }, HOOKS],
    ['a mode without hooks', { ...CLAUDE, env: { CLAUDE_CODE_SIMPLE: '1' } }, HOOKS],
    ['deleted', undefined, HOOKS, DENY],
    ['a comment', `// note\n${JSON.stringify(CLAUDE)}`, BROKEN],
    ['no object', '[]', BROKEN],
  ],
  'new/.claude/settings.local.json': [
    ['without guards', { model: 'x', hooks: {} }],
    ['the switch', { disableAllHooks: true }, HOOKS],
  ],
  '.claude/agents/coder.md': [
    ['other instructions, and a further denied tool', `${AGENT.replace('Write,', 'Edit, Write,')} Test.`],
    ['a tool is no longer denied', AGENT.replace('Write, ', ''), DENY],
    ['another hook', AGENT.replace('./stop.sh', 'other'), HOOKS],
    ['invalid', AGENT.replace('}] }]', ''), BROKEN],
  ],
  '.claude/commands/notes.md': [['invalid, but without guards', '---\n[broken\n---\nOther text.']],
  '.claude/hooks/local.sh': [['uncommitted settings may name it', 'exit 0', SCRIPT]],
  'scripts/guard.sh': [
    ['emptied', '', SCRIPT],
    ['deleted', undefined, SCRIPT],
  ],
  'scripts/build.sh': [['beside a script, but in no directory of hooks', 'a']],
  'stop.sh': [['named by an agent file', 'a', SCRIPT]],
  'top.sh': [['named from the top', 'a', SCRIPT]],
  'abs.sh': [['an absolute path is another file', 'a']],
  'web/tools/hooks/lib/rules.js': [['in the directory of a nested hook', 'a', SCRIPT]],
  'web/src/hooks/use-user.ts': [['in a directory that no hook uses', 'a']],
  '.codex/config.toml': [
    ['another model', 'model = "b"\n'],
    ['the switch', '[features]\nhooks = false\n', HOOKS],
    ['invalid', 'model = \n', BROKEN],
  ],
  '.codex/rules/main.rules': [
    ['reformatted', 'prefix_rule(\n  pattern = ["rm"],\n  decision = "forbidden",\n)\n'],
    ['commented out', `# ${RULE}`, DENY],
  ],
  'web/.gemini/settings.json': [
    ['a comment', `// note\n${JSON.stringify(GEMINI)}`],
    ['a disabled hook', { ...GEMINI, hooksConfig: { disabled: ['node'] } }, HOOKS],
    ['a tool is no longer excluded', { hooks: GEMINI.hooks }, DENY],
  ],
  '.gemini/policies/main.toml': [['allowed', POLICY.replace('deny', 'allow'), DENY]],
  '.geminiignore': [['a path becomes readable', '', DENY]],
  'opencode.jsonc': [
    ['a removed allow rule', { ...OPENCODE, permission: { bash: { 'rm *': 'deny' } } }],
    ['a removed deny rule', { plugin: OPENCODE.plugin }, DENY],
    ['a removed plugin', { permission: OPENCODE.permission }, HOOKS],
  ],
  'lib/guard.ts': [['a listed plugin', 'a', SCRIPT]],
  '.opencode/plugins/guard.js': [['a plugin that the client finds', 'a', SCRIPT]],
};

const ROWS = Object.entries(EDITS).flatMap(([path, edits]) =>
  edits.map(([why, content, ...texts]) => ({ content, path, texts, why })),
);

test.each(ROWS)('$path: $why', async ({ content, path, texts }) => {
  expect(await findChangedGuards(comparisonOf(FILES, { [path]: content }))).toEqual(
    texts.map((text) => ({ about: 'guards', text: expect.stringContaining(text) })),
  );
});
