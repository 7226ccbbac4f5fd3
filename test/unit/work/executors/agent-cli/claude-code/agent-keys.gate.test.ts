import { execSync } from 'node:child_process';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { agentKeys } from '#work/executors/agent-cli/claude-code/agent-keys.ts';
import { lendLocalMemory } from '#work/executors/agent-cli/claude-code/local-memory.ts';
import { hasPolicyStore } from '#work/executors/agent-cli/claude-code/policy-store.ts';
import { sessionSettings } from '#work/executors/agent-cli/claude-code/session-settings.ts';
import { setupNotices } from '#work/executors/agent-cli/claude-code/setup-notices.ts';
import {
  mayHaveStopHook,
  readStopFeedback,
  withStopFeedback,
} from '#work/executors/agent-cli/claude-code/stop-hooks.ts';
import { EarlierMessages } from '#work/executors/results/earlier-messages.ts';
import { runCheckout, writeFiles } from '../../../../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

/** A call without a worktree, whose agent has the guard `command`. */
function guardedCall(command: string, { settings = {}, variables = {} } = {}) {
  const cwd = ownFolder();
  writeFiles(cwd, { 'guard.sh': 'exit 2', '.claude/settings.json': JSON.stringify(settings) });
  const agent = agentWith(`hooks: ${JSON.stringify({ PreToolUse: [{ hooks: [{ type: 'command', command }] }] })}`);
  const environment = { HOME: join(cwd, 'home'), CLAUDE_CODE_MANAGED_SETTINGS_PATH: cwd, ...variables };
  const session = { kind: 'new' } as Parameters<typeof agentKeys>[0]['session'];
  return { environment, execution: executionOf({ agent, cwd }), processEnv: {}, session, tempDir: cwd };
}

test.each([
  { why: 'safe mode', variables: { CLAUDE_CODE_SAFE_MODE: '1' }, cause: /^CLAUDE_CODE_SAFE_MODE turns off/ },
  { why: 'bare mode', variables: { CLAUDE_CODE_SIMPLE: 'true' }, cause: /^CLAUDE_CODE_SIMPLE turns off/ },
  { why: 'a file', settings: { env: { CLAUDE_CODE_SIMPLE: 1 } }, cause: /^CLAUDE_CODE_SIMPLE in \S+settings.json/ },
])('a task does not start with its guard turned off: $why', async ({ cause, ...given }) => {
  await expect(agentKeys(guardedCall('./guard.sh', given))).rejects.toThrow(cause);
});

test.each([
  { why: 'a script', command: 'jq -r .a | grep -q b || ROLE=db sh guard.sh' },
  { why: 'builtins', command: 'f=$(cat); case "$f" in *.env*) echo no >&2; exit 2;; esac' },
  { why: 'a function', command: 'deny() { exit 2; }; command -v jq >/dev/null || deny' },
  { why: 'inline code', command: `python3 -c 'exit(2)' && bash -c 'git diff | xargs'` },
  { why: 'an installed tool', command: 'npx -y some-tool check && node_modules/.bin/lint' },
  { why: "the client's directory", command: `python3 "\${CLAUDE_CONFIG_DIR:-$HOME/.claude}/guard.py"` },
])('a task starts with a guard that it cannot change: $why', async ({ command }) => {
  expect((await agentKeys(guardedCall(command))).notices).toEqual([]);
});

test.each([
  { why: 'a missing script', command: './gone.sh', word: 'gone.sh' },
  { why: 'one in the home directory', command: 'node ~/gone.js', word: '~/gone.js' },
  { why: 'one with an absolute path', command: 'node /gone/guard.js', word: '/gone/guard.js' },
  { why: 'a variable', command: '"$GUARD"', word: '$GUARD' },
  { why: 'a runner', command: 'npm run guard', word: 'npm' },
  { why: 'any other program', command: `sh -c 'env A=b mise run guard'`, word: 'mise' },
  { why: 'a target with the name of a utility', command: 'bun run test', word: 'test' },
  { why: 'a module', command: 'python -m guard', word: 'guard' },
  { why: 'a file that inline code loads', command: `node -e "require('./g.js')"`, word: "require('./g.js')" },
  { why: 'an installed interpreter', command: 'npx tsx gone.ts', word: 'gone.ts' },
  { why: 'a tool that may run its argument', command: 'npx zx guard.sh', word: 'guard.sh' },
  { why: 'standard input', command: 'cat guard.sh | sh', word: 'sh' },
  { why: 'evaluated text', command: 'eval "$(cat guard.sh)"', word: 'eval' },
])('a task does not start with a guard that it could change or lack: $why', async ({ command, word }) => {
  await expect(agentKeys(guardedCall(command))).rejects.toThrow(`guard runs \`${word}\`, which cannot be read`);
});

