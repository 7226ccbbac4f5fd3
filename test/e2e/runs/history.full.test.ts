import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readTimeline, timelinePath } from '#base/state/timeline.ts';
import type { RunJson } from '#domain/run/run.ts';
import { openRun } from '#index.ts';
import type { FollowUp } from '#runs/act/follow-up.ts';
import type { TaskTranscript } from '#runs/inspect/transcript.ts';
import type { RunTiming } from '#views/timing.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { allGone, eventually, json, ok, openProject, type Project } from '../../support/process/harness.ts';
import { read, TestRepository } from '../../support/worktree/repository.ts';

interface Costs {
  readonly total: { readonly usage: { readonly turns: number } };
  readonly tasks: readonly { readonly task: string; readonly swarm: string; readonly runId: string | null }[];
}

const write = (file_path: string, content: string) => wants(use('Write', { file_path, content }));
const typesIn = ({ attempts }: TaskTranscript) =>
  attempts.flatMap(({ entries }) => entries.map(({ type }) => type)).filter((type) => type !== 'notice');

function transcriptsOf({ state }: Project): readonly string[] {
  const names = readdirSync(join(state, 'transcripts'), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => /\.(jsonl|conversation)$/.test(name)).map((name) => join(state, 'transcripts', name));
}

test('a landed run keeps its history, is followed up, and is counted once until after its deletion', async () => {
  const repository = new TestRepository();
  repository.commit({ 'README.md': 'roses\n' });
  let live: { readonly transcript: TaskTranscript; readonly costs: Costs } | undefined;
  const api = await startClaudeApi([
    write('draft.txt', 'one\n'),
    async () => {
      // The worker stores both in the background.
      live = await eventually('the first turn to be stored', async () => {
        const transcript = await json<TaskTranscript>(project, ['task', 'logs', 'prune']);
        const costs = await json<Costs>(project, ['cost']);
        return typesIn(transcript).includes('tool-result') && costs.total.usage.turns > 0 && { transcript, costs };
      });
      return says('Drafted.');
    },
    write('roses.txt', 'pruned\nred\n'),
    says('The roses are \u001B[2Jpruned.'),
    write('water.txt', 'done\n'),
    says('Watered.'),
  ]);
  const opened = openProject({ ANTHROPIC_API_KEY: 'sk-test', ANTHROPIC_BASE_URL: api.url });
  const project: Project = { ...opened, run: (args) => opened.run(args, { cwd: repository.top }) };
  const verify = 'test ! -f draft.txt -o -f roses.txt || { echo no roses; exit 1; }';
  const tasks = [{ id: 'prune', prompt: 'Prune the roses.' }];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', verify, into: 'main', tasks }));
  await ok(project, ['run', plan, '--agents', '1', '--executor', 'claude']);
  const [run] = await json<[RunJson]>(project, ['runs', 'list']);
  await allGone(project);
  expect(live && typesIn(live.transcript)).toEqual(['prompt', 'tool-call', 'tool-result']);
  expect(live?.costs.total.usage.turns).toBe(1);

  const commit = repository.git('rev-parse', 'main');
  expect(repository.git('for-each-ref', 'refs/heads/raft')).toBe('');
  repository.git('gc', '--quiet', '--prune=now');
  const diffstat = { files: 2, insertions: 3, deletions: 0 };
  expect(await json(project, ['runs', 'show', run.id])).toMatchObject({
    tasks: [{ summary: 'The roses are pruned.', diffstat, commit, verify: 'passed', costUsd: expect.any(Number) }],
  });
  const { timing } = await json<{ timing: RunTiming }>(project, ['runs', 'show', run.id]);
  expect(timing).toMatchObject({ path: ['prune'], elapsedMs: (run.endedAt ?? 0) - run.createdAt });
  expect(timing.partsMs.agent).toBeGreaterThan(0);
  expect(await (await openRun(run.id, { dir: project.state })).timing()).toEqual(timing);
  const activities = readTimeline(timelinePath(project.state, run.key)).map(({ activity }) => activity);
  expect(activities).toEqual(expect.arrayContaining(['host', 'worktree', 'work', 'batch', 'verify', 'returned']));
  const round = ['tool-call', 'tool-result', 'text', 'check'];
  expect(typesIn(await json(project, ['task', 'logs', 'prune']))).toEqual(['prompt', ...round, 'feedback', ...round]);
  const text = await ok(project, ['task', 'logs', `${run.id}/prune`]);
  expect(text).toMatch(/^attempt 1: .*^ {2}Prune the roses\..*^→ Write.*^← Write.*^ {2}no roses.*are pruned\./ms);
  expect(text).not.toContain('\u001B');
  expect(transcriptsOf(project).map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o600]);

  repository.commit({ 'later.txt': 'by the user\n' });
  const added = await json<FollowUp>(project, ['task', 'follow-up', 'prune', 'Water them.']);
  expect(added).toMatchObject({ isNewRun: true, taskId: `${added.runId}/prune-follow-up` });
  await allGone(project);
  expect(api.faults).toEqual([]);
  expect(JSON.stringify(api.requests[4]?.body.messages)).toMatch(/draft\.txt.*no roses.*Water them/);
  expect([read(repository.top, 'water.txt'), read(repository.top, 'later.txt')]).toEqual(['done\n', 'by the user\n']);
  expect(await json(project, ['runs', 'show', added.runId ?? ''])).toMatchObject({
    tasks: [{ summary: 'Watered.', diffstat: { files: 1 }, verify: 'passed' }],
  });

  const before = await json<Costs>(project, ['cost']);
  expect(before.total.usage.turns).toBe(6);
  expect(before.tasks).toMatchObject([{ task: 'prune', swarm: run.key, runId: run.id }, { task: 'prune-follow-up' }]);
  // As after a host that was killed.
  rmSync(join(project.state, 'costs'), { recursive: true });
  await ok(project, ['runs', 'delete', run.id]);
  expect(transcriptsOf(project).filter((path) => path.includes(run.key))).toEqual([]);
  expect(transcriptsOf(project)).toHaveLength(2);
  expect((await json<Costs>(project, ['cost'])).total).toEqual(before.total);
});

