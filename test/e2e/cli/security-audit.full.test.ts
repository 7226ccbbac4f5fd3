import { expect, test } from 'vitest';
import { allGone, eventually, openProject } from '../../support/process/harness.ts';
import { dialAs } from '../../support/transport/stranger.ts';

test('what strangers tried and operators did is told by the swarm, in a chain that can be checked', async () => {
  const project = openProject();
  await project.run(['up', '--agents', '1']);
  const { stdout } = await project.run(['status', '--json']);
  const [node] = JSON.parse(stdout).nodes as readonly { readonly id: string; readonly url: string }[];
  const { closed } = await dialAs(node?.url ?? '', '/client', '{"protocol":1,"token":"a guess"}');
  expect((await closed).code).toBe(4005);
  const audit = async (...more: readonly string[]) => await project.run(['security', 'audit', ...more]);
  const record = await eventually('the record', async () => {
    const records = (await audit('--json')).stdout
      .trim()
      .split('\n')
      .filter((line) => line !== '');
    return records.map((line) => JSON.parse(line)).find(({ kind }) => kind === 'refused-hello');
  });
  expect(record).toEqual({
    sequence: expect.any(Number),
    at: expect.any(Number),
    by: node?.id,
    subject: 'address loopback',
    kind: 'refused-hello',
    count: 1,
    detail: 'invalid hello: invalid field kind',
    prev: expect.stringMatching(/^[0-9a-f]{64}$/),
  });
  expect(await audit('--quarantine', 'off')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('off'),
  });
  const shown = await audit();
  expect(shown).toMatchObject({ exitCode: 0, stderr: '' });
  expect(shown.stdout).toMatch(/refused-hello +address loopback +1 +invalid hello: invalid field kind/);
  expect(shown.stdout).toMatch(/cli-\d+ +policy +swarm/);
  expect(shown.stdout + (await audit('--json')).stdout).not.toContain('a guess');
  const verified = await audit('--verify', '--json');
  expect([verified.exitCode, JSON.parse(verified.stdout)]).toEqual([
    0,
    { kind: 'whole', records: expect.any(Number), dropped: 0, head: expect.stringMatching(/^[0-9a-f]{64}$/) },
  ]);
  expect(await audit('--verify', '--follow')).toMatchObject({ exitCode: 2 });
  await project.run(['down']);
  await allGone(project);
});