test('a task cannot provide the script that a guard runs only if it exists', async () => {
  const call = guardedCall('[ -x ./gone.sh ] && ./gone.sh');
  expect((await agentKeys(call)).settings.permissions.deny).toContain(`Edit(/${call.execution.cwd}/gone.sh)`);
});

test("edits of a guard's script are denied, along with the paths that a sandbox hides", async () => {
  const call = guardedCall('sh guard.sh');
  const { cwd } = call.execution;
  const paths = { writable: [cwd], readOnly: [], unreadable: [join(cwd, '.claude')] };
  const execution = { ...call.execution, sandbox: { mode: 'auto', unasked: false, hosts: [], ...paths } as const };
  const { args } = await sessionSettings({ ...call, execution }, undefined, (await agentKeys(call)).settings);
  expect(args.join()).toContain(`"Edit(/${cwd}/guard.sh)"`);
  expect(args.join()).toContain(`"Edit(/${call.tempDir}/hook.sh)"`);
  expect(args.join()).toContain(`"Read(/${cwd}/.claude`);
});

const NOTE = '.claude/agent-memory-local/db/MEMORY.md';

test.each([
  { why: 'a task may rewrite a note', tasks: ['b\n'], kept: 'b\n' },
  { why: 'parallel tasks append', tasks: ['a\nb', 'a\nc\n'], kept: 'a\nb\nc\n' },
  { why: 'the user edits it meanwhile', user: 'é\na\n', tasks: ['a\nb\n'], kept: 'é\na\nb\n' },
  { why: 'an unchanged copy undoes nothing', user: 'u\n', tasks: ['a\n'], kept: 'u\n' },
  { why: 'a worker is killed', user: 'a\nu\n', tasks: ['a\nb\n'], isKilled: true, kept: 'a\nu\nb\n' },
])('no local note is lost: $why', ({ isKilled, kept, tasks, user }) => {
  const userDirectory = ownFolder();
  writeFiles(userDirectory, { [NOTE]: 'a\n' });
  const returns = tasks.map((text) => {
    const execution = executionOf({
      agent: agentWith('memory: local'),
      cwd: ownFolder(),
      worktree: { verify: 'true' },
    });
    const lend = () => lendLocalMemory(execution, { name: 'db', userDirectory });
    const giveBack = lend();
    writeFileSync(join(execution.cwd, NOTE), text);
    return isKilled ? () => lend()() : giveBack;
  });
  if (user !== undefined) writeFileSync(join(userDirectory, NOTE), user);
  for (const giveBack of returns) giveBack();
  expect(readFileSync(join(userDirectory, NOTE), 'utf8')).toBe(kept);
});

test.each([
  { why: 'frontmatter', text: '---\r\nname: a\r\n---\r\nBody', preface: /skills\/a\n\nBody\n/ },
  { why: 'none', text: 'Body\n', preface: /skills\/a\n\nBody\n/ },
  { why: 'a skill for the user only', text: '---\rdisable-model-invocation: true\r---\rBody', preface: /^$/ },
])('a skill is preloaded without its frontmatter: $why', async ({ preface, text }) => {
  const call = guardedCall('true');
  writeFiles(call.execution.cwd, { '.claude/skills/a/SKILL.md': text });
  const execution = { ...call.execution, agent: agentWith('skills: [a]') };
  expect((await agentKeys({ ...call, execution })).preface).toMatch(preface);
});

const KIT = 'home/.claude/skills/kit';
const MANIFEST = `${KIT}/.claude-plugin/plugin.json`;
const STOP = { hooks: { Stop: [{ hooks: [{ type: 'command', command: 'true' }] }] } };

function callWith(files: Parameters<typeof writeFiles>[1], keys = 'color: red') {
  const call = guardedCall('true');
  writeFiles(call.execution.cwd, { [MANIFEST]: { name: 'kit' } });
  writeFiles(call.execution.cwd, files);
  return { ...call, execution: { ...call.execution, agent: agentWith(keys) } };
}

