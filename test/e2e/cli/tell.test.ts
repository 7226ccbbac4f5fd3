import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { eventually, MAIN, ok, openProject } from '../../support/process/harness.ts';

test('an agent cannot speak for the user, who interrupts it and finds the message in the record', async () => {
  const forge = `${process.execPath} ${MAIN} task comment roses forged 2>refusal; touch started; sleep 1000`;
  const api = await startClaudeApi([wants(use('Bash', { command: forge })), says('DONE')]);
  const project = openProject({ ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-test' });
  project.write('gardener.md', '---\nname: gardener\ndescription: prunes roses\ntools: Bash\n---\nPrune.\n');
  project.write('tasks.json', JSON.stringify({ tasks: [{ id: 'roses', prompt: 'prune the roses' }] }));
  const run = project.start([
    'run',
    'tasks.json',
    '--executor=claude',
    '--agent-file=gardener.md',
    '--agents=1',
    '--json',
  ]);
  await eventually('the tool runs', async () => existsSync(join(project.folder, 'started')) || undefined);
  expect(project.read('refusal')).toContain('cannot send messages in the name of the user');

  expect(await ok(project, ['task', 'tell', 'roses', '--interrupt', '--as', 'ann', 'STOP, wrong file'])).toMatch(
    /roses is interrupted, and continues with the message$/,
  );
  const { tasks } = JSON.parse((await run.ended).stdout) as { tasks: TaskJson[] };
  expect(tasks).toMatchObject([{ state: 'completed', attempts: 1, messages: [{ by: 'ann', interrupt: true }] }]);
  expect(JSON.stringify(api.requests[1]?.body.messages.at(-1))).toContain('STOP, wrong file');
  expect(await ok(project, ['task', 'show', 'roses'])).toMatch(/message from ann, .*, delivered .*\n {2}STOP, wrong/);
  expect(await ok(project, ['task', 'logs', 'roses'])).toMatch(
    /interrupted by the user.*\(interrupt\): STOP, wrong file.*DONE/s,
  );
});
