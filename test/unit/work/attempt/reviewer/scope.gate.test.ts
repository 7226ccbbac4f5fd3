import { expect, test } from 'vitest';
import { packagedFile } from '#definitions/agents/roles.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const PACKAGED = read(packagedFile('reviewer'));

/** A task whose second pass removes the author's test, and whose reviewer escalates. */
async function reviewAfterPass(agentFile?: string) {
  const swarm = new WorktreeSwarm({
    secondPass: true,
    executors: ['claude-code'],
    review: { when: 'findings' },
  });
  if (agentFile) write(swarm.repository.top, { '.claude/agents/reviewer.md': agentFile });
  const [prompts, wholeDiffs]: [string[], string[]] = [[], []];
  const script: Script = ({ agent, consultation, cwd, history }, round) => {
    if (consultation) {
      prompts.push(`${agent.body}\n${consultation.message}`);
      for (const [prefix] of consultation.message.matchAll(/\/\S+-all(?=-N)/g))
        wholeDiffs.push(read(`${prefix}-1.txt`));
      return { structured: { verdict: 'escalate', summary: 'unclear' } };
    }
    history?.record({ type: 'tool-call', id: '1', name: 'Bash', input: { command: 'run' } });
    history?.record({ type: 'tool-result', id: '1', text: '', isError: false });
    const tests = round === 1 ? "test('zero', () => {\n  check(0);\n});\n" : '// none\n';
    write(cwd, { 'a.js': 'code\n', 'a.test.js': tests, 'app.toml': 'fast = true\n' });
    return { result: { status: 'done', summary: 'Done.', concerns: ['It may be slow.'] } };
  };
  const { t } = await swarm.work({ t: script });
  return { prompts, scope: t?.evidence?.reviews[0]?.scope, swarm, wholeDiffs };
}

test('the packaged reviewer judges the holds, and that verdict is not reused for a full review', async () => {
  const { prompts, scope, swarm, wholeDiffs } = await reviewAfterPass();
  expect([scope, wholeDiffs]).toEqual(['holds', [expect.stringContaining('+code')]]);
  expect(prompts[0]).toMatch(
    /^# Reviewer\n.*You judge only the holds.*do t.*holds: .*check\(0\).*\+\/\/ none.*\+fast/s,
  );
  expect(prompts[0]).not.toMatch(/\+code|may be slow|Look for defects|missing part/);

  const { spec } = swarm.log.task('t');
  await swarm.execute({
    kind: 'revise',
    task: { ...spec, ...(spec.worktree && { worktree: { ...spec.worktree, review: {} } }) },
  });
  await swarm.execute({ kind: 'retry', taskId: 't' });
  expect((await swarm.settled()).t?.evidence?.reviews.map((review) => review.scope)).toEqual(['holds', undefined]);
  expect(prompts[1]).toMatch(/Look for defects.*t#1: It may be slow.*\+code/s);
});

test.each([
  { why: 'an unedited copy judges the holds', file: PACKAGED, scope: 'holds' },
  { why: "a user's own reviewer judges everything", file: `${PACKAGED}\nMind the licences.\n`, scope: undefined },
])('$why', async ({ file, scope: expected }) => {
  const { prompts, scope } = await reviewAfterPass(file);
  expect([scope, /Look for defects.*\+code/s.test(prompts.join())]).toEqual([expected, expected === undefined]);
});
