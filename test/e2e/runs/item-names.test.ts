import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { startBoard } from '../../support/board/client.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { BacklogProject } from '../../support/runs/backlog.ts';

const TITLES = { 101: 'Greet', 102: 'Wave', 103: 'Paint', 104: 'Welcome' };

/**
 * Every agent writes ids wherever it writes words. The planner numbers tickets by their position. It plans a task for each of the
 * first two items, asks about the third, and takes the fourth for a duplicate of the first.
 */
const AGENT = String.raw`const fs = require('fs'), prompt = fs.readFileSync(process.argv[2], 'utf8');
  const { RAFT_REVIEW_ID: review, TASK_ID: task = 'plan' } = process.env;
  if (task === 'plan') {
    const ids = [1, 2, 3, 4].map((at) => 'item-' + (prompt.includes('## item-101') ? 100 + at : at));
    const fates = [{ coveredBy: ['greet'] }, { coveredBy: ['wave'] },
      { coveredBy: [], outcome: { is: 'open', reason: 'The color of ' + ids[0] + '?' } },
      { coveredBy: [], outcome: { is: 'duplicate', of: ids[0], reason: 'It repeats ' + ids[0] + '.' } }];
    const criteria = ${JSON.stringify(Object.values(TITLES))}.map((text, at) => ({ id: ids[at], text, item: true, ...fates[at] }));
    const tasks = ['greet', 'wave'].map((id, at) => ({ id, title: 'Build ' + ids[at], prompt: 'Do ' + ids[at] + '.' }));
    console.log(JSON.stringify({ criteria, tasks, assumptions: [ids[1] + ' is polite.'] }));
  } else if (task.startsWith('check')) {
    const items = prompt.match(/(?<=^item: ).*/gm).map((line) => JSON.parse(line));
    const criteria = items.map(({ id, claim }) => ({ id, status: 'met', evidence: 'I tried ' + id + '.', outcome: { is: claim.is } }));
    console.log('VERDICT ' + review + ': ' + JSON.stringify({ criteria }));
  } else {
    const [, id, number] = /^items: .*?(item-(\d+))/m.exec(prompt);
    fs.writeFileSync(task + '.txt', 'x');
    console.log('I built ' + id + '.\nCONCERN: [behavior-change, low] ' + id + ' prints a line.\nDONE\nCOMMIT: Build it\n\nFixes #' + number);
  }`;

/** An id that is shown as the name of an item. Those within the ids of tasks and runs, such as `revert-item-1`, are not. */
const ID = /.*(?<![\w-])item-\d+(?![\w-]).*/g;

/** The texts in an answer of the board, without the fields that hold ids for its requests. */
const textsOf = (data: unknown): string =>
  JSON.stringify(data, (key, value) => (/^(?:id|item|of)$/.test(key) ? undefined : value), 1);

test.each([
  { night: 'issues', closed: ['Closes #101', 'Closes #102'] },
  { night: 'tickets', closed: [] },
])('every surface calls $night by their numbers, and commands accept those', async ({ closed, night }) => {
  const entries = Object.entries(TITLES);
  const backlog = new BacklogProject(entries.map(([number, title]) => ({ number: Number(number), title })));
  const { project, repository } = backlog;
  const file = project.write('BACKLOG.md', entries.map(([number, title]) => `## #${number} ${title}\n`).join(''));
  const source = night === 'issues' ? ['--label', 'ready'] : ['--from', file];
  const executor = `exec: node ${project.write('agent.cjs', AGENT)} {promptFile}`;
  const shown: string[] = [];
  const print = async (...args: readonly string[]): Promise<string> => {
    const { stderr, stdout } = await backlog.command(...args);
    shown.push(stderr + stdout);
    return stderr + stdout;
  };

  const flags = ['--executor', executor, '--verify', 'true', '--no-review', '--agents', '1', '--pr'];
  const ended = await print('plan', ...source, ...flags, '--run', '--yes');
  expect(ended).toMatch(/- #103: Paint \(open: The color of #101\?\).*1 needs you.*- #103 \(Paint\)/s);
  const { run } = await backlog.show();
  expect(ended).toContain(`\nrun ${run.id}: running\n`);
  expect(await print('runs', 'show')).toMatch(/\[duplicate of #101\] #104: Welcome/);
  expect(await print('status')).toContain('1 open item: #103');
  expect(await print('task', 'show', 'greet')).toContain('#101 prints a line');
  await Promise.all([print('task', 'show', 'check'), print('task', 'list'), print('runs', 'watch', run.id)]);
  for (const name of ['#101', '101', 'item-101'])
    expect(await print('task', 'diff', `${run.id}/${name}`)).toContain('greet.txt');
  expect(await print('task', 'revert', '#104')).toContain('is a duplicate of #101');
  expect(await print('task', 'diff', '105')).toContain(`items with commits: ${run.id}/101, ${run.id}/102`);

  const { body, headRefName, title: subject } = backlog.github.pull;
  const messages = repository.in(backlog.bare, 'log', '--format=%B', headRefName).replaceAll(/^Raft-.*/gm, '');
  shown.push(subject, body, messages);
  expect(body.match(/Closes #\d+/g) ?? []).toEqual(closed);
  expect(/#10\d/.test(subject + body + messages), 'GitHub links an issue').toBe(night === 'issues');

  const mcp = await connectMcp(project, { cwd: repository.top });
  shown.push(await mcp.text('run_status', { run: run.id }));
  const board = await startBoard(project, [], { cwd: repository.top });
  const { cards, foot } = await board.follow(`/api/runs/${run.id}/board`);
  expect(cards.get('greet')?.title).toBe('Build #101');
  const panels = await Promise.all([...cards.keys()].map((id) => board.ask(`/api/runs/${run.id}/tasks/${id}`)));
  shown.push(textsOf([foot, panels]));

  expect(await print('task', 'revert', `${run.id}/102`)).toContain(`reverted ${run.id}/#102 on`);
  await print('runs', 'show', run.id);
  const [, printed] = /raft-manager (task follow-up .*"ANSWER")/.exec(ended) ?? [];
  const pasted = execFileSync('bash', ['-c', `printf '%s\\n' ${printed}`], { encoding: 'utf8' })
    .trim()
    .split('\n');
  const [, followUp = ''] = /started run (\S+);/.exec(await print(...pasted)) ?? [];
  expect(await print('runs', 'watch', followUp)).toContain('1 of 1');
  await Promise.all([print('status'), print('runs', 'list')]);
  // The progress of planning echoes what the planner prints, which here is its answer in JSON.
  expect(
    shown
      .join('\n')
      .replace(/\{"criteria":.*/, '')
      .match(ID),
  ).toBeNull();
});
