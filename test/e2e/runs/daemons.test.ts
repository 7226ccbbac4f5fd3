import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { endMarked, findMarked } from '../../../src/shell/processes.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { ownFolder } from '../../support/shell/playground.ts';

test('each task and each verify has only the daemon of its own setup, and none outlives the run', async () => {
  const project = openRepositoryProject();
  const env = { PIDS: join(ownFolder(), 'pids') };
  onTestFinished(() => endMarked(env));
  const setup = 'read -r pid < <(setsid sh -c \'echo $$; exec sleep 300\' 2>&-); echo "$pid" >>"$PIDS"';
  const verify = 'test "$(for pid in $(<"$PIDS"); do readlink "/proc/$pid/cwd" || true; done)" = "$PWD"';
  const tasks = [
    { id: 'a', env, run: `${verify}; touch a` },
    { id: 'b', env, run: 'touch b; false', dependsOn: ['a'] },
  ];
  const plan = project.plan({ retries: 0, setup, tasks, verify });
  const { stderr, stdout } = await project.run(['run', plan, '--agents', '1', '--json']);
  expect(JSON.parse(stdout).tasks, stderr).toMatchObject([{ merged: true }, { state: 'failed' }]);
  expect(await findMarked(env)).toEqual([]);
});
