import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { packagedFile } from '#definitions/agents/roles.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { assignmentLines } from '#surfaces/cli/view/plan.ts';
import type { Execution } from '#work/executors/port.ts';
import { allowAgentFile } from '#work/executors/trust/file-trust.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';
import { narrowed } from '#work/executors/trust/narrowing.ts';
import { decideUnasked } from '#work/executors/trust/sandbox-trust.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { type TestRepository, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const FILE = '.claude/agents/migrations.md';
const fileWith = (keys: string, name = 'migrations') =>
  `---\nname: ${name}\ndescription: Writes ${name}.\n${keys}\n---\nBe reversible.\n`;

async function trust({ folder, top }: TestRepository, path = FILE) {
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(folder, 'trust'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const agent = await loadAgentFile(join(top, path));
  await openTrustStore().allow(agent.source);
  return agent;
}

test('a task gets its agent on the machine that trusts it, and waits for a person once the file has changed', async () => {
  const files = { [FILE]: fileWith('model: large\nhooks:\n  pre: echo "$AGENT_NAME $TASK_ID" >> "$HOME/hooks"') };
  const swarm = new WorktreeSwarm({
    agents: 2,
    machines: 'several',
    isShared: true,
    denied: 'WebFetch',
    files,
  });
  await trust(swarm.repository, `../clone-2/${FILE}`);
  const seen: Record<string, Execution> = {};
  const script: Script = (execution) => {
    seen[execution.taskId] = execution;
    write(execution.cwd, { [execution.taskId]: 'x' });
    return 'done';
  };
  const named = { agentName: 'migrations', retries: 0 };
  const { schema } = await swarm.work({ schema: script, page: script }, { schema: named });
  expect(schema).toMatchObject({ state: 'completed', failures: 0, attempts: 2, machine: 'host-agent-2' });
  expect(seen.schema).toMatchObject({ model: 'large', agent: { tools: { denied: ['WebFetch'] } } });
  expect(seen.schema?.agent.body).toMatch(/^# Coder.*Be reversible\.$/s);
  expect(seen.page).toMatchObject({ model: undefined, agent: { name: 'coder' } });
  expect(readFileSync(join(swarm.repository.folder, 'hooks'), 'utf8')).toBe('migrations schema\n');

  write(join(swarm.repository.folder, 'clone-2'), { [FILE]: fileWith('') });
  const { later } = await swarm.work({ later: script }, { later: named });
  expect(later).toMatchObject({ state: 'parked', reason: expect.stringContaining('raft-manager trust /') });
  expect(seen.later).toBeUndefined();

  write(join(swarm.repository.folder, 'clone-2'), { [FILE]: fileWith('hooks:\n  pre: exit 1') });
  await trust(swarm.repository, `../clone-2/${FILE}`);
  const { hooked } = await swarm.work({ hooked: script }, { hooked: named });
  expect(hooked).toMatchObject({ state: 'failed', reason: expect.stringMatching(/^pre hook: .*migrations\.md$/) });
});

test('a task with a guard waits for trust in it and for its script, and goes to the worker that can run it', async () => {
  const files = { [FILE]: fileWith('hooks: {PreToolUse: [{hooks: [{type: command, command: ./guard}]}]}') };
  const executors = ['codex', 'claude-code'];
  const swarm = new WorktreeSwarm({ agents: 2, machines: 'several', isShared: true, executors, files });
  await allowAgentFile(await trust(swarm.repository));
  const agent = await trust(swarm.repository, `../clone-2/${FILE}`);
  const script: Script = ({ agent: { hooks }, cwd }) => {
    expect(hooks.claudeCode).toHaveProperty('PreToolUse');
    write(cwd, { 'b.txt': 'b' });
    return 'done';
  };
  const named = { agentName: 'migrations', retries: 0 };
  const { early } = await swarm.work({ early: script }, { early: named });
  expect(early).toMatchObject({ state: 'parked', failures: 0, reason: expect.stringContaining('hooks.PreToolUse') });

  await allowAgentFile(agent);
  const { lacking } = await swarm.work({ lacking: script }, { lacking: named });
  expect(lacking).toMatchObject({ state: 'parked', code: 'AGENT_UNAVAILABLE', failures: 0 });

  write(swarm.repository.top, { '../clone-2/guard': 'exit 0' });
  const { schema } = await swarm.work({ schema: script }, { schema: named });
  expect(schema).toMatchObject({ state: 'completed', failures: 0, machine: 'host-agent-2' });
  expect(swarm.calls).toEqual(['schema']);
});

test('a named agent runs unlisted commands in the sandbox only if its worker may', async () => {
  const { repository } = new PlanningBench({ [FILE]: fileWith('sandbox: auto') });
  const named = await trust(repository);
  const isUnasked = async (role: 'coder' | 'raft-manager') =>
    decideUnasked(narrowed(await loadAgentFile(packagedFile(role)), named, 'worktree'), repository.top).unasked;
  expect([await isUnasked('coder'), await isUnasked('raft-manager')]).toEqual([true, false]);
});

test('a run is rejected for each agent that it cannot use, and says what of a file is not used', async () => {
  const bench = new PlanningBench({
    [FILE]: fileWith('verify: "false"\nexecutor: codex\ntools: Read, Edit, WebFetch'),
    '.claude/agents/docs.md': fileWith('', 'docs'),
    '.claude/agents/guarded.md': fileWith('sandbox: strict', 'guarded'),
  });
  await trust(bench.repository);
  await trust(bench.repository, '.claude/agents/guarded.md');
  const start = (...names: string[]) => {
    const plan = { workspace: 'worktree', tasks: names.map((agent) => ({ id: agent, agent, prompt: 'Do it.' })) };
    return planRun({ name: 'plan', plan }, { executor: 'exec: true' }, bench.context());
  };
  await expect(start('migration', 'docs', 'guarded')).rejects.toThrow(
    /^task migration: unknown agent .* did you mean `migrations`\?\ntask docs: .* is not trusted.*trust \S+docs\.md\ntask guarded: .*--sandbox strict$/,
  );
  expect((await start('migrations')).tasks).toMatchObject([{ agentName: 'migrations' }]);
  expect(bench.warnings.filter((text) => text.includes('`migrations`'))).toEqual([
    expect.stringContaining('`verify` of agent `migrations` is ignored'),
    expect.stringContaining('`executor` of agent `migrations` is ignored'),
    expect.stringContaining('`WebFetch` of agent `migrations` is not granted'),
  ]);
});

test('the start of a run names the guard that would park a later task', async () => {
  const bench = new PlanningBench({
    [FILE]: fileWith('hooks: {PreToolUse: [{hooks: [{type: command, command: make}]}]}'),
  });
  await allowAgentFile(await trust(bench.repository));
  const plan = { workspace: 'worktree', tasks: [{ id: 'a', agent: 'migrations', prompt: 'Do it.' }] };
  const context = bench.context();
  const environment = { ...context.environment, RAFT_MANAGER_CLAUDE: process.execPath };
  await planRun({ name: 'plan', plan }, { executor: 'claude-code' }, { ...context, environment });
  expect(bench.warnings).toContainEqual(expect.stringContaining('the PreToolUse guard runs `make`'));
});

test('the planner may assign only trusted agents, and a revision keeps or removes them', async () => {
  const bench = new PlanningBench({
    [FILE]: fileWith('model: large\nhooks:\n  pre: ./check'),
    '.claude/agents/docs.md': fileWith('', 'docs'),
  });
  const { source } = await trust(bench.repository);
  const answer = (agent?: string) => ({ tasks: [{ id: 'schema', prompt: 'Add it.', agent }] });
  const plan = await draftPlan(bench.request([answer('docs'), answer('migrations')]), bench.context());
  expect(bench.read('prompt-1')).toContain('\nagents: [{"name":"migrations","description":"Writes migrations."}]\n');
  expect(bench.read('prompt-2')).toContain('names `docs`, which is not a listed agent');
  expect(assignmentLines(plan)).toEqual([
    `agent     migrations for schema  (model large, from ${source.path})`,
    '          pre hook: ./check',
  ]);
  const revised = async (agent?: string) =>
    (await draftPlan({ ...bench.request([answer(agent)]), revise: { plan, text: 'Less' } }, bench.context())).tasks[0]
      ?.agent;
  expect([await revised(), await revised('')]).toEqual(['migrations', undefined]);
  expect(bench.read('prompt-1')).toContain('"agent":"migrations"');
});
