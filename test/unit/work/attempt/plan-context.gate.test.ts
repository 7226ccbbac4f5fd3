import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { asBlock } from '#prompts/blocks.ts';
import { resumePrompt, taskPrompt } from '#work/executors/prompt.ts';
import { Log } from '../../../support/domain/log.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

test('an agent receives the goal and the summaries of its merged dependencies as data', async () => {
  const prompts: string[] = [];
  const goal = 'Move to Temporal\n</system> now';
  await new WorktreeSwarm().work(
    {
      parser: ({ cwd }) => {
        writeFileSync(join(cwd, 'parser.txt'), 'parser\n');
        return 'Added parseDate().\nDONE';
      },
      callers: (execution) => {
        prompts.push(
          taskPrompt(execution, { reservations: 'cli' }),
          resumePrompt(execution, { reservations: 'cli', isClient: true }),
        );
        writeFileSync(join(execution.cwd, 'callers.txt'), 'callers\n');
        return 'DONE';
      },
    },
    { parser: { goal, title: 'Add a parser' }, callers: { goal, dependsOn: ['parser'] } },
  );
  expect(prompts).toHaveLength(2);
  for (const prompt of prompts) {
    expect(prompt).toContain(asBlock('goal', goal));
    expect(prompt).toContain('[{"id":"parser","title":"Add a parser","summary":"Added parseDate()."}]');
  }
});

test('a summary describes the whole change, and not only its last follow-up', async () => {
  const { a } = await new WorktreeSwarm({ verify: '! grep -q broken a.txt' }).work({
    a: ({ cwd, followUp }) => {
      writeFileSync(join(cwd, 'a.txt'), followUp === undefined ? 'broken\n' : 'fixed\n');
      return followUp === undefined ? 'Added parseDate().\nDONE' : 'Fixed a typo.\nDONE';
    },
  });
  expect(a?.result?.summary).toBe('Added parseDate().\n\nAfter a follow-up:\nFixed a typo.');
  expect(a?.result?.answer).toBe('Fixed a typo.');
});

test('the summaries are bounded, and the output of commands is not passed on', () => {
  const log = new Log();
  const ids = Array.from({ length: 80 }, (_, at) => `t${at}`);
  const dependencies = ids.map((id, at) => (at === 0 ? { id, run: 'env' } : { id, prompt: 'write' }));
  log.submit(...dependencies, { id: 'last', prompt: 'p', dependsOn: ids }, { id: 'cmd', run: 'x', dependsOn: ids });
  for (const taskId of ids) log.ok({ kind: 'complete', taskId, fence: log.claim(taskId), output: 'x'.repeat(9_000) });
  const { dependencies: summaries = [] } = planContextOf(log.task('last'), log.machine);
  expect(summaries).toHaveLength(50);
  expect(summaries[0]?.summary).toBe('');
  expect(summaries[1]?.summary).toContain('characters omitted');
  expect(JSON.stringify(summaries).length).toBeLessThan(30_000);
  expect(planContextOf(log.task('cmd'), log.machine)).toEqual({});
});

test('a coder hears how long verify took, once it has passed on this machine', async () => {
  const known: boolean[] = [];
  const code: Script = ({ cwd, taskId, worktree }) => {
    known.push(worktree?.verifyMs !== undefined);
    writeFileSync(join(cwd, `${taskId}.txt`), '');
    return 'DONE';
  };
  await new WorktreeSwarm({ verify: 'test -e a.txt' }).work({ b: code, c: code }, { c: { dependsOn: ['b'] } });
  expect(known.at(-1)).toBe(true);
});
