import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { eventually, MAIN, moduleUrl, openProject, type Project } from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';

/** Keys of models, and what else a person's shell holds. None is named in any task. */
const SECRETS = {
  ANTHROPIC_API_KEY: 'sk-not-for-tasks',
  CLAUDE_CODE_OAUTH_TOKEN: 'oauth-not-for-tasks',
  RAFT_MANAGER_TOKEN: 'swarm-not-for-tasks',
  NODE_AUTH_TOKEN: 'npm-not-for-tasks',
  DATABASE_URL: 'db-not-for-tasks',
};

/** Writes the environment of its process and of its ancestors into a file, up to the first one that it cannot read. */
const LOOK = `
p=$$
while [ "$p" -gt 1 ] && cat "/proc/$p/environ" >/dev/null 2>&1; do
  echo "== $(tr '\\0' ' ' <"/proc/$p/cmdline")"
  tr '\\0' '\\n' <"/proc/$p/environ"
  p=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$p/status")
done >seen.draft
mv seen.draft seen.txt`;

const AGENT = `---\nname: looker\ndescription: d\nhooks:\n  pre: |${LOOK.replaceAll('\n', '\n    ')}\n---\n`;

describe('no process that starts a task has a key in its environment', () => {
  test.each<{ why: string; start: (project: Project) => Promise<unknown>; ancestor: RegExp }>([
    {
      why: 'a task of run',
      start: (project) => project.run(['run', project.write('t.json', tasks), '--agents', '1']),
      ancestor: / run /,
    },
    {
      why: 'a task of a swarm that an MCP server has started',
      async start(project) {
        const { call } = await connectMcp(project, { environment: SECRETS });
        await call('task_submit', { tasks: [{ run: LOOK }] });
      },
      ancestor: / node --swarm .* up --foreground .* mcp /s,
    },
    {
      why: 'a hook that is tried by hand',
      async start(project) {
        const file = project.write('looker.md', AGENT);
        await project.run(['trust', file]);
        await project.run(['hooks', 'run', file, 'pre']);
      },
      ancestor: / hooks run /,
    },
    {
      why: 'a hook of an agent of Claude Code',
      async start(project) {
        mkdirSync(join(project.folder, '.claude/agents'), { recursive: true });
        const file = project.write('.claude/agents/looker.md', AGENT);
        await project.run(['trust', file]);
        const event = {
          hook_event_name: 'PreToolUse',
          session_id: 's',
          cwd: project.folder,
          tool_name: 'Agent',
          tool_use_id: 't',
          tool_input: { subagent_type: 'looker', prompt: 'look' },
        };
        const env = {
          PATH: process.env.PATH,
          HOME: project.folder,
          CLAUDE_PROJECT_DIR: project.folder,
          RAFT_MANAGER_TRUST_DIR: join(project.folder, 'trust'),
          ...SECRETS,
        };
        spawnSync(process.execPath, [MAIN, 'hook'], {
          cwd: project.folder,
          env,
          input: JSON.stringify(event),
        });
      },
      ancestor: / hook /,
    },
  ])('$why', async ({ start, ancestor }) => {
    const project = openProject(SECRETS);
    await start(project);
    const seen = await eventually('what the task has seen', () => project.read('seen.txt') || undefined);
    expect(seen).toMatch(ancestor);
    expect(seen).toContain('PATH=');
    for (const secret of Object.values(SECRETS)) expect(seen).not.toContain(secret);
    await project.run(['down']);
  });
});

const tasks = JSON.stringify({ tasks: [{ id: 'look', run: LOOK }] });

test('the process itself goes on with all that it was given', () => {
  const program = `
    import { hideEnvironment } from '${moduleUrl('base/shell/own-environment.ts')}';
    import { readFileSync } from 'node:fs';
    import { execFileSync } from 'node:child_process';
    const before = { ...process.env };
    hideEnvironment();
    const after = { ...process.env };
    const same = JSON.stringify(Object.entries(before).sort()) === JSON.stringify(Object.entries(after).sort());
    const child = execFileSync('printenv', ['DATABASE_URL'], { encoding: 'utf8' }).trim();
    console.log(JSON.stringify({ same, child, seen: readFileSync('/proc/self/environ', 'latin1') }));`;
  const env = { PATH: process.env.PATH, EMPTY: '', UMLAUT: 'Schlüssel=ü', ...SECRETS };
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-'], {
    input: program,
    env,
    encoding: 'utf8',
  });
  const { same, child, seen } = JSON.parse(stdout);
  expect({ same, child }).toEqual({ same: true, child: SECRETS.DATABASE_URL });
  expect(seen).not.toMatch(/not-for-tasks|Schl/);
  expect(seen).toContain(`PATH=${process.env.PATH}`);
});
