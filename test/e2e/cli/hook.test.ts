import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { recorded } from '../../support/claude-code/playground.ts';
import { eventually, json, ok, openProject, ROOT } from '../../support/process/harness.ts';

const { hooks } = JSON.parse(readFileSync(join(ROOT, 'hooks/hooks.json'), 'utf8'));

/** The name that the swarm gives to the recorded session. */
const SESSION = 'claude-7bc84685';

test("the plugin's hooks tell a session which task it holds, and release the task when it ends", async () => {
  const project = openProject();
  const send = (event: string): string =>
    spawnSync('sh', ['-c', hooks[event][0].hooks[0].command], {
      cwd: project.folder,
      env: { ...project.env, CLAUDE_PLUGIN_ROOT: ROOT, CLAUDE_PROJECT_DIR: project.folder },
      input: JSON.stringify(recorded(event, { cwd: project.folder })),
      encoding: 'utf8',
    }).stdout;
  await ok(project, ['up', '--agents', '1']);
  await ok(project, ['task', 'add', 'roses', '--prompt', 'Prune the roses']);
  await ok(project, ['task', 'claim', 'roses', '--as', SESSION]);

  // A hook waits only a second or two for the swarm, so that it never delays a session.
  const answer = await eventually('the context of the session', () => {
    const output = send('SessionStart');
    return output.includes('Your claimed tasks') && JSON.parse(output);
  });
  expect(answer.hookSpecificOutput.additionalContext).toContain('Your claimed tasks: [{"id":"roses"');
  await eventually('the release of the task', async () => {
    send('SessionEnd');
    return (await json<{ state: string }>(project, ['task', 'show', 'roses'])).state === 'queued';
  });
});
