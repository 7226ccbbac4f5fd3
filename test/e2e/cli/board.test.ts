import { expect, onTestFinished, test } from 'vitest';
import type { BoardMessage, Card, Foot, OpenedTask } from '../../../src/board/wire.ts';
import { jsonLines } from '../../support/board/json-lines.ts';
import { eventually, kill, openProject, type Project } from '../../support/process/harness.ts';
import { coordinatorOf, runFolder } from '../../support/process/swarm-view.ts';

/** A page that follows the board, and connects again when it has to. */
async function openPage(project: Project) {
  const command = project.start(['board', '--json']);
  await eventually('the link', () => command.stdout().endsWith('\n'));
  const { link } = JSON.parse(command.stdout()) as { link: string };
  const [origin = '', token = ''] = link.split('/#');
  const init = { headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' } };
  const cards = new Map<string, Card>();
  const seen: { foot?: Foot } = {};
  const gone = new AbortController();
  onTestFinished(() => gone.abort());
  const { body } = await fetch(`${origin}/api/board`, { ...init, signal: gone.signal });
  const follow = async (): Promise<void> => {
    for await (const message of jsonLines<BoardMessage>(body)) {
      if ('foot' in message) seen.foot = message.foot;
      const changed = 'cards' in message ? message.cards : 'changed' in message ? message.changed : [];
      for (const card of changed) cards.set(card.id, card);
    }
  };
  follow().catch(() => undefined);
  const ask = async <T>(path: string, sent?: object): Promise<T> => {
    const more = sent === undefined ? {} : { method: 'POST', body: JSON.stringify(sent) };
    return (await (await fetch(`${origin}${path}`, { ...init, ...more })).json()) as T;
  };
  return { ask, cards, command, seen };
}

test('the board follows a run through the loss of its coordinator to its end', async () => {
  const project = openProject();
  const wait = (name: string): string => `until [ -e ${project.folder}/${name} ]; do sleep 0.05; done`;
  const tasks = [
    `{ id: a, run: 'echo begun; ${wait('go')}; echo over' }`,
    `{ id: b, run: 'test -e ${project.folder}/mended', retries: 0 }`,
  ];
  const run = project.start(['run', project.write('plan.yaml', `tasks:\n  - ${tasks.join('\n  - ')}\n`), '--json']);
  const folder = await runFolder(project);
  const before = await coordinatorOf(folder);
  const { ask, cards, command, seen } = await openPage(project);
  await eventually('the task at work', () => cards.get('a')?.activity === 'begun');
  await eventually('the other task to fail', () => cards.get('b')?.column === 'needs-you');

  kill(before.pid, 'SIGKILL');
  // The killed instance can win the election after its restart.
  await eventually('the next coordinator', async () => {
    const { id } = await coordinatorOf(folder, before);
    return seen.foot?.coordinator === id;
  });
  expect(cards.get('b')).toMatchObject({ column: 'needs-you', reason: 'exit code 1', choices: ['retry'] });
  project.write('mended', '');
  expect(await ask('/api/tasks/b/decide', { choice: 'retry' })).toMatchObject({ id: 'b' });
  project.write('go', '');

  expect(await run.ended).toMatchObject({ exitCode: 0 });
  await eventually('the end', () => seen.foot?.ended === 'the run has ended: 2 completed');
  expect([...cards.values()]).toMatchObject([
    { id: 'a', column: 'done', choices: [] },
    { id: 'b', column: 'done', choices: [] },
  ]);
  expect(await ask<OpenedTask>('/api/tasks/a')).toMatchObject({
    run: expect.stringContaining('echo begun'),
    result: expect.stringContaining('over'),
  });
  expect(await ask('/api/tasks', { title: 'more', run: 'true' })).toMatchObject({ code: 'STOPPED' });
  command.signal('SIGINT');
  expect(await command.ended).toMatchObject({ exitCode: 0, stderr: '' });
});
