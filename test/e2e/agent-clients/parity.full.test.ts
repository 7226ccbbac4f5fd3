/** Compares Claude Code alone with the coder of a task. Each part of the setup leaves the mark `MARK-KIND:SOURCE`. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test, vi } from 'vitest';
import type { ApiRequest } from '../../support/anthropic-api/request.ts';
import { fails, says, text, use, wants } from '../../support/anthropic-api/script.ts';
import { type Step, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { openProject, type Project } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { markdown, markingServer, marksIn, runTask, withoutDocumented } from './comparison.ts';

const CLIENT = process.env.CLAUDE_CLIENT ?? 'claude';
const SOURCES = ['committed', 'ignored', 'user', 'plugin'] as const;
/** Directories that git ignores, each with a skill. The client alone does not offer these, so a run has no notice for them. */
const IGNORED_DIRECTORIES = ['ignoredtree', 'ignoredclone'];
type Source = (typeof SOURCES)[number];

/** The hook events that the scripted session causes. */
const CAUSED = `SessionStart InstructionsLoaded UserPromptSubmit PreToolUse PermissionRequest PostToolUse
  PostToolUseFailure PostToolBatch SubagentStart SubagentStop Stop SessionEnd`.split(/\s+/);
/** The hook events that a second session causes. It is slower, so it runs with only one style. */
const RARE = `UserPromptExpansion MessageDisplay CwdChanged TaskCreated TaskCompleted Elicitation ElicitationResult
  Notification ConfigChange FileChanged WorktreeCreate WorktreeRemove PreCompact PostCompact StopFailure`.split(/\s+/);
/** The remaining hook events, each with the reason why neither session can cause it. */
const NOT_CAUSED = {
  Setup: 'needs --init or --maintenance, which a task never gets',
  PermissionDenied: 'needs auto mode, and a refusal in the undocumented format of its classifier',
  TeammateIdle: 'needs an agent team, which needs an interactive session',
  DirectoryAdded: 'needs /add-dir or a control request of the SDK',
  PreModelSwitch: 'needs /model or a control request of the SDK',
  PostModelSwitch: 'follows a switch of the model',
};
const EVENTS = [...CAUSED, ...RARE, ...Object.keys(NOT_CAUSED)];

const hook = (command: string) => [{ hooks: [{ type: 'command', command }] }];
const nameIn = (source: Source, name: string): string => `${source === 'plugin' ? 'kit:' : ''}${source}-${name}`;

/** The files that each source has in its directory. Programs append their marks to `log`. */
function filesOf(source: Source, log: string): Files {
  const mark = (kind: string): string => `MARK-${kind}:${source}`;
  const wide = {
    description: 'Wide.',
    'allowed-tools': `Bash(sh mark.sh skill-permission:${source})`,
    hooks: { PreToolUse: hook(`echo ${mark('skill-hook')} >>${log}`) },
  };
  return {
    [`rules/${source}.md`]: mark('rule'),
    [`rules/${source}-web.md`]: markdown({ paths: ['web/**'] }, mark('path-rule')),
    [`skills/${source}-plain/SKILL.md`]: markdown({ description: mark('skill-offer') }, mark('skill')),
    [`skills/${source}-wide/SKILL.md`]: markdown(
      wide,
      `${mark('wide-skill')} !\`printf MARK-%s skill-command:${source}\``,
    ),
    [`commands/${source}-command.md`]: markdown({ description: mark('command-offer') }, mark('command')),
    [`agents/${source}.md`]: markdown({ name: source, description: mark('agent') }, 'Help.'),
    [`output-styles/${source}-style.md`]: markdown({ description: 'A style.' }, mark('style')),
    [`hooks/${source}.sh`]: `echo MARK-$1:${source} >>${log}
case $1 in
SessionStart) echo '{"hookSpecificOutput":{"hookEventName":"SessionStart","additionalContext":"${mark('SessionStart-context')}","watchPaths":["${log}.watched"]}}' ;;
WorktreeCreate) mkdir -p ${log}.tree; echo ${log}.tree ;;
UserPromptSubmit) echo MARK-$1-context:${source} ;;
Stop) grep -q '"stop_hook_active":true' || { echo ${mark('stop-feedback')} >&2; exit 2; } ;;
esac`,
  };
}

