import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, ok, openProject } from '../../support/process/harness.ts';

test('a run stops with the cause at its outage limit, and is resumed with another limit', async () => {
  const project = openProject();
  const path = (name: string): string => join(project.folder, name);
  project.write('agent.sh', `[ -e ${path('up')} ] || { echo "API Error: 529 busy" >&2; exit 1; }; echo DONE`);
  project.write('plan.yaml', 'outageLimit: 1s\nretries: 0\ntasks:\n- {id: a, prompt: work}\n');
  const executor = `exec: sh ${path('agent.sh')}`;
  const stopped = await project.run(['run', 'plan.yaml', '--agents', '1', '--executor', executor]);
  const cause = /reached the outage limit of 1 s while waiting out an outage \(model API\): .*529 busy/;
  expect(stopped).toMatchObject({ exitCode: 1, stdout: expect.stringMatching(cause) });
  expect(stopped.stdout).toMatch(/^outages: \S+ from \S+ \(model API: .*^next: raft-manager runs resume \S+\n$/ms);
  const listed = async () => JSON.parse(await ok(project, ['runs', 'list', '--json']))[0];
  expect(await listed()).toMatchObject({ state: 'interrupted', reason: expect.stringMatching(cause) });

  const resumed = project.start(['runs', 'resume', '--outage-limit', '1h']);
  await eventually('status to show the wait', async () =>
    /^waiting out an outage/m.test((await project.run(['status'])).stdout),
  );
  expect(await ok(project, ['runs', 'show', (await listed()).id])).toMatch(/^reason +waiting out an outage/m);
  project.write('up', '');
  expect(await resumed.ended).toMatchObject({ exitCode: 0 });
  expect(await listed()).not.toHaveProperty('reason');
  expect((await project.run(['status'])).stdout).toMatch(/^outages in run plan-\S+: \S+ from /m);
});