test('tasks without a run have transcripts of all attempts, and follow-ups that quote them', async () => {
  const project = openProject();
  await ok(project, ['up', '--agents', '1', '--executor', 'exec: tail -n 3 {promptFile}']);
  const flaky = 'echo attempt $TASK_ATTEMPT; test $TASK_ATTEMPT = 2';
  const tasks = [
    { id: 'flaky', run: flaky },
    { id: 'ask', prompt: 'Count the roses.', dependsOn: ['flaky'] },
  ];
  await ok(project, ['task', 'add', '--file', project.write('tasks.json', JSON.stringify({ tasks }))]);
  await ok(project, ['task', 'watch', 'ask']);
  expect(await ok(project, ['task', 'follow-up', 'ask', 'Count again.'])).toBe('ask-follow-up');
  await ok(project, ['task', 'watch', 'ask-follow-up']);
  await ok(project, ['down']);

  const { attempts } = await json<TaskTranscript>(project, ['task', 'logs', 'flaky']);
  expect(attempts).toMatchObject([
    { attempt: 1, outcome: 'failed', entries: [{ text: flaky }, { text: 'attempt 1\n' }, { text: 'exit code 1' }] },
    { attempt: 2, outcome: 'completed', entries: [{ type: 'command' }, { type: 'output', text: 'attempt 2\n' }] },
  ]);
  expect(await ok(project, ['task', 'logs', 'ask-follow-up'])).toMatch(/^output\n.*Count again.*Count the roses/m);

  rmSync(join(project.state, 'transcripts'), { recursive: true });
  const fallback = await ok(project, ['task', 'logs', 'flaky']);
  expect(fallback).toMatch(/ran on another machine.*showing the recorded output\n\noutput\n {2}attempt 2$/);
});

test('a follow-up resumes a run that needs review, and later starts from its unlanded result', async () => {
  const repository = new TestRepository();
  repository.commit({ 'README.md': 'roses\n' });
  const before = repository.state();
  const opened = openProject();
  const project: Project = { ...opened, run: (args) => opened.run(args, { cwd: repository.top }) };
  const tasks = [
    { id: 'prune', prompt: 'Prune the roses.' },
    { id: 'broken', run: 'false', retries: 0 },
  ];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', into: 'main', tasks }));
  const agent = `exec: sh ${project.write('agent.sh', 'echo "$TASK_ID" >> done.txt')}`;
  expect(await project.run(['run', plan, '--agents', '1', '--executor', agent])).toMatchObject({ exitCode: 1 });
  const [run] = await json<[RunJson]>(project, ['runs', 'list']);

  const added = await json<FollowUp>(project, ['task', 'follow-up', 'prune', 'Water them.']);
  expect(added).toEqual({ taskId: `${run.id}/prune-follow-up`, runId: run.id, isNewRun: false, warnings: [] });
  await allGone(project);
  expect(await json(project, ['runs', 'show', run.id])).toMatchObject({
    run: { state: 'needs-review' },
    tasks: [{ state: 'completed' }, { state: 'failed', attempts: 1 }, { state: 'completed' }],
  });

  await ok(project, ['runs', 'cancel', run.id]);
  const { runId } = await json<FollowUp>(project, ['task', 'follow-up', added.taskId, 'Feed them.', '--id', 'feed']);
  await allGone(project);
  expect(repository.git('show', `raft/${runId}/result:done.txt`)).toBe('prune\nprune-follow-up\nfeed');
  expect(repository.state()).toEqual(before);
});
