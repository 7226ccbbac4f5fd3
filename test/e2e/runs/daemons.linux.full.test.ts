import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { endMarked, findMarked } from '#base/shell/processes.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { ownFolder } from '../../support/shell/playground.ts';

test('the daemon of a setup runs until its task is submitted, and none outlives the run', async () => {
  const project = openRepositoryProject();
  const env = { PIDS: join(ownFolder(), 'pids') };
  onTestFinished(() => endMarked(env));
  const setup = 'read -r pid < <(setsid sh -c \'echo $$; exec sleep 300\' 2>&-); echo "$pid" >>"$PIDS"';
  const directories = '"$(for pid in $(<"$PIDS"); do readlink "/proc/$pid/cwd" || true; done)"';
  // The base is verified while the first task works.
  const verify = `test ! -e a || test ${directories} = "$PWD"`;
  const tasks = [
    { id: 'a', env, run: `grep -Fx "$PWD" <<<${directories}; touch a` },
    { id: 'b', env, run: 'touch b; false', dependsOn: ['a'] },
  ];
  const plan = project.plan({ retries: 0, setup, tasks, verify });
  const { stdout } = await project.run(['run', plan, '--agents', '1', '--json']);
  expect(JSON.parse(stdout).tasks, stdout).toMatchObject([{ merged: true }, { state: 'failed' }]);
  expect(await findMarked(env)).toEqual([]);
});