/** A repository and a home directory with a full setup. A session has one output style, which is that of `chosen`. */
function setUp(folder: string, chosen: Source) {
  const repository = new TestRepository('shop');
  const [{ top }, config, kit, log] = [
    repository,
    join(folder, 'claude'),
    join(folder, 'market/kit'),
    join(folder, 'log'),
  ];
  const directories = { committed: join(top, '.claude'), ignored: join(top, '.claude'), user: config, plugin: kit };
  for (const source of SOURCES) writeFiles(directories[source], filesOf(source, log));
  const hooks = (source: Source, directory = '$CLAUDE_PROJECT_DIR/.claude') => ({
    hooks: Object.fromEntries(EVENTS.map((event) => [event, hook(`sh "${directory}/hooks/${source}.sh" ${event}`)])),
  });
  const server = (source: string) => ({
    mcpServers: { [source]: markingServer(source, log) },
  });
  writeFiles(kit, {
    '../.claude-plugin/marketplace.json': {
      name: 'market',
      owner: { name: 't' },
      plugins: [{ name: 'kit', source: './kit' }],
    },
    '.claude-plugin/plugin.json': { name: 'kit' },
    'hooks/hooks.json': hooks('plugin', kit),
    '.mcp.json': server('plugin'),
  });
  writeFiles(config, {
    'CLAUDE.md': 'MARK-instructions:user',
    '.claude.json': { ...server('user'), projects: { [top]: { hasTrustDialogAccepted: true, ...server('local') } } },
    'settings.json': {
      ...hooks('user', config),
      permissions: { allow: ['Skill', 'mcp__user', 'EnterWorktree', 'ExitWorktree'] },
      env: { ENABLE_TOOL_SEARCH: 'false', CLAUDE_CODE_ENABLE_TASKS: '1', CLAUDE_CODE_ENABLE_TODO_TOOLS: '1' },
    },
    'plugins/known_marketplaces.json': {
      market: {
        source: { source: 'directory', path: join(kit, '..') },
        installLocation: join(kit, '..'),
        lastUpdated: '2026-01-01T00:00:00Z',
      },
    },
    'plugins/installed_plugins.json': { version: 2, plugins: { 'kit@market': [{ scope: 'user', installPath: kit }] } },
  });
  const hidden = chosen === 'ignored' ? '.mcp.json\n.claude\n' : '';
  writeFiles(top, {
    '.gitignore': `ignored*\n*.local.*\n*/CLAUDE.md\n${hidden}`,
    'CLAUDE.md': 'MARK-instructions:committed @committed.md @ignored.md',
    'committed.md': 'MARK-import:committed',
    'ignored.md': 'MARK-import:ignored',
    'CLAUDE.local.md': 'MARK-instructions:local',
    '.claude/CLAUDE.md': 'MARK-instructions:ignored',
    'web/CLAUDE.md': 'MARK-nested-instructions:ignored',
    'web/page.txt': 'A page.',
    'web/.claude/skills/nested/SKILL.md': markdown(
      { 'allowed-tools': 'Bash(true)' },
      'A skill.\n\nMARK-nested-skill:web',
    ),
    ...Object.fromEntries(
      IGNORED_DIRECTORIES.flatMap((name) => [
        [`${name}/page.txt`, 'A page.'],
        [
          `${name}/.claude/skills/${name}/SKILL.md`,
          markdown({ 'allowed-tools': 'Bash(true)' }, `MARK-nested-skill:${name}`),
        ],
      ]),
    ),
    'mark.sh': 'echo MARK-$1',
    '.mcp.json': server(hidden ? 'ignored' : 'committed'),
    '.claude/settings.json': hooks('committed'),
    '.claude/settings.local.json': {
      ...hooks('ignored'),
      enabledPlugins: { 'kit@market': true },
      outputStyle: nameIn(chosen, 'style'),
    },
  });
  repository.git('init', 'ignoredclone');
  repository.git('add', '--all');
  repository.git('commit', '--message=Set up');
  return { config, log, top };
}

