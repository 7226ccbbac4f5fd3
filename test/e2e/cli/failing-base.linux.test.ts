import { expect, test } from 'vitest';
import { openTerminal } from '../../support/cli/plan-terminal.ts';

test('in a terminal, the base is tried only after the confirmation, and its failure is a question', async () => {
  const { answer, plan, project, repository, screen } = openTerminal('--force --verify false');
  await answer(/Run this plan\?/, '');
  expect(screen()).not.toContain('trying');
  await answer(/^/, 'r\r');
  await answer(/trying your last commit[\s\S]*fails its checks[\s\S]*anyway\?/, '\r');
  expect(await plan.ended).toMatchObject({ exitCode: 1 });
  expect(screen()).toContain('nothing was started; the plan is in plan.yaml');
  expect([repository.git('branch', '--list', 'raft/*'), project.processes()]).toEqual(['', []]);
});