test("a plugin's command is preloaded with the plugin's directories", async () => {
  const call = callWith(
    { [`${KIT}/commands/seed.md`]: `\${CLAUDE_PLUGIN_ROOT} \${CLAUDE_PLUGIN_DATA}` },
    'skills: [seed]',
  );
  expect((await agentKeys(call)).preface).toMatch(/skills\/kit \/\S+\/plugins\/data\/kit-skills-dir\n/);
});

test.each<{ why: string; files: Parameters<typeof writeFiles>[1]; is?: false }>([
  { why: 'the project', files: { '.claude/settings.local.json': STOP } },
  { why: 'the user', files: { 'home/.claude/settings.json': STOP } },
  { why: 'the administrator', files: { 'managed-settings.json': STOP } },
  { why: 'the server', files: { 'home/.claude/remote-settings.json': STOP } },
  { why: 'a policy helper', files: { 'managed-settings.json': { policyHelper: { path: '/policy' } } } },
  { why: "the server's policy helper", files: { 'home/.claude/remote-settings.json': { policyHelpers: {} } } },
  { why: 'a plugin', files: { [`${KIT}/hooks/hooks.json`]: STOP } },
  { why: 'a manifest', files: { [MANIFEST]: STOP } },
  { why: 'a file in a manifest', files: { [MANIFEST]: { hooks: ['./h.json'] }, [`${KIT}/h.json`]: STOP } },
  { why: 'nobody', files: { '.claude/settings.json': { hooks: { Stop: [] } } }, is: false },
])('a Stop hook of $why decides about structured output', async ({ files, is = true }) => {
  expect(await mayHaveStopHook(callWith(files))).toBe(is);
});

test.each([
  { why: "the device's profile", path: 'Library/Managed Preferences/com.anthropic.claudecode.plist' },
  { why: "a user's profile", path: 'Library/Managed Preferences/ann/com.anthropic.claudecode.plist' },
  { why: 'the registry of Windows', path: 'mnt/c/Windows/System32/reg.exe' },
  { why: 'a registry that does not answer', path: 'mnt/c/Windows/System32/reg.exe', script: 'kill $$' },
  { why: 'no registry without the key', path: 'mnt/c/Windows/System32/reg.exe', script: 'exit 1', is: false },
  { why: 'the files of Windows', path: 'mnt/c/Program Files/ClaudeCode/managed-settings.json' },
  { why: "no other program's profile", path: 'Library/Managed Preferences/com.apple.dock.plist', is: false },
])('a Stop hook may be hidden in $why', async ({ path, is = true, script = '' }) => {
  const root = ownFolder();
  writeFiles(root, { [path]: `#!/bin/sh\n${script}\n` });
  chmodSync(join(root, path), 0o755);
  expect(await hasPolicyStore(root)).toBe(is);
});

const BLOCKS = { decision: 'block', reason: 'Lint.' };
const ADDS = { hookSpecificOutput: { additionalContext: 'Lint.' } };

test.each([
  { why: 'blocks structured output', output: BLOCKS, status: 'done', is: 'Lint.' },
  { why: 'adds context to structured output', output: ADDS, status: 'done', is: 'Lint.' },
  { why: 'blocks an agent that waits for the user', output: BLOCKS, status: 'blocked', is: undefined },
  { why: 'is not counted by the client', output: BLOCKS, is: undefined },
  { why: 'keeps adding context', output: ADDS, is: undefined },
])('the end of a call whose Stop hook $why', ({ is, output, status }) => {
  const feedback = readStopFeedback({ hook_event: 'Stop', stdout: JSON.stringify(output) });
  const end = withStopFeedback(
    { kind: 'done', answer: '', structured: status && { status } },
    [feedback ?? []].flat(),
    new EarlierMessages(),
  );
  expect(end.kind === 'done' ? end.hookFeedback : end.next).toBe(is);
});

test.each([
  { keys: 'tools: Read', notices: [/lacks the tool Skill.*`a`$/, /MCP servers.*`db`$/] },
  { keys: 'tools: Skill, mcp__db__query', notices: [] },
  { keys: 'skills: [gone]', notices: [/`gone` is not preloaded/] },
])('the user is told what an agent with "$keys" lacks', async ({ keys, notices }) => {
  const files = { '.claude/commands/a.md': 'A', '.mcp.json': { mcpServers: { db: {}, 'raft-manager': {} } } };
  const { environment, execution } = callWith(files, keys);
  expect(await setupNotices(execution.agent, execution.cwd, environment)).toEqual(
    notices.map((one) => expect.stringMatching(one)),
  );
});