const forAll = (call: (source: Source) => ReturnType<typeof use>) => () => wants(...SOURCES.map(call));
const TURNS = [
  () =>
    wants(
      ...['web', ...IGNORED_DIRECTORIES].map((name) => use('Read', { file_path: `${name}/page.txt` })),
      use('Bash', { command: 'ls missing' }),
      use('Bash', { command: 'sh mark.sh' }),
    ),
  () =>
    wants(
      use('Agent', { description: 'Help', prompt: 'Be a subagent.', subagent_type: 'user', run_in_background: false }),
    ),
  ...['plain', 'command', 'wide'].map((name) => forAll((source) => use('Skill', { skill: nameIn(source, name) }))),
  forAll((source) => use('Bash', { command: `sh mark.sh skill-permission:${source}` })),
  () => wants(...['nested', ...IGNORED_DIRECTORIES].map((skill) => use('Skill', { skill }))),
  () => wants(use('Write', { file_path: 'work.txt', content: 'work' })),
];

const RESULT = { status: 'done', summary: 'Done.', reason: '', commitMessage: 'Work', testChanges: '' };

function answer({ body: { messages, tools = [] } }: ApiRequest) {
  if (JSON.stringify(messages[0]).includes('Be a subagent.')) return says('Helped.');
  const turn = TURNS[messages.filter(({ role }) => role === 'assistant').length];
  return (
    turn?.() ??
    (tools.some(({ name }) => name === 'StructuredOutput') ? wants(use('StructuredOutput', RESULT)) : says('DONE'))
  );
}

function variablesFor(api: { readonly url: string }, config: string) {
  return {
    RAFT_MANAGER_CLAUDE: CLIENT,
    // In the sandbox every command is allowed, so a skill's permission would not show.
    RAFT_MANAGER_NO_SANDBOX: '1',
    CLAUDE_CONFIG_DIR: config,
    ANTHROPIC_BASE_URL: api.url,
    CLAUDE_CODE_OAUTH_TOKEN: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  };
}

function runAlone({ env }: Project, cwd: string, { prompt: input = 'Go.' } = {}) {
  return execa(CLIENT, ['-p', '--permission-mode=acceptEdits'], { cwd, env, extendEnv: false, input });
}

/** Returns a function that runs a session against `steps`, and lists the marks in its requests and its log. */
function markReader(project: Project, { config, log }: ReturnType<typeof setUp>, steps: readonly Step[]) {
  return async (session: () => Promise<unknown>): Promise<readonly string[]> => {
    const api = await startClaudeApi(steps, () => undefined);
    Object.assign(project.env, variablesFor(api, config));
    writeFileSync(log, '');
    await session();
    return marksIn(JSON.stringify(api.requests.map(({ body }) => body)) + readFileSync(log, 'utf8'));
  };
}

const MANUAL = { page: 'executors.md', heading: 'Your setup' };

test('a Stop hook that only the client can find sends the coder back', async () => {
  const [project, repository] = [openProject(), new TestRepository('shop')];
  repository.git('commit', '--allow-empty', '--message=Start');
  const [client, kit] = [join(project.folder, 'client'), join(project.folder, 'kit')];
  writeFiles(kit, {
    '.claude-plugin/plugin.json': { name: 'kit' },
    'hooks/hooks.json': { hooks: { Stop: hook('test -e news.txt || { echo MARK-news >&2; exit 2; }') } },
  });
  writeFileSync(client, `#!/bin/sh\nexec "${CLIENT}" --plugin-dir="${kit}" "$@"`, { mode: 0o755 });
  const write = wants(use('Write', { file_path: 'news.txt', content: 'news' }));
  const api = await startClaudeApi([wants(use('StructuredOutput', RESULT)), write, says('DONE')], () => undefined);
  Object.assign(project.env, variablesFor(api, join(project.folder, 'claude')), { RAFT_MANAGER_CLAUDE: client });
  await runTask(project, repository.top, { executor: 'claude-code' });
  const second = api.requests[1]?.body;
  expect(JSON.stringify(second?.messages)).toMatch(/"tool_use".*MARK-news/);
  expect(second?.tools?.map(({ name }) => name)).not.toContain('StructuredOutput');
  expect(repository.git('log', '--all', '--format=%s', '--', 'news.txt')).toContain('Work');
});

