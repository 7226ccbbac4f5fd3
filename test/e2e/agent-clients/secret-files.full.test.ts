/** Under `auto`, the tools that run outside every sandbox of commands find no secret of the user's checkout either. */
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { confinementOf } from '#work/executors/trust/task-confinement.ts';
import { addWorktree, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { startModelApi, type Turn } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE } from './scripted-clients.ts';

test.each([
  { ...CODEX, turns: (path: string) => [CODEX.run(`cat '${path}' ~/.npmrc`)] },
  {
    ...GEMINI,
    turns: (file_path: string) => [
      { calls: { read_file: { file_path } } },
      { calls: { grep_search: { pattern: 'PASSWORD', no_ignore: true } } },
    ],
  },
  {
    ...OPENCODE,
    turns: (filePath: string) => [
      { calls: { read: { filePath } } },
      { calls: { grep: { pattern: 'PASSWORD', include: '*' } } },
    ],
  },
])('$client.title shows a reading agent only the substitutes', async ({ client, configure, format, turns }) => {
  const top = ownFolder();
  const [home, checkout] = [join(top, 'home'), join(top, 'checkout')];
  writeFiles(checkout, { file: '' });
  addWorktree({ checkout, tree: join(top, 'tree') });
  writeFiles(checkout, { '.env': 'PASSWORD=made-up-secret', '[id]/secrets.yml': 'PASSWORD: made-up-secret' });
  writeFiles(home, { '.npmrc': '//registry.npmjs.org/:_authToken=made-up-secret' });
  mkdirSync(join(home, 'client'));
  const script: Turn[] = turns(join(checkout, '[id]/secrets.yml'));
  let last = '';
  const api = await startModelApi(format, async (body) => {
    last = body;
    return script.shift() ?? { says: 'done' };
  });
  const environment = { PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, HOME: home };
  const user = { ...environment, ...configure(api, join(home, 'client')) };
  const confinement = confinementOf({}, { environment: user, swarmRoot: join(top, 'state'), workspace: checkout });
  const agent = agentWith('tools: Read, Grep, Glob');
  const execution = executionOf({ agent, confinement, cwd: checkout, environment, prompt: 'look', timeoutMs: 180_000 });
  expect(await createClientExecutor(client, { environment: user }).execute(execution)).toMatchObject({
    outcome: 'completed',
  });
  expect(last).toContain('hides this file');
  expect(last).not.toContain('made-up-secret');
});