test('a task gets a hook that only the checkout has, and the draft of a plan does not', async () => {
  const hooks = { Stop: [{ hooks: [{ type: 'command', command: 'true' }] }] };
  const call = callWith({ '.claude/settings.json': { hooks } });
  const [userDirectory, cwd] = [call.execution.cwd, join(ownFolder(), 'tree')];
  const commit = 'git -c user.name=t -c user.email=t@example.com commit -qm a --allow-empty';
  execSync(`git init -q && ${commit} && git worktree add -q '${cwd}'`, { cwd: userDirectory });
  const checkout = runCheckout({ path: cwd, repository: userDirectory });
  const keysFor = (more) =>
    agentKeys({ ...call, execution: { ...call.execution, checkout, cwd, worktree: {}, ...more } });
  expect((await keysFor({ userDirectory })).settings.hooks).toEqual(hooks);
  expect((await keysFor({ userDirectory: undefined })).settings.hooks).toBeUndefined();
});

const ONLY_A = 'tools: Skill(a), Skill(built-in)';
const NO_BASH = '---\ndisallowed-tools: Bash\n---\n';

test.each([
  { why: 'has a command', b: '!`ls`', answer: /as text/, notice: /only the text.*`b`$/ },
  { why: 'names a file', b: '!`ls` @a.txt', answer: /Read them with your own tools/, notice: /only the text/ },
  {
    why: 'is too long',
    b: '!`ls` '.padEnd(50_000, 'x'),
    answer: /too long.*read all of \S+b\.md/,
    notice: /only the text/,
  },
  { why: 'removes tools', b: NO_BASH, answer: /not available/, notice: /disallowed-tools.*: `b`$/ },
  { why: 'does both', b: `${NO_BASH}!\`ls\``, answer: /not available/, notice: /disallowed-tools.*: `b`$/ },
  { why: 'is not listed', keys: ONLY_A, answer: /not available/ },
  { why: 'is not listed, and has a command', keys: ONLY_A, b: '!`ls`', answer: /not available/ },
  { why: 'is listed', keys: ONLY_A, skill: 'a', answer: /^$/ },
  { why: 'is listed and built in', keys: ONLY_A, skill: 'built-in', answer: /^$/ },
  { why: 'is only built in', keys: ONLY_A, skill: 'other', answer: /cannot load/ },
])('the answer and the notice for a skill that $why', async ({ answer, b = 'B', keys, notice, skill = 'b' }) => {
  const call = callWith({ '.claude/commands/a.md': 'A', '.claude/commands/b.md': b }, keys);
  const { files, settings } = await agentKeys(call);
  writeFiles(call.tempDir, files);
  const hooks = settings.hooks as { PreToolUse: [{ hooks: [{ command: string }] }] } | undefined;
  const input = JSON.stringify({ tool_input: { skill } });
  expect(hooks ? String(execSync(hooks.PreToolUse[0].hooks[0].command, { input })) : '').toMatch(answer);
  const notices = await setupNotices(call.execution.agent, call.execution.cwd, call.environment);
  expect(notices.join()).toMatch(notice ?? /do not list: `b`$/);
});

test('without hooks, an agent that lists single skills gets none', async () => {
  const call = callWith({ '.claude/settings.json': { disableAllHooks: true } }, ONLY_A);
  expect((await agentKeys(call)).settings).toMatchObject({ permissions: { deny: ['Skill'] } });
});

test.each([
  { file: '.claude/agents/db.md', notice: /subagents: `db`$/ },
  { file: `${KIT}/agents/db.md`, notice: /subagents: `db`$/ },
  { file: '.claude/agents/reviewer.md', notice: /^$/ },
])("a notice names only the user's own subagents: $file", async ({ file, notice }) => {
  const { environment, execution } = callWith({ [file]: 'Help.' }, 'tools: Skill');
  expect((await setupNotices(execution.agent, execution.cwd, environment)).join()).toMatch(notice);
});

const SETTINGS = '.claude/settings.json';
const NESTED = { 'web/.claude/skills/a/SKILL.md': '!`ls`' };
const SYNCED = {
  'home/.claude.json': { oauthAccount: { organizationUuid: 'o', accountUuid: 'u' } },
  'home/.claude/skills/synced/o_u/a/SKILL.md': '!`ls`',
};
const subagentHook = (command: string) => ({ [SETTINGS]: { hooks: { SubagentStop: [{ hooks: [{ command }] }] } } });

