import { expect, test } from 'vitest';
import { eventually, json, ok, openProject } from '../../support/process/harness.ts';

test('a task that was edited after an interrupt does not start again in its old form', async () => {
  const project = openProject();
  const planOf = (run: string) =>
    project.write('plan.json', JSON.stringify({ tasks: ['a', 'b'].map((id) => ({ id, run })) }));
  const first = project.start(['run', planOf('echo old >>ran; exec sleep 600'), '--agents', '2']);
  await eventually('both tasks to start', () => project.read('ran') === 'old\nold\n');
  first.signal('SIGKILL');
  await first.ended;
  expect(await ok(project, ['runs', 'show'])).not.toContain('running');

  planOf('echo new >>ran');
  expect(await json(project, ['run', '--resume'])).toMatchObject({ state: 'finished' });
  expect(project.read('ran')).toBe('old\nold\nnew\nnew\n');
});
