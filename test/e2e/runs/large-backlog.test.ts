import { expect, test } from 'vitest';
import { BacklogProject } from '../../support/runs/backlog.ts';

/** 29 issues that are too large for log level 12. The first is a stranger's, and the third has a pasted log. */
const ISSUES = Array.from({ length: 29 }, (_, at) => ({
  number: at + 1,
  title: `Wish ${at + 1}`,
  body: `${'word '.repeat(2_400)}\nend-of-${at + 1}.`,
  ...(at === 0 && { login: 'stranger' }),
  ...(at === 2 && { comments: [['me', 'a line of the log\n'.repeat(5_000)]] }),
}));

/** Task `few` has the first two items, and `many` the rest. The tester finds item-2 unmet until it is repaired. */
const AGENT = `
  const fs = require('fs'), { AGENT_NAME, RAFT_REVIEW_ID, TASK_ID = 'plan' } = process.env;
  const prompt = fs.readFileSync(process.argv[2], 'utf8');
  // A tester that has started early is asked again about less.
  const file = __dirname + '/prompt-' + AGENT_NAME + '-' + TASK_ID;
  if (!fs.existsSync(file)) fs.writeFileSync(file, prompt);
  const verdict = (value) => console.log('VERDICT ' + RAFT_REVIEW_ID + ': ' + JSON.stringify(value));
  if (TASK_ID === 'plan') {
    fs.cpSync('raft-manager-issues/item-27.md', __dirname + '/issue-file');
    const ids = prompt.match(/(?<=## )item-\\d+/g);
    const criteria = ids.map((id, at) => ({ id, text: id, item: true, coveredBy: [at < 2 ? 'few' : 'many'] }));
    console.log(JSON.stringify({ criteria, tasks: ['few', 'many'].map((id) => ({ id, prompt: 'Do yours.' })) }));
  } else if (AGENT_NAME === 'planner') {
    console.log(JSON.stringify({ summary: 'Half.', tasks: [{ id: 'repair', prompt: 'Finish item-2.' }] }));
  } else if (AGENT_NAME === 'reviewer') verdict({ verdict: 'approve', summary: 'Fine.' });
  else if (AGENT_NAME === 'divider') console.log('I cannot.');
  else if (TASK_ID.startsWith('check')) {
    const ids = prompt.match(/(?<=^item: {"id":")[^"]+/gm);
    const statusOf = (id) => (id === 'item-2' && !fs.existsSync('repair') ? 'unmet' : 'met');
    verdict({ criteria: ids.map((id) => ({ id, status: statusOf(id), evidence: 'ran ls' })) });
  } else { fs.writeFileSync(TASK_ID, 'x'); console.log('DONE'); }`;

test('a large backlog is planned in part, each role reads only its issues, and one agent is two testers', async () => {
  const backlog = new BacklogProject(ISSUES);
  const { project } = backlog;
  const executor = `exec: node ${project.write('agent.cjs', AGENT)} {promptFile}`;
  const flags = ['--executor', executor, '--verify', 'true', '--review', '--run', '--yes', '--agents', '1'];

  const { exitCode, stderr, stdout } = await backlog.command('plan', '--label', 'ready', '--limit', '26', ...flags);

  expect(exitCode, stdout + stderr).toBe(0);
  expect(stderr).toContain('#3 has more than 64 KiB');
  expect(stderr).toContain('2 issues are left for the next night, because a plan takes at most 26 issues: #28, #29');
  expect(stdout).toContain('26 of 26 issues are done');
  expect(stdout).toContain('#2 and #3 share a commit.');
  expect((await backlog.command('runs', 'show')).stdout).toMatch(
    /share a commit\n.*few: #2, #3 could not be divided: the agent did not answer/,
  );
  expect(project.read('issue-file')).toContain('end-of-27.');
  const issuesOf = (call: string) =>
    project
      .read(`prompt-${call}`)
      .match(/(?<=end-of-)\d+/g)
      ?.join() ?? '';
  const calls = ['planner-plan', 'coder-few', 'reviewer-few', 'divider-few', 'tester-check-items-1'];
  expect(calls.map(issuesOf)).toEqual(['', '2,3', '2,3', '2,3', '2,3']);
  expect(['planner-replan', 'coder-repair', 'reviewer-repair'].map(issuesOf)).toEqual(['2', '2', '2']);
  expect(issuesOf('tester-check-items-2')).toBe(Array.from({ length: 24 }, (_, at) => at + 4).join());
});