test.each<{ why: string; files: Parameters<typeof writeFiles>[1]; notice?: RegExp }>([
  { why: 'a nested skill', files: NESTED, notice: /only the text.*: `web:a`$/ },
  { why: 'one that git ignores', files: { ...NESTED, '.gitignore': '.claude/' }, notice: /`web:a`$/ },
  { why: 'one in an ignored directory', files: { ...NESTED, '.gitignore': 'web' } },
  { why: 'a synced skill', files: SYNCED, notice: /only the text.*: `anthropic-skills:a`$/ },
  { why: 'one that is turned off', files: { ...SYNCED, [SETTINGS]: { syncClaudeAiSkills: false } } },
  {
    why: 'built-in skills',
    files: { [SETTINGS]: { disableBundledSkills: false, permissions: { allow: ['Skill'] } } },
    notice: /built-in/,
  },
  { why: 'those that no one has asked for', files: { [SETTINGS]: { permissions: { allow: ['Skill'] } } } },
  { why: 'a hook for subagents', files: subagentHook('lint'), notice: /hooks of yours: `SubagentStop`$/ },
  { why: 'the hook of init', files: subagentHook('raft-manager hook') },
  { why: 'a managed server', files: { 'managed-mcp.json': { mcpServers: { db: {} } } }, notice: /`db`$/ },
  { why: 'a connector', files: { 'home/.claude.json': { claudeAiMcpEverConnected: ['db'] } }, notice: /`db`$/ },
])('the notice for $why', async ({ files, notice = /^$/ }) => {
  const { environment, execution } = callWith(files, 'tools: Skill');
  execSync('git init --quiet', { cwd: execution.cwd });
  expect((await setupNotices(execution.agent, execution.cwd, environment)).join()).toMatch(notice);
});

const WANTED = { disableBundledSkills: false };

test.each([
  { why: 'by default', keys: 'tools: Skill', isListed: false },
  { why: 'for an agent that names only skills of the project', keys: 'tools: Skill(a)', isListed: false },
  { why: 'for an agent that names one', keys: ONLY_A, isListed: true },
  { why: 'if the user asks for them', files: { 'home/.claude/settings.json': WANTED }, isListed: true },
  {
    why: 'if the project overrides that',
    files: { 'home/.claude/settings.json': WANTED, [SETTINGS]: { disableBundledSkills: true } },
    isListed: false,
  },
])('the built-in skills $why', async ({ files, isListed, keys }) => {
  const { settings } = await agentKeys(callWith({ '.claude/commands/a.md': 'A', ...files }, keys));
  expect(settings.disableBundledSkills).toBe(isListed ? undefined : true);
});

const consultation = { rules: [], message: 'Judge.' };
const [QUICK, SLOW] = [299_000, 300_000].map((verifyMs) => ({ verify: 'make test', verifyMs }));

test.each([
  { why: 'a planner or a reviewer', call: { consultation, worktree: {} }, ttl: '5m' },
  { why: 'a tester', call: { consultation, worktree: QUICK }, ttl: '5m' },
  { why: 'a tester of slow tests', call: { consultation, worktree: SLOW } },
  { why: 'an author before a second pass', call: { isBeforePass: true, worktree: { verify: 'make' } }, ttl: '5m' },
  { why: 'one with slow tests', call: { isBeforePass: true, worktree: SLOW } },
  { why: 'a coder that waits for the merge queue', call: { worktree: QUICK } },
  { why: 'a coder without tests', ttl: '5m' },
  { why: 'a user with the setting', files: { 'home/.claude/settings.json': { promptCacheTtl: '1h' } } },
  { why: 'a user with the variable', variables: { ENABLE_PROMPT_CACHING_1H: '1' } },
  { why: 'a project with the variable', files: { [SETTINGS]: { env: { ENABLE_PROMPT_CACHING_1H: '1' } } } },
  { why: 'an agent file with the key', keys: 'experimental: {cacheTtl: 1h}', ttl: '1h' },
])('the lifetime of the prompt cache for $why', async ({ call, files = {}, keys, ttl, variables }) => {
  const { environment, execution, ...rest } = callWith(files, keys);
  const changed = { environment: { ...environment, ...variables }, execution: { ...execution, ...call } };
  expect((await agentKeys({ ...rest, ...changed })).settings.promptCacheTtl).toBe(ttl);
});
