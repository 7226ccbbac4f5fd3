import { expect, test } from 'vitest';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';
import { openSwarm } from '../../surfaces/api/swarms.ts';

test.each([
  { why: 'the user named no agent', agents: () => undefined, shared: 'raft-manager', inWorktree: 'coder' },
  {
    why: 'the user named the default agent',
    agents: () => [DEFAULT_AGENT],
    shared: 'raft-manager',
    inWorktree: 'raft-manager',
  },
  { why: 'the user named another agent', agents: (own: string) => [own], shared: 'reader', inWorktree: 'reader' },
])('a task in a worktree runs with $inWorktree if $why', async ({ agents, inWorktree, shared }) => {
  const repository = new TestRepository();
  const worktree = { run: 'r1', base: repository.commit({ 'a.txt': 'a\n' }) };
  write(repository.folder, { 'reader.md': '---\nname: reader\ndescription: reads\ntools: Read\n---\nRead.\n' });
  const files = agents(`${repository.folder}/reader.md`);
  const { client } = await openSwarm({ workspace: repository.top, ...(files && { agents: files }) });
  const run = 'printf %s "$AGENT_NAME"';
  const tasks = [
    { id: 'a', run },
    { id: 'b', run, worktree },
  ] as TaskSpec[];
  await client.execute({ kind: 'submit', key: 'both', tasks });
  expect(await client.settled(['a', 'b'])).toMatchObject([{ output: shared }, { output: inWorktree }]);
});
