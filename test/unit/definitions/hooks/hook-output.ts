import { describe, expect, test } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import type { AgentWithHooks } from '../../../support/agents/with-hooks.ts';
import { hook } from './hook-runs.ts';

/** Loads each agent file, runs its hooks and compares their output. */
export function hookOutputContract(agents: readonly AgentWithHooks[]): void {
  describe.each(agents)('the hooks of $name, as written', ({ path, word, pre, post }) => {
    test('pre prints one line for a task without the word', async () => {
      const { stdout, stderr, outcome } = await hook((await loadAgentFile(path)).hooks.pre, {
        context: { TASK: 'water the plants' },
      });
      expect({ stdout, stderr, outcome }).toEqual({
        stdout: `${pre[0]}water the plants\n`,
        stderr: '',
        outcome: 'succeeded',
      });
    });

    test('pre prints a second line for a task with the word', async () => {
      const task = `hold a ${word} now`;
      const { stdout } = await hook((await loadAgentFile(path)).hooks.pre, { context: { TASK: task } });
      expect(stdout).toBe(`${pre[0]}${task}\n${pre[1]}\n`);
    });

    test('post prints two lines', async () => {
      const { stdout, outcome } = await hook((await loadAgentFile(path)).hooks.post, {
        phase: 'post',
        context: { SUCCESS: 'true' },
      });
      expect({ stdout, outcome }).toEqual({ stdout: `${post.join('\n')}\n`, outcome: 'succeeded' });
    });
  });
}