test.each(SOURCES)(
  'a coder differs from the client alone only as the manual says, with the %s style',
  async (chosen) => {
    const project = openProject();
    const setup = setUp(project.folder, chosen);
    const [{ top }, marksOf] = [setup, markReader(project, setup, Array(30).fill(answer))];
    const inTask = await marksOf(async () => {
      const stderr = await runTask(project, top, { executor: 'claude-code' });
      expect(
        stderr.match(/only the text of these skills|does not get these MCP servers|these subagents|these hooks/g),
      ).toHaveLength(4);
      expect(stderr).toMatch(/hooks of yours.*SubagentStop.*TaskCompleted.*WorktreeCreate/s);
      expect(stderr.includes('worktrees lack these MCP servers')).toBe(chosen === 'ignored');
    });
    const alone = await marksOf(() => runAlone(project, top));

    const kinds = [
      ...CAUSED,
      'stop-feedback',
      'skill',
      'wide-skill',
      'command',
      'skill-permission',
      'skill-hook',
      'skill-command',
    ];
    const expected = [
      ...SOURCES.flatMap((source) => kinds.map((kind) => `${kind}:${source}`)),
      ...['instructions', 'nested-instructions', 'import', 'rule', 'path-rule'].map((kind) => `${kind}:ignored`),
      `style:${chosen}`,
      'mcp-tools:plugin',
      'nested-skill:web',
    ];
    expect(expected.filter((mark) => !alone.includes(mark))).toEqual([]);
    expect(inTask).toEqual(withoutDocumented(MANUAL, alone));
  },
);

test('the rare hook events differ only as the manual says', async () => {
  const project = openProject();
  const setup = setUp(project.folder, 'user');
  const { config, log, top } = setup;
  const marksFor = (...events: string[]) => events.flatMap((event) => SOURCES.map((source) => `${event}:${source}`));
  const watched = [`${log}.watched`, join(config, 'settings.json')];
  writeFileSync(`${log}.watched`, '');
  const marksOf = markReader(project, setup, [
    wants(text('Starting.'), use('TaskCreate', { subject: 'Dig', description: 'Dig.' }), use('mcp__user__dig', {})),
    async () => {
      for (const file of watched) appendFileSync(file, '\n');
      await vi.waitFor(() => {
        for (const mark of marksFor('FileChanged', 'ConfigChange')) expect(readFileSync(log, 'utf8')).toContain(mark);
      }, 20_000);
      return wants(use('TaskUpdate', { taskId: '1', status: 'completed' }), use('Bash', { command: 'cd web' }));
    },
    wants(use('EnterWorktree', { name: 'side' })),
    // A full context makes the client ask for a summary.
    {
      ...wants(use('ExitWorktree', { action: 'remove', discard_changes: true })),
      usage: { input_tokens: 990_000, output_tokens: 5 },
    },
    says('<summary>Dug.</summary>'),
    // The server also rejects each request after the end of its script.
    fails(400, 'invalid_request_error'),
  ]);
  const prompt = '/user-command';
  const inTask = await marksOf(() => runTask(project, top, { executor: 'claude-code', prompt, exitsWith: 1 }));
  const alone = await marksOf(() => expect(runAlone(project, top, { prompt })).rejects.toThrow('400'));
  const isRare = (mark: string): boolean => RARE.some((event) => mark.startsWith(`${event}:`));
  expect(marksFor(...RARE).filter((mark) => !alone.includes(mark))).toEqual([]);
  expect(inTask.filter(isRare)).toEqual(withoutDocumented(MANUAL, alone.filter(isRare)));
});
