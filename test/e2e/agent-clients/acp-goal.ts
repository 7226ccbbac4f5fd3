import { join } from 'node:path';
import { expect } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { SHOP } from '../../support/guides/shop.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { type AcpAgent, installAgent, playGoal } from './acp-agents.ts';
import { startModelApi } from './model-api.ts';

const CHECKER = '---\nname: checker\ndescription: Tries the result.\ntools: Read, Bash(node *)\n---\nTry it.\n';

/** Runs a goal whose planner, coder, reviewer and tester are all `agent`, and checks that each did its part. */
export async function expectGoalToLand(agent: AcpAgent, sandbox: 'auto' | 'strict'): Promise<void> {
  const api = await startModelApi(agent.format, playGoal(agent));
  const settings = {
    auto: { executor: `acp: ${agent.command}`, tester: { agent: 'checker' } },
    strict: {
      executor: `acp: sh -c 'HOME=$TMPDIR exec ${agent.command}'`,
      sandbox,
      sandboxHosts: [new URL(api.url).host],
    },
  }[sandbox];
  const { folder, git, top } = TestRepository.withFiles({
    ...SHOP,
    '.claude/agents/checker.md': CHECKER,
    'raft-manager.yaml': JSON.stringify({ verify: 'npm test', agents: 1, ...settings }),
  });
  installAgent(agent, api, folder);
  const project = openProject({ PATH: `${join(folder, 'bin')}:${process.env.PATH}` });
  expect(await project.run(['trust', 'raft-manager.yaml'], { cwd: top })).toMatchObject({ exitCode: 0 });

  const args = ['plan', 'Print a receipt', '--review', '--run', '--yes', '--json'];
  const { exitCode, stderr, stdout } = await project.run(args, { cwd: top });
  expect(exitCode, `${stderr}${stdout}`).toBe(0);
  expect((JSON.parse(stdout) as { tasks: TaskJson[] }).tasks, stderr).toMatchObject([
    {
      id: 'receipt',
      state: 'completed',
      ...(sandbox === 'strict' && { secondPass: { state: 'done' } }),
      evidence: { reviews: [{ verdict: 'approve' }] },
    },
    { role: 'tester', state: 'completed', result: { check: { criteria: [{ id: 'receipt', status: 'met' }] } } },
  ]);
  expect(
    api.requests.some((body) => /(?:#|ℹ) pass \d/.test(body)),
    'the coder has run verify',
  ).toBe(true);
  expect(git('show', '--format=%s', '--name-only', 'main')).toBe('Print a receipt\n\nreceipt.js');

  const asked = api.requests.length;
  const checkup = await project.run(['doctor'], { cwd: top });
  expect([checkup.exitCode, api.requests.length], checkup.stdout).toEqual([0, asked]);
}
