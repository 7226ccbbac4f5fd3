import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allGone, eventually, openProject } from '../../support/process/harness.ts';

const FILE = '.claude/agents/raft-manager.md';

function agentText(name: string, keys = ''): string {
  return `---\nname: ${name}\ndescription: Ours.\n${keys}\n---\nOur way.\n`;
}

test('an agent file that is dropped into a running swarm gets true messages', async () => {
  const project = openProject();
  const stderrOf = async (...args: string[]): Promise<string> => (await project.run(args)).stderr;
  const keys = 'capabilities: [leader_election]\nhooks:\n  pre: echo before';
  expect(await stderrOf('up', '--agents', '2', '--executor', 'exec: wc -c {promptFile}')).toBe('');
  mkdirSync(join(project.folder, '.claude/agents'), { recursive: true });
  project.write(FILE, agentText('raft-manager', keys));
  expect(await stderrOf('trust', '--json', FILE)).toContain('run "raft-manager up" again');
  expect(await stderrOf('up')).toContain('restarting the swarm');
  expect(await stderrOf('trust', FILE)).toBe('');

  const transcriptOf = async (id: string): Promise<string> => {
    await project.run(['task', 'add', id, '--prompt', 'Count.']);
    expect(await project.run(['task', 'watch', id])).toMatchObject({ exitCode: 0 });
    return (await project.run(['task', 'logs', id])).stdout;
  };
  expect(await transcriptOf('without-tools')).not.toContain('is not enforced');

  // The second task starts only once the watch has shown that it is connected.
  const watch = project.start(['task', 'watch']);
  await project.run(['task', 'add', 'first', '--run', 'until [ -e go ]; do echo waiting; sleep 0.1; done']);
  await eventually('the watch', () => watch.stdout().includes('waiting'));
  await project.run(['task', 'add', 'slow', '--run', 'echo work; until [ -e go ]; do sleep 0.1; done']);
  await eventually('the output', () => watch.stdout().includes('slow run | work'));
  expect(watch.stdout()).toMatch(/slow pre \| before.*slow run \| work/s);
  project.write('go', '');
  watch.signal('SIGINT');

  project.write(FILE, agentText('raft-manager', `${keys}\ntools: Bash`));
  expect(await stderrOf('trust', FILE)).toContain('run "raft-manager down" and "raft-manager up"');
  const builder = project.write('builder.md', agentText('builder', 'tools: Bash'));
  expect(await stderrOf('up', '--agent-file', builder, '--agent-file', FILE)).toContain(
    'members promote raft-manager-2',
  );
  expect(await transcriptOf('with-tools')).toContain('is not enforced');
  await project.run(['down']);
  await allGone(project);
});
